import type { RequestListener } from 'node:http';
import { createServer, type Server } from 'node:net';
import { prometheusContentType } from '@prometheus-io/client';
import { messageOf } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { QuietLog } from '../../base/quiet-log.js';
import { type ConnectionLimits, ConnectionTable } from '../../server/connections/connection-table.js';
import { HttpConnections } from '../../server/connections/http-connections.js';
import { ReadPacer } from '../../server/connections/read-pacer.js';
import { monotonicClock } from '../../server/host.js';

/** Idle connections are evicted for new ones. */
const connectionLimits: ConnectionLimits = {
  reservedMax: 0,
  connectionsMax: 50,
  connectionsPerAddressMax: 50,
  idleMs: 2000,
  extraMax: 10,
  extraMs: 5000,
};

interface Page {
  readonly status: number;
  readonly text: string;
  readonly headers?: Readonly<Record<string, string>>;
}

const ok: Page = { status: 200, text: 'ok\n' };

export interface MonitoringServer {
  readonly server: Server;
  /** Stops listening, and closes all connections. */
  close(): void;
}

/**
 * Serves `/livez`, `/readyz` and `/metrics`. None of them waits for a peer. A node is live while its event loop runs:
 * a restart cannot bring back a quorum, and a node that fails exits by itself.
 * Any caller may use this port, so it has the limits and the pacing of the node's own port.
 */
export function monitoringServer(
  metrics: () => Promise<string>,
  whyNotReady: () => readonly string[],
  logger: Logger,
): MonitoringServer {
  const quietLog = new QuietLog(logger, monotonicClock);
  const pageAt = async (method = '', url = ''): Promise<Page> => {
    if (method !== 'GET' && method !== 'HEAD')
      return { status: 405, text: 'use GET\n', headers: { allow: 'GET, HEAD' } };
    switch (url.split('?', 1)[0]) {
      case '/livez':
        return ok;
      case '/readyz': {
        const text = whyNotReady()
          .map((reason) => `not ready: ${reason}\n`)
          .join('');
        return text === '' ? ok : { status: 503, text };
      }
      case '/metrics':
        return { status: 200, text: await metrics(), headers: { 'content-type': prometheusContentType } };
      default:
        return { status: 404, text: 'this port serves /livez, /readyz and /metrics\n' };
    }
  };
  const failed = (error: unknown): Page => {
    quietLog.warn('failed', 'a request to the metrics port failed', { error: messageOf(error) });
    return { status: 500, text: 'the log of the node has the reason\n' };
  };
  const respond: RequestListener = async (request, response) => {
    const { status, text, headers } = await pageAt(request.method, request.url).catch(failed);
    response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', ...headers }).end(text);
  };
  const connections = new ConnectionTable(connectionLimits, monotonicClock, (from, reason) =>
    quietLog.warn(reason, 'connection for metrics refused', { from, reason }),
  );
  const http = new HttpConnections(respond, new ReadPacer(monotonicClock));
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    connections.add(socket);
    http.add(socket);
  });
  const close = () => {
    server.close();
    for (const socket of connections.sockets()) socket.destroy();
  };
  return { server, close };
}
