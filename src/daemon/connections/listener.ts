import type { X509Certificate } from 'node:crypto';
import { createServer as createNetServer, type Socket } from 'node:net';
import {
  createServer as createTlsServer,
  type SecureContextOptions,
  type SecureVersion,
  type TLSSocket,
  type Server as TlsServer,
} from 'node:tls';
import { parseAddress } from '../../base/address.js';
import { assert } from '../../base/assert.js';
import { identityIn } from '../../base/certificate-identity.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Rank } from '../../control/index.js';
import { ConnectionBook, type ConnectionLimits } from './connection-book.js';
import { readAuthorities, revocationOf } from './revocation.js';

/** Limits of the socket in front of the gRPC server. */
export interface ListenerLimits extends ConnectionLimits {
  /** Until a connection has to be secured, and its first bytes are there. */
  readonly greetingMs: number;
}

export const defaultListenerLimits: ListenerLimits = {
  connectionsMax: 1000,
  keptMax: 64,
  connectionsPerAddressMax: 50,
  silentMs: 2000,
  extraMax: 64,
  extraMs: 5000,
  greetingMs: 10_000,
};

/** Bytes with which every HTTP/2 connection begins. */
const prefaceBytes = 24;

/** Oldest version of TLS that is spoken. */
const minVersion: SecureVersion = 'TLSv1.3';

/** What others are shown, and the authority that must have certified them. */
type ShownMaterial = Pick<SecureContextOptions, 'ca' | 'cert' | 'key'>;

/** How connections are secured, and what their other ends must show. */
export interface ListenerSecurity {
  readonly tls: ShownMaterial;
  /** Whether one without a certificate is let in, to show a token instead. One that shows a stranger's certificate never is. */
  readonly withoutCertificate: boolean;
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
  readonly #unsecured = new Set<string>();
  /** Connections on which a certificate was shown. */
  readonly #certified = new Set<TLSSocket>();
  #authorities: readonly X509Certificate[] = [];
  readonly #book: ConnectionBook;
  readonly #limits: ListenerLimits;
  #isClosed = false;

  /**
   * @param onConnection is given each connection, secured where there is TLS
   * @param onRefused is told of each one that could not be secured, or had no place, and why
   * @param whenThereIsTime runs what takes a connection in, now or later: securing one costs as much as many calls do
   */
  constructor(
    security: ListenerSecurity | undefined,
    private readonly onConnection: (socket: Socket) => void,
    private readonly onRefused: (from: string, reason: string, code: 'E_TLS' | 'E_OVERLOADED') => void,
    limits = defaultListenerLimits,
    private readonly whenThereIsTime = (run: () => void): void => run(),
    private readonly wallClock: () => number = Date.now,
  ) {
    this.#limits = limits;
    this.#book = new ConnectionBook(
      limits,
      () => performance.now(),
      (from, reason) => {
        // It has not hung up by itself.
        this.#unsecured.delete(from);
        onRefused(from, reason, 'E_OVERLOADED');
      },
    );
    if (security === undefined) return;
    this.#secure = this.#secureServer(security);
    this.#authorities = readAuthorities(security.tls.ca);
  }

  /**
   * Starts to listen.
   * @returns the port, which was chosen by the system where 0 was asked for
   * @throws RaftctlError E_ADDRESS_IN_USE, or E_USAGE for an address that is not this machine's
   */
  async listen(text: string): Promise<number> {
    const address = parseAddress(text);
    assert(address !== undefined, 'the address is checked before');
    const listening = new Promise<void>((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen({ host: address.host, port: address.port }, () => resolve());
    });
    await listening.catch((cause: unknown) => {
      throw bindError(text, cause);
    });
    const bound = this.#server.address();
    assert(typeof bound === 'object' && bound !== null, 'a TCP server has an address and a port');
    return bound.port;
  }

  /** Shows this certificate to those who connect from now on, and wants theirs to be of its authority; only where there was one before. */
  secureWith({ ca, cert, key }: ShownMaterial): void {
    assert(this.#secure !== undefined, 'a listener stays secured, or plain');
    this.#secure.setSecureContext({ ca, cert, key, minVersion });
    this.#authorities = readAuthorities(ca);
  }

  /** Cuts the connections whose certificates would be refused now. */
  cutRevoked(): void {
    for (const socket of this.#certified) {
      const reason = revocationOf(socket.getPeerX509Certificate(), this.#authorities, this.wallClock());
      if (reason === undefined) continue;
      this.onRefused(addressOf(socket), reason, 'E_TLS');
      socket.destroy();
    }
  }

  /** Why a call on a connection is refused; undefined if it has a place. @param from HOST:PORT of its other end @param rank of the call */
  refusalOf(from: string, rank: Rank): string | undefined {
    return this.#book.refusalOf(from, rank);
  }

  /** A connection is that of a member. @param from HOST:PORT of its other end */
  recognise(from: string): void {
    this.#book.recognise(from);
  }

  /** Takes no more connections; those that were handed over stay. @param onEnded called when the last one has ended */
  close(onEnded?: () => void): void {
    this.#isClosed = true;
    this.#server.close(onEnded);
  }

  /** Cuts every connection. */
  destroy(): void {
    this.#unsecured.clear();
    for (const socket of this.#book.sockets()) socket.destroy();
  }

  #admit(socket: Socket): void {
    // Whoever reads the socket hears of its end; an error without a listener would end the process.
    socket.on('error', () => {});
    this.#book.enter(socket);
    socket.setNoDelay(true);
    this.whenThereIsTime(() => {
      if (socket.destroyed) return;
      if (this.#secure !== undefined) {
        const from = addressOf(socket);
        this.#unsecured.add(from);
        socket.once('close', () => this.#hungUp(from, socket.bytesRead));
        this.#secure.emit('connection', socket);
        return;
      }
      // HTTP/2 takes a socket for one that is being read.
      socket.read(0);
      this.#take(socket);
    });
  }

  #take(socket: Socket): void {
    if (this.#isClosed) socket.destroy();
    if (socket.destroyed) return;
    this.#cutSilent(socket);
    this.onConnection(socket);
  }

  /** Who has said nothing has only looked whether somebody listens. */
  #hungUp(from: string, bytesRead: number): void {
    if (!this.#unsecured.delete(from) || bytesRead === 0) return;
    this.onRefused(
      from,
      'it hung up while it was being secured: it may not trust the certificate of this node',
      'E_TLS',
    );
  }

  #cutSilent(socket: Socket): void {
    const timer = setTimeout(() => {
      if (socket.bytesRead < prefaceBytes) socket.destroy();
    }, this.#limits.greetingMs);
    socket.once('close', () => clearTimeout(timer));
  }

  #secureServer({ tls: { ca, cert, key }, withoutCertificate }: ListenerSecurity): TlsServer {
    const server = createTlsServer({
      ca,
      cert,
      key,
      handshakeTimeout: this.#limits.greetingMs,
      requestCert: true,
      // Judged below: left to itself, the server would cut strangers off without a word to us.
      rejectUnauthorized: false,
      minVersion,
      ALPNProtocols: ['h2'],
    });
    server.on('secureConnection', (socket) => {
      socket.on('error', () => {});
      this.#unsecured.delete(addressOf(socket));
      const certificate = keepCertificate(socket);
      const isBare = Object.keys(certificate).length === 0;
      const identity = socket.authorized ? identityIn(certificate.subjectaltname) : undefined;
      if (identity?.kind === 'node') this.#book.recognise(addressOf(socket));
      else if (identity !== undefined) this.#book.hasShownName(addressOf(socket));
      if (!isBare) {
        this.#certified.add(socket);
        socket.once('close', () => this.#certified.delete(socket));
      }
      if (socket.authorized || (isBare && withoutCertificate)) {
        this.#take(socket);
        return;
      }
      const stranger = `its certificate is not one of our authority: ${socket.authorizationError}`;
      this.onRefused(addressOf(socket), isBare ? 'it has shown no certificate' : stranger, 'E_TLS');
      socket.destroy();
    });
    server.on('tlsClientError', (error, socket) => {
      const from = addressOf(socket);
      const reason = 'reason' in error ? String(error.reason) : error.message;
      if (this.#unsecured.delete(from)) this.onRefused(from, reason, 'E_TLS');
      socket.destroy();
    });
    return server;
  }
}

/** gRPC asks for the certificate at each call; decoding it costs about as much as a small call does. */
function keepCertificate(socket: TLSSocket) {
  const certificate = socket.getPeerCertificate(true);
  socket.getPeerCertificate = () => certificate;
  return certificate;
}

const addressOf = ({ remoteAddress = 'unknown', remotePort = 0 }: Socket) => `${remoteAddress}:${remotePort}`;

/** What the operator is told when a port cannot be listened on. */
export function bindError(address: string, cause: unknown): RaftctlError {
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  if (code === 'EADDRINUSE') {
    return new RaftctlError('E_ADDRESS_IN_USE', `the address ${address} is in use by another process`, { cause });
  }
  return new RaftctlError('E_USAGE', `cannot listen on ${address}: ${messageOf(cause)}`, { cause });
}
