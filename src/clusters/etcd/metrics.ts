import { normalizeAddress } from '../../base/address.js';
import { orError, RaftctlError } from '../../base/errors.js';
import type { Certificate } from '../../model/observation.js';
import { send } from '../probing/http.js';
import { type EtcdOptions, serverNameOf } from './channel.js';

/** Figures from the page `/metrics`. A value is undefined if the page lacks it. */
export type Metrics = ReturnType<typeof parseMetrics> & { readonly chain?: readonly Certificate[] };

/** With fewer samples, the 99th percentile is only the slowest one. */
const samplesMin = 200;

/** Reads the metrics at a client URL. etcd may serve them on another port only. @returns the reason if it fails */
export async function fetchMetrics(url: string, options: EtcdOptions): Promise<Metrics | string> {
  const serverName = serverNameOf(normalizeAddress(url), options);
  const answer = await orError(send(options, url, { path: '/metrics', serverName }));
  if (answer instanceof RaftctlError) return answer.message.replace(url, 'it');
  const metrics = parseMetrics(answer.text);
  if (metrics.id !== undefined) return { ...metrics, chain: answer.certificates };
  return `it answers ${answer.status} "${answer.text.slice(0, 100).replaceAll(/\s+/g, ' ').trim()}"`;
}

/** Parses a page in the text format of Prometheus. */
export function parseMetrics(page: string) {
  const samples = (pattern: string) =>
    [...page.matchAll(new RegExp(`^${pattern} (?<value>\\S+)$`, 'gm'))].map(({ 1: label = '', groups }) => ({
      label,
      value: Number(groups?.['value']),
    }));
  const flushes = samples('etcd_disk_wal_fsync_duration_seconds_bucket\\{le="(.{1,32})"\\}');
  const count = flushes.at(-1)?.value ?? 0;
  const bucket = flushes.slice(0, -1).find(({ value }) => value >= 0.99 * count) ?? flushes.at(-2);
  const peers = samples('etcd_network_active_peers\\{Local="\\w+",Remote="([0-9a-f]{1,16})"\\}');
  const received = samples('etcd_network_peer_received_bytes_total\\{From="([0-9a-f]{1,16})"\\}');
  const [started] = samples('process_start_time_seconds');
  return {
    /** The member whose page this is. */
    id: samples('etcd_server_id\\{server_id="([0-9a-f]{1,16})"\\}')[0]?.label,
    quotaBytes: samples('etcd_server_quota_backend_bytes')[0]?.value,
    startedMs: started && Math.round(started.value * 1000),
    /** The upper end of its bucket, over the life of the process. */
    flushP99Ms: bucket && count >= samplesMin ? Number(bucket.label) * 1000 : undefined,
    /** The size of all Raft messages, by sender. */
    receivedBytes: new Map(received.map(({ label, value }) => [label, value])),
    links: peers.map(({ label, value }) => ({ id: label, connected: value > 0 })),
  };
}
