import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import { hostOf, isLoopback } from '../../../base/address.js';
import { whyNotReady } from '../../../base/readiness.js';
import { type NodeStatus, Role } from '../../../gen/raftctl/v1/cluster.js';
import { ElectionService } from '../../../gen/v3electionpb/election.js';
import { LockService } from '../../../gen/v3lockpb/lock.js';
import { parseTimeout } from '../../calls/call.js';
import type { Dispatcher } from '../../calls/dispatcher.js';
import { lacksSpace } from '../admin-services.js';
import type { EtcdContext } from '../context.js';
import { etcdVersion } from '../context.js';
import { HttpCall, sendError } from './http-call.js';

/** The method of each path below `/v3/`. Source: the HTTP options of etcd's `rpc.proto`. */
const coreRoutes = [
  ['kv/range', 'KV/Range'],
  ['kv/put', 'KV/Put'],
  ['kv/deleterange', 'KV/DeleteRange'],
  ['kv/txn', 'KV/Txn'],
  ['kv/compaction', 'KV/Compact'],
  ['watch', 'Watch/Watch'],
  ['lease/grant', 'Lease/LeaseGrant'],
  ['lease/keepalive', 'Lease/LeaseKeepAlive'],
  ['lease/revoke', 'Lease/LeaseRevoke'],
  ['lease/timetolive', 'Lease/LeaseTimeToLive'],
  ['lease/leases', 'Lease/LeaseLeases'],
  ['kv/lease/revoke', 'Lease/LeaseRevoke'],
  ['kv/lease/timetolive', 'Lease/LeaseTimeToLive'],
  ['kv/lease/leases', 'Lease/LeaseLeases'],
  ['cluster/member/list', 'Cluster/MemberList'],
  ['cluster/member/add', 'Cluster/MemberAdd'],
  ['cluster/member/remove', 'Cluster/MemberRemove'],
  ['cluster/member/update', 'Cluster/MemberUpdate'],
  ['cluster/member/promote', 'Cluster/MemberPromote'],
  ['maintenance/status', 'Maintenance/Status'],
  ['maintenance/alarm', 'Maintenance/Alarm'],
  ['maintenance/defragment', 'Maintenance/Defragment'],
  ['maintenance/hash', 'Maintenance/Hash'],
  ['maintenance/hashkv', 'Maintenance/HashKV'],
  ['maintenance/snapshot', 'Maintenance/Snapshot'],
  ['maintenance/transfer-leadership', 'Maintenance/MoveLeader'],
  ['auth/authenticate', 'Auth/Authenticate'],
  ['auth/status', 'Auth/AuthStatus'],
];

/** The paths of locks and elections are the names of their methods, such as `lock/unlock`. */
const routes = new Map([
  ...coreRoutes.map(([route, method]) => [route, `/etcdserverpb.${method}`] as const),
  ...[...Object.values(LockService), ...Object.values(ElectionService)].map(
    ({ path }) => [path.slice(path.indexOf('.') + 1).toLowerCase(), path] as const,
  ),
]);

const noUsers = "raftctl: etcd's users and roles are not supported (hint: raftctl auth token --help)";

type Page = readonly [status: number, text: string, type?: string];

/** Answers HTTP/1.1 as etcd does: its methods as JSON below `/v3/`, and a few pages that need no credentials. */
export function etcdGateway(dispatcher: Dispatcher, context: EtcdContext) {
  const call = (route: string, request: IncomingMessage, response: ServerResponse, socket: Socket) => {
    response.setHeader('content-type', 'application/json');
    const refuse = (code: status, details: string) => sendError(response, { code, details });
    const entry = dispatcher.entryOf(routes.get(route) ?? '');
    if (entry === undefined) {
      return route.startsWith('auth/') ? refuse(status.UNIMPLEMENTED, noUsers) : refuse(status.NOT_FOUND, 'Not Found');
    }
    if (request.method !== 'POST') return refuse(status.UNIMPLEMENTED, 'Method Not Allowed');
    const timeout = request.headers['grpc-timeout'];
    const timeoutMs = timeout === undefined ? Infinity : parseTimeout(String(timeout));
    if (Number.isNaN(timeoutMs)) return refuse(status.INVALID_ARGUMENT, `invalid grpc-timeout: ${timeout}`);
    const stream = new HttpCall(entry.method, request, response, socket, Date.now() + timeoutMs, context.logger);
    entry.begin(stream, entry.method.responseStream ? undefined : stream.respond);
  };
  return (request: IncomingMessage, response: ServerResponse, socket: Socket) => {
    const [path = '', query] = (request.url ?? '').split('?');
    const refusal = refusalOfBrowser(request, socket, context);
    const route = /^\/v3(?:beta)?\/(.*)/.exec(path)?.[1];
    if (refusal === undefined && route !== undefined) return call(route, request, response, socket);
    const [code, text, type] = refusal ?? pageAt(request.method, path, new URLSearchParams(query), context);
    response.statusCode = code;
    response.setHeader('content-type', type ?? 'text/plain; charset=utf-8').end(text);
  };
}

/**
 * A web page can send requests to its visitor's machine, even with the visitor's certificate. Browsers add `Origin` to
 * each POST. A page whose name was rebound to a loopback address also reveals that name in `Host`.
 */
function refusalOfBrowser(
  { headers }: IncomingMessage,
  socket: Socket,
  { scheme, node }: EtcdContext,
): Page | undefined {
  if (headers.origin !== undefined) return [403, 'requests from web pages are refused: send no Origin header\n'];
  if (scheme === 'https' || headers.host === undefined || !isLoopback(socket.localAddress ?? '')) return undefined;
  const host = hostOf(headers.host).toLowerCase();
  if (isLoopback(host) || isIP(host) !== 0 || host === hostOf(node.status().address).toLowerCase()) return undefined;
  return [421, 'without TLS, Host must be localhost, an IP address or the name of this node\n'];
}

const pages: Record<string, (context: EtcdContext, query: URLSearchParams) => Page> = {
  '/version': () => {
    const versions = { etcdserver: etcdVersion, etcdcluster: etcdVersion, storage: etcdVersion };
    return [200, JSON.stringify(versions), 'application/json'];
  },
  // Unlike etcd's, this page asks no peer, because anyone may request it.
  '/health': ({ node }, query) => {
    const state = node.status();
    const isFull = lacksSpace(state) && !query.getAll('exclude').includes('NOSPACE');
    const reason = isFull ? 'ALARM NOSPACE' : query.get('serializable') === 'true' ? '' : whyReadsFail(state);
    return [reason === '' ? 200 : 503, JSON.stringify({ health: String(reason === ''), reason })];
  },
  '/livez': () => [200, 'ok\n'],
  '/readyz': ({ node }) => (whyNotReady(node.status()).length === 0 ? [200, 'ok\n'] : [503, 'not ready\n']),
};

/** In etcd's words; empty if a linearizable read should work. */
function whyReadsFail({ leader, role, applyStalled }: NodeStatus): string {
  if (leader === 0 || role === Role.NONE) return 'RAFT NO LEADER';
  return applyStalled ? 'RANGE ERROR:etcdserver: request timed out' : '';
}

function pageAt(method: string | undefined, path: string, query: URLSearchParams, context: EtcdContext): Page {
  const page = Object.hasOwn(pages, path) ? pages[path] : undefined;
  if (page === undefined || context.node.stateMachine !== 'kv') return [404, '404 page not found\n'];
  return method === 'GET' ? page(context, query) : [405, 'Method Not Allowed\n'];
}
