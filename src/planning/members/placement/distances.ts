import { DISTANT_RTT_MS } from '../../../base/limits.js';
import { majority } from '../../../base/majority.js';
import type { Member, PlanLatency } from '../../../gen/raftctl/v1/member.js';
import type { PeerDistance } from '../../../gen/raftctl/v1/transport.js';

/** The zones of the nodes, and the round trips between them. */
export interface Topology {
  readonly members: readonly Member[];
  readonly live: ReadonlySet<number>;
  /** The connected peers of each node that has reported them. */
  readonly distances: ReadonlyMap<number, readonly PeerDistance[]>;
}

interface Zoned {
  readonly members: readonly Pick<Member, 'id' | 'zone'>[];
}

/** A leader and its voters. */
interface Led {
  readonly leader: number;
  readonly voters: readonly number[];
}

/** The voters to which a node reports no connection. Empty if it has not reported. */
export function unreached({ distances }: Topology, { leader, voters }: Led): number[] {
  const peers = distances.get(leader)?.map(({ id }) => id) ?? voters;
  return voters.filter((id) => id !== leader && !peers.includes(id));
}

/** The pairs of nodes that both report no connection to each other. A single report may be out of date. */
export function brokenLinksOf(topology: Topology, ids: readonly number[]): (readonly [number, number])[] {
  const lacks = (from: number, to: number) => unreached(topology, { leader: from, voters: ids }).includes(to);
  return ids.flatMap((a) => ids.filter((b) => a < b && lacks(a, b) && lacks(b, a)).map((b) => [a, b] as const));
}

/** The pairs of live nodes whose link keeps breaking. One report is enough, because only one direction may be affected. */
export function flappingLinksOf({ distances, live }: Topology, ids: readonly number[]): (readonly [number, number])[] {
  const flaps = (from: number, to: number) => distances.get(from)?.some((link) => link.id === to && link.flaps);
  const ends = ids.filter((id) => live.has(id));
  return ends.flatMap((a) => ends.filter((b) => a < b && (flaps(a, b) || flaps(b, a))).map((b) => [a, b] as const));
}

/** False if a node reports that it is not connected to a majority of `voters`. */
export function reachesMajority(topology: Topology, led: Led): boolean {
  return led.voters.length - unreached(topology, led).length >= majority(led.voters.length);
}

/** Whether a majority of `voters` is live, but none of them reaches a majority. They could not elect a leader. */
export function isSplit(topology: Topology, voters: readonly number[]): boolean {
  const live = voters.filter((id) => topology.live.has(id));
  const canLead = (leader: number) => reachesMajority(topology, { leader, voters });
  return live.length >= majority(voters.length) && !live.some(canLead);
}

/**
 * Whether the peers fail to dial a voter, but can dial a majority of the voters. If DNS fails for all, this is false.
 * Such a voter still works over the connections that it dials itself, but two of them cannot connect.
 * @param reports the open links of each peer
 */
export function isUndialable(reports: readonly (readonly PeerDistance[])[], id: number, voters: readonly number[]) {
  const links = reports.filter((report) => report.some((link) => link.id === id)).flat();
  const dialled = voters.filter((to) => links.some((link) => link.id === to && !link.dialError && !link.dialUntested));
  const hasFailed = links.some((link) => link.id === id && link.dialError);
  return hasFailed && voters.includes(id) && !dialled.includes(id) && dialled.length >= majority(voters.length);
}

/** The round trip from a leader to its nearest majority. Infinite if too few working links are measured. */
export function commitMs(topology: Topology, { leader, voters }: Led): number {
  const isLinked = (id: number) => topology.live.has(id) && brokenLinksOf(topology, [leader, id]).length === 0;
  const trips = voters.filter(isLinked).map((id) => roundTripMs(topology, leader, id));
  return trips.sort((a, b) => a - b)[majority(voters.length) - 1] ?? Infinity;
}

/**
 * Whether a voter is known to be more than `limitMs` from a majority. For a hand-over the limit is the whole election
 * timeout, because there is no pre-vote.
 */
export function isTooFar(topology: Topology, led: Led, limitMs: number): boolean {
  const ms = commitMs(topology, led);
  return Number.isFinite(ms) && ms > limitMs;
}

/**
 * Whether the cluster spans regions, and a round trip between two live voters is unknown. A new link takes some seconds
 * to measure. Until then, the best leader and the time of a commit are unknown.
 */
export function lacksRoundTrips(topology: Topology, voters: readonly number[]): boolean {
  const isSpread = [...topology.distances.values()].flat().some(({ baseRttMs = 0 }) => baseRttMs >= DISTANT_RTT_MS);
  const live = voters.filter((id) => topology.live.has(id));
  return isSpread && live.some((from) => live.some((to) => roundTripMs(topology, from, to) === Infinity));
}

/** The network time of a write beside the leader and from each zone: a round trip to the leader, and the commit. */
export function writeLatency(topology: Topology, before: Led, after: Led): PlanLatency {
  const zones = [...new Set(topology.members.flatMap(({ zone }) => zone || []))].sort();
  const writeMs = (zone: string, led: Led) => {
    const clients = zone === '' ? [led.leader] : idsIn(topology, zone);
    const ms = Math.min(...clients.map((id) => roundTripMs(topology, id, led.leader))) + commitMs(topology, led);
    return ms < 2 ** 32 ? ms : undefined;
  };
  const isSame = before.leader === after.leader && before.voters.join() === after.voters.join();
  const isUnknown = !isSame && lacksRoundTrips(topology, after.voters);
  const writes = ['', ...zones].map((zone) => ({
    zone,
    beforeMs: writeMs(zone, before),
    afterMs: isUnknown ? undefined : writeMs(zone, after),
  }));
  return { leaderBefore: before.leader, leaderAfter: after.leader, writes };
}

/** The members in a zone; none if the zone is empty. */
export function idsIn({ members }: Zoned, zone: string | undefined): number[] {
  return zone ? members.filter((member) => member.zone === zone).map(({ id }) => id) : [];
}

/** A zone without which the voters have no majority, and its voters. */
export function fatalZone(topology: Zoned, voters: readonly number[]): { zone: string; ids: number[] } | undefined {
  return topology.members
    .flatMap(({ zone }) => zone || [])
    .map((zone) => ({ zone, ids: voters.filter((id) => idsIn(topology, zone).includes(id)) }))
    .find(({ ids }) => voters.length - ids.length < majority(voters.length));
}

/** A node without a measurement is taken to be as far away as the others in its zone. Infinite if unknown. */
export function roundTripMs(topology: Topology, from: number, to: number): number {
  const reported = (a: number, b: number) => topology.distances.get(a)?.find(({ id }) => id === b)?.baseRttMs;
  const measured = (a: number, b: number) => (a === b ? 0 : (reported(a, b) ?? reported(b, a)));
  const near = (node: number) => [node, ...idsIn(topology, topology.members.find(({ id }) => id === node)?.zone)];
  return measured(from, to) ?? Math.min(...near(from).flatMap((a) => near(to).flatMap((b) => measured(a, b) ?? [])));
}
