import { Args } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { checkSnapshotFile } from '../../src/cli/snapshot/check.js';
import { type SnapshotFileData, snapshotFileText } from '../../src/cli/snapshot/save.js';

export default class SnapshotVerify extends BaseCommand<typeof SnapshotVerify> {
  static override summary = 'verify snapshot files';
  static override description =
    'Checks every checksum, and the order of the records. Exits with 14 at the first damaged or truncated file, and with 2 at a file of another format. Needs no cluster. A file may be compressed with gzip; size and SHA-256 are those of its content. A snapshot of etcd is checked against the SHA-256 at its end.';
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
    const { verifySnapshotFile } = await import('../../src/offline/snapshot-files.js');
    const files: SnapshotFileData[] = [];
    for (const path of this.args.files) {
      const { info, sha256 } = await checkSnapshotFile(path, verifySnapshotFile);
      const { index, term, bytes } = info;
      files.push({ path, index, term, bytes, sha256, verified: true, stale: null });
    }
    const text = files.map((file) => snapshotFileText(file, 'verified')).join('\n');
    return { data: { files }, text, paths: this.args.files };
  }
}
