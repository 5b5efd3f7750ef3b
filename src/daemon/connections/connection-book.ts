import type { Socket } from 'node:net';
import { isLoopback, networkOf } from '../../base/address.js';
import { FairShare } from '../../base/fair-share.js';
import type { Rank } from '../../control/index.js';
import type { MonotonicClock } from '../../node/ports.js';
import { nameOf } from './read-pacer.js';

/** How many connections a node has at once. Members of the cluster and all others have as many places each. */
export interface ConnectionLimits {
  readonly connectionsMax: number;
  /** More places, which admins alone get. */
  readonly keptMax: number;
  /** From one address of IPv4, or one /64 network of IPv6; those of this machine do not count. */
  readonly connectionsPerAddressMax: number;
  /** Where there are too many, one on which nothing has moved for so long makes room for another, in milliseconds. Peers are never so silent. */
  readonly silentMs: number;
  /** Connections without a place that are open at once, and how long each may be, in milliseconds. */
  readonly extraMax: number;
  readonly extraMs: number;
}

interface Connection {
  /** HOST:PORT of its other end. */
  readonly name: string;
  readonly socket: Socket;
  readonly address: string;
  /** Whether its other end has shown who it is. */
  isNamed: boolean;
  /** Undefined as long as it has none. */
  places: Places | undefined;
  /** Why it has no place. */
  refusal: string | undefined;
  /** Bytes both ways when it was last looked at, and when they were last others than before. */
  bytes: number;
  movedAtMs: number;
}

/**
 * The connections that a node has. When there are as many as may be, a new one takes the place of one that has not shown who it is, as by a certificate or
 * a call with a token; see `FairShare` for which. If there is none, it takes the place of the one that has been silent for longest. If there is none either,
 * the new connection stays open for a moment without a place: its calls are refused with the reason, unless it turns out to be an admin's or a member's.
 * So no crowd locks out a member, however many connections come from its machine.
 */
export class ConnectionBook {
  readonly #connections = new Map<string, Connection>();
  /** Those without a place, the oldest first. */
  readonly #extra = new Set<Connection>();
  /** Those that have a place and have not shown who they are. */
  readonly #unnamed = new FairShare<Connection>();
  readonly #members: Places;
  readonly #others: Places;
  readonly #kept: Places;
  #looking: NodeJS.Timeout | undefined;

  /** @param onRefused told of each connection that is closed because it had no place */
  constructor(
    private readonly limits: ConnectionLimits,
    private readonly clock: MonotonicClock,
    private readonly onRefused: (from: string, reason: string) => void,
  ) {
    this.#members = new Places(limits);
    this.#others = new Places(limits);
    this.#kept = new Places({ ...limits, connectionsMax: limits.keptMax });
  }

  sockets(): readonly Socket[] {
    return Array.from(this.#connections.values(), ({ socket }) => socket);
  }

  /** Enters a new connection. */
  enter(socket: Socket): void {
    const [name, address] = [nameOf(socket), socket.remoteAddress ?? ''];
    const place = { isNamed: false, places: undefined, refusal: undefined };
    const connection = { name, socket, address, ...place, bytes: 0, movedAtMs: this.clock() };
    this.#connections.set(name, connection);
    socket.once('close', () => this.#leave(connection));
    const refusal = this.#seat(connection);
    if (refusal !== undefined) this.#wait(connection, refusal);
    this.#lookWhileCrowded();
  }

  /** Why a call on a connection is refused; undefined if it has a place. @param name HOST:PORT of its other end @param rank of the call */
  refusalOf(name: string, rank: Rank): string | undefined {
    if (this.#unnamed.size + this.#extra.size === 0) return undefined;
    const connection = this.#connections.get(name);
    if (connection === undefined) return undefined;
    if (rank !== 'stranger') this.#nameIt(connection);
    if (connection.refusal !== undefined && rank === 'admin') this.#move(connection, this.#kept);
    return connection.refusal;
  }

  /** The other end of a connection has shown who it is. @param name HOST:PORT of its other end */
  hasShownName(name: string): void {
    const connection = this.#connections.get(name);
    if (connection !== undefined) this.#nameIt(connection);
  }

  /** A connection is that of a member. @param name HOST:PORT of its other end */
  recognise(name: string): void {
    const connection = this.#connections.get(name);
    if (connection === undefined || connection.places === this.#members) return;
    connection.isNamed = true;
    this.#move(connection, this.#members);
  }

  #nameIt(connection: Connection): void {
    if (connection.isNamed) return;
    connection.isNamed = true;
    this.#unnamed.delete(connection);
    // It may take the place of one that has not.
    if (connection.places === undefined) this.#seat(connection);
  }

  /** Gives a connection one of these places, if there is one. */
  #move(connection: Connection, places: Places): void {
    if (places.refusalOf(connection.address) !== undefined) return;
    this.#unseat(connection);
    places.take(connection);
  }

  /** @returns why there is no place for a connection, if it is so */
  #seat(connection: Connection): string | undefined {
    const { address, isNamed } = connection;
    const refusal = this.#others.refusalOf(address);
    if (refusal !== undefined && !this.#makeRoomFor(address)) return refusal;
    this.#unseat(connection);
    this.#others.take(connection);
    if (!isNamed) this.#unnamed.add(connection, address);
    return undefined;
  }

  /** Leaves a connection open for a moment without a place. */
  #wait(connection: Connection, refusal: string): void {
    connection.refusal = refusal;
    this.#extra.add(connection);
    const [oldest] = this.#extra;
    if (this.#extra.size > this.limits.extraMax && oldest !== undefined) this.#refuse(oldest);
    setTimeout(() => this.#refuse(connection), this.limits.extraMs).unref();
  }

  /** Closes a connection that has no place yet. */
  #refuse(connection: Connection): void {
    if (!this.#extra.has(connection)) return;
    this.onRefused(connection.name, connection.refusal ?? '');
    this.#close(connection);
  }

  #unseat(connection: Connection): void {
    this.#extra.delete(connection);
    this.#unnamed.delete(connection);
    connection.refusal = undefined;
    connection.places?.free(connection);
  }

  #leave(connection: Connection): void {
    this.#unseat(connection);
    if (this.#connections.get(connection.name) === connection) this.#connections.delete(connection.name);
    this.#lookWhileCrowded();
  }

  /** Closes the connection that is the first to go. @returns whether there was one */
  #makeRoomFor(address: string): boolean {
    const isFull = this.#others.isFullFor(address);
    const unnamed = this.#unnamed.next(isFull ? address : undefined);
    if (unnamed === undefined) return !isFull && this.#closeSilent();
    this.onRefused(unnamed.name, 'it had not shown who it is, and another connection needed its place');
    this.#close(unnamed);
    return true;
  }

  #closeSilent(): boolean {
    let silent: Connection | undefined;
    let movedAtMs = this.clock() - this.limits.silentMs;
    for (const connection of this.#connections.values()) {
      if (connection.places !== this.#others || connection.movedAtMs > movedAtMs) continue;
      silent = connection;
      movedAtMs = connection.movedAtMs;
    }
    if (silent === undefined) return false;
    this.#close(silent);
    return true;
  }

  #close(connection: Connection): void {
    this.#leave(connection);
    connection.socket.destroy();
  }

  /** Nobody has to know who is silent as long as there is room. */
  #lookWhileCrowded(): void {
    const isCrowded = this.#connections.size > this.limits.connectionsMax * (3 / 4);
    if (isCrowded && this.#looking === undefined) {
      this.#look();
      this.#looking = setInterval(() => this.#look(), this.limits.silentMs / 2).unref();
    } else if (!isCrowded && this.#looking !== undefined) {
      clearInterval(this.#looking);
      this.#looking = undefined;
    }
  }

  #look(): void {
    const now = this.clock();
    for (const connection of this.#connections.values()) {
      const bytes = connection.socket.bytesRead + connection.socket.bytesWritten;
      if (bytes !== connection.bytes) connection.movedAtMs = now;
      connection.bytes = bytes;
    }
  }
}

/** Places for connections of one kind. */
class Places {
  #taken = 0;
  readonly #takenFrom = new Map<string, number>();

  constructor(private readonly limits: ConnectionLimits) {}

  isFullFor(address: string): boolean {
    if (isLoopback(address)) return false;
    return (this.#takenFrom.get(networkOf(address)) ?? 0) >= this.limits.connectionsPerAddressMax;
  }

  /** Why a connection from this address gets no place now; undefined if it gets one. */
  refusalOf(address: string): string | undefined {
    const { connectionsMax, connectionsPerAddressMax } = this.limits;
    if (this.isFullFor(address)) {
      return `${networkOf(address)} has ${connectionsPerAddressMax} connections to this node, as many as one address may have`;
    }
    return this.#taken < connectionsMax
      ? undefined
      : `this node has ${connectionsMax} connections, as many as it takes`;
  }

  take(connection: Connection): void {
    connection.places = this;
    this.#taken++;
    const network = networkOf(connection.address);
    this.#takenFrom.set(network, (this.#takenFrom.get(network) ?? 0) + 1);
  }

  free(connection: Connection): void {
    connection.places = undefined;
    this.#taken--;
    const network = networkOf(connection.address);
    const left = (this.#takenFrom.get(network) ?? 1) - 1;
    if (left === 0) this.#takenFrom.delete(network);
    else this.#takenFrom.set(network, left);
  }
}
