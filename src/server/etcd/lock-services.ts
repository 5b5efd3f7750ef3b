import { setImmediate } from 'node:timers/promises';
import { messageOf } from '../../base/errors.js';
import { DeleteRangeRequest } from '../../gen/etcdserverpb/etcd.js';
import type { ElectionService, LeaderKey } from '../../gen/v3electionpb/election.js';
import type { LockService } from '../../gen/v3lockpb/lock.js';
import { KeyQueue, put, remove, whileCreatedAt } from '../../kv/key-queue.js';
import type { WatchHub } from '../../kv/watches/watch-hub.js';
import type { Call } from '../calls/call.js';
import { type Handlers, unary, wait } from '../calls/handler.js';
import type { EtcdContext } from './context.js';
import { etcdError } from './errors.js';
import { randomId } from './lease-service.js';
import { ownerOf } from './watch-service.js';

/** The TTL of the lease that a request without one gets, as in etcd. */
const defaultTtlSeconds = 60;

/** etcd's Lock service. */
export function lockService(context: EtcdContext, hub: WatchHub): Handlers<LockService> {
  return {
    lock: wait('changes', async ({ name, lease }, call) => {
      const held = await acquire(context, queueOf(context, hub, name, call), { lease, value: new Uint8Array() }, call);
      if (held === undefined) throw etcdError('E_CONFLICT', 'mutex: session is expired');
      return { header: context.header(held.revision), key: held.key };
    }),
    unlock: unary('changes', async ({ key }, call) => {
      const { header } = await context.store.deleteRange(DeleteRangeRequest.create({ key }), call);
      return context.withHeader({ header });
    }),
  };
}

/** etcd's Election service. */
export function electionService(context: EtcdContext, hub: WatchHub): Handlers<ElectionService> {
  const { store } = context;
  return {
    campaign: wait('changes', async ({ name, lease, value }, call) => {
      const held = await acquire(context, queueOf(context, hub, name, call), { lease, value }, call);
      if (held === undefined) throw etcdError('E_CONFLICT', 'election: not leader');
      const leader = { name, key: held.key, rev: String(held.createRevision), lease: held.lease };
      return { header: context.header(held.revision), leader };
    }),
    proclaim: unary('changes', async ({ leader, value }, call) => {
      const { key, rev, lease } = requireLeader(leader);
      const write = put({ key, value, lease, ignoreLease: lease === '0' });
      const { header, succeeded } = await store.txn(whileCreatedAt(key, rev, write), call);
      if (!succeeded) throw etcdError('E_CONFLICT', 'election: not leader');
      return context.withHeader({ header });
    }),
    leader: unary('reads', async ({ name }, call) => {
      const { kv, revision } = await queueOf(context, hub, name, call).head();
      if (kv === undefined) throw etcdError('E_NOT_FOUND', 'election: no leader');
      return { header: context.header(revision), kv };
    }),
    observe: wait('reads', async ({ name }, call) => {
      for await (const { kv, revision } of queueOf(context, hub, name, call).heads()) {
        await call.send({ header: context.header(revision), kv });
      }
      return undefined;
    }),
    resign: unary('changes', async ({ leader }, call) => {
      const { key, rev } = requireLeader(leader);
      const { header } = await store.txn(whileCreatedAt(key, rev, remove(key)), call);
      return context.withHeader({ header });
    }),
  };
}

function queueOf({ store }: EtcdContext, hub: WatchHub, name: Uint8Array, call: Call): KeyQueue {
  return new KeyQueue(store, hub, name, { call, owner: ownerOf(call) });
}

/** Waits until the lease is first in the queue. Returns undefined if its key is deleted before that. */
async function acquire(
  { store, logger }: EtcdContext,
  queue: KeyQueue,
  request: { readonly lease: string; readonly value: Uint8Array },
  call: Call,
) {
  const lease = request.lease === '0' ? randomId() : request.lease;
  if (request.lease === '0') await store.grant(lease, defaultTtlSeconds, call);
  // A node that has hung reads a request and its cancellation one after the other. Such a call must write nothing.
  await setImmediate();
  await setImmediate();
  call.signal.throwIfAborted();
  const place = await queue.join(lease, request.value);
  const isLate = call.signal.aborted;
  try {
    const revision = place.isFirst ? place.modRevision : await queue.untilFirst(place);
    call.signal.throwIfAborted();
    return revision === undefined ? undefined : { ...place, lease, revision };
  } catch (thrown) {
    // If this fails too, the key ends with its lease.
    await queue
      .leave(place, isLate)
      .catch((cause) => logger.debug('a waiter keeps its key', { error: messageOf(cause) }));
    throw thrown;
  }
}

function requireLeader(leader: LeaderKey | undefined): LeaderKey {
  if (leader === undefined) throw etcdError('E_USAGE', '"leader" field must be provided');
  return leader;
}
