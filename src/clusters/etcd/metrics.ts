import { once } from 'node:events';
import { type ClientRequest, get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { checkServerIdentity, type PeerCertificate, TLSSocket } from 'node:tls';
import { isSecureUrl, normalizeAddress, parseAddress, serverNameFor, socketPathOf } from '../../base/address.js';
import { codeOf, messageOf } from '../../base/errors.js';
import type { Certificate } from '../../model/observation.js';
import { chainOf } from '../probing/port-probe.js';
import { contextOf, type EtcdOptions, serverNameOf } from './channel.js';

/** Figures from the page `/metrics`. A value is undefined if the page lacks it. */
export type Metrics = ReturnType<typeof parseMetrics> & { readonly chain?: readonly Certificate[] };

const pageCharsMax = 8 * 1024 * 1024;
/** With fewer samples, the 99th percentile is only the slowest one. */
const samplesMin = 200;

/** Reads the metrics at a client URL. etcd may serve them on another port only. @returns the reason if it fails */
export async function fetchMetrics(url: string, options: EtcdOptions): Promise<Metrics | string> {
  try {
    const request = requestPage(url, options);
    // A later error also ends the response.
    const [response] = (await once(
      request.on('error', () => {}),
      'response',
    )) as [IncomingMessage];
    const { socket } = response;
    const chain = socket instanceof TLSSocket ? chainOf(socket.getPeerCertificate(true), 'server') : [];
    let page = '';
    for await (const chunk of response) {
      page += chunk;
      if (page.length > pageCharsMax) return 'the page is too large';
    }
    const metrics = parseMetrics(page);
    if (metrics.id !== undefined) return { ...metrics, chain };
    return `it answers ${response.statusCode} "${page.slice(0, 100).replaceAll(/\s+/g, ' ').trim()}"`;
  } catch (thrown) {
    return codeOf(thrown) === 'ABORT_ERR' ? 'no answer in time' : messageOf(thrown);
  }
}

function requestPage(url: string, options: EtcdOptions): ClientRequest {
  const address = normalizeAddress(url);
  const target = { ...parseAddress(address), socketPath: socketPathOf(address), path: '/metrics' };
  const plain = { ...target, agent: false, signal: AbortSignal.timeout(options.dialTimeoutMs) };
  if (!isSecureUrl(url)) return getPlain(plain);
  const name = serverNameOf(address, options);
  const security = {
    secureContext: contextOf(options),
    servername: serverNameFor(name),
    checkServerIdentity: (_: string, certificate: PeerCertificate) => checkServerIdentity(name, certificate),
    rejectUnauthorized: !options.skipVerify,
  };
  return getSecure({ ...plain, ...security });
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
