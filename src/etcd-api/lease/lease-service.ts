import { randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { usageError } from '../../base/errors.js';
import { type Handlers, unary, watch } from '../../control/server/handler.js';
import { requireMember } from '../../control/services/propose-stream.js';
import { LeaseKeepAliveRequest, type LeaseService, type LeaseStatus } from '../../gen/etcdserverpb/etcd.js';
import type { LeaseClockServiceService } from '../../gen/raftctl/v1/lease.js';
import { readLeases, readRevisions } from '../../state-machine/index.js';
import type { EtcdContext } from '../context.js';
import { serveRequests } from '../request-stream.js';
import type { LeaseClock } from './lease-clock.js';
import { checksMax, type LeaseRouter } from './lease-router.js';

/** The shortest TTL, in election timeouts, as in etcd. */
const ttlElectionsMin = 1.5;
/** Leases that are listed before the node's loop runs again. */
const sliceLeases = 1000;

/** etcd's Lease service. Grants and revocations go through the log. The leader answers for the time. */
export function leaseService(context: EtcdContext, router: LeaseRouter): Handlers<LeaseService> {
  const { store, config } = context;
  const ttlSecondsMin = Math.ceil((ttlElectionsMin * config.electionTicks * config.tickMs) / 1000);
  return {
    leaseGrant: unary('changes', async (request, call) => {
      const ID = request.ID === '0' ? randomId() : request.ID;
      const TTL = Math.max(Number(request.TTL), ttlSecondsMin);
      return { header: context.header(await store.grant(ID, TTL, call)), ID, TTL, error: '' };
    }),
    leaseRevoke: unary('changes', async ({ ID }, call) => ({ header: context.header(await store.revoke(ID, call)) })),
    leaseKeepAlive: watch((_, call) =>
      serveRequests(call, LeaseKeepAliveRequest.decode, async ({ ID }) => {
        const { ttlSeconds } = await router.check({ id: ID, renew: true }, call);
        await call.send({ header: context.header(), ID, TTL: ttlSeconds });
      }),
    ),
    leaseTimeToLive: unary('reads', async ({ ID, keys: wantsKeys }, call) => {
      // The keys are read first: a lease that ends meanwhile is then reported as ended, and not as empty.
      await store.sync(call);
      const keys = wantsKeys ? await store.leaseKeys(ID, call) : [];
      const { ttlSeconds, remainingMs } = await router.check({ id: ID, renew: false }, call);
      if (ttlSeconds === 0) return { header: context.header(), ID, TTL: -1, grantedTTL: 0, keys: [] };
      return { header: context.header(), ID, TTL: Math.floor(remainingMs / 1000), grantedTTL: ttlSeconds, keys };
    }),
    leaseLeases: unary('reads', async (_, call) => {
      await store.sync(call);
      const leases = await listLeases(context, call.signal);
      return { header: context.header(), leases };
    }),
  };
}

/** The leader's side of `LeaseRouter`. */
export function leaseClockService({ node }: EtcdContext, clock: LeaseClock): Handlers<LeaseClockServiceService> {
  return {
    checkLeases: unary('reads', async ({ checks }, call) => {
      requireMember(call, node);
      if (node.stateMachine !== 'kv') throw usageError('only the state machine kv has leases');
      if (checks.length > checksMax) throw usageError(`checks: must be at most ${checksMax}`);
      // Without the call's permits: renewals must not wait behind the reads of clients.
      return { times: await clock.check(checks, { signal: call.signal }) };
    }),
  };
}

/** Below 2^53, so that clients in JavaScript and Lua can hold it in a number. */
function randomId(): string {
  return String(randomBytes(8).readBigUInt64BE() >> 11n || 1n);
}

async function listLeases({ node }: EtcdContext, signal: AbortSignal): Promise<LeaseStatus[]> {
  const { leaseChanges } = readRevisions(node.machineView());
  const leases: LeaseStatus[] = [];
  for (let after = 0; ; await nextTurn(undefined, { signal })) {
    const goal = leases.length + sliceLeases;
    for (const { id, serial } of readLeases(node.machineView(), after)) {
      after = serial;
      if (serial > leaseChanges || leases.push({ ID: id }) === goal) break;
    }
    if (leases.length < goal) return leases;
  }
}
