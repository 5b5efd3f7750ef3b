import { Args, Flags } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { idFlag, overwriteFlag, reasonFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { refuseToOverwrite, standardOutput } from '../../src/cli/files/write-file.js';
import { checkSnapshotFile } from '../../src/cli/snapshot/check.js';
import {
  refuseTerminal,
  saveSnapshotFile,
  snapshotFileText,
  streamSnapshot,
  withProgress,
  withRestarts,
} from '../../src/cli/snapshot/save.js';

export default class SnapshotSave extends ClusterCommand<typeof SnapshotSave> {
  static override summary = 'save a verified backup of the cluster';
  static override description =
    'The snapshot contains every write that was acknowledged before the call. You get a complete, verified file, or none. With - as the file, it streams to stdout and prints the result on stderr; check the exit code. --stale also works without a leader. For etcd, the file is the one that etcdctl would save.';
  static override examples = [
    'raftctl snapshot save "prod-$(date +%F).snap"',
    'raftctl snapshot save prod.snap --overwrite --reason nightly',
    'raftctl snapshot save last.snap --from 3 --stale',
    "raftctl snapshot save - | ssh backup 'f=$(mktemp -p .) && cat >$f && raftctl snapshot verify $f && mv $f a.snap'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = { file: Args.string({ description: 'file to write, or - for stdout', required: true }) };
  static override flags = {
    from: idFlag({ description: 'source node [default: the leader; without one, the most up-to-date node]' }),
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
    const { SnapshotDecoder, verifySnapshotFile } = await import('../../src/offline/snapshot-files.js');
    const cluster = await this.adapter();
    // A pipe cannot take bytes back, and a named source has no substitute.
    const restartsMax = isStreamed || from !== undefined ? 0 : 2;
    const saved = await withRestarts(restartsMax, {
      open: () => cluster.saveSnapshot(stale, reason, from),
      save: (sent) => {
        const parts = process.stderr.isTTY ? withProgress(sent, this.progress) : sent;
        return isStreamed
          ? streamSnapshot(process.stdout, parts, new SnapshotDecoder())
          : saveSnapshotFile(file, parts, (partial) => checkSnapshotFile(partial, verifySnapshotFile));
      },
      report: this.progress,
    });
    const data = { ...saved, stale };
    return { data, text: snapshotFileText(data, 'saved and verified'), paths: isStreamed ? [] : [file] };
  }
}
