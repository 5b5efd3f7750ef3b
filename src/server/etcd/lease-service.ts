import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { usageError } from '../../base/errors.js';
import { LeaseKeepAliveRequest, type LeaseKeepAliveResponse, type LeaseService } from '../../gen/etcdserverpb/etcd.js';
import type { LeaseClockServiceService, LeaseTime } from '../../gen/raftctl/v1/lease.js';
import type { LeaseClock } from '../../kv/lease-clock.js';
import { electionTimeoutMs } from '../../node/options.js';
import type { Call } from '../calls/call.js';
import { type Handlers, unary, watch } from '../calls/handler.js';
import { serveRequests } from '../calls/request-stream.js';
import { requireMember } from '../raftctl/propose-stream.js';
import type { EtcdContext } from './context.js';
import { checksMax, type LeaseRouter } from './lease-router.js';

/** The shortest TTL, in election timeouts, as in etcd. */
const ttlElectionsMin = 1.5;
/** How often a check is repeated while the end of its lease is undecided. */
const expiryPollMs = 200;

/** etcd's Lease service. Grants and revocations go through the log. The leader answers for the time. */
export function leaseService(context: EtcdContext, router: LeaseRouter): Handlers<LeaseService> {
  const { store, config } = context;
  const ttlSecondsMin = Math.ceil((ttlElectionsMin * electionTimeoutMs(config)) / 1000);
  return {
    leaseGrant: unary('changes', async (request, call) => {
      const ID = request.ID === '0' ? randomId() : request.ID;
      const TTL = Math.max(Number(request.TTL), ttlSecondsMin);
      return { header: context.header(await store.grant(ID, TTL, call)), ID, TTL, error: '' };
    }),
    leaseRevoke: unary('changes', async ({ ID }, call) => ({ header: context.header(await store.revoke(ID, call)) })),
    leaseKeepAlive: watch((_, call) => keepAlive(context, router, call)),
    leaseTimeToLive: unary('reads', async ({ ID, keys: wantsKeys }, call) => {
      // The keys are read first: a lease that ends meanwhile is then reported as ended, and not as empty.
      await store.sync(call);
      const keys = wantsKeys ? await store.leaseKeys(ID, call) : [];
      const ask = () => router.check({ id: ID, renew: false }, call);
      const { ttlSeconds, remainingMs } = await untilDecided(await ask(), ask, call);
      if (ttlSeconds === 0) return { header: context.header(), ID, TTL: -1, grantedTTL: 0, keys: [] };
      return { header: context.header(), ID, TTL: Math.floor(remainingMs / 1000), grantedTTL: ttlSeconds, keys };
    }),
    leaseLeases: unary('reads', async (_, call) => {
      await store.sync(call);
      const leases = await store.leases(call);
      return { header: context.header(), leases };
    }),
  };
}

/**
 * Answers the renewals of one stream in order, except late ones. A late renewal waits until the expiry of its lease is
 * decided, and clients repeat it meanwhile. If the repeats waited too, they would fill the stream and block other
 * leases. So they are counted, and the first late renewal sends their responses.
 */
function keepAlive(context: EtcdContext, router: LeaseRouter, call: Call<LeaseKeepAliveResponse>): Promise<void> {
  const lateCounts = new Map<string, number>();
  return serveRequests(call, LeaseKeepAliveRequest.decode, async ({ ID }) => {
    const renew = () => router.check({ id: ID, renew: true }, call);
    const answer = (TTL: number) => call.send({ header: context.header(), ID, TTL });
    const time = await renew();
    if (!time.expiring) return answer(time.ttlSeconds);
    const earlier = lateCounts.get(ID) ?? 0;
    lateCounts.set(ID, earlier + 1);
    if (earlier > 0) return;
    const { ttlSeconds } = await untilDecided(time, renew, call);
    const count = lateCounts.get(ID)!;
    lateCounts.delete(ID);
    for (let sent = 0; sent < count; sent++) await answer(ttlSeconds);
  });
}

async function untilDecided(first: LeaseTime, ask: () => Promise<LeaseTime>, call: Pick<Call, 'isFinished'>) {
  let time = first;
  while (time.expiring && !call.isFinished) time = await pause(expiryPollMs).then(ask);
  return time;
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
export function randomId(): string {
  return String(randomBytes(8).readBigUInt64BE() >> 11n || 1n);
}
