import { createHash } from 'node:crypto';
import { RaftctlError } from '../../base/errors.js';
import type { AppliedMark, RecordRun } from '../ports.js';
import { u64Bytes } from './keyspace.js';

/** Hashed first, so that hashes of different formats never match. */
const FORM = 'replicated state, form 1\n';

/** Each record begins with the lengths of its key and its value. */
const LENGTHS_BYTES = 16;

/** A hash of the replicated state after one entry: the applied mark, the configuration and all records. */
export class StateHash {
  readonly #hash = createHash('sha256').update(FORM);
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

  /** Takes the runs of `hashed()`, in their order. */
  add({ bytes, records }: RecordRun): void {
    this.#hash.update(bytes);
    this.records += records;
    this.bytes += bytes.length - records * LENGTHS_BYTES;
  }

  /** Ends the hash and returns it in hex. */
  digest(): string {
    return this.#hash.digest('hex');
  }
}

/** The error for a request to hash the state at an index that the log has already reached. */
export function pastIndexError(at: number, last: number): RaftctlError {
  return new RaftctlError('E_USAGE', `index ${at} is past: the log ends at ${last}`, {
    hint: 'the state of an index can be hashed only when it is reached: name a later one, or none',
  });
}
