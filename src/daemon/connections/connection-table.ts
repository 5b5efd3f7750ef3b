import type { Socket } from 'node:net';
import { isLoopback, networkOf } from '../../base/address.js';
import { FairShare } from '../../base/fair-share.js';
import type { Rank } from '../../control/index.js';
import type { MonotonicClock } from '../../node/ports.js';
import { nameOf } from './read-pacer.js';

/** How many connections a node has at once. Members of the cluster and all others have as many slots each. */
export interface ConnectionLimits {
  readonly connectionsMax: number;
  /** More slots, which admins alone get. */
  readonly reservedMax: number;
  /** From one address of IPv4, or one /64 network of IPv6; those of this machine do not count. */
  readonly connectionsPerAddressMax: number;
  /** Where there are too many, one on which nothing has moved for so long makes room for another, in milliseconds. Peers are never so idlest. */
  readonly idleMs: number;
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
  isAuthenticated: boolean;
  /** Undefined as long as it has none. */
  slots?: Slots | undefined;
  /** Why it has no place. */
  refusal?: string | undefined;
  /** Bytes both ways when it was last looked at, and when they were last others than before. */
  bytes: number;
  activeAtMs: number;
}

/**
 * The connections that a node has. When there are as many as may be, a new one takes the place of one that has not shown who it is, as by a certificate or
 * a call with a token; see `FairShare` for which. If there is none, it takes the place of the one that has been idlest for longest. If there is none either,
 * the new connection stays open for a moment without a place: its calls are refused with the reason, unless it turns out to be an admin's or a member's.
 * So no crowd locks out a member, however many connections come from its machine.
 */
export class ConnectionTable {
  readonly #connections = new Map<string, Connection>();
  /** Those without a place, the oldest first. */
  readonly #extra = new Set<Connection>();
  /** Those that have a place and have not shown who they are. */
  readonly #strangers = new FairShare<Connection>();
  readonly #members: Slots;
  readonly #others: Slots;
  readonly #reserved: Slots;
  #sampler: NodeJS.Timeout | undefined;

  /** @param onRefused told of each connection that is closed because it had no place */
  constructor(
    private readonly limits: ConnectionLimits,
    private readonly clock: MonotonicClock,
    private readonly onRefused: (from: string, reason: string) => void,
  ) {
    this.#members = new Slots(limits);
    this.#others = new Slots(limits);
    this.#reserved = new Slots({ ...limits, connectionsMax: limits.reservedMax });
  }

  sockets(): readonly Socket[] {
    return Array.from(this.#connections.values(), ({ socket }) => socket);
  }

  /** Enters a new connection. */
  add(socket: Socket): void {
    const [name, address] = [nameOf(socket), socket.remoteAddress ?? ''];
    const connection: Connection = {
      name,
      socket,
      address,
      isAuthenticated: false,
      bytes: 0,
      activeAtMs: this.clock(),
    };
    this.#connections.set(name, connection);
    socket.once('close', () => this.#remove(connection));
    const refusal = this.#assignSlot(connection);
    if (refusal !== undefined) this.#keepBriefly(connection, refusal);
    this.#sampleWhileCrowded();
  }

  /** Why a call on a connection is refused; undefined if it has a place. @param name HOST:PORT of its other end @param rank of the call */
  refusalOf(name: string, rank: Rank): string | undefined {
    if (this.#strangers.size + this.#extra.size === 0) return undefined;
    const connection = this.#connections.get(name);
    if (connection === undefined) return undefined;
    if (rank !== 'stranger') this.markAuthenticated(name);
    if (connection.refusal !== undefined && rank === 'admin') this.#move(connection, this.#reserved);
    return connection.refusal;
  }

  /** The other end of a connection has shown who it is. @param name HOST:PORT of its other end */
  markAuthenticated(name: string): void {
    const connection = this.#connections.get(name);
    if (connection === undefined || connection.isAuthenticated) return;
    connection.isAuthenticated = true;
    this.#strangers.delete(connection);
    if (connection.slots === undefined) this.#assignSlot(connection);
  }

  /** Bytes read from a connection; undefined if it is authenticated or closed. */
  strangerBytes(name: string): number | undefined {
    const connection = this.#connections.get(name);
    return connection?.isAuthenticated === false ? connection.socket.bytesRead : undefined;
  }

  /** A connection is that of a member. @param name HOST:PORT of its other end */
  markMember(name: string): void {
    const connection = this.#connections.get(name);
    if (connection === undefined || connection.slots === this.#members) return;
    connection.isAuthenticated = true;
    this.#move(connection, this.#members);
  }

  /** Gives a connection one of these slots, if there is one. */
  #move(connection: Connection, slots: Slots): void {
    if (slots.refusalOf(connection.address) !== undefined) return;
    this.#freeSlot(connection);
    slots.take(connection);
  }

  /** @returns why there is no place for a connection, if it is so */
  #assignSlot(connection: Connection): string | undefined {
    const { address, isAuthenticated } = connection;
    const refusal = this.#others.refusalOf(address);
    if (refusal !== undefined && !this.#evictFor(address)) return refusal;
    this.#freeSlot(connection);
    this.#others.take(connection);
    if (!isAuthenticated) this.#strangers.add(connection, address);
    return undefined;
  }

  /** Leaves a connection open for a moment without a place. */
  #keepBriefly(connection: Connection, refusal: string): void {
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

  #freeSlot(connection: Connection): void {
    this.#extra.delete(connection);
    this.#strangers.delete(connection);
    connection.refusal = undefined;
    connection.slots?.free(connection);
  }

  #remove(connection: Connection): void {
    this.#freeSlot(connection);
    if (this.#connections.get(connection.name) === connection) this.#connections.delete(connection.name);
    this.#sampleWhileCrowded();
  }

  /** Closes the connection that is the first to go. @returns whether there was one */
  #evictFor(address: string): boolean {
    const isFull = this.#others.isFullFor(address);
    const stranger = this.#strangers.next(isFull ? address : undefined);
    if (stranger === undefined) return !isFull && this.#evictIdle();
    this.onRefused(stranger.name, 'it was not authenticated, and another connection needed its slot');
    this.#close(stranger);
    return true;
  }

  #evictIdle(): boolean {
    let idlest: Connection | undefined;
    let activeAtMs = this.clock() - this.limits.idleMs;
    for (const connection of this.#connections.values()) {
      if (connection.slots !== this.#others || connection.activeAtMs > activeAtMs) continue;
      idlest = connection;
      activeAtMs = connection.activeAtMs;
    }
    if (idlest === undefined) return false;
    this.#close(idlest);
    return true;
  }

  #close(connection: Connection): void {
    this.#remove(connection);
    connection.socket.destroy();
  }

  /** Nobody has to know who is idlest as long as there is room. */
  #sampleWhileCrowded(): void {
    const isCrowded = this.#connections.size > this.limits.connectionsMax * (3 / 4);
    if (isCrowded && this.#sampler === undefined) {
      this.#sampleActivity();
      this.#sampler = setInterval(() => this.#sampleActivity(), this.limits.idleMs / 2).unref();
    } else if (!isCrowded && this.#sampler !== undefined) {
      clearInterval(this.#sampler);
      this.#sampler = undefined;
    }
  }

  #sampleActivity(): void {
    const now = this.clock();
    for (const connection of this.#connections.values()) {
      const bytes = connection.socket.bytesRead + connection.socket.bytesWritten;
      if (bytes !== connection.bytes) connection.activeAtMs = now;
      connection.bytes = bytes;
    }
  }
}

/** Slots for connections of one kind. */
class Slots {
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
      return `${networkOf(address)} has ${connectionsPerAddressMax} connections to this node, the limit for one address`;
    }
    return this.#taken < connectionsMax ? undefined : `this node is at its limit of ${connectionsMax} connections`;
  }

  take(connection: Connection): void {
    connection.slots = this;
    this.#taken++;
    const network = networkOf(connection.address);
    this.#takenFrom.set(network, (this.#takenFrom.get(network) ?? 0) + 1);
  }

  free(connection: Connection): void {
    connection.slots = undefined;
    this.#taken--;
    const network = networkOf(connection.address);
    const left = (this.#takenFrom.get(network) ?? 1) - 1;
    if (left === 0) this.#takenFrom.delete(network);
    else this.#takenFrom.set(network, left);
  }
}
