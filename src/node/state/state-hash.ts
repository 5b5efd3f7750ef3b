import { createHash } from 'node:crypto';
import { RaftctlError } from '../../base/errors.js';
import type { AppliedMark, StateRecord } from '../ports.js';
import { u64Bytes } from './keyspace.js';

/** Hashed first, so that hashes of different formats never match. */
const FORM = 'replicated state, form 1\n';

/** Small records are collected up to this size, because each update of the hash costs more than hashing one. */
const BATCH_BYTES = 64 * 1024;
/** Each record begins with the lengths of its key and its value, as u64 in big-endian order. */
const LENGTHS_BYTES = 16;

/** A hash of the replicated state after one entry: the applied mark, the configuration and all records. */
export class StateHash {
  readonly #hash = createHash('sha256').update(FORM);
  readonly #batch = Buffer.allocUnsafeSlow(BATCH_BYTES);
  #filled = 0;
  readonly #lengths = Buffer.alloc(LENGTHS_BYTES);
  records = 0;
  /** Bytes of keys and values. */
  bytes = 0;

  constructor({ index, term, configIndex, confState }: AppliedMark) {
    const { voters, votersOutgoing, learners, learnersNext, autoLeave } = confState;
    this.#hash.update(u64Bytes(index, term, configIndex, autoLeave ? 1 : 0));
    for (const ids of [voters, votersOutgoing, learners, learnersNext]) {
      this.#hash.update(u64Bytes(ids.length, ...ids.toSorted((a, b) => a - b)));
    }
  }

  /** Records must be added in key order. */
  add({ key, value }: StateRecord): void {
    this.#lengths.writeUInt32BE(key.length, 4);
    this.#lengths.writeUInt32BE(value.length, 12);
    this.#append(this.#lengths);
    this.#append(key);
    this.#append(value);
    this.records++;
    this.bytes += key.length + value.length;
  }

  /** Ends the hash and returns it in hex. */
  digest(): string {
    return this.#hash.update(this.#batch.subarray(0, this.#filled)).digest('hex');
  }

  #append(bytes: Uint8Array): void {
    if (this.#filled + bytes.length > BATCH_BYTES) {
      this.#hash.update(this.#batch.subarray(0, this.#filled)).update(bytes);
      this.#filled = 0;
    } else {
      this.#batch.set(bytes, this.#filled);
      this.#filled += bytes.length;
    }
  }
}

/** The error for a request to hash the state at an index that the log has already reached. */
export function pastIndexError(at: number, last: number): RaftctlError {
  return new RaftctlError('E_USAGE', `index ${at} is past: the log ends at ${last}`, {
    hint: 'the state of an index can be hashed only when it is reached: name a later one, or none',
  });
}
