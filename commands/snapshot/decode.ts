import { BaseCommand } from '../../src/cli/command/base-command.js';
import { fileArg, identityFlags } from '../../src/cli/command/flags.js';
import { keyFileLines, toRecordLine } from '../../src/cli/snapshot/contents.js';
import { requireLines } from '../../src/cli/status/events.js';
import { ownSnapshot } from '../../src/input/formats.js';
import { type OnProgress, openSnapshot, reporting, type SnapshotInput } from '../../src/input/snapshot-input.js';
import { LineWriter } from '../../src/output/interrupted.js';
import { safeJson } from '../../src/output/json.js';
import { progressBar } from '../../src/output/progress-bar.js';
import { openKeyFile } from '../../src/snapshots/readers.js';

export default class SnapshotDecode extends BaseCommand<typeof SnapshotDecode> {
  static override summary = 'print the records of a snapshot file, one JSON document per line';
  static override description =
    "Prints state, members, changes, sessions and history, each with its type. Of etcd's files it prints the keys, leases and members. Current keys have the type kv, and their earlier versions kv-change. Binary data is in base64. The file is verified first: if it is damaged, the command prints no records and exits with 14. For that, a pipe is copied to a temporary file.";
  static override examples = [
    'raftctl snapshot decode prod.snap',
    `raftctl snapshot decode prod.snap | jq -r 'select(.type == "kv") | [.key, .value] | @tsv'`,
    `raftctl snapshot decode prod.snap | jq -r 'select(.type == "member") | .address'`,
  ];
  static override args = {
    file: fileArg({ description: 'snapshot file, or - for standard input', required: true }),
  };
  static override flags = identityFlags;
  static override kind = 'SnapshotRecord';

  async execute(): Promise<void> {
    requireLines(this.format, 'records');
    using bar = progressBar('decoding', 'bytes');
    const lines = new LineWriter(bar);
    for await (const batch of linesOf(await openSnapshot(this.args.file, this.ageIdentity), bar.update)) {
      await lines.write(batch.map((line) => safeJson(JSON.stringify(line))).join('\n'));
      if (lines.gone.aborted) break;
    }
  }
}

async function* linesOf(input: SnapshotInput, onProgress: OnProgress): AsyncGenerator<object[]> {
  if (input.format === ownSnapshot) {
    const { decodeSnapshot } = await import('../../src/snapshots/raftctl/contents.js');
    for await (const record of decodeSnapshot(await reporting(input, onProgress))) yield [toRecordLine(record)];
    return;
  }
  await using file = await openKeyFile(input, onProgress);
  yield* keyFileLines(file);
}
