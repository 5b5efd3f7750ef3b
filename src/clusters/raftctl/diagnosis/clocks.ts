import { describeSkew, likeliestClocks, ZERO_CLOCK } from '../../../base/clock-skew.js';
import type { ClusterView } from '../../../client/index.js';
import { voterSets } from '../../../planning/members/tolerance.js';
import { membersIn } from './configuration.js';

/**
 * Compares the clocks of the members and of this machine with the leader's, or without a leader with the median.
 * @param earlier another view. The faster of a node's two answers is the more exact one.
 */
export function compareClocks(view: ClusterView, earlier = view) {
  const members = membersIn(view);
  const samples = [...view.nodes, ...earlier.nodes]
    .flatMap(({ id, rttMs = 0, clockAheadMs }) => (clockAheadMs === undefined ? [] : { id, rttMs, clockAheadMs }))
    .sort((a, b) => a.rttMs - b.rttMs);
  const readings = members
    .flatMap(({ id }) => samples.find((sample) => sample.id === id) ?? [])
    .sort((a, b) => a.clockAheadMs - b.clockAheadMs);
  const reference = readings.find(({ id }) => id === view.ledBy?.id) ?? readings[Math.floor(readings.length / 2)];
  const witness = members.find(({ id }) => id === reference?.id)?.status ?? view.leader;

  const clocks = [...members, { id: null, name: 'this machine' }].map(({ id: node, name }) => {
    const reading = node === null ? { clockAheadMs: 0, rttMs: 0 } : readings.find(({ id }) => id === node);
    const link = witness?.links.find(({ id }) => id === node);
    if (reading === undefined || reference === undefined) {
      return { node, name, aheadMs: link?.clockOffsetMs ?? null, uncertainMs: null };
    }
    // The pings of the reference node are more exact if this machine is far away.
    if (link?.clockOffsetMs !== undefined && link.rttMs !== undefined && link.rttMs < reading.rttMs + reference.rttMs) {
      return { node, name, aheadMs: link.clockOffsetMs, uncertainMs: Math.ceil(link.rttMs / 2) };
    }
    // A reading is off by at most half of its round trip.
    const uncertainMs = reading === reference ? 0 : Math.ceil((reading.rttMs + reference.rttMs) / 2);
    return { node, name, aheadMs: reading.clockAheadMs - reference.clockAheadMs, uncertainMs };
  });
  return { reference: reference?.id ?? null, clocks };
}

/** `compareClocks`, without the clocks that could not be read. */
export function readClocks(view: ClusterView, earlier?: ClusterView) {
  const { reference, clocks } = compareClocks(view, earlier);
  const readings = clocks.flatMap(({ node, name, aheadMs, uncertainMs }) =>
    aheadMs === null ? [] : { node, name, aheadMs, uncertainMs: uncertainMs ?? 0 },
  );
  return { reference, readings };
}

/** Converts the time of this machine to that of the cluster, so that a wrong clock here does not distort ages. */
export function clusterTime(view: ClusterView, now: Date): Date {
  const { readings } = readClocks(view);
  // As on the leader, only voters decide the time.
  const voters = voterSets(view.confState).flat();
  const clocks = likeliestClocks(readings.filter(({ node }) => node !== null && voters.includes(node)));
  const here = readings.find(({ node }) => node === null);
  // This machine's clock decides a tie.
  if (here === undefined || clocks.some((clock) => describeSkew(here, clock) === undefined)) return now;
  const [trusted = ZERO_CLOCK] = clocks;
  return new Date(now.getTime() - here.aheadMs + trusted.aheadMs);
}
