import { Flags } from '@oclif/core';
import { RaftctlError } from '../../src/base/errors.js';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { fileArg } from '../../src/cli/command/flags.js';
import {
  collectDifferences,
  type Differences,
  differenceLine,
  diffSummary,
  keyDifferences,
  nameText,
  recordDifferences,
} from '../../src/cli/snapshot/diff.js';
import { ownSnapshot } from '../../src/input/formats.js';
import { discard, type OnProgress, openSnapshot, reporting } from '../../src/input/snapshot-input.js';
import { LineWriter } from '../../src/output/interrupted.js';
import { safeJson } from '../../src/output/json.js';
import { progressBar } from '../../src/output/progress-bar.js';
import { openKeyFile } from '../../src/snapshots/readers.js';

export default class SnapshotDiff extends BaseCommand<typeof SnapshotDiff> {
  static override summary = 'compare two snapshot files, key by key';
  static override description =
    "Lists records that were added (+), removed (-) or changed (~). Keys have the type kv, and all other records are internal. A size is that of the whole record. Both files are verified. If one is etcd's, it compares only the leases and the current keys, with their values, revisions and versions. JSON output lists the first 1000 differences and counts all of them. -o ndjson prints every difference, then the counts.";
  static override examples = [
    'raftctl snapshot diff monday.snap tuesday.snap',
    'raftctl snapshot diff monday.snap tuesday.snap --detailed-exitcode -q',
    'raftctl snapshot diff monday.snap tuesday.snap -o ndjson | jq -r \'select(.change == "removed") | .name\'',
  ];
  static override args = {
    before: fileArg({ description: 'the older snapshot file, or - for standard input', required: true }),
    after: fileArg({ description: 'the newer snapshot file, or -', required: true }),
  };
  static override flags = {
    'detailed-exitcode': Flags.boolean({ description: 'exit with 13 if there are differences' }),
  };
  static override kind = 'SnapshotDiff';

  async execute() {
    const { before, after } = this.args;
    using reading = progressBar('reading', 'bytes');
    using comparing = progressBar('comparing', 'keys');
    const lines = new LineWriter(reading, comparing);
    const found = differencesOf(before, after, reading.update, comparing.update);
    const data = await collectDifferences({ before, after }, found, async (difference) => {
      if (this.format === 'ndjson') await lines.write(safeJson(JSON.stringify(difference)));
      if (this.format === 'table' || this.wide) await lines.write(differenceLine(difference));
      if (this.format === 'name') await lines.write(`${difference.type}/${nameText(difference)}`);
      if (this.format === 'quiet') await lines.write(nameText(difference));
    });
    if (!data.same && this.flags['detailed-exitcode']) {
      this.answer(new RaftctlError('E_DIFFERS', `${before} and ${after} differ`));
    }
    return { data: this.format === 'ndjson' ? { ...data, differences: [] } : data, text: diffSummary(data) };
  }
}

async function* differencesOf(
  pathBefore: string,
  pathAfter: string,
  onBytes: OnProgress,
  onKeys: OnProgress,
): Differences {
  await using inputs = new AsyncDisposableStack();
  const before = inputs.adopt(await openSnapshot(pathBefore), discard);
  const after = inputs.adopt(await openSnapshot(pathAfter), discard);
  if (before.format === ownSnapshot && after.format === ownSnapshot) {
    const { diffSnapshots } = await import('../../src/snapshots/raftctl/contents.js');
    return yield* recordDifferences(diffSnapshots(before, await reporting(after, onBytes)));
  }
  await using old = await openKeyFile(before, onBytes);
  await using now = await openKeyFile(after, onBytes);
  return yield* keyDifferences(old, now, onKeys);
}
