import { setTimeout as sleep } from 'node:timers/promises';
import { shownId, standInFor } from '../../base/wide-ids.js';
import type { ClusterSight, ClusterView, LeaderSight } from '../../client/index.js';
import { NodeStatus } from '../../gen/raftctl/v1/cluster.js';
import { ListMembersResponse } from '../../gen/raftctl/v1/member.js';
import type { EtcdOptions } from './channel.js';
import { EtcdConnection } from './connection.js';
import { orError } from './errors.js';
import { transferLeader } from './transfer.js';
import { viewCluster } from './view.js';

/** etcd has no stream of its status, so it is polled. */
const pollMs = 500;
const textOf = (id: number | undefined) => (id === undefined ? id : String(shownId(id)));

/** An etcd cluster, as the commands see it. The interface `Adapter` of the command line describes the methods. */
export class EtcdCluster {
  readonly confirmsChanges = true;
  readonly #connection: EtcdConnection;

  constructor(options: EtcdOptions) {
    this.#connection = new EtcdConnection(options);
  }

  async view(): Promise<ClusterView> {
    return viewCluster(await this.#connection.survey(), this.#connection);
  }

  async #viewOfOneCluster(): Promise<ClusterView> {
    const view = await this.view();
    if (view.twoClustersError) throw view.twoClustersError;
    return view;
  }

  async *watch(signal: AbortSignal): AsyncGenerator<ClusterSight> {
    while (!signal.aborted) {
      yield await orError(this.view());
      await sleep(pollMs, undefined, { signal }).catch(() => {});
    }
  }

  async leader(): Promise<LeaderSight> {
    const deadlineMs = performance.now() + this.#connection.options.timeoutMs;
    for (;;) {
      const { ledBy, nodes, absence, clusterId, name: clusterName } = await this.#viewOfOneCluster();
      if (absence && (absence.code === 'E_NO_QUORUM' || performance.now() > deadlineMs)) throw absence;
      const node = nodes.find(({ id }) => id === ledBy?.id);
      if (ledBy && node) {
        const { id, name, address } = node;
        return {
          leader: { ...ledBy, address },
          status: NodeStatus.create({ id, name, address, clusterId, clusterName }),
        };
      }
      await sleep(pollMs);
    }
  }

  async listMembers(): Promise<ListMembersResponse> {
    const { clusterId, confState, nodes } = await this.#viewOfOneCluster();
    return ListMembersResponse.create({ clusterId, confState, members: nodes.flatMap(({ member }) => member ?? []) });
  }

  async transferLeader(target?: number, maxLag?: number) {
    const { from, to, term = 0, ...rest } = await transferLeader(this.#connection, textOf(target), maxLag);
    return { from: standInFor(`0x${from}`), to: standInFor(`0x${to}`), term, ...rest };
  }

  close(): void {
    this.#connection.close();
  }
}
