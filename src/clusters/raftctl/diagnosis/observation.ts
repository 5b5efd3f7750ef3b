import { RaftctlError } from '../../../base/errors.js';
import { whyNotReady } from '../../../base/readiness.js';
import type { ClusterSight, ClusterView } from '../../../client/index.js';
import { runRules } from '../../../diagnosis/facts.js';
import type { Measurement, Member, Observation } from '../../../model/observation.js';
import { clusterTime, compareClocks } from './clocks.js';
import { type NodeData, statusesOf, toLoadData, toStatusData } from './cluster-data.js';
import { clusterRules } from './cluster-rules.js';
import { votingOf } from './configuration.js';
import { credentialRules, restartProblem } from './credential-rules.js';
import { diskFreeBytesWanted, diskRules, usableBytesOf } from './disk-rules.js';
import { type Facts, votes } from './facts.js';
import { identityRules } from './identity-rules.js';
import { networkRules } from './network-rules.js';
import { nodeRules } from './node-rules.js';
import { explainOutage } from './outage.js';
import { regionRules } from './region-rules.js';

/** Causes come before effects: an earlier finding often explains later ones. */
const rules = [clusterRules, identityRules, networkRules, nodeRules, diskRules, credentialRules, regionRules];

/** An observation of raftctl's own nodes. Their advice reads the answers that it was made from. */
export interface NodesObservation extends Observation {
  readonly facts: Facts;
}

/** Converts the answers of raftctl's own nodes, and runs their rules. @param localNow the time of this machine */
export function toObservation(view: ClusterView, localNow = new Date(), extra?: Facts['extra']): NodesObservation {
  const now = clusterTime(view, localNow);
  const data = toStatusData(view, now);
  const { leader, quorum, nodes, copies, ...figures } = data;
  const facts = { view, data, members: nodes.filter(({ set }) => set !== '-'), now, ...(extra && { extra }) };
  const { voterSets, members: voting } = votingOf(view);
  // The leader tells which voters answer its heartbeats, and steps down if they make no majority.
  const outage = leader !== null && quorum.available ? undefined : explainOutage(facts);
  return {
    facts,
    cluster: { id: view.clusterId, name: view.name, incarnation: view.incarnation },
    leader: view.ledBy && { ...view.ledBy, forMs: leader?.forMs ?? undefined },
    quorum: outage === undefined ? 'proven' : quorum.available || outage.caution ? 'unknown' : 'lost',
    outage,
    absence: view.absence,
    voterSets,
    members: voting.flatMap((member, at) => (nodes[at] ? toMember(member, nodes[at], view) : [])),
    certificates: [],
    findings: runRules(rules, facts),
    notChecked: [],
    twoClustersError: view.twoClustersError,
    foreigners: view.strangers.filter(({ clusterId }) => clusterId !== '' && clusterId !== view.clusterId),
    measurements: [network(facts), storage(facts)],
    clockAheadMs: now.getTime() - localNow.getTime(),
    clocks: compareClocks(view, extra?.earlier),
    latency: { of: 'fsync-p99', ms: slowestFlushMs(view) },
    figures,
    details: { copies },
  };
}

/** Converts each view of a watch. */
export async function* observationsOf(
  sights: AsyncIterable<ClusterSight>,
): AsyncGenerator<NodesObservation | RaftctlError> {
  for await (const sight of sights) yield sight instanceof RaftctlError ? sight : toObservation(sight);
}

function toMember(voting: ReturnType<typeof votingOf>['members'][number], node: NodeData, view: ClusterView): Member {
  const { id, name, address, set, reachable, progress } = node;
  const { log, lastSeenMs, rttMs, dbBytes, diskFreeBytes, snapshotIndex, drained, electionsPaused } = node;
  const { space, spaceSince, cooldownMs, clockAheadMs, credentialsProblem, lost } = node;
  const { status, error } = view.nodes.find((other) => other.id === id) ?? {};
  const endsMs = status?.certificateEndsMs;
  return {
    ...voting,
    name,
    role: set === '-' ? 'none' : votes(id, view) ? 'voter' : 'learner',
    address,
    peerAddresses: [address],
    seenBy: reachable ? 'itself' : progress ? 'leader' : 'peers',
    error: reachable ? undefined : error,
    state: node.role,
    notReady: status && whyNotReady(status)[0],
    term: node.term ?? undefined,
    commit: node.commit ?? undefined,
    // A watch repeats the last status of a silent node, and may deliver one late.
    commitMark: status && { atMs: status.uptimeMs },
    applied: node.applied ?? undefined,
    lag: progress?.lag ?? undefined,
    version: node.version ?? undefined,
    zone: node.zone ?? undefined,
    uptimeMs: node.uptimeMs ?? undefined,
    restartProblem: restartProblem(id, view),
    certificates: endsMs === undefined ? [] : [{ use: 'server', endsMs }],
    figures: {
      log,
      progress,
      lastSeenMs,
      rttMs,
      dbBytes,
      diskFreeBytes,
      snapshotIndex,
      drained,
      electionsPaused,
      ...toLoadData(status),
    },
    details: { space, spaceSince, cooldownMs, clockAheadMs, credentialsProblem, lost },
  };
}

function slowestFlushMs(view: ClusterView): number | undefined {
  const times = statusesOf(view).flatMap(({ id, load }) => (votes(id, view) ? (load?.flushP99Ms ?? []) : []));
  return times.length === 0 ? undefined : Math.max(...times);
}

function network({ members }: Facts): Measurement {
  const hidden = members.filter(({ reachable }) => !reachable);
  const unknown = hidden.length > 0 && `the links of ${hidden.map(({ name }) => name).join(', ')} are not known`;
  return { id: 'network', ok: 'no broken link was found', unknown, value: null, nodes: hidden.map(({ id }) => id) };
}

function storage({ view, members }: Facts): Measurement {
  const disks = statusesOf(view).filter(({ id }) => members.some((member) => member.id === id));
  const [free = null] = disks.flatMap((status) => usableBytesOf(status) ?? []).sort((a, b) => a - b);
  const threshold = diskFreeBytesWanted(disks.find((status) => usableBytesOf(status) === free));
  const unknown = free === null && 'no node reports its disk';
  return { id: 'storage', ok: 'every disk has space', unknown, value: free, threshold };
}
