import { Args } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { snapshotFileData, snapshotFileText } from '../../src/cli/snapshot/report.js';
import { progressBar } from '../../src/cli/terminal/progress-bar.js';
import { verifySnapshot } from '../../src/clusters/snapshot-formats.js';
import { openSnapshot } from '../../src/input/snapshot-input.js';

export default class SnapshotVerify extends BaseCommand<typeof SnapshotVerify> {
  static override summary = 'verify snapshot files';
  static override description =
    "Reads each file to its end, and says what it has checked and what it could not. It takes snapshots of raftctl, etcd, Vault, Nomad and Consul, and a copy of etcd's member/snap/db. Exits with 14 at the first damaged or truncated file, and with 2 at a file of another format. Needs no cluster. If you compress a snapshot with gzip, its size and SHA-256 stay those of the saved file.";
  static override examples = [
    'raftctl snapshot verify prod.snap',
    'raftctl snapshot verify prod-*.snap -q',
    'raftctl snapshot verify prod.snap --json',
  ];
  static override args = {
    files: Args.string({ description: 'snapshot files, or - for standard input', required: true, multiple: true }),
  };
  static override kind = 'SnapshotFileList';

  async execute() {
    const files = [];
    for (const path of this.args.files) {
      using bar = progressBar('verifying', 'bytes');
      files.push({ path, snapshot: await verifySnapshot(await openSnapshot(path), bar.update), stale: null });
    }
    const text = files.map((file) => snapshotFileText(file, 'verified', this.tableOptions.width)).join('\n');
    return { data: { files: files.map(snapshotFileData) }, text, paths: this.args.files };
  }
}
