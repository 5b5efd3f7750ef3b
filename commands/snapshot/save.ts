import { Args, Flags } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { idFlag, overwriteFlag, reasonFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { refuseToOverwrite, standardOutput } from '../../src/cli/files/write-file.js';
import { refuseTerminal, saveSnapshotFile, snapshotFileLine, streamSnapshot } from '../../src/cli/snapshot/save.js';

export default class SnapshotSave extends ClusterCommand<typeof SnapshotSave> {
  static override summary = 'save a verified backup of the cluster';
  static override description =
    'The snapshot contains every write that was acknowledged before the call. You get a complete, verified file, or none. With - as the file, it streams to stdout and prints the result on stderr; check the exit code. --stale also works without a leader.';
  static override examples = [
    'raftctl snapshot save "prod-$(date +%F).snap"',
    'raftctl snapshot save prod.snap --overwrite --reason nightly',
    'raftctl snapshot save last.snap --from 3 --stale',
    "raftctl snapshot save - | ssh backup 'cat >new.snap && raftctl snapshot verify new.snap && mv new.snap prod.snap'",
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
    const { SnapshotDecoder, verifySnapshotFile } = await import('../../src/daemon/offline/snapshot-files.js');
    const client = await this.connect();
    const parts = await client.saveSnapshot(stale, reason, from);
    const saved = isStreamed
      ? await streamSnapshot(process.stdout, parts, new SnapshotDecoder())
      : await saveSnapshotFile(file, parts, verifySnapshotFile);
    const data = { ...saved, stale };
    return { data, text: snapshotFileLine(data, 'saved and verified'), paths: isStreamed ? [] : [file] };
  }
}
