/** One HTTP request to one server. It knows nothing of clusters, and follows no redirect. */
import { type IncomingHttpHeaders, type IncomingMessage, request as requestPlain } from 'node:http';
import { request as requestSecure } from 'node:https';
import { checkServerIdentity, type PeerCertificate, type SecureContext, TLSSocket } from 'node:tls';
import { isSecureUrl, normalizeAddress, parseAddress, serverNameFor, socketPathOf } from '../../base/address.js';
import { claimsIdentity } from '../../base/certificate-identity.js';
import { codeOf, messageOf, RaftctlError } from '../../base/errors.js';
import { formatBytes } from '../../base/words.js';
import type { Certificate } from '../../model/observation.js';
import { connectError, disconnectError, startHint, timeoutError } from '../../rpc/status-error.js';
import { expectedName, foreignContext } from '../../rpc/tls.js';
import type { Target } from '../model.js';
import { chainOf } from './port-probe.js';

export interface Request {
  /** Default: `GET`. Every other method is taken for a write. */
  readonly method?: 'GET' | 'PUT' | 'POST' | 'DELETE' | undefined;
  /** With its query: `/v1/status/peers?stale`. */
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** For the whole answer. In a download, for each pause. Default: the target's `dialTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The name that the server's certificate must have. Default: that of the target, or else the host. */
  readonly serverName?: string;
}

/** An answer whose body is still to come. Read the body to its end, or break out of it. */
export interface Download {
  /** The server that has answered. */
  readonly url: string;
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly certificates: readonly Certificate[];
  /** @throws RaftctlError if the connection breaks or stalls */
  readonly body: AsyncIterable<Buffer>;
}

/** A whole answer. Nothing in it is trusted: read `json` with the functions of `json-fields.ts`. */
export interface Answer extends Omit<Download, 'body'> {
  readonly text: string;
  /** Undefined if the text is not JSON. */
  readonly json: unknown;
  /** When it arrived, by `performance.now()`. */
  readonly atMs: number;
}

export const answerBytesMax = 16 * 1024 * 1024;

const contexts = new WeakMap<Target, SecureContext>();

/** The context of all TLS connections to a target. It is shared, because the system's store is slow to load. */
export function contextOf(target: Target): SecureContext {
  return contexts.getOrInsertComputed(target, ({ tls }) => foreignContext(tls));
}

/** Resolves with any status. @throws RaftctlError if no whole answer comes in time */
export async function send(target: Target, url: string, request: Request): Promise<Answer> {
  return readAnswer(await open(target, url, request, false));
}

/** Reads a body of limited size. */
export async function readAnswer({ body, ...head }: Download): Promise<Answer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > answerBytesMax) {
      const message = `the answer of ${head.url} is larger than ${formatBytes(answerBytesMax)}`;
      throw new RaftctlError('E_NOT_RAFTNODE', message);
    }
    chunks.push(chunk);
  }
  const [text, atMs] = [Buffer.concat(chunks).toString(), performance.now()];
  try {
    return { ...head, text, atMs, json: JSON.parse(text) };
  } catch {
    return { ...head, text, atMs, json: undefined };
  }
}

/**
 * Resolves when the headers have come. Each request has a connection of its own, so a failure tells whether the server
 * may have got it. In an error, `changed` is `unknown` if it may have got a write.
 */
export function open(target: Target, url: string, request: Request, isDownload: boolean): Promise<Download> {
  const { method = 'GET', path, body, headers, timeoutMs = target.dialTimeoutMs } = request;
  const address = normalizeAddress(url);
  const isSecure = isSecureUrl(url);
  const stalled = new AbortController();
  const timer = setTimeout(() => stalled.abort(), timeoutMs).unref();
  const signal = AbortSignal.any([stalled.signal, ...(request.signal ? [request.signal] : [])]);
  const options = { ...parseAddress(address), socketPath: socketPathOf(address), method, path, headers, signal };
  const outgoing = isSecure
    ? requestSecure({
        ...options,
        agent: false,
        ...securityOf(target, request.serverName ?? expectedName(address, target.tls)),
      })
    : requestPlain({ ...options, agent: false });

  let isSent = false;
  const failure = (thrown: unknown): RaftctlError => {
    const changed = isSent && method !== 'GET' ? 'unknown' : 'no';
    if (signal.aborted) return timeoutError(url, changed);
    if (codeOf(thrown)?.startsWith('HPE_')) {
      return new RaftctlError('E_NOT_RAFTNODE', `${url} does not speak HTTP`, { changed, hint: portHint });
    }
    // In TLS 1.3, a server refuses the client's certificate after the handshake.
    if (isSent && !messageOf(thrown).includes('alert')) {
      return disconnectError(`${url} closed the connection`).with({ changed, cause: thrown });
    }
    return notConnected(thrown, url);
  };
  async function* chunksOf(incoming: IncomingMessage): AsyncGenerator<Buffer> {
    try {
      for await (const chunk of incoming) {
        if (isDownload) timer.refresh();
        yield chunk;
      }
    } catch (thrown) {
      throw failure(thrown);
    }
  }

  return new Promise((resolve, reject) => {
    outgoing.once('socket', (socket) => socket.once(isSecure ? 'secureConnect' : 'connect', () => (isSent = true)));
    outgoing.on('error', (thrown) => reject(failure(thrown)));
    outgoing.once('close', () => {
      clearTimeout(timer);
      // After the status 101, Node reports neither an answer nor an error.
      reject(failure(new Error('socket hang up')));
    });
    outgoing.once('response', (incoming) => {
      const { socket, statusCode: status = 0 } = incoming;
      const certificates = socket instanceof TLSSocket ? chainOf(socket.getPeerCertificate(true), 'server') : [];
      resolve({ url, status, headers: incoming.headers, certificates, body: chunksOf(incoming) });
    });
    outgoing.end(body === undefined ? undefined : JSON.stringify(body));
  });
}

/** The advice for an address at which something else answers. */
export const portHint = 'give the address of the HTTP API, not that of Raft or gossip';

function securityOf(target: Target, name: string) {
  return {
    secureContext: contextOf(target),
    servername: serverNameFor(name),
    // One of raftctl's own nodes keeps its certificate after a removal. It must not get a token by posing as this product.
    checkServerIdentity: (_: string, certificate: PeerCertificate) =>
      claimsIdentity(certificate.subjectaltname)
        ? new Error('its certificate belongs to a cluster of raftctl')
        : checkServerIdentity(name, certificate),
    rejectUnauthorized: !target.skipVerify,
  };
}

function notConnected(thrown: unknown, url: string): RaftctlError {
  // If a name has several addresses, the error has only a code.
  const details = (messageOf(thrown) || codeOf(thrown) || '').trim();
  const error = connectError(details, url, isSecureUrl(url)).with({ cause: thrown });
  if (error.hint?.includes('--insecure')) return error.with({ hint: 'write the address with http://' });
  return error.hint === startHint ? error.with({ hint: 'is the server running there?' }) : error;
}
