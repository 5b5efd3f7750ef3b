/**
 * The speed of the servers of Vault, Nomad and Consul. Their metrics cover the last finished interval of 10 s, and have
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

const spanMs = 10_000;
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
    return textAt(answer.json, 'Timestamp') === undefined ? 'its answer has no metrics' : timingsOf(answer.json);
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
      spanMs,
      uptimeMs: startedMs && Math.max(0, Date.now() - startedMs),
      flush: page.get('raft.leader.dispatchLog') ?? page.get('raft.rpc.appendEntries.storeLogs'),
      apply: page.get('raft.fsm.applyBatch') ?? page.get('raft.fsm.apply'),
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
          return [id, timed ? { ...timed, gaps: { 'load and restarts': reason } } : reason] as const;
        });
      return new Map<MemberId, Counters | string>(readings);
    },
    ping: async ({ address }) =>
      address !== undefined &&
      !((await orError(send(api.target, address, { path: gauges.pingPath }))) instanceof Error),
  };
}

/** A follower answers a heartbeat at once, and new entries after its flush. So the difference is the time of its disk. */
function timedBy(leader: ReadonlyMap<string, Timing>, id: MemberId): Counters | undefined {
  const meanOf = (name: string) => {
    const timing = leader.get(`raft.replication.${name}.${id}`);
    return timing && timing.ms / timing.count;
  };
  const [rttMs, appendMs, count] = [
    meanOf('heartbeat'),
    meanOf('appendEntries.rpc'),
    leader.get('raft.leader.dispatchLog')?.count,
  ];
  if (rttMs === undefined) return undefined;
  const flush = count && appendMs !== undefined ? { count, ms: count * Math.max(0, appendMs - rttMs) } : undefined;
  return { atMs: performance.now(), spanMs, rttMs, flush };
}

/** The samples and counters of a page, by their names without the first word. A label for the peer becomes the last word. */
export function timingsOf(json: unknown): Map<string, Timing> {
  const timings = new Map<string, Timing>();
  for (const list of ['Samples', 'Counters'].map((name) => fieldAt(json, name))) {
    for (const sample of Array.isArray(list) ? list.slice(0, samplesMax) : []) {
      const [count, ms] = [fieldAt(sample, 'Count'), fieldAt(sample, 'Sum')];
      if (typeof count !== 'number' || typeof ms !== 'number' || count <= 0 || ms < 0) continue;
      const peer = textAt(sample, 'Labels', 'peer_id');
      const name = (textAt(sample, 'Name') ?? '').replace(/^[^.]*\./, '');
      timings.set(peer === undefined ? name : `${name}.${peer}`, { count, ms });
    }
  }
  return timings;
}
