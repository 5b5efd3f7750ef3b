/** A watch of keys that resumes after the loss of its server. */

import { RaftctlError } from '../../base/errors.js';
import { Event_EventType as EventType, WatchCreateRequest, type WatchResponse } from '../../gen/etcdserverpb/etcd.js';
import { isTransient } from '../status-error.js';
import { toPair, toRange } from './messages.js';
import type { KvEvent, KvKeys } from './types.js';

export interface KeyWatchOptions {
  /** Inclusive. Default: only future changes. */
  readonly fromRevision?: number | undefined;
  /** Called when a node has accepted the watch, at first and after each loss. */
  readonly onStart?: ((address: string, fromRevision: number) => void) | undefined;
  /** Called when the watch has lost its node. */
  readonly onLoss?: ((reason: RaftctlError) => void) | undefined;
}

/** The servers of a watch. */
export interface WatchSource {
  /** A watch that has not started by then fails. On the clock of `performance.now()`. */
  readonly startDeadlineMs: number;
  /** Finds a server, at first and after each loss. */
  open(): Promise<{ readonly address: string; watch(request: WatchCreateRequest): AsyncIterable<WatchResponse> }>;
  onResponse?(address: string): void;
  /** @param attempt counts from 1 */
  backOff(attempt: number): Promise<void>;
}

/**
 * Yields each change once and in order, until the signal is aborted. Revisions are the same on all nodes, so the watch
 * can resume on any node. Once it has started, it waits through outages of any length.
 * @throws RaftctlError E_NO_REVISION if the next revision has been compacted
 */
export async function* resumeWatch(
  source: WatchSource,
  keys: KvKeys,
  { fromRevision = 0, onStart, onLoss }: KeyWatchOptions,
  signal: AbortSignal,
): AsyncGenerator<KvEvent> {
  // Without progress notices, a watch of quiet keys would resume from a compacted revision.
  const wanted = WatchCreateRequest.create({ ...toRange(keys), fragment: true, progressNotify: true });
  let next = fromRevision;
  let state: 'new' | 'running' | 'lost' = 'new';
  for (let attempt = 1; !signal.aborted; attempt++) {
    let hasNode = false;
    try {
      const stream = await source.open();
      hasNode = true;
      const responses = stream.watch({ ...wanted, startRevision: String(next) });
      for await (const { events, response } of joinFragments(responses)) {
        if (response.canceled) throw cancellation(response, next);
        const revision = events.at(-1)?.version ?? response.header?.revision ?? 0;
        // Older events may follow the first response, so its revision counts only for a watch that starts now.
        if (!response.created || next === 0) next = Math.max(next, revision + 1);
        if (state !== 'running') onStart?.(stream.address, next);
        state = 'running';
        attempt = 1;
        source.onResponse?.(stream.address);
        yield* events;
      }
    } catch (thrown) {
      if (signal.aborted) return;
      const cannotStart = state === 'new' && (!hasNode || performance.now() >= source.startDeadlineMs);
      if (cannotStart || !(thrown instanceof RaftctlError)) throw thrown;
      if (!(state === 'new' ? mayPass(thrown) : mayPassAfterStart(thrown))) throw thrown;
      if (state === 'running') {
        state = 'lost';
        onLoss?.(thrown);
      }
      await source.backOff(attempt);
    }
  }
}

/** Whether an error can be part of an outage. The name of a stopped container does not resolve. */
export function mayPass(thrown: unknown): thrown is RaftctlError {
  return thrown instanceof RaftctlError && (isTransient(thrown) || ['E_CONN_TIMEOUT', 'E_DNS'].includes(thrown.code));
}

/** As `mayPass`, for a watch that has found its cluster before. A wiped node may be the first to come back. */
export function mayPassAfterStart(thrown: unknown): thrown is RaftctlError {
  return (thrown instanceof RaftctlError && thrown.code === 'E_NOT_BOOTSTRAPPED') || mayPass(thrown);
}

/** Holds fragments back, so that a broken stream never leaves a revision half delivered. */
async function* joinFragments(responses: AsyncIterable<WatchResponse>) {
  let events: KvEvent[] = [];
  for await (const response of responses) {
    for (const { type, kv } of response.events) {
      if (kv !== undefined) events.push({ type: type === EventType.DELETE ? 'delete' : 'put', ...toPair(kv) });
    }
    if (response.fragment) continue;
    yield { events, response };
    events = [];
  }
}

function cancellation({ compactRevision, cancelReason }: WatchResponse, next: number): RaftctlError {
  if (compactRevision === 0) return new RaftctlError('E_REFUSED', `the node refused the watch: ${cancelReason}`);
  return new RaftctlError('E_NO_REVISION', `revision ${next} has been compacted, so the watch could miss changes`, {
    facts: [`the history begins at revision ${compactRevision}`],
    hint: 'list the keys again, and watch from the revision of the list plus 1: raftctl kv list --json',
  });
}
