import type { Leader, Member } from '../../model/observation.js';
import type { Counters, Timing } from '../../model/vitals.js';
import type { Meter } from '../model.js';
import { type MetricsPage, parseMetricsPage } from '../probing/prometheus.js';
import type { EtcdConnection } from './connection.js';
import { fetchPage, idOf } from './metrics.js';

/** kubeadm, k3s and RKE2 serve the metrics here too. The client URLs of the last two have none. */
const metricsPort = 2381;
/** The term of a cluster's first leader. */
const firstTerm = 2;
/** The calls of this client, and of health checks. */
const routineCalls = ['MemberList', 'Status', 'Check'];

export function etcdMeter(connection: EtcdConnection): Meter {
  const { options } = connection;
  const pageOf = async ({ id, address = '', startedMs }: Member) => {
    const read = async (url: string) => {
      const answer = await fetchPage(url, options);
      if (typeof answer === 'string') return answer;
      const page = parseMetricsPage(answer.text);
      return idOf(page) === id ? page : `it answers ${answer.status}, without the metrics of this member`;
    };
    const page = await read(address);
    if (typeof page !== 'string') return page;
    // A member that has told its start has metrics at its client URL, and has just failed.
    const host =
      startedMs === undefined && options.discover && /^https?:/.test(address) && URL.parse(address)?.hostname;
    const separate = host ? await read(`http://${host}:${metricsPort}`) : page;
    return typeof separate === 'string' ? `no /metrics could be read: ${page}` : separate;
  };
  return {
    async read({ members, leader }) {
      const asked = members.filter(({ seenBy, address }) => seenBy === 'itself' && address !== undefined);
      const readings = asked.map(async (member) => {
        const page = await pageOf(member);
        return [member.id, typeof page === 'string' ? page : countersOf(page, leader)] as const;
      });
      return new Map(await Promise.all(readings));
    },
    ping: async ({ address }) => address !== undefined && connection.answers(address),
    readWithQuorum: async ({ address }) => address !== undefined && (await connection.servesReads(address)) === true,
  };
}

export function countersOf(page: MetricsPage, leader: Leader | undefined, nowMs = Date.now()): Counters {
  const timing = (name: string): Timing | undefined => {
    const [count, seconds] = [page.total(`${name}_count`), page.total(`${name}_sum`)];
    return count === undefined || seconds === undefined ? undefined : { count, ms: seconds * 1000 };
  };
  const [started, cpu] = [page.total('process_start_time_seconds'), page.total('process_cpu_seconds_total')];
  const uptimeMs = started && Math.max(0, nowMs - started * 1000);
  const leaders = page.total('etcd_server_leader_changes_seen_total');
  const calls = page
    .samples('grpc_server_started_total')
    .map(({ labels, value }) => [labels['grpc_method'] ?? '', value] as const)
    .filter(([method, count]) => count > 0 && !routineCalls.includes(method));
  return {
    atMs: performance.now(),
    uptimeMs,
    flush: timing('etcd_disk_wal_fsync_duration_seconds'),
    commit: timing('etcd_disk_backend_commit_duration_seconds'),
    apply: timing('etcd_server_apply_duration_seconds'),
    cpuMs: cpu === undefined ? undefined : cpu * 1000,
    cores: page.total('go_sched_gomaxprocs_threads'),
    calls: Object.fromEntries(calls),
    sentBytes: page.total('etcd_network_client_grpc_sent_bytes_total'),
    failedProposals: page.total('etcd_server_proposals_failed_total'),
    pendingProposals: page.total('etcd_server_proposals_pending'),
    usualRttMs: medianRttMs(page, String(leader?.id)),
    elections: leaders && uptimeMs !== undefined ? electionsOf(leaders, uptimeMs, leader?.term) : undefined,
  };
}

/** The counter rises whenever a member finds a leader: also its first one, and the same one after a cut of its links. */
function electionsOf(found: number, withinMs: number, term = Infinity): Counters['elections'] {
  const count = found - 1;
  return { count, withinMs, changesMax: Math.max(0, Math.min(count, term - firstTerm)) };
}

/** The upper end of the bucket. etcd adds a round trip only every 30 s, so this is the usual one, and not a recent one. */
function medianRttMs(page: MetricsPage, peer: string): number | undefined {
  const buckets = page
    .samples('etcd_network_peer_round_trip_time_seconds_bucket')
    .filter(({ labels }) => labels['To'] === peer);
  const count = buckets.at(-1)?.value ?? 0;
  const seconds = Number(buckets.find(({ value }) => value > count / 2)?.labels['le']);
  return Number.isFinite(seconds) ? seconds * 1000 : undefined;
}
