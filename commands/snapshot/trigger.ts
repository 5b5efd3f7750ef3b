import { Flags } from '@oclif/core';
import { usageError } from '../../src/base/errors.js';
import { memberArg, numberFlag } from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { SnapshotsCommand } from '../../src/cli/snapshot/snapshots.js';
import { findLeader } from '../../src/client/leadership.js';
import { triggerSnapshot } from '../../src/client/snapshot.js';

export default class SnapshotTrigger extends SnapshotsCommand<typeof SnapshotTrigger> {
  static override summary = 'take a snapshot, and compact the log';
  static override description =
    'Runs on the given nodes, or by default on the leader. It keeps only the entries that reachable members still need. A member that is down then needs a whole snapshot, unless --keep-entries covers its lag. Exits with 12 if only some nodes succeed. -o wide adds the checksum of each file, which differs between nodes.';
  static override examples = [
    'raftctl snapshot trigger --all',
    'raftctl snapshot trigger 2 3',
    'raftctl snapshot trigger --all --keep-entries 1000',
  ];
  static override args = { ids: memberArg({ description: 'ids or names of the nodes', multiple: true }) };
  static override flags = {
    all: Flags.boolean({ description: 'on every member' }),
    'keep-entries': numberFlag({ description: 'entries to keep for members that are down', default: 0 }),
  };
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'SnapshotList'>> {
    const named = await Promise.all((this.args.ids ?? []).map((word) => this.nodeId(word)));
    if (named.length > 0 && this.flags.all) throw usageError('give either nodes or --all');
    const leader = async () => (await findLeader((await this.nodes()).context)).leader.id;
    const ids = named.length > 0 || this.flags.all ? named : [await leader()];
    const output = await this.onEachNode(ids, async (client, id) => {
      const { snapshot } = await triggerSnapshot(client.context, id, this.flags['keep-entries']);
      return snapshot === undefined ? [] : [snapshot];
    });
    return { ...output, changed: true };
  }
}
