import { RaftctlError } from '../../base/errors.js';
import {
  Event_EventType as EventType,
  WatchCreateRequest,
  type WatchResponse,
  WatchService,
} from '../../gen/etcdserverpb/etcd.js';
import { backOff, callAny, isTransient } from '../routing/calls.js';
import type { Connection } from '../routing/connection.js';
import type { ClientContext } from '../routing/context.js';
import { disconnectError, timeoutError } from '../routing/status-error.js';
import { toPair, toRange } from './messages.js';
import type { KvEvent, KvKeys } from './types.js';

/** The limit of Node's timers. */
export const timerMaxMs = 2 ** 31 - 1;

export interface KeyWatchOptions {
  /** Inclusive. Default: only future changes. */
  readonly fromRevision?: number | undefined;
  /** Called whenever a node has accepted the watch. */
  readonly onStart?: (address: string, fromRevision: number) => void;
  /** Called when the watch has lost its node. */
  readonly onLoss?: (reason: RaftctlError) => void;
}

/**
 * Yields each change once and in order, until the signal is aborted. Revisions are the same on all nodes, so the watch
 * can resume on any node. Once it has started, it waits through outages of any length.
 * @throws RaftctlError E_NOT_FOUND if the next revision has been compacted
 */
export async function* watchKeys(
  context: ClientContext,
  keys: KvKeys,
  { fromRevision = 0, onStart, onLoss }: KeyWatchOptions,
  signal: AbortSignal,
): AsyncGenerator<KvEvent> {
  // Without progress notices, a watch of quiet keys would resume from a compacted revision.
  const wanted = WatchCreateRequest.create({ ...toRange(keys), fragment: true, progressNotify: true });
  let next = fromRevision;
  let state: 'new' | 'running' | 'lost' = 'new';
  for (let attempt = 1; !signal.aborted; attempt++) {
    const request = { ...wanted, startRevision: String(next) };
    try {
      const stream = await callAny(context, (node, deadlineMs) => open(node, request, deadlineMs, signal));
      next ||= stream.revision + 1;
      state = 'running';
      onStart?.(stream.address, next);
      for await (const { events, response } of joinFragments(stream.responses)) {
        if (response.canceled) throw cancellation(response, next);
        attempt = 1;
        yield* events;
        next = Math.max(next, (events.at(-1)?.version ?? response.header?.revision ?? 0) + 1);
      }
      throw disconnectError(`${stream.address} ended the watch`);
    } catch (thrown) {
      if (signal.aborted) return;
      if (state === 'new' || !mayPass(thrown)) throw thrown;
      if (state === 'running') onLoss?.(thrown);
      state = 'lost';
    }
    await backOff(context, attempt);
  }
}

/** Whether an error can be part of an outage. The name of a stopped container does not resolve. */
export function mayPass(thrown: unknown): thrown is RaftctlError {
  return thrown instanceof RaftctlError && (isTransient(thrown) || ['E_CONN_TIMEOUT', 'E_DNS'].includes(thrown.code));
}

/** With `hasleader`, a node that is cut off ends the stream. The pings of the connection detect a silent node. */
async function open(node: Connection, request: WatchCreateRequest, deadlineMs: number, signal: AbortSignal) {
  signal.throwIfAborted();
  const call = node.duplex(WatchService.watch, { hasleader: 'true' });
  const responses = node.responses(call, WatchService.watch.path, signal);
  call.write({ requestUnion: { $case: 'createRequest', value: request } });
  const timeout = setTimeout(() => call.cancel(), Math.min(Math.max(0, deadlineMs - performance.now()), timerMaxMs));
  const first = await responses.next().finally(() => clearTimeout(timeout));
  if (first.done) throw timeoutError(node.address, 'no');
  if (!first.value.canceled) return { address: node.address, revision: first.value.header?.revision ?? 0, responses };
  await responses.return();
  throw cancellation(first.value, Number(request.startRevision));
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
  return new RaftctlError('E_NOT_FOUND', `revision ${next} has been compacted, so the watch could miss changes`, {
    facts: [`the history begins at revision ${compactRevision}`],
    hint: 'list the keys again, and watch from the revision after that list',
  });
}
