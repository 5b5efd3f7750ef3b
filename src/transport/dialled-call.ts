import { type ClientHttp2Session, type ClientHttp2Stream, connect, type IncomingHttpHeaders } from 'node:http2';
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { unescape as percentDecode } from 'node:querystring';
import { connect as connectTls } from 'node:tls';
import { status } from '@grpc/grpc-js';
import { parseAddress } from '../base/address.js';
import { RaftctlError } from '../base/errors.js';
import type { PeerTls } from './context.js';
import { FlowWindow } from './flow-window.js';
import { hostLookup } from './host-lookup.js';
import { type CallStatus, trailerKeys } from './status-error.js';
import { windowLimits } from './transport-config.js';

/** How long `hangUp` waits for a TLS handshake to finish. */
const handshakeGraceMs = 1000;
/**
 * The time for each address of a host name, except the last. Node abandons an attempt when it starts the next, so its
 * default of 250 ms never reaches a more distant peer.
 */
const addressAttemptMs = 1000;
const grpcHeaders = { ':method': 'POST', 'content-type': 'application/grpc+proto', te: 'trailers' };

/**
 * A gRPC call to a peer, directly on `node:http2`. Each call has its own connection, so it blocks no other call,
 * resolves the host name again, and inherits no backoff.
 */
export class DialledCall {
  readonly stream: ClientHttp2Stream;
  /** Undefined until the connection is open. */
  window: FlowWindow | undefined;
  private readonly socket: Socket;
  private readonly session: ClientHttp2Session;

  /**
   * @param onEnded also reports a failure to connect. It may be called twice; the first call counts.
   * @throws RaftctlError E_USAGE for a malformed address
   */
  constructor(address: string, tls: PeerTls | undefined, path: string, onEnded: (status: CallStatus) => void) {
    this.socket = openSocket(address, tls);
    this.session = connect('http://peer', {
      createConnection: () => this.socket,
      settings: { enablePush: false },
    });
    this.session.on('connect', () => {
      if (!this.session.destroyed) this.window = new FlowWindow(this.session, windowLimits.peer);
    });
    this.stream = this.session.request({ ':authority': address, ':path': path, ...grpcHeaders }, { endStream: false });

    let ended: CallStatus | undefined;
    const onHeaders = (headers: IncomingHttpHeaders) => {
      ended = statusIn(headers) ?? ended;
    };
    const onError = (error: Error) => {
      ended ??= { code: status.UNAVAILABLE, details: reasonOf(error) };
    };
    const onEnd = () => {
      onEnded(ended ?? { code: status.UNAVAILABLE, details: 'ECONNRESET' });
      // Node can abort if a session is destroyed in the middle of a packet.
      setImmediate(() => this.destroy());
    };
    this.session.on('error', onError);
    // A refused call has its status in the response headers, other calls in the trailers.
    this.stream.on('response', onHeaders).on('trailers', onHeaders);
    this.stream.on('error', onError).on('end', onEnd).on('close', onEnd);
  }

  /** Calls the listener when TCP has connected, before the TLS handshake. */
  onConnected(listener: () => void): void {
    this.socket.once('connect', listener);
  }

  /** Sends an HTTP/2 ping. */
  ping(onAnswer: () => void): void {
    if (!this.session.destroyed) this.session.ping((error) => error === null && onAnswer());
  }

  /** Closes the connection and discards unsent data. */
  hangUp(): void {
    if (this.session.connecting && !this.socket.connecting) {
      // If the handshake were interrupted, the peer would conclude that its certificate is not trusted.
      // At `connect`, Node has not sent its last message yet.
      this.session.once('connect', () => setImmediate(() => this.destroy()));
      setTimeout(() => this.destroy(), handshakeGraceMs).unref();
    } else {
      this.destroy();
    }
  }

  private destroy(): void {
    this.session.destroy();
    // The session would first flush the socket, which never completes with a frozen peer.
    this.socket.destroy();
  }
}

function openSocket(address: string, tls: PeerTls | undefined): Socket {
  const parsed = parseAddress(address);
  if (parsed === undefined) throw new RaftctlError('E_USAGE', `${address} is not HOST:PORT`);
  const to = { ...parsed, lookup: hostLookup.forSocket, autoSelectFamilyAttemptTimeout: addressAttemptMs };
  if (tls === undefined) return connectTcp(to);
  const servername = isIP(to.host) === 0 ? to.host : '';
  // An explicit `rejectUnauthorized` overrides NODE_TLS_REJECT_UNAUTHORIZED.
  return connectTls({ ...to, ...tls, servername, ALPNProtocols: ['h2'], rejectUnauthorized: true });
}

function statusIn(headers: IncomingHttpHeaders): CallStatus | undefined {
  const { ':status': http = 200, 'grpc-status': code, 'grpc-message': details = '' } = headers;
  if (code === undefined) return http === 200 ? undefined : { code: status.UNIMPLEMENTED, details: `HTTP ${http}` };
  const integerAt = (key: string) => (Number.isSafeInteger(Number(headers[key])) ? Number(headers[key]) : undefined);
  return {
    code: Number(code),
    details: percentDecode(String(details)),
    incarnation: integerAt(trailerKeys.incarnation),
    removedAsOf: integerAt(trailerKeys.removedAsOf),
  };
}

/** The root cause. If all addresses of a host fail, the error has a code but no message. */
function reasonOf(error: Error & { readonly code?: string }): string {
  return error.cause instanceof Error ? reasonOf(error.cause) : error.message || (error.code ?? 'connection lost');
}
