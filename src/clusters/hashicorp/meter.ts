/**
 * The speed of the servers of Vault, Nomad and Consul. Their metrics cover the last finished interval, and have
 * the same names for Raft. A leader also times its followers, which helps if those tell nothing themselves.
 */
import { orError, RaftctlError } from '../../base/errors.js';
import { fieldAt, textAt } from '../../base/json-fields.js';
import type { Member, MemberId } from '../../model/observation.js';
import type { Counters, Timing } from '../../model/vitals.js';
import type { Meter } from '../model.js';
import { send } from '../probing/http.js';
import type { Api } from './api.js';
import { startOf } from './start-times.js';

/** Only Nomad has a setting for the interval. */
const usualSpanMs = 10_000;
/** No flush below this time counts as slow. */
const harmlessMs = 50;
const samplesMax = 10_000;

/** The parts that differ between the products. */
export interface Gauges {
  /** The right that the metrics need. */
  readonly needs: string;
  /** A path that every server answers by itself, without a token. */
  readonly pingPath: string;
  /** The metric that counts the requests of clients, without the product's prefix. */
  readonly requests: string;
  /** How long the leader at this URL has led. */
  leadsForMs?(url: string): Promise<number | undefined>;
}

export function hashicorpMeter(api: Api, gauges: Gauges): Meter {
  const pageOf = async (url: string) => {
    // A standby of Vault redirects to the active server, which has other figures.
    const call = { path: api.product.metricsPath, needs: gauges.needs, accepts: [307], expects: () => true };
    const answer = await orError(api.ask(url, call));
    if (answer instanceof RaftctlError) return answer.message;
    if (answer.status === 307) return 'a standby tells its metrics only with unauthenticated_metrics_access';
    return textAt(answer.json, 'Timestamp') === undefined ? 'its answer has no metrics' : samplesOf(answer.json);
  };
  const ownCounters = async ({ id, address = '' }: Member, leader: MemberId | undefined) => {
    const [page, startedMs, leadsForMs] = await Promise.all([
      pageOf(address),
      startOf(api, address),
      id === leader ? gauges.leadsForMs?.(address) : undefined,
    ]);
    if (typeof page === 'string') return { page, counters: undefined };
    const counters: Counters = {
      atMs: performance.now(),
      spanMs: page.spanMs,
      uptimeMs: startedMs && Math.max(0, Date.now() - startedMs),
      flush: timingOf(page.get('raft.leader.dispatchLog') ?? page.get('raft.rpc.appendEntries.storeLogs')),
      apply: timingOf(page.get('raft.fsm.applyBatch') ?? page.get('raft.fsm.apply')),
      calls: { requests: page.get(gauges.requests)?.count ?? 0 },
      leadsForMs,
      gaps: startedMs ? {} : { restarts: 'only metrics in the format of Prometheus tell them, and those are off' },
    };
    return { page, counters };
  };
  return {
    async read({ members, leader }) {
      const asked = members.filter(({ seenBy, address }) => seenBy === 'itself' && address !== undefined);
      const own = new Map(
        await Promise.all(asked.map(async (one) => [one.id, await ownCounters(one, leader?.id)] as const)),
      );
      const ofLeader = leader && own.get(leader.id)?.page;
      const readings = members
        .filter(({ liveness }) => liveness !== 'down')
        .map(({ id }) => {
          const { page, counters } = own.get(id) ?? {};
          const reason = typeof page === 'string' ? page : 'its HTTP address is not known';
          const timed = typeof ofLeader === 'object' ? timedBy(ofLeader, id) : undefined;
          if (counters) return [id, { ...counters, rttMs: timed?.rttMs }] as const;
          return [id, timed ? { ...timed, gaps: { ...timed.gaps, 'load and restarts': reason } } : reason] as const;
        });
      return new Map<MemberId, Counters | string>(readings);
    },
    ping: async ({ address }) =>
      address !== undefined &&
      !((await orError(send(api.target, address, { path: gauges.pingPath }))) instanceof Error),
  };
}

/**
 * A follower answers a heartbeat at once, and new entries after its flush. So the difference is the time of its disk.
 * The leader also times the empty appends that it sends every 50 to 100 ms, and they must not dilute the mean.
 */
export function timedBy(leader: Samples, id: MemberId): Counters | undefined {
  const [heartbeats, appends, entries] = ['heartbeat', 'appendEntries.rpc', 'appendEntries.logs'].map((name) =>
    leader.get(`raft.replication.${name}.${id}`),
  );
  if (heartbeats === undefined) return undefined;
  const counters = { atMs: performance.now(), spanMs: leader.spanMs, rttMs: heartbeats.sum / heartbeats.count };
  const batches = leader.get('raft.leader.dispatchLog')?.count ?? 0;
  // Each append with entries has at least one entry, and at least one batch of the leader.
  const count = Math.min(batches, entries?.sum ?? batches, appends?.count ?? 0);
  if (appends === undefined || count === 0) return counters;
  const slowestMs = appends.max - counters.rttMs;
  const meanMs = Math.max(0, Math.min(slowestMs, (appends.sum - appends.count * counters.rttMs) / count));
  // The jitter of many empty appends can hide a few slow flushes.
  if (2 * count < appends.count && meanMs < harmlessMs && slowestMs >= harmlessMs)
    return { ...counters, gaps: { 'disk speed': "too few writes to tell it from the leader's replication times" } };
  return { ...counters, flush: { count, ms: count * meanMs } };
}

interface Sample {
  readonly count: number;
  readonly sum: number;
  readonly max: number;
}

/** The samples and counters of one interval. */
interface Samples {
  readonly spanMs: number;
  /** @param name without the prefix, which is a setting and may have dots. A label for the peer is the last word. */
  get(name: string): Sample | undefined;
}

const timingOf = (sample: Sample | undefined): Timing | undefined => sample && { count: sample.count, ms: sample.sum };

export function samplesOf(json: unknown): Samples {
  const samples: (readonly [name: string, Sample])[] = [];
  let spanMs: number | undefined;
  for (const list of ['Samples', 'Counters'].map((name) => fieldAt(json, name))) {
    for (const sample of Array.isArray(list) ? list.slice(0, samplesMax) : []) {
      const [count, sum, max, rate] = ['Count', 'Sum', 'Max', 'Rate'].map((name) => fieldAt(sample, name));
      if (typeof count !== 'number' || typeof sum !== 'number' || count <= 0 || sum < 0) continue;
      // The rate is the sum per second of the interval.
      if (typeof rate === 'number' && rate > 0) spanMs ||= Math.round((sum / rate) * 1000);
      const name = ['', textAt(sample, 'Name'), textAt(sample, 'Labels', 'peer_id') ?? []].flat().join('.');
      samples.push([name, { count, sum, max: typeof max === 'number' ? max : sum }]);
    }
  }
  // Of two names with the same end, the shorter one has nothing but the prefix before it.
  samples.sort(([a], [b]) => a.length - b.length);
  return { spanMs: spanMs || usualSpanMs, get: (name) => samples.find(([full]) => full.endsWith(`.${name}`))?.[1] };
}
