import { Flags } from '@oclif/core';
import { RaftctlError } from '../../src/base/errors.js';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { stringifyWithRaw } from '../../src/cli/command/documents.js';
import { fileArg, identityFlags, inGroup } from '../../src/cli/command/flags.js';
import { encryptionFlags, selectionFlags } from '../../src/cli/kv/object-flags.js';
import type { Result } from '../../src/cli/results.js';
import {
  collectDifferences,
  type Differences,
  differenceLine,
  diffSummary,
  isFiltered,
  keyDifferences,
  nameText,
  recordDifferences,
} from '../../src/cli/snapshot/diff.js';
import { changeLines, ResourceCounts, valueComparer } from '../../src/cli/snapshot/object-diff.js';
import { ownSnapshot } from '../../src/input/formats.js';
import { discard, type OnProgress, openSnapshot, reporting } from '../../src/input/snapshot-input.js';
import { LineWriter } from '../../src/output/interrupted.js';
import { progressBar } from '../../src/output/progress-bar.js';
import { openKeyFile } from '../../src/snapshots/readers.js';

export default class SnapshotDiff extends BaseCommand<typeof SnapshotDiff> {
  static override summary = 'compare two snapshot files, key by key';
  static override description = [
    'Verifies both files, and lists the records that were added (+), removed (-) or changed (~). Keys have the type kv, and all other records are internal. A size is that of the whole record.',
    'With a filter or a file of etcd, it compares only the current keys, with their values, revisions and versions. Leases are compared unless there is a filter. Objects of Kubernetes show their changed fields, but Events and heartbeats are only counted.',
    'JSON output lists the first 1000 differences and counts all of them. -o ndjson prints every difference, then the counts.',
  ].join('\n\n');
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
    prefix: Flags.string({ description: 'only keys with this prefix', helpValue: 'TEXT' }),
    ...identityFlags,
    ...selectionFlags(),
    ...encryptionFlags(),
    ...inGroup('KUBERNETES', { 'show-secrets': Flags.boolean({ description: 'show the changed values of Secrets' }) }),
  };
  static override kind = 'SnapshotDiff';

  async execute(): Promise<Result<'SnapshotDiff'>> {
    const { before, after } = this.args;
    using reading = progressBar('reading', 'bytes');
    using comparing = progressBar('comparing', 'keys');
    const lines = new LineWriter(reading, comparing);
    const found = this.#differences(reading.update, comparing.update);
    const resources = new ResourceCounts(this.wide || this.flags.resource !== undefined);
    const data = await collectDifferences({ before, after }, found, async (difference) => {
      const { object, change } = difference;
      const isListed = object === undefined || resources.add(object, change);
      if (this.format === 'ndjson') await lines.write(stringifyWithRaw(difference, JSON.stringify));
      if (this.format === 'name') await lines.write(`${difference.type}/${nameText(difference)}`);
      if (this.format === 'quiet') await lines.write(nameText(difference));
      if (isListed && (this.format === 'table' || this.wide))
        await lines.write([differenceLine(difference), ...(object ? changeLines(object, this.wide) : [])].join('\n'));
    });
    if (!data.same && this.flags['detailed-exitcode']) {
      this.answer(new RaftctlError('E_DIFFERS', `${before} and ${after} differ`));
    }
    const { rows } = resources;
    return {
      data: {
        ...data,
        ...(this.format === 'ndjson' && { differences: [] }),
        ...(rows.length > 0 && { resources: rows }),
      },
      text: async () => (await resources.text(this.tableOptions)) + diffSummary(data),
    };
  }

  async *#differences(onBytes: OnProgress, onProgress: OnProgress): Differences {
    const {
      'encryption-config': encryptionFile,
      'show-secrets': showsSecrets = false,
      prefix,
      namespace,
      resource,
    } = this.flags;
    const filter = { prefix, namespace, resource };
    const compareValues = await valueComparer(encryptionFile, showsSecrets);
    await using inputs = new AsyncDisposableStack();
    const before = inputs.adopt(await openSnapshot(this.args.before, this.ageIdentity), discard);
    const after = inputs.adopt(await openSnapshot(this.args.after, this.ageIdentity), discard);
    const asksForKeys = isFiltered(filter) || encryptionFile !== undefined || showsSecrets;
    if (before.format === ownSnapshot && after.format === ownSnapshot && !asksForKeys) {
      const { diffSnapshots } = await import('../../src/snapshots/raftctl/contents.js');
      return yield* recordDifferences(diffSnapshots(before, await reporting(after, onBytes)));
    }
    await using old = await openKeyFile(before, onBytes);
    await using now = await openKeyFile(after, onBytes);
    return yield* keyDifferences(old, now, { ...filter, compareValues, onProgress, warn: (one) => this.caution(one) });
  }
}
