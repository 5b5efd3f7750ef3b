import { setTimeout as pause } from 'node:timers/promises';
import { optional, orError, RaftctlError } from '../../base/errors.js';
import { MISSED_PING_MS } from '../../base/limits.js';
import { viewCluster, watchCluster } from '../../client/cluster-view.js';
import { listEvents, watchEvents } from '../../client/events.js';
import type { Client, ClusterView, NodeStatus } from '../../client/index.js';
import { findLeader } from '../../client/leadership.js';
import { getChange, listMembers } from '../../client/member-changes.js';
import { getDiagnostics, statusAt } from '../../client/node-calls.js';
import type { NotChecked, Observation } from '../../model/observation.js';
import type { Cluster } from '../model.js';
import { certificatesIn } from '../probing/port-probe.js';
import type { Records } from '../records.js';
import { nodesAdvice } from './diagnosis/advice.js';
import { statusesOf, toStatusData } from './diagnosis/cluster-data.js';
import { situationOf } from './diagnosis/configuration.js';
import { votes } from './diagnosis/facts.js';
import { type NodesObservation, observationsOf, toObservation } from './diagnosis/observation.js';

const pollMs = 100;
/** The time that a lagging node gets to show progress. */
const progressMs = 1500;
const eventsMax = 200;

/** The abilities of raftctl's own nodes that only read. */
export function observing(client: Client): Pick<Cluster, 'observe' | 'watch' | 'advice'> & Records {
  const withCaller = (seen: Observation) => ({
    ...seen,
    certificates: certificatesIn(client.context.tls?.cert, 'client'),
  });
  return {
    advice: nodesAdvice,
    async observe({ isThorough, isFresh } = {}) {
      if (isThorough) return withCaller(await examine(client));
      return withCaller(toObservation(await (isFresh ? confirmedView(client) : viewCluster(client.context))));
    },
    async *watch(signal, { isFresh = false } = {}) {
      for await (const seen of observationsOf(watchCluster(client.context, signal, { fresh: isFresh })))
        yield seen instanceof RaftctlError ? seen : withCaller(seen);
    },
    findLeader: () => findLeader(client.context),
    listMembers: () => listMembers(client.context),
    getChange: (id) => getChange(client.context, id),
    events: {
      list: (request) => listEvents(client.context, request),
      watch: (options, signal) => watchEvents(client.context, options, signal),
    },
    diagnostics: {
      statusOf: (id, { facts }: NodesObservation) => statusesOf(facts.view).find((status) => status.id === id),
      get: (id) => getDiagnostics(client.context, Number(id)),
    },
  };
}

/**
 * Observes the cluster with more facts than `status` has: a second view, the history, and the running change.
 */
async function examine(client: Client): Promise<Observation> {
  const first = await viewCluster(client.context);
  const { nodes, change: changeId } = toStatusData(first, new Date());
  const isCatchingUp = nodes.some(
    ({ progress }) => progress?.recentActive && (progress.state !== 'replicate' || progress.lag !== 0),
  );
  if (isCatchingUp) await pause(progressMs);
  // A second view reads the clocks more exactly, and tells one late answer from a node that has just begun to hang.
  // A node that is known to be down is not worth another dial timeout.
  const isSlow = nodes.some(({ running, error }) => !running && error?.code === 'E_CONN_TIMEOUT');
  const second = isCatchingUp || !isSlow ? await viewCluster(client.context) : first;
  const notChecked: NotChecked[] = [];
  const read = async <Result>(check: string, call: Promise<Result>) => {
    const result = await orError(call);
    if (!(result instanceof RaftctlError)) return result;
    notChecked.push({ check, reason: result.message });
    return undefined;
  };
  const change = changeId === null ? undefined : await read('the running change', getChange(client.context, changeId));
  const history = await read('recent events', listEvents(client.context, { since: 0, types: [], limit: eventsMax }));
  const suspects = client.context.settings.discover ? await findMisplaced(client, statusesOf(second)) : [];
  // A suspect may have failed since the last view.
  const view = suspects.length > 0 ? await viewCluster(client.context) : second;
  const misplaced = statusesOf(view).filter(({ id }) => suspects.some((suspect) => suspect.id === id));
  const earlier = isCatchingUp ? first : undefined;
  const seen = toObservation(view, new Date(), { earlier, change, events: history?.events, misplaced });
  return { ...seen, notChecked: [...seen.notChecked, ...notChecked] };
}

/** The nodes that answered at an endpoint, but do not answer at their address in the member list. */
async function findMisplaced(client: Client, nodes: readonly NodeStatus[]): Promise<NodeStatus[]> {
  const answers = await Promise.all(nodes.map(({ address }) => optional(statusAt(client.context, address))));
  const silent = nodes.filter(({ id }, at) => answers[at]?.id !== id);
  // If no listed address answers, this client is outside the network of the cluster.
  return silent.length < nodes.length ? silent : silent.filter(({ saysAddress }) => saysAddress !== undefined);
}

/** Takes views until each voter has been heard since the start, or has missed a ping. */
async function confirmedView(client: Client): Promise<ClusterView> {
  const startMs = performance.now();
  for (;;) {
    const waitedMs = performance.now() - startMs;
    const view = await viewCluster(client.context);
    if (waitedMs >= MISSED_PING_MS || longestSilenceMs(view) <= waitedMs) return view;
    await pause(pollMs);
  }
}

/** The longest time since the last message between the leader and a live voter. */
function longestSilenceMs(view: ClusterView): number {
  const { live, leader } = situationOf(view);
  const counts = (id: number) => live.has(id) && votes(id, view);
  const links = statusesOf(view)
    .filter(({ id }) => counts(id))
    .flatMap((node) => node.links.filter(({ id }) => counts(id) && [id, node.id].includes(leader)));
  return Math.max(0, ...links.map(({ lastSeenMs = 0 }) => lastSeenMs));
}
