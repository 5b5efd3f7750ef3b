import { BaseCommand } from '../../src/cli/command/base-command.js';
import { fileArg, identityFlags, overwriteFlag } from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { snapshotFileData, snapshotFileText } from '../../src/cli/snapshot/report.js';
import { refuseAgeName } from '../../src/input/age.js';
import { openSnapshot } from '../../src/input/snapshot-input.js';
import { saveSnapshotFile } from '../../src/operations/backup/save.js';
import { progressBar } from '../../src/output/progress-bar.js';
import { refuseToOverwrite } from '../../src/output/write-file.js';
import { openKeyFile } from '../../src/snapshots/readers.js';

export default class SnapshotExport extends BaseCommand<typeof SnapshotExport> {
  static override summary = 'write the keys of a snapshot as a snapshot of etcd';
  static override description =
    'etcdutl snapshot restore takes the result. It has the current keys with their values, revisions, versions and leases. Their history counts as compacted. Members, client sessions and the audit trail are left out. You get a complete, verified file, or none. Needs no cluster; from running nodes, etcdctl snapshot save gets the same file.';
  static override examples = [
    'raftctl snapshot export prod.snap etcd.db',
    'raftctl snapshot export prod.snap etcd.db --overwrite --json',
    'raftctl snapshot save - | raftctl snapshot export - etcd.db',
  ];
  static override args = {
    snapshot: fileArg({ description: 'snapshot file, or - for standard input', required: true }),
    file: fileArg({ description: 'file to write', required: true }),
  };
  static override flags = { overwrite: overwriteFlag, ...identityFlags };
  static override kind = 'SnapshotFile';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'SnapshotFile'>> {
    const { snapshot, file } = this.args;
    refuseAgeName(file, 'choose another name, and encrypt that file with age');
    await refuseToOverwrite(file, this.flags.overwrite);
    const { planEtcdSnapshot } = await import('../../src/snapshots/etcd/snapshot-writer.js');
    using bar = progressBar('exporting', 'bytes');
    await using keys = await openKeyFile(await openSnapshot(snapshot, this.ageIdentity), bar.update);
    const chunks = (await planEtcdSnapshot(keys)).chunks();
    const saved = { path: file, ...(await saveSnapshotFile(file, { chunks, cancel() {} })), stale: null };
    const text = snapshotFileText(saved, 'written and verified', this.tableOptions.width);
    return { data: snapshotFileData(saved), changed: true, written: [saved.file], text, paths: [file] };
  }
}
