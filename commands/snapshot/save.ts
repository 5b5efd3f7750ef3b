import { Args, Flags } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { memberFlag, overwriteFlag, reasonFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { resolveMember } from '../../src/cli/command/node-names.js';
import { refuseToOverwrite, standardOutput } from '../../src/cli/files/write-file.js';
import { snapshotFileData, snapshotFileText } from '../../src/cli/snapshot/report.js';
import {
  refuseTerminal,
  saveSnapshotFile,
  streamSnapshot,
  withProgress,
  withRestarts,
} from '../../src/cli/snapshot/save.js';

export default class SnapshotSave extends ClusterCommand<typeof SnapshotSave> {
  static override summary = 'save a verified backup of the cluster';
  static override description =
    'The snapshot contains every write that was acknowledged before the call. You get a complete, verified file, or none. With - as the file, it streams to stdout and prints the result on stderr; check the exit code. --stale also works without a leader. For etcd, Vault, Nomad and Consul, the file is the one that their own tools save. An etcd member whose data has diverged is never the source. Vault has neither --stale nor --from, and Nomad and Consul take --from only with --stale.';
  static override examples = [
    'raftctl snapshot save "prod-$(date +%F).snap"',
    'raftctl snapshot save prod.snap --overwrite --reason nightly',
    'raftctl snapshot save last.snap --from 3 --stale',
    "raftctl snapshot save - | ssh backup 'f=$(mktemp -p .) && cat >$f && raftctl snapshot verify $f && mv $f a.snap'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = { file: Args.string({ description: 'file to write, or - for stdout', required: true }) };
  static override flags = {
    from: memberFlag({ description: 'source node [default: the leader; without one, the most up-to-date node]' }),
    stale: Flags.boolean({ description: 'skip the quorum check; recent writes may be missing', default: false }),
    overwrite: overwriteFlag,
    reason: reasonFlag,
  };
  static override kind = 'SnapshotFile';

  async execute() {
    const { from, stale, overwrite, reason } = this.flags;
    const { file } = this.args;
    const isStreamed = file === standardOutput;
    if (isStreamed) {
      refuseTerminal(process.stdout);
      this.resultStream = process.stderr;
    } else {
      await refuseToOverwrite(file, overwrite);
    }
    const snapshots = await this.ability('snapshots');
    const id = from === undefined ? undefined : resolveMember(from, (await (await this.open()).observe()).members);
    // A pipe cannot take bytes back, and a named source has no substitute.
    const restartsMax = isStreamed || from !== undefined ? 0 : 2;
    const { snapshot, source } = await withRestarts(restartsMax, {
      open: () => snapshots.download({ from: id, stale, reason }),
      save: async (sent) => {
        const download = process.stderr.isTTY ? withProgress(sent, this.progress) : sent;
        const saving = isStreamed ? streamSnapshot(process.stdout, download) : saveSnapshotFile(file, download);
        return { snapshot: await saving, source: download.source };
      },
      report: this.progress,
    });
    const saved = { path: file, snapshot, stale, source };
    const text = snapshotFileText(saved, 'saved and verified', this.tableOptions.width);
    return { data: snapshotFileData(saved), text, paths: isStreamed ? [] : [file] };
  }
}
