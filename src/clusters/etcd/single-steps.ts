import { once } from 'node:events';
import { connect } from 'node:net';
import { normalizeAddress, parseAddress } from '../../base/address.js';
import { RaftctlError } from '../../base/errors.js';
import { standInFor } from '../../base/wide-ids.js';
import type { ClusterView } from '../../client/index.js';
import { ClusterService, MaintenanceService } from '../../gen/wide/etcdserverpb/etcd.js';
import type { Roster, RosterMember } from '../../planning/members/single-steps/goal.js';
import type { EtcdConnection } from './connection.js';
import { findDataProblems } from './divergence.js';
import { viewCluster } from './view.js';

/** etcd's membership calls. The interface `SingleSteps` of the command line describes the methods. */
export class EtcdSteps {
  /** Found once, because each member reads its whole database for it. */
  #corrupt: readonly string[] | undefined;

  constructor(private readonly connection: EtcdConnection) {}

  async roster(): Promise<Roster> {
    const survey = await this.connection.survey();
    if (survey.twoClustersError) throw survey.twoClustersError;
    const { clusterId, members, leader } = survey;
    if (leader === undefined) {
      throw new RaftctlError('E_NO_LEADER', 'there is no leader', { retryable: true, hint: 'raftctl doctor' });
    }
    const view = await viewCluster(survey, this.connection);
    const isStalled = (id: string) =>
      view.nodes.some((node) => node.id === standInFor(`0x${id}`) && node.status?.applyStalled);
    this.#corrupt ??= [...(await findDataProblems(this.connection, members)).keys()];
    const corrupt = this.#corrupt;
    const statuses = members.flatMap(({ status }) => status ?? []);
    const commit = Math.max(...statuses.map((status) => status.commit));
    return {
      clusterId,
      leader: leader.id,
      additionNeeds: statuses.every(({ version }) => addsWithMajority(version)) ? 'majority' : 'all',
      hasDiverged: corrupt.length > 0,
      members: members.map(({ id, name, peerUrls, clientUrls, isLearner, status }) => ({
        id,
        name,
        peerUrls,
        clientUrls,
        role: isLearner ? 'learner' : 'voter',
        isLive: isLive(standInFor(`0x${id}`), view),
        answers: status !== undefined,
        lag: isStalled(id) ? Infinity : commit - (status?.commit ?? commit),
        isCorrupt: corrupt.includes(id),
      })),
    };
  }

  async addLearner(peerUrl: string): Promise<void> {
    await step(this.connection.change('voter', ClusterService.memberAdd, { peerURLs: [peerUrl], isLearner: true }));
  }

  async promote(id: string): Promise<void> {
    await step(this.connection.change('voter', ClusterService.memberPromote, { ID: decimal(id) }));
  }

  async remove(id: string): Promise<void> {
    await step(this.connection.change('voter', ClusterService.memberRemove, { ID: decimal(id) }));
  }

  async setPeerUrl(id: string, peerUrl: string): Promise<void> {
    await this.connection.change('voter', ClusterService.memberUpdate, { ID: decimal(id), peerURLs: [peerUrl] });
  }

  async listensAt(peerUrl: string): Promise<boolean> {
    const address = parseAddress(normalizeAddress(peerUrl));
    if (address === undefined) return false;
    const socket = connect(address);
    const signal = AbortSignal.timeout(this.connection.options.dialTimeoutMs);
    const connected = await once(socket, 'connect', { signal }).catch(() => undefined);
    socket.destroy();
    return connected !== undefined;
  }

  async moveLeader(id: string): Promise<void> {
    await this.connection.change('leader', MaintenanceService.moveLeader, { targetID: decimal(id) });
  }

  startFlags({ members }: Roster, joiner: RosterMember, name: string): Record<string, string> {
    // etcd wants every member in the list, but compares only their URLs.
    const nameOf = (member: RosterMember) => (member.id === joiner.id ? name : member.name || member.id);
    return {
      name,
      'initial-advertise-peer-urls': joiner.peerUrls.join(),
      'initial-cluster': members.flatMap((member) => member.peerUrls.map((url) => `${nameOf(member)}=${url}`)).join(),
      'initial-cluster-state': 'existing',
    };
  }
}

/** A member that is cut off still answers clients, but has no leader. A silent one is judged by its peers' links. */
function isLive(id: number, { nodes, leader, ledBy }: ClusterView): boolean {
  const { status, isRunning } = nodes.find((node) => node.id === id)!;
  if (status !== undefined) return status.leader === ledBy?.id;
  return isRunning && !leader?.links.some((link) => link.id === id && !link.connected);
}

const decimal = (id: string) => BigInt(`0x${id}`).toString();

/** An earlier call with an unknown outcome may have taken the step just now. The next roster shows that. */
function step(call: Promise<unknown>): Promise<unknown> {
  return call.catch((thrown: unknown) => {
    const taken = /already exist|member not found|ID removed|can only promote a learner/;
    throw thrown instanceof RaftctlError && taken.test(thrown.message) ? thrown.with({ retryable: true }) : thrown;
  });
}

/** Before 3.5.30 and 3.6.11, etcd refuses an addition while any voter is not connected. */
function addsWithMajority(version: string): boolean {
  const since = version.startsWith('3.5.') ? '3.5.30' : '3.6.11';
  return version.localeCompare(since, 'en', { numeric: true }) >= 0;
}
