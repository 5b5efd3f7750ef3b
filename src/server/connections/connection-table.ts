import type { Socket } from 'node:net';
import { isLoopback, networkOf } from '../../base/address.js';
import { FairShare } from '../../base/fair-share.js';
import type { MonotonicClock } from '../../node/ports.js';
import type { Rank } from '../index.js';
import { nameOf } from './read-pacer.js';

/** Connection limits. Members and other callers each have their own set of slots. */
export interface ConnectionLimits {
  readonly connectionsMax: number;
  /** Further slots for admins. */
  readonly reservedMax: number;
  /** For one IPv4 address or IPv6 /64 network. Loopback is exempt. */
  readonly connectionsPerAddressMax: number;
  /** A connection that is idle this long may be evicted. Peers ping more often. */
  readonly idleMs: number;
  /** Number and lifetime of connections without a slot. */
  readonly extraMax: number;
  readonly extraMs: number;
}

/** Open files for the store, the members and outgoing connections. */
const ownFiles = 256;

/** Lowers the limits in proportion, so that callers cannot use up the open files of the process. */
export function fitToFiles<Limits extends ConnectionLimits>(limits: Limits, filesMax: number): Limits {
  const { connectionsMax, reservedMax, extraMax } = limits;
  const share = Math.max(filesMax - ownFiles, filesMax / 2) / (connectionsMax + reservedMax + extraMax);
  const scaled = (count: number) => Math.ceil(count * Math.min(share, 1));
  return {
    ...limits,
    connectionsMax: scaled(connectionsMax),
    reservedMax: scaled(reservedMax),
    extraMax: scaled(extraMax),
  };
}

interface Connection {
  readonly name: string;
  readonly socket: Socket;
  readonly address: string;
  readonly localAddress: string | undefined;
  isAuthenticated: boolean;
  /** Whether it has made a call while it had no slot. */
  hasAsked?: boolean;
  /** Whether it has made a client's call on a reserved slot. Without authentication, clients look like admins at first. */
  isClient?: boolean;
  slots?: Slots | undefined;
  /** Why it has no slot. */
  refusal?: string | undefined;
  /** Bytes read and written at the last sample. */
  bytes: number;
  activeAtMs: number;
}

/**
 * The open connections of a port. The name of a connection is the HOST:PORT of its remote end.
 * If all slots are taken, a new connection takes that of an unauthenticated one (see `FairShare`). After its handshake
 * or its first call, it may also evict the one that has been idle longest.
 *
 * A connection without a slot stays open briefly, so that an admin or a member can finish its handshake. Those have
 * slots of their own. The calls of all others are refused with the reason.
 */
export class ConnectionTable {
  readonly #connections = new Map<string, Connection>();
  /** Connections without a slot. */
  readonly #extra = new FairShare<Connection>();
  /** Unauthenticated connections with a slot. */
  readonly #strangers = new FairShare<Connection>();
  readonly #members: Slots;
  readonly #others: Slots;
  readonly #reserved: Slots;
  #sampler: NodeJS.Timeout | undefined;

  /** @param onRefused called for each connection that is closed for lack of a slot */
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

  /**
   * Frees the name of a new socket. Names must be unique, because a call finds its limits and its identity by them.
   * @returns false if the same remote port is connected to another address of this node
   */
  freeName(socket: Socket): boolean {
    const old = this.#connections.get(nameOf(socket));
    if (old === undefined) return true;
    if (old.localAddress !== socket.localAddress) return false;
    // TCP allows one connection between two ports, so the old one has ended.
    this.#close(old);
    return true;
  }

  add(socket: Socket): void {
    const [name, address] = [nameOf(socket), socket.remoteAddress ?? ''];
    const connection: Connection = {
      name,
      socket,
      address,
      localAddress: socket.localAddress,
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

  /** Notes a call on a connection. Returns the reason to refuse it if the connection has no slot. */
  refusalOf(name: string, rank: Rank): string | undefined {
    if (this.#strangers.size + this.#extra.size + this.#reserved.taken.size === 0) return undefined;
    const connection = this.#connections.get(name);
    if (connection === undefined) return undefined;
    if (rank !== 'stranger') {
      this.markAuthenticated(name);
    } else if (connection.slots === undefined && !connection.hasAsked) {
      // A login or a health check needs a slot too.
      connection.hasAsked = true;
      this.#assignSlot(connection);
    }
    if (rank === 'client' && connection.slots === this.#reserved) connection.isClient = true;
    const needsSlot = connection.slots === undefined || connection.slots === this.#reserved;
    if (needsSlot && connection.isAuthenticated) this.#move(connection, this.#others);
    if (rank === 'admin' && connection.slots === undefined) this.#reserve(connection);
    return connection.refusal;
  }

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

  /** Bytes written to a connection; 0 if it is closed. */
  sentBytes(name: string): number {
    return this.#connections.get(name)?.socket.bytesWritten ?? 0;
  }

  markMember(name: string): void {
    const connection = this.#connections.get(name);
    if (connection === undefined || connection.slots === this.#members) return;
    connection.isAuthenticated = true;
    this.#move(connection, this.#members);
  }

  /** Moves a connection to other slots, if one is free. */
  #move(connection: Connection, slots: Slots): void {
    if (slots.refusalOf(connection.address) !== undefined) return;
    this.#freeSlot(connection);
    slots.take(connection);
  }

  /** Gives an admin a reserved slot. If none is free, it takes that of a client or of an idle connection. */
  #reserve(connection: Connection): void {
    const reserved = this.#reserved;
    if (reserved.refusalOf(connection.address) !== undefined && !connection.isClient) {
      const victim = [...reserved.taken].find(({ isClient }) => isClient) ?? this.#idlest(reserved);
      if (victim) this.#keepBriefly(victim, 'this node is at its limit of connections, and an admin needed the slot');
    }
    this.#move(connection, reserved);
  }

  /** Returns the reason if there is no slot. */
  #assignSlot(connection: Connection): string | undefined {
    const { address, isAuthenticated } = connection;
    const refusal = this.#others.refusalOf(address);
    const victim = refusal === undefined ? undefined : this.#victimFor(connection);
    if (refusal !== undefined && victim === undefined) return refusal;
    this.#freeSlot(connection);
    if (victim?.isAuthenticated) this.#close(victim);
    else if (victim) this.#keepBriefly(victim, 'it was not authenticated, and another connection needed its slot');
    this.#others.take(connection);
    if (!isAuthenticated) this.#strangers.add(connection, address);
    return undefined;
  }

  /** The connection that must give its slot to this one, if there is any. */
  #victimFor({ address, isAuthenticated, hasAsked }: Connection): Connection | undefined {
    if (this.#others.isFullFor(address)) return this.#strangers.next(address);
    return this.#strangers.next() ?? (isAuthenticated || hasAsked ? this.#idlest(this.#others) : undefined);
  }

  #keepBriefly(connection: Connection, refusal: string): void {
    this.#freeSlot(connection);
    connection.refusal = refusal;
    this.#extra.add(connection, connection.address);
    const surplus = this.#extra.size > this.limits.extraMax && this.#extra.next();
    if (surplus) this.#refuse(surplus);
    setTimeout(() => this.#refuse(connection), this.limits.extraMs).unref();
  }

  /** Closes a connection if it still has no slot. */
  #refuse(connection: Connection): void {
    if (connection.refusal === undefined) return;
    this.onRefused(connection.name, connection.refusal);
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

  /** Undefined if none has been idle for `idleMs`. */
  #idlest({ taken }: Slots): Connection | undefined {
    let idlest: Connection | undefined;
    let activeAtMs = this.clock() - this.limits.idleMs;
    for (const connection of taken) {
      if (connection.activeAtMs > activeAtMs) continue;
      idlest = connection;
      activeAtMs = connection.activeAtMs;
    }
    return idlest;
  }

  #close(connection: Connection): void {
    this.#remove(connection);
    connection.socket.destroy();
  }

  /** Idle times matter only when slots are scarce. */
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
  /** Oldest first. */
  readonly taken = new Set<Connection>();
  readonly #takenFrom = new Map<string, number>();

  constructor(private readonly limits: ConnectionLimits) {}

  isFullFor(address: string): boolean {
    if (isLoopback(address)) return false;
    return (this.#takenFrom.get(networkOf(address)) ?? 0) >= this.limits.connectionsPerAddressMax;
  }

  /** Why this address gets no slot; undefined if it gets one. */
  refusalOf(address: string): string | undefined {
    const { connectionsMax, connectionsPerAddressMax } = this.limits;
    if (this.isFullFor(address)) {
      return `${networkOf(address)} has ${connectionsPerAddressMax} connections to this node, the limit for one address`;
    }
    return this.taken.size < connectionsMax ? undefined : `this node is at its limit of ${connectionsMax} connections`;
  }

  take(connection: Connection): void {
    connection.slots = this;
    this.taken.add(connection);
    const network = networkOf(connection.address);
    this.#takenFrom.set(network, (this.#takenFrom.get(network) ?? 0) + 1);
  }

  free(connection: Connection): void {
    connection.slots = undefined;
    this.taken.delete(connection);
    const network = networkOf(connection.address);
    const left = (this.#takenFrom.get(network) ?? 1) - 1;
    if (left === 0) this.#takenFrom.delete(network);
    else this.#takenFrom.set(network, left);
  }
}
