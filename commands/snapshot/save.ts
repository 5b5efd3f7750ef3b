import { Args, Flags } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { idFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { refuseToOverwrite, standardOutput } from '../../src/cli/files/write-file.js';
import {
  refuseTerminal,
  type SnapshotFileData,
  saveSnapshotFile,
  snapshotFileLine,
  streamSnapshot,
} from '../../src/cli/snapshot/save.js';

export default class SnapshotSave extends ClusterCommand<typeof SnapshotSave> {
  static override summary = 'save a snapshot of the cluster to a file, verified';
  static override description =
    'All that was acknowledged before the call is in it. The file is there complete, verified and flushed, or not at all: good for cron by its exit code. With - for the file it goes to standard output, unless that is a terminal: verified on the way, so that the exit code says whether all of it was good, and the result is on stderr. With --stale a node answers from what it has, without a leader too.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> "prod-$(date +%F).snap"',
    '<%= config.bin %> <%= command.id %> prod.snap --overwrite --reason nightly',
    '<%= config.bin %> <%= command.id %> last.snap --from 3 --stale',
    "<%= config.bin %> <%= command.id %> - | ssh backup 'cat >new.snap && raftctl snapshot verify new.snap && mv new.snap prod.snap'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = {
    file: Args.string({ description: 'file to write, or - for standard output', required: true }),
  };
  static override flags = {
    from: idFlag({
      description:
        'node to take it on; by default the leader, or with --stale, where nobody leads, the one that is furthest',
    }),
    stale: Flags.boolean({ description: 'do not ask a quorum whether newer writes were acknowledged', default: false }),
    overwrite: Flags.boolean({ description: 'replace a file of this name', default: false }),
    reason: Flags.string({ description: 'why, for the log of the node', helpValue: 'TEXT' }),
  };
  static override kind = 'SnapshotFile';

  async run(): Promise<SnapshotFileData> {
    const { from, stale, overwrite, reason } = this.flags;
    const { file } = this.args;
    const isStreamed = file === standardOutput;
    if (isStreamed) {
      refuseTerminal(process.stdout);
      this.resultStream = process.stderr;
    } else {
      await refuseToOverwrite(file, overwrite);
    }
    const { ArrivingSnapshot, verifySnapshotFile } = await import('../../src/daemon/offline/snapshot-files.js');
    const client = await this.connect();
    const parts = await client.saveSnapshot(stale, reason ?? '', from);
    const saved = isStreamed
      ? await streamSnapshot(process.stdout, parts, new ArrivingSnapshot())
      : await saveSnapshotFile(file, parts, verifySnapshotFile);
    return { ...saved, stale };
  }

  protected override text(data: SnapshotFileData): string {
    return snapshotFileLine(data, 'saved and verified');
  }

  protected override names({ path }: SnapshotFileData): readonly string[] {
    return path === standardOutput ? [] : [path];
  }
}
