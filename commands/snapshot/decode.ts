import { Args } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { safeJson } from '../../src/cli/command/documents.js';
import { toRecordLine } from '../../src/cli/snapshot/contents.js';
import { requireLines } from '../../src/cli/status/events.js';
import { LineWriter } from '../../src/cli/terminal/interrupted.js';

export default class SnapshotDecode extends BaseCommand<typeof SnapshotDecode> {
  static override summary = 'print the records of a snapshot file, one JSON document per line';
  static override description =
    "Reads only the snapshots of raftctl's own nodes. Prints state, members, changes, sessions and history, each with its type. Current keys have the type kv, and their earlier versions kv-change. Binary data is in base64. The file is verified first: if it is damaged, the command prints no records and exits with 14. For that, a pipe is copied to a temporary file.";
  static override examples = [
    'raftctl snapshot decode prod.snap',
    `raftctl snapshot decode prod.snap | jq -r 'select(.type == "kv") | [.key, .value] | @tsv'`,
    `raftctl snapshot decode prod.snap | jq -r 'select(.type == "member") | .address'`,
  ];
  static override args = {
    file: Args.string({ description: 'snapshot file, or - for standard input', required: true }),
  };
  static override kind = 'SnapshotRecord';

  async execute() {
    requireLines(this.format, 'records');
    const { decodeSnapshot } = await import('../../src/offline/snapshot-files.js');
    const lines = new LineWriter();
    for await (const record of decodeSnapshot(this.args.file)) {
      await lines.write(safeJson(JSON.stringify(toRecordLine(record))));
      if (lines.gone.aborted) break;
    }
  }
}
