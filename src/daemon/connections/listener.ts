import type { X509Certificate } from 'node:crypto';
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
import { monotonicClock } from '../host.js';
import { type ConnectionLimits, ConnectionTable } from './connection-table.js';
import { nameOf } from './read-pacer.js';
import { readAuthorities, revocationOf } from './revocation.js';

/** Limits of the socket in front of the gRPC server. */
interface ListenerLimits extends ConnectionLimits {
  /** Until a connection has to be secured, and its first bytes are there. */
  readonly handshakeMs: number;
}

export const defaultListenerLimits: ListenerLimits = {
  connectionsMax: 1000,
  reservedMax: 64,
  connectionsPerAddressMax: 50,
  idleMs: 2000,
  extraMax: 64,
  extraMs: 5000,
  handshakeMs: 10_000,
};

/** Bytes with which every HTTP/2 connection begins. */
const prefaceBytes = 24;

/** Oldest version of TLS that is spoken. */
const minVersion = 'TLSv1.3';

/** What others are shown, and the authority that must have certified them. */
type Pems = Pick<SecureContextOptions, 'ca' | 'cert' | 'key'>;

/** How connections are secured, and what their other ends must show. */
export interface ListenerSecurity {
  readonly tls: Pems;
  /** Whether one without a certificate is let in, to show a token instead. One that shows a stranger's certificate never is. */
  readonly withoutCertificate: boolean;
  readonly isMember?: (nodeId: number) => boolean;
}

/**
 * The port of a node. Stands in front of the gRPC server because that one bounds neither connections nor the time of a greeting, and
 * hands it only connections that are within the limits and, with TLS, belong to somebody whom our authority knows.
 */
export class Listener {
  /** Nothing is read of a connection before its turn has come. */
  readonly #server = createNetServer({ pauseOnConnect: true }, (socket) => this.#admit(socket));
  readonly #secure: TlsServer | undefined;
  /** HOST:PORT of those whose connection is being secured. One that has hung up is no longer known by its socket of TLS. */
  readonly #handshaking = new Set<string>();
  /** Connections on which a certificate was shown. */
  readonly #certified = new Set<TLSSocket>();
  #authorities: readonly X509Certificate[] = [];
  readonly connections: ConnectionTable;
  #isClosed = false;

  /**
   * @param onConnection is given each connection, secured where there is TLS
   * @param onRefused is told of each one that could not be secured, or had no place, and why
   * @param schedule runs what takes a connection in, now or later: securing one costs as much as many calls do
   */
  constructor(
    security: ListenerSecurity | undefined,
    private readonly onConnection: (socket: Socket) => void,
    private readonly onRefused: (from: string, reason: string, code: 'E_TLS' | 'E_OVERLOADED') => void,
    private readonly limits = defaultListenerLimits,
    private readonly schedule = (run: () => void): void => run(),
  ) {
    this.connections = new ConnectionTable(limits, monotonicClock, (from, reason) => {
      // It has not hung up by itself.
      this.#handshaking.delete(from);
      onRefused(from, reason, 'E_OVERLOADED');
    });
    if (security === undefined) return;
    this.#secure = this.#secureServer(security);
    this.#authorities = readAuthorities(security.tls.ca);
  }

  /** See `listenOn`. */
  listen(address: string): Promise<number> {
    return listenOn(this.#server, address);
  }

  /** Shows this certificate to those who connect from now on, and wants theirs to be of its authority; only where there was one before. */
  secureWith({ ca, cert, key }: Pems): void {
    assert(this.#secure !== undefined, 'a listener stays secured, or plain');
    this.#secure.setSecureContext({ ca, cert, key, minVersion });
    this.#authorities = readAuthorities(ca);
  }

  /** Cuts the connections whose certificates would be refused now. */
  closeRevoked(): void {
    for (const socket of this.#certified) {
      const reason = revocationOf(socket.getPeerX509Certificate(), this.#authorities, Date.now());
      if (reason === undefined) continue;
      this.onRefused(nameOf(socket), reason, 'E_TLS');
      socket.destroy();
    }
  }

  /** Takes no more connections; those that were handed over stay. @param onEnded called when the last one has ended */
  close(onEnded?: () => void): void {
    this.#isClosed = true;
    this.#server.close(onEnded);
  }

  /** Cuts every connection. */
  destroy(): void {
    this.#handshaking.clear();
    for (const socket of this.connections.sockets()) socket.destroy();
  }

  #admit(socket: Socket): void {
    // Whoever reads the socket hears of its end; an error without a listener would end the process.
    socket.on('error', () => {});
    this.connections.add(socket);
    socket.setNoDelay(true);
    this.schedule(() => {
      if (socket.destroyed) return;
      if (this.#secure !== undefined) {
        const from = nameOf(socket);
        this.#handshaking.add(from);
        socket.once('close', () => this.#hungUp(from, socket.bytesRead));
        this.#secure.emit('connection', socket);
        return;
      }
      // HTTP/2 takes a socket for one that is being read.
      socket.read(0);
      this.#handOver(socket);
    });
  }

  #handOver(socket: Socket): void {
    if (this.#isClosed) socket.destroy();
    if (socket.destroyed) return;
    const timer = setTimeout(() => {
      if (socket.bytesRead < prefaceBytes) socket.destroy();
    }, this.limits.handshakeMs);
    socket.once('close', () => clearTimeout(timer));
    this.onConnection(socket);
  }

  /** Who has said nothing has only looked whether somebody listens. */
  #hungUp(from: string, bytesRead: number): void {
    if (!this.#handshaking.delete(from) || bytesRead === 0) return;
    this.onRefused(from, 'it hung up in the handshake: it may not trust the certificate of this node', 'E_TLS');
  }

  #secureServer({ tls: { ca, cert, key }, withoutCertificate, isMember }: ListenerSecurity): TlsServer {
    const server = createTlsServer({
      ca,
      cert,
      key,
      handshakeTimeout: this.limits.handshakeMs,
      requestCert: true,
      // Judged below: left to itself, the server would cut strangers off without a word to us.
      rejectUnauthorized: false,
      minVersion,
      ALPNProtocols: ['h2'],
    });
    server.on('secureConnection', (socket) => {
      socket.on('error', () => {});
      this.#handshaking.delete(nameOf(socket));
      const certificate = cacheCertificate(socket);
      const isBare = Object.keys(certificate).length === 0;
      const identity = socket.authorized ? identityIn(certificate.subjectaltname) : undefined;
      if (identity?.kind === 'node' && isMember?.(identity.nodeId)) this.connections.markMember(nameOf(socket));
      if (identity?.kind === 'client') this.connections.markAuthenticated(nameOf(socket));
      if (!isBare) {
        this.#certified.add(socket);
        socket.once('close', () => this.#certified.delete(socket));
      }
      if (socket.authorized || (isBare && withoutCertificate)) {
        this.#handOver(socket);
        return;
      }
      const stranger = `its certificate is not one of our authority: ${socket.authorizationError}`;
      this.onRefused(nameOf(socket), isBare ? 'it has shown no certificate' : stranger, 'E_TLS');
      socket.destroy();
    });
    server.on('tlsClientError', (error, socket) => {
      const from = nameOf(socket);
      const reason = 'reason' in error ? String(error.reason) : error.message;
      if (this.#handshaking.delete(from)) this.onRefused(from, reason, 'E_TLS');
      socket.destroy();
    });
    return server;
  }
}

/** gRPC asks for the certificate at each call; decoding it costs about as much as a small call does. */
function cacheCertificate(socket: TLSSocket) {
  const certificate = socket.getPeerCertificate(true);
  socket.getPeerCertificate = () => certificate;
  return certificate;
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
