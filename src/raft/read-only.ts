import { EMPTY } from './messages.js';
import type { AckedIndexer, JointConfig } from './quorum.js';

/** A read that may be answered from state applied up to `index`. */
export interface ReadState {
  readonly index: number;
  /** The context that was passed to `readIndex`. */
  readonly requestContext: Uint8Array;
}

/** A read that waits on the leader. */
export interface PendingRead {
  /** The node that asked, which may be the leader itself. */
  readonly from: number;
  /** The caller's context, or the token of the follower that asked. */
  readonly context: Uint8Array;
  /** The commit index when it arrived. The read must see at least this entry. */
  readonly index: number;
}

/** Limit on a follower's unanswered reads. The oldest are dropped, as their callers have long timed out. */
const FORWARDED_READS_MAX = 16_384;

/** Encodes 8 bytes, little-endian. Creating a DataView for each would slow reads down. */
export function encodeReadNumber(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  let rest = value;
  for (let at = 0; at < 8; at++) {
    bytes[at] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  return bytes;
}

/** The inverse of `encodeReadNumber`; undefined for invalid input. */
export function decodeReadNumber(bytes: Uint8Array): number | undefined {
  if (bytes.length !== 8) return undefined;
  let value = 0;
  for (let at = 7; at >= 0; at--) value = value * 256 + (bytes[at] as number);
  return Number.isSafeInteger(value) ? value : undefined;
}

/**
 * Reads that wait until a quorum has confirmed the leadership after they arrived (Paper §8, Thesis §6.4).
 *
 * Reads are numbered in order. A heartbeat carries the newest number, and its response acknowledges all reads up to it.
 * Numbers are never reused, so a late response cannot confirm a later read.
 *
 * Invariant: read number n is queue[n - released - 1].
 */
export class ReadOnly implements AckedIndexer {
  /** Number of the newest read that was released or dropped. */
  #released = 0;
  #queue: PendingRead[] = [];
  readonly #acks = new Map<number, number>();

  get pendingCount(): number {
    return this.#queue.length;
  }

  add(read: PendingRead): void {
    this.#queue.push(read);
  }

  /** The context for a heartbeat: the number of the newest pending read, or empty. */
  lastContext(): Uint8Array {
    return this.#queue.length === 0 ? EMPTY : encodeReadNumber(this.#released + this.#queue.length);
  }

  /** Records a heartbeat response. Numbers that were never issued are ignored. */
  recvAck(id: number, context: Uint8Array): void {
    const number = decodeReadNumber(context);
    if (number === undefined || number > this.#released + this.#queue.length) return;
    if (number > (this.#acks.get(id) ?? 0)) this.#acks.set(id, number);
  }

  ackedIndex(id: number): number | undefined {
    return this.#acks.get(id);
  }

  /** Removes and returns the reads that a quorum has confirmed, oldest first. */
  release(voters: JointConfig): PendingRead[] {
    const confirmed = Math.min(voters.committedIndex(this) - this.#released, this.#queue.length);
    if (confirmed <= 0) return [];
    this.#released += confirmed;
    return this.#queue.splice(0, confirmed);
  }

  /** Drops all pending reads. Their numbers are not reused. */
  drop(): void {
    this.#released += this.#queue.length;
    this.#queue = [];
    this.#acks.clear();
  }
}

/** A response from before a restart must match no read. It is enough if one of the two arguments has changed. */
function firstToken(random: number, context: Uint8Array): number {
  const hash = context.reduce((sum, byte) => Math.imul(sum ^ byte, 0x01000193) >>> 0, context.length);
  return Math.floor(random * 2 ** 44) + hash * 2 ** 16 + 1;
}

/** Reads that a follower has forwarded. Each is sent with a unique token, because contexts may repeat. */
export class ForwardedReads {
  #nextToken: number | undefined;
  readonly #contexts = new Map<number, Uint8Array>();

  /** @param random in [0, 1) */
  constructor(private readonly random: number) {}

  /** The token to send for a read with this context. */
  add(context: Uint8Array): Uint8Array {
    this.#nextToken ??= firstToken(this.random, context);
    const token = this.#nextToken++;
    this.#contexts.set(token, context);
    if (this.#contexts.size > FORWARDED_READS_MAX) this.#contexts.delete(this.#contexts.keys().next().value as number);
    return encodeReadNumber(token);
  }

  /** Removes and returns the context of a token; undefined if it is not pending. */
  take(token: Uint8Array): Uint8Array | undefined {
    const number = decodeReadNumber(token);
    if (number === undefined) return undefined;
    const context = this.#contexts.get(number);
    this.#contexts.delete(number);
    return context;
  }

  drop(): void {
    this.#contexts.clear();
  }
}
