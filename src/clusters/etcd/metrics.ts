import { normalizeAddress } from '../../base/address.js';
import { orError, RaftctlError } from '../../base/errors.js';
import type { Certificate } from '../../model/observation.js';
import { type Answer, send } from '../probing/http.js';
import { type MetricsPage, parseMetricsPage } from '../probing/prometheus.js';
import { type EtcdOptions, serverNameOf } from './channel.js';

/** The facts that every look takes from the page `/metrics`. A value is undefined if the page lacks it. */
export type Metrics = ReturnType<typeof parseMetrics> & { readonly chain?: readonly Certificate[] };

/** @returns the reason if there is no answer */
export async function fetchPage(url: string, options: EtcdOptions): Promise<Answer | string> {
  const serverName = serverNameOf(normalizeAddress(url), options);
  const answer = await orError(send(options, url, { path: '/metrics', serverName }));
  return answer instanceof RaftctlError ? answer.message.replace(url, 'it') : answer;
}

/** Reads the metrics at a client URL. etcd may serve them on another port only. @returns the reason if it fails */
export async function fetchMetrics(url: string, options: EtcdOptions): Promise<Metrics | string> {
  const answer = await fetchPage(url, options);
  if (typeof answer === 'string') return answer;
  const metrics = parseMetrics(answer.text);
  if (metrics.id !== undefined) return { ...metrics, chain: answer.certificates };
  return `it answers ${answer.status} "${answer.text.slice(0, 100).replaceAll(/\s+/g, ' ').trim()}"`;
}

export function parseMetrics(text: string) {
  const page = parseMetricsPage(text);
  const started = page.total('process_start_time_seconds');
  return {
    id: idOf(page),
    quotaBytes: page.total('etcd_server_quota_backend_bytes'),
    startedMs: started && Math.round(started * 1000),
    /** The size of all Raft messages, by sender. */
    receivedBytes: new Map(byMember(page, 'etcd_network_peer_received_bytes_total', 'From')),
    links: byMember(page, 'etcd_network_active_peers', 'Remote').map(([id, value]) => ({ id, connected: value > 0 })),
  };
}

/** The member whose page this is. */
export function idOf(page: MetricsPage): string | undefined {
  return byMember(page, 'etcd_server_id', 'server_id')[0]?.[0];
}

function byMember(page: MetricsPage, name: string, label: string) {
  return page
    .samples(name)
    .map(({ labels, value }) => [labels[label] ?? '', value] as const)
    .filter(([id]) => /^[0-9a-f]{1,16}$/.test(id));
}
