/** Judges which members run, and whether there is a leader and a quorum. A member that does not answer may still run. */
import { majority } from '../../base/majority.js';
import type { Member, Observation } from '../../model/observation.js';
import { seemsDown } from '../../rpc/status-error.js';
import type { Look, SeenMember } from './look.js';
import { isLocal } from './peer-ports.js';

export type Presence = Pick<Member, 'liveness' | 'seenBy' | 'replicates' | 'isStalled'>;

export interface Judgement {
  readonly leader: SeenMember | undefined;
  readonly quorum: Observation['quorum'];
  /** By id. */
  readonly presence: ReadonlyMap<string, Presence>;
}

const unknown: Presence = { liveness: 'unknown', seenBy: 'nobody' };

export function judge(look: Look, endpoints: readonly string[]): Judgement {
  const { members, hasQuorum } = look;
  const named = members.find(({ id }) => id === look.leader?.id);
  // Followers name a dead leader for a while, so their word alone does not count.
  const leader = named && (hasQuorum || named.status || isLinked(named, members)) ? named : undefined;
  const presence = new Map(
    members.map((member) => [
      member.id,
      member.status ? ofAnswering(member, leader) : ofSilent(member, leader, look, endpoints),
    ]),
  );
  const voters = members.filter(({ isLearner }) => !isLearner);
  const possible = voters.filter(({ id }) => presence.get(id)?.liveness !== 'down');
  const spare = possible.length - majority(voters.length);
  if (!hasQuorum) {
    const isLost = spare < 0 && voters.some(({ status }) => status && status.leader === undefined);
    return { leader, quorum: isLost ? 'lost' : 'unknown', presence };
  }
  for (const { id } of voters) {
    const { liveness } = presence.get(id) ?? unknown;
    // The read proves a majority. If that needs voters that seem down, a firewall has misled this client.
    if (spare < 0 && liveness === 'down') presence.set(id, unknown);
    if (spare === 0 && liveness === 'unknown')
      presence.set(id, { liveness: 'live', seenBy: 'leader', replicates: true });
  }
  return { leader, quorum: 'proven', presence };
}

/** Whether one member's metrics show a connection to another. Undefined if they list no links. */
export function reaches({ metrics }: SeenMember, { id, isFrozen }: SeenMember): boolean | undefined {
  if (metrics === undefined || metrics.links.length === 0) return undefined;
  return !isFrozen && metrics.links.some((link) => link.id === id && link.connected);
}

function isLinked(member: SeenMember, members: readonly SeenMember[]): boolean {
  return members.some((peer) => reaches(peer, member));
}

function ofAnswering(member: SeenMember, leader: SeenMember | undefined): Presence {
  const live = { liveness: 'live', seenBy: 'itself' } as const;
  if (leader === undefined) return live;
  // A voter that is cut off soon names no leader. A learner never campaigns, so it names its last one forever.
  const isCutOff = member.isLearner && reaches(leader, member) === false;
  const replicates = member.status?.leader === leader.id && !isCutOff;
  return { ...live, replicates, isStalled: replicates && member.keepsUp === false };
}

function ofSilent(
  member: SeenMember,
  leader: SeenMember | undefined,
  look: Look,
  endpoints: readonly string[],
): Presence {
  const { members, hasQuorum } = look;
  const { error, clientUrls, peerPorts } = member;
  if (member === leader) return { liveness: 'live', seenBy: 'peers', replicates: true };
  const byLeader = leader && reaches(leader, member);
  const discoveryWorks = members.some(({ url }) => url !== undefined && !endpoints.includes(url));
  const isClosed =
    error?.code === 'E_CONN_REFUSED' && (discoveryWorks || clientUrls.some((url) => endpoints.includes(url)));
  if (isLinked(member, members)) {
    // etcd lists a lost peer as connected for another 5 s. So without a leader, it may just have been cut off.
    if (leader === undefined && error?.code === 'E_CONN_TIMEOUT') return unknown;
    // A stopping member closes its client port first, and can go on replicating for seconds.
    return { liveness: 'live', seenBy: byLeader ? 'leader' : 'peers', replicates: byLeader, isStalled: isClosed };
  }
  if (byLeader === false) return { liveness: 'down', seenBy: 'leader' };
  // A refused certificate, for example, comes from a running process.
  if (error !== undefined && !seemsDown(error) && error.code !== 'E_WRONG_NODE') return unknown;
  if (!hasQuorum && members.some(({ metrics }) => metrics?.links.length)) return { liveness: 'down', seenBy: 'peers' };
  // An open port proves nothing, because the kernel accepts connections for a frozen process too.
  if (peerPorts.some(({ state }) => state === 'open')) return unknown;
  const isRefused = isClosed || peerPorts.every((port) => port.state === 'refused' && isTelling(port.url, members));
  return isRefused || clientUrls.length === 0 ? { liveness: 'down', seenBy: 'port' } : unknown;
}

/** Whether a refusal at a peer URL shows that nothing listens there. A firewall would close all peer ports alike. */
export function isTelling(url: string, members: readonly SeenMember[]): boolean {
  const ports = members.flatMap(({ peerPorts }) => peerPorts);
  return ports.some((port) => port.state === 'open' && isLocal(port.url) === isLocal(url));
}
