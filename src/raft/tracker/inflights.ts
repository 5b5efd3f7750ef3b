import { assert } from '../../base/assert.js';
import { NO_LIMIT } from '../counts.js';

/** Slots of the first buffer; it doubles as it fills. */
const FIRST_CAPACITY = 8;

/**
 * The window of appends in flight to one peer: the last index and the size of each message, oldest first. It is a ring
 * buffer that grows on demand, so a large idle window costs nothing.
 */
export class Inflights {
  #limit: number;
  #bytesLimit: number;
  #indexes = new Float64Array(0);
  #sizes = new Float64Array(0);
  #start = 0;
  #count = 0;
  #bytes = 0;

  /** The window is full at `limit` messages or `bytesLimit` bytes. */
  constructor(limit: number, bytesLimit = NO_LIMIT) {
    this.#limit = limit;
    this.#bytesLimit = bytesLimit;
  }

  /** Messages in flight. */
  get count(): number {
    return this.#count;
  }

  /** Bytes in flight. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Without a byte limit, the caller need not compute the size of a message. */
  get limitsBytes(): boolean {
    return this.#bytesLimit < NO_LIMIT;
  }

  /** Whether no more may be sent. This is checked before sending, so one message may exceed the byte limit. */
  full(): boolean {
    return this.#count >= this.#limit || this.#bytes >= this.#bytesLimit;
  }

  /** Adds a message whose last entry is `index`. The window must not be full. */
  add(index: number, bytes = 0): void {
    assert(!this.full(), 'an append was sent into a full window');
    if (this.#count === this.#indexes.length) this.#grow();
    const at = (this.#start + this.#count) % this.#indexes.length;
    this.#indexes[at] = index;
    this.#sizes[at] = bytes;
    this.#count++;
    this.#bytes += bytes;
  }

  /** Frees every message whose last index is at or below `index`. */
  freeTo(index: number): void {
    while (this.#count > 0 && this.#indexes[this.#start]! <= index) {
      this.#bytes -= this.#sizes[this.#start]!;
      this.#start = (this.#start + 1) % this.#indexes.length;
      this.#count--;
    }
  }

  /** Forgets all messages. */
  reset(): void {
    this.#start = 0;
    this.#count = 0;
    this.#bytes = 0;
  }

  /** Changes the message limit. A lower limit drops nothing: the window stays full until enough is freed. */
  setCap(limit: number): void {
    this.#limit = limit;
  }

  /** Changes the byte limit, like `setCap`. */
  setBytesCap(bytesLimit: number): void {
    this.#bytesLimit = bytesLimit;
  }

  /** Frees the buffer if the window is empty. */
  maybeFreeBuffer(): void {
    if (this.#count > 0) return;
    this.#start = 0;
    this.#indexes = new Float64Array(0);
    this.#sizes = new Float64Array(0);
  }

  /** The number of allocated slots. */
  get bufferCapacity(): number {
    return this.#indexes.length;
  }

  #grow(): void {
    const capacity = Math.min(Math.max(FIRST_CAPACITY, this.#indexes.length * 2), this.#limit);
    this.#indexes = enlarged(this.#indexes, this.#start, capacity);
    this.#sizes = enlarged(this.#sizes, this.#start, capacity);
    this.#start = 0;
  }
}

/** Copies a full ring into a larger buffer, oldest slot first. */
function enlarged(ring: Float64Array, start: number, capacity: number): Float64Array<ArrayBuffer> {
  const slots = new Float64Array(capacity);
  slots.set(ring.subarray(start));
  slots.set(ring.subarray(0, start), ring.length - start);
  return slots;
}
