import { constants, type X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer as createNetServer, type Server, type Socket } from 'node:net';
import {
  createServer as createTlsServer,
  type SecureContextOptions,
  type TLSSocket,
  type Server as TlsServer,
} from 'node:tls';
import { parseAddress } from '../../base/address.js';
import { assert } from '../../base/assert.js';
import { identityIn } from '../../base/certificate-identity.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { asTrustAnchors, certificatesIn, isCertifiedBy } from '../../credentials/index.js';
import { monotonicClock } from '../host.js';
import { type ConnectionLimits, ConnectionTable } from './connection-table.js';
import { nameOf } from './read-pacer.js';

interface ListenerLimits extends ConnectionLimits {
  /** Timeout for the TLS handshake, and for the HTTP/2 preface. */
  readonly handshakeMs: number;
}

export const defaultListenerLimits: ListenerLimits = {
  connectionsMax: 1000,
  reservedMax: 64,
  // kube-apiserver opens one connection for each type of resource: over 60 without any custom ones.
  connectionsPerAddressMax: 250,
  idleMs: 2000,
  extraMax: 512,
  extraMs: 5000,
  handshakeMs: 10_000,
};

/** Length of the HTTP/2 connection preface. */
const prefaceBytes = 24;

/** `h2` carries gRPC, and `http/1.1` the JSON gateway. */
type Protocol = 'h2' | 'http/1.1';

/** Node's suites for TLS 1.3. For TLS 1.2, only those that HTTP/2 allows (RFC 9113 §9.2.2). */
const ciphers =
  'TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256:ECDHE+AESGCM:ECDHE+CHACHA20';
/** A resumed session has no chain of certificates to check, and a renegotiation could change the certificate. */
const secureOptions = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;

type Pems = Pick<SecureContextOptions, 'ca' | 'cert' | 'key'>;

/** The TLS settings of a listener. */
export interface ListenerSecurity {
  readonly tls: Pems;
  /** Accept connections without a certificate, for tokens. Invalid certificates are always refused. */
  readonly withoutCertificate: boolean;
  /** Also accept TLS 1.2. */
  readonly allowTls12?: boolean | undefined;
  readonly isMember?: (nodeId: number) => boolean;
}

/** The port of a node. It limits connections and does the TLS handshake, because grpc-js limits neither. */
export class Listener {
  readonly #server = createNetServer({ pauseOnConnect: true }, (socket) => this.#admit(socket));
  readonly #secure: TlsServer | undefined;
  /** By HOST:PORT, because a closed TLS socket no longer knows its address. */
  readonly #handshaking = new Set<string>();
  /** Plain connections whose protocol is not known yet. */
  readonly #silent = new Set<Socket>();
  /** Connections with a client certificate. Node gives its chain only to the first call that asks for it. */
  readonly #certified = new Map<TLSSocket, X509Certificate>();
  /** Connections that have finished their handshake, by HOST:PORT. */
  readonly #secured = new Map<string, TLSSocket>();
  #authorities: readonly X509Certificate[] = [];
  readonly connections: ConnectionTable;
  #isClosed = false;

  /**
   * @param onConnection gets each accepted connection, after the handshake
   * @param onRefused called if a handshake fails or there is no slot
   * @param schedule may delay a new connection, because a handshake costs as much as many calls
   */
  constructor(
    private readonly security: ListenerSecurity | undefined,
    private readonly onConnection: (socket: Socket, protocol: Protocol) => void,
    private readonly onRefused: (from: string, reason: string, code: 'E_TLS' | 'E_OVERLOADED') => void,
    private readonly limits = defaultListenerLimits,
    private readonly schedule = (run: () => void): void => run(),
  ) {
    this.connections = new ConnectionTable(limits, monotonicClock, (from, reason) => {
      // Do not report it as a hang-up too.
      this.#handshaking.delete(from);
      onRefused(from, reason, 'E_OVERLOADED');
    });
    if (security === undefined) return;
    this.#secure = this.#secureServer(security);
    this.#authorities = authoritiesOf(security.tls);
  }

  /** See `listenOn`. */
  listen(address: string): Promise<number> {
    return listenOn(this.#server, address);
  }

  /** Replaces the certificate and authority for new connections. */
  secureWith(tls: Pems): void {
    assert(this.#secure !== undefined, 'a listener stays secured, or plain');
    this.#secure.setSecureContext(this.#contextOf(tls));
    this.#authorities = authoritiesOf(tls);
  }

  /**
   * The open TLS connection from a HOST:PORT, if there is one. It identifies a call only as that call begins.
   * `#admit` closes an older connection of the same name, whose last calls begin before the new handshake can finish.
   */
  securedFrom(name: string): TLSSocket | undefined {
    const socket = this.#secured.get(name);
    return socket?.destroyed ? undefined : socket;
  }

  /** Closes the connections whose certificates are no longer valid. @param nowMs Unix milliseconds */
  closeRevoked(nowMs: number): void {
    for (const [socket, certificate] of this.#certified) {
      const reason = revocationOf(certificate, this.#authorities, nowMs);
      if (reason === undefined) continue;
      this.onRefused(nameOf(socket), reason, 'E_TLS');
      socket.destroy();
    }
  }

  /** Stops listening. @param onEnded called when the last open connection has ended */
  close(onEnded?: () => void): void {
    this.#isClosed = true;
    this.#server.close(onEnded);
    for (const socket of this.#silent) socket.destroy();
  }

  /** Destroys all connections. */
  destroy(): void {
    this.#handshaking.clear();
    for (const socket of this.connections.sockets()) socket.destroy();
  }

  #admit(socket: Socket): void {
    // An error without a listener would end the process. `close` follows it.
    socket.on('error', () => {});
    if (dropIfReset(socket)) return;
    if (!this.connections.freeName(socket)) {
      this.onRefused(nameOf(socket), 'its port is connected to another address of this node', 'E_OVERLOADED');
      socket.destroy();
      return;
    }
    this.connections.add(socket);
    socket.setNoDelay(true);
    if (this.#secure === undefined) this.#detectProtocol(socket);
    else this.schedule(() => this.#beginHandshake(socket));
  }

  #beginHandshake(socket: Socket): void {
    if (socket.destroyed) return;
    const from = nameOf(socket);
    this.#handshaking.add(from);
    socket.once('close', () => this.#hungUp(from, socket.bytesRead));
    this.#secure?.emit('connection', socket);
  }

  /** Peeks at the first bytes. HTTP/1.1 begins with a method, and HTTP/2 with `PRI`. HTTP/2 also refuses all else. */
  #detectProtocol(socket: Socket): void {
    this.#limitPreface(socket);
    this.#silent.add(socket);
    socket.once('close', () => this.#silent.delete(socket));
    const peek = () => {
      const start: Buffer | null = socket.read(3);
      if (start === null) return;
      socket.off('readable', peek).unshift(start);
      this.#silent.delete(socket);
      const protocol = /^(?!PRI)[A-Z]{3}/.test(start.toString('latin1')) ? 'http/1.1' : 'h2';
      this.schedule(() => this.#handOver(socket, protocol));
    };
    socket.on('readable', peek);
  }

  #limitPreface(socket: Socket): void {
    const timer = setTimeout(() => {
      if (socket.bytesRead < prefaceBytes) socket.destroy();
    }, this.limits.handshakeMs);
    socket.once('close', () => clearTimeout(timer));
  }

  #handOver(socket: Socket, protocol: Protocol): void {
    if (this.#isClosed) socket.destroy();
    if (socket.destroyed) return;
    // Join the buffered chunks. Node 26 feeds them to HTTP/2 one by one, and crashes if one follows a protocol error.
    if (socket.readableLength > 0) socket.unshift(socket.read(socket.readableLength));
    this.onConnection(socket, protocol);
  }

  /** A connection that sent nothing was only a port probe. */
  #hungUp(from: string, bytesRead: number): void {
    if (!this.#handshaking.delete(from) || bytesRead === 0) return;
    this.onRefused(
      from,
      'it hung up in the handshake: it timed out, or may not trust the certificate of this node',
      'E_TLS',
    );
  }

  #addSecured(socket: TLSSocket): void {
    const name = nameOf(socket);
    this.#handshaking.delete(name);
    this.#secured.set(name, socket);
    socket.once('close', () => {
      if (this.#secured.get(name) === socket) this.#secured.delete(name);
    });
  }

  #contextOf({ ca, cert, key }: Pems): SecureContextOptions {
    const minVersion = this.security?.allowTls12 ? 'TLSv1.2' : 'TLSv1.3';
    return { ca: asTrustAnchors(Buffer.from(String(ca))), cert, key, ciphers, secureOptions, minVersion };
  }

  #secureServer({ tls, withoutCertificate, isMember }: ListenerSecurity): TlsServer {
    const server = createTlsServer({
      ...this.#contextOf(tls),
      handshakeTimeout: this.limits.handshakeMs,
      requestCert: true,
      // Checked below, so that the reason can be logged.
      rejectUnauthorized: false,
      // gRPC clients offer only h2. Others, such as curl, offer both and need the gateway.
      ALPNProtocols: ['http/1.1', 'h2'],
    });
    server.on('secureConnection', (socket) => {
      socket.on('error', () => {});
      if (dropIfReset(socket)) return;
      this.#addSecured(socket);
      const certificate = socket.getPeerX509Certificate();
      const isBare = certificate === undefined;
      const identity = socket.authorized ? identityIn(certificate?.subjectAltName) : undefined;
      if (identity?.kind === 'node' && isMember?.(identity.nodeId)) this.connections.markMember(nameOf(socket));
      if (identity?.kind === 'client') this.connections.markAuthenticated(nameOf(socket));
      if (!isBare) {
        this.#certified.set(socket, certificate);
        socket.once('close', () => this.#certified.delete(socket));
      }
      if (socket.authorized || (isBare && withoutCertificate)) {
        const protocol = socket.alpnProtocol === 'h2' ? 'h2' : 'http/1.1';
        this.#limitPreface(socket);
        this.#handOver(socket, protocol);
        return;
      }
      const reason = isBare ? 'it has shown no certificate' : whyUnauthorized(String(socket.authorizationError));
      this.onRefused(nameOf(socket), reason, 'E_TLS');
      socket.destroy();
    });
    server.on('tlsClientError', (error, socket) => {
      const from = nameOf(socket);
      const reason = 'reason' in error ? String(error.reason) : error.message;
      const advice = reason === 'unsupported protocol' ? ': for a client with only TLS 1.2, add --allow-tls12' : '';
      if (this.#handshaking.delete(from)) this.onRefused(from, reason + advice, 'E_TLS');
      socket.destroy();
    });
    return server;
  }
}

/**
 * Destroys a socket that was reset before its address was read. It may still deliver a request, but it would share its
 * name, and so its identity, with all other such sockets. Once Node has read an address, it keeps it.
 */
function dropIfReset(socket: Socket): boolean {
  if (socket.remoteAddress === undefined) socket.destroy();
  return socket.destroyed;
}

/** Explains the code of a failed certificate verification. */
function whyUnauthorized(code: string): string {
  if (code === 'CERT_HAS_EXPIRED') return 'by the clock of this node, its certificate has expired';
  if (code === 'CERT_NOT_YET_VALID') return 'by the clock of this node, its certificate is not valid yet';
  return `its certificate is not signed by our CA: ${code}`;
}

/**
 * Starts a server on HOST:PORT, and returns the port. For port 0 the system chooses one.
 * @throws RaftctlError E_ADDRESS_IN_USE, or E_USAGE if the address does not belong to this machine
 */
export async function listenOn(server: Server, address: string): Promise<number> {
  // A later error, such as a failed accept, must not end the process.
  server.on('error', () => {});
  await once(server.listen({ ...parseAddress(address) }), 'listening').catch((cause: NodeJS.ErrnoException) => {
    throw cause.code === 'EADDRINUSE'
      ? new RaftctlError('E_ADDRESS_IN_USE', `the address ${address} is in use by another process`, { cause })
      : new RaftctlError('E_USAGE', `cannot listen on ${address}: ${messageOf(cause)}`, { cause });
  });
  return (server.address() as AddressInfo).port;
}

function authoritiesOf({ ca }: Pick<Pems, 'ca'>): X509Certificate[] {
  return certificatesIn({ name: 'the CA file', bytes: Buffer.from(String(ca)) });
}

/**
 * Why the certificate of an open connection is no longer valid; undefined if it is. Expired node certificates are
 * tolerated, because they often all expire at once, which would stop the cluster.
 * @param nowMs Unix milliseconds
 */
function revocationOf(
  certificate: X509Certificate,
  authorities: readonly X509Certificate[],
  nowMs: number,
): string | undefined {
  if (!isCertifiedBy(authorities, certificate)) return 'the CA of its certificate is no longer trusted';
  const isNode = identityIn(certificate.subjectAltName)?.kind === 'node';
  return !isNode && Date.parse(certificate.validTo) < nowMs ? 'its certificate has expired' : undefined;
}
