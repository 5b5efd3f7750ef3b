import { memberArg } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { SnapshotsCommand } from '../../src/cli/snapshot/snapshots.js';
import { listSnapshots } from '../../src/client/snapshot.js';

export default class SnapshotList extends SnapshotsCommand<typeof SnapshotList> {
  static override summary = 'list the snapshots on the nodes';
  static override description =
    '-o wide adds the checksum of each file. A file contains its creation time, so checksums differ between nodes even for the same state.';
  static override examples = [
    'raftctl snapshot list',
    'raftctl snapshot list 2',
    "raftctl snapshot list --json | jq '.data.snapshots[].index'",
  ];
  static override args = {
    ids: memberArg({ description: 'ids or names of the nodes [default: all]', multiple: true }),
  };

  async execute(): Promise<Result<'SnapshotList'>> {
    const ids = await Promise.all((this.args.ids ?? []).map((word) => this.nodeId(word)));
    return this.onEachNode(ids, async (client, id) => (await listSnapshots(client.context, id)).snapshots);
  }
}
