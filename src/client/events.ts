import { RaftctlError } from '../base/errors.js';
import { whyNotReady } from '../base/readiness.js';
import type { EventType, HistoryEvent, ListEventsRequest, ListEventsResponse } from '../gen/raftctl/v1/history.js';
import { HistoryServiceService as History } from '../gen/raftctl/v1/history.js';
import { mayPassAfterStart } from '../rpc/keys/watch.js';
import { mayDistrust } from '../rpc/status-error.js';
import { backOff, callAny, unary } from './routing/calls.js';
import type { ClientContext } from './routing/context.js';
import { followRecovery } from './routing/lookout.js';
import { explainAbsence } from './routing/no-leader.js';
import {
  type Answer,
  answersOf,
  errorAt,
  hasCluster,
  type Probe,
  refuseTwoClusters,
  sharedProbe,
  survey,
} from './routing/survey.js';

/** Which events to watch. */
export interface WatchOptions {
  /** Start after this sequence number. Default: only future events. */
  readonly since?: number | undefined;
  /** If empty or absent: all types except audit records. */
  readonly types?: readonly EventType[];
  /** Called when the watch switches to another node. */
  readonly onMove?: ((address: string, reason: RaftctlError) => void) | undefined;
  /** Called once when no node has answered for `timeoutMs`, or only nodes without a leader. The watch keeps waiting. */
  readonly onOutage?: ((reason: RaftctlError) => void) | undefined;
}

/** The node at which a watch has ended, and why. */
interface Loss {
  readonly address: string;
  readonly reason: RaftctlError;
  /** The previous attempt ended alike, and the node has sent nothing since. */
  readonly isRepeated?: boolean;
}

/** Lists events, oldest first. Prefers the leader. */
export function listEvents(context: ClientContext, request: ListEventsRequest): Promise<ListEventsResponse> {
  return callAny(context, unary(History.listEvents, request));
}

/**
 * Yields each event once. Sequence numbers are the same on all nodes, so the watch can resume on any node. Once
 * it has started, it waits through outages of any length.
 * @throws RaftctlError if no node answers at first, if nodes refuse the client, or if only another cluster answers
 */
export async function* watchEvents(
  context: ClientContext,
  options: WatchOptions,
  signal: AbortSignal,
): AsyncGenerator<HistoryEvent> {
  const types = [...(options.types ?? [])];
  let since = options.since ?? (await listEvents(context, { since: 0, types, limit: 1 })).newest ?? 0;
  let lost: Loss | undefined;
  for (let attempt = 1; !signal.aborted; attempt++) {
    const address = await (lost ? nextNode(context, lost, options, signal) : firstNode(context));
    if (address === undefined) return;
    try {
      using _ = followRecovery(context, address);
      const events = context.connect(address).serverStream(History.watchEvents, { since, types }, Infinity, signal);
      for await (const { event, position = 0 } of events) {
        lost = undefined;
        // Any event may be part of a membership change, after which the known nodes can be gone.
        if (context.settings.discover) void sharedProbe(context, Infinity, address);
        // Keep the position recent: a node refuses one that is older than a deleted event.
        since = Math.max(since, position);
        if (event === undefined || event.seq <= since) continue;
        since = event.seq;
        attempt = 1;
        yield event;
      }
      lost = { address, reason: new RaftctlError('E_STOPPED', `${address} ended the events`, { retryable: true }) };
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError) || !thrown.retryable) throw thrown;
      lost = { address, reason: thrown, isRepeated: lost?.address === address && lost.reason.code === thrown.code };
    }
    if (!signal.aborted) await backOff(context, attempt);
  }
}

/** Waits for a node at which a watch can continue. Undefined if the signal is aborted. */
async function nextNode(context: ClientContext, lost: Loss, { onMove, onOutage }: WatchOptions, signal: AbortSignal) {
  for (let round = 1; !signal.aborted; round++) {
    const { address, probes } = await findNode(context, lost.address);
    if (address !== undefined) {
      if (address !== lost.address || round > 1) onMove?.(address, lost.reason);
      else if (lost.reason.code === 'E_NO_LEADER' && !lost.isRepeated) onOutage?.(lost.reason);
      return address;
    }
    const reason = requireOutage(context, probes);
    if (round === 1) onOutage?.(reason);
    await backOff(context, round);
  }
  return undefined;
}

/** Returns why no node was found. @throws RaftctlError unless all nodes are just down or empty */
function requireOutage({ settings }: ClientContext, probes: readonly Probe[]): RaftctlError {
  // `findNode` has found no node of the client's cluster, so these belong to another one.
  const others = probes.filter(hasCluster);
  const reason = explainAbsence(others.length > 0 ? others : probes, settings.discover);
  // A refused certificate must end the watch. A proxy whose node is down gives the same error, and ends it too.
  const isRefused = probes.some(({ address }) => mayDistrust(errorAt(address, probes), settings.tls !== undefined));
  if (isRefused || !mayPassAfterStart(reason)) throw reason;
  return reason;
}

async function firstNode(context: ClientContext): Promise<string> {
  const { address, probes } = await findNode(context, undefined);
  if (address === undefined) throw explainAbsence(probes, context.settings.discover);
  await refuseTwoClusters(context, context.deadline());
  return address;
}

/**
 * Looks for a node that answers, preferably a ready one other than `last`. If none is ready, `last` is kept.
 * `address` is undefined after `timeoutMs`.
 */
async function findNode(context: ClientContext, last: string | undefined) {
  const deadlineMs = context.deadline();
  const isReady = ({ status }: Answer) => whyNotReady({ ...status, drained: false }).length === 0;
  const isPreferred = (answer: Answer) => answer.address !== last && isReady(answer);
  // The last survey has too little time, so its errors are only timeouts.
  let complete: readonly Probe[] | undefined;
  for (let attempt = 1; ; attempt++) {
    const probes = await survey(context, deadlineMs, (seen) => answersOf(seen).some(isPreferred));
    // An empty node accepts a watch of any cluster, and another one may be bootstrapped on it.
    const answers = answersOf(probes).filter((answer) => hasCluster(answer) || !context.directory.clusterId);
    const found = answers.find(isPreferred) ?? answers.find(({ address }) => address === last) ?? answers[0];
    if (found !== undefined) return { address: found.address, probes };
    if (performance.now() >= deadlineMs) return { address: undefined, probes: complete ?? probes };
    complete = probes;
    await backOff(context, attempt, deadlineMs);
  }
}
