import { Args, Flags } from '@oclif/core';
import { RaftctlError } from '../../src/base/errors.js';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { safeJson } from '../../src/cli/command/documents.js';
import { collectDifferences, differenceLine, diffSummary, nameText } from '../../src/cli/snapshot/diff.js';
import { LineWriter } from '../../src/cli/terminal/interrupted.js';

export default class SnapshotDiff extends BaseCommand<typeof SnapshotDiff> {
  static override summary = 'compare two snapshot files, key by key';
  static override description =
    "Lists records that were added (+), removed (-) or changed (~). Keys have the type kv, and all other records are internal. A size is that of the whole record. Both files are streamed and verified. JSON output lists the first 1000 differences and counts all of them. -o ndjson prints every difference, then the counts. Reads only the snapshots of raftctl's own nodes.";
  static override examples = [
    'raftctl snapshot diff monday.snap tuesday.snap',
    'raftctl snapshot diff monday.snap tuesday.snap --detailed-exitcode -q',
    'raftctl snapshot diff monday.snap tuesday.snap -o ndjson | jq -r \'select(.change == "removed") | .name\'',
  ];
  static override args = {
    before: Args.string({ description: 'the older snapshot file, or - for standard input', required: true }),
    after: Args.string({ description: 'the newer snapshot file, or -', required: true }),
  };
  static override flags = {
    'detailed-exitcode': Flags.boolean({ description: 'exit with 13 if there are differences' }),
  };
  static override kind = 'SnapshotDiff';

  async execute() {
    const { diffSnapshots } = await import('../../src/offline/snapshot-files.js');
    const { before, after } = this.args;
    const lines = new LineWriter();
    const data = await collectDifferences({ before, after }, diffSnapshots(before, after), async (difference) => {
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
