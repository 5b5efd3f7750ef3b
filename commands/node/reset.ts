import { Flags } from '@oclif/core';
import { optional, usageError } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { ofFlag } from '../../src/cli/command/errors.js';
import { backupDirFlag, confirmFlag, dataDirFlag, memberFlag, riskFlag } from '../../src/cli/command/flags.js';
import { checkMeant, checkRemoved, resetText, STILL_MEMBER } from '../../src/cli/recovery/reset.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { viewCluster } from '../../src/client/cluster-view.js';
import type { ClusterView } from '../../src/client/index.js';
import { isClusterNamed } from '../../src/clusters/choosing/resolve.js';
import { confirmName } from '../../src/output/confirm.js';

export default class NodeReset extends ClusterCommand<typeof NodeReset> {
  static override summary = 'empty the data directory of a removed, stopped node';
  static override description =
    "The machine can then join again with a new id. The old id is blocked, because a node that forgets its votes and entries can break the cluster. Exits with 9 if the node may still be a member; give --endpoints or use a context to ask the cluster. Makes a backup of the node's files first. Other files in the directory stay. Running it again changes nothing.";
  static override examples = [
    'raftctl node reset --data-dir data/3 --endpoints 10.0.0.1:7400',
    'raftctl node reset --data-dir data/3 --endpoints 10.0.0.1:7400 --confirm prod --no-backup',
    'raftctl node reset --data-dir data/3 --accept-risk still-member --confirm prod',
  ];
  static override flags = {
    'data-dir': dataDirFlag,
    id: memberFlag({ description: 'the node to reset; needed with --accept-risk if the directory was reset before' }),
    backup: Flags.boolean({ description: 'back up the directory first', default: true, allowNo: true }),
    'backup-dir': backupDirFlag,
    'accept-risk': riskFlag({ description: `accept this risk: ${STILL_MEMBER}`, completes: [STILL_MEMBER] }),
    confirm: confirmFlag,
  };
  static override kind = 'NodeReset';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'NodeReset'>> {
    const { 'data-dir': dataDir, 'backup-dir': folder, 'accept-risk': accepted = [], backup, confirm } = this.flags;
    const word = this.flags.id;
    const id = word === undefined ? undefined : await ofFlag('--id', () => this.nodeId(word));
    if (!backup && folder !== undefined) throw usageError('--backup-dir cannot be used with --no-backup');
    const { finishedReset, resetNode } = await import('../../src/offline/index.js');
    const nodeId = await finishedReset(dataDir, id);
    if (nodeId !== undefined) {
      const text = `node ${nodeId}: already removed from ${dataDir}`;
      return {
        data: { nodeId, dataDir, backup: null, already: true },
        changed: false,
        text,
        names: [`node/${nodeId}`],
      };
    }
    let view: ClusterView | undefined;
    const data = await resetNode({
      dataDir,
      backupDir: backup ? folder : null,
      now: new Date(),
      permit: async (facts) => {
        checkMeant(facts, id, accepted);
        await checkRemoved(facts, async () => (view = await this.#askCluster(facts.clusterId)), accepted);
        if (facts.isHalfEmpty) return;
        // A damaged directory may have lost the name.
        const name = facts.clusterName || view?.name || facts.clusterId || `n${facts.nodeId}`;
        await confirmName(name, `empty ${dataDir} of node ${facts.nodeId}`, confirm);
      },
    });
    return {
      data: { ...data, already: false },
      changed: true,
      text: resetText(data, view, this.suggest),
      names: [`node/${data.nodeId}`],
    };
  }

  /** The current context may be meant for something else. So it counts only if the node's own cluster answers. */
  async #askCluster(clusterId: string) {
    if (isClusterNamed(this.flags)) return this.view();
    const view = await optional(this.nodes({}, false).then((client) => viewCluster(client.context)));
    return view?.clusterId === clusterId ? view : undefined;
  }
}
