import { type KvPosition, KvVersion } from '../../gen/raftctl/v1/store.js';
import type { StateView } from '../../node/ports.js';
import { endOf } from './history.js';
import { changeKey, decodeChange, readRevisions, restOfTable, Table } from './records.js';

/** The work of one step. */
const STEP_CHANGES_MAX = 1000;
const STEP_BYTES_MAX = 4 * 1024 * 1024;

/** Neighbouring parts are merged up to this size, which bounds the memory of the meter. */
const PART_BYTES = 256 * 1024;

/** A compaction at `revision` frees `bytes`, in addition to those of the earlier parts. */
interface Part {
  revision: number;
  bytes: number;
}

/** Measures the old values that a compaction would free. It reads each change once, the oldest first. */
export class HistoryMeter {
  #parts: Part[] = [];
  #next: KvPosition = endOf(0);
  /** The live keys take at least this much: their last count, less the values that were replaced since. */
  #liveBytesMin = 0;

  /** The bytes of the old values that were found so far. */
  get bytes(): number {
    return this.#parts.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Reads some more changes, up to a revision. Returns whether that revision is reached. */
  step(view: StateView, revision: number): boolean {
    const { compacted } = readRevisions(view);
    this.#parts = this.#parts.filter((part) => part.revision > compacted);
    if (this.#next.revision <= compacted) {
      this.#next = endOf(compacted);
      this.#liveBytesMin = 0;
    }
    if (this.#next.revision > revision) return true;
    let [changes, readBytes] = [0, 0];
    for (const { value } of view.range({ start: changeKey(this.#next), end: changeKey(endOf(revision)) })) {
      const { at, prev } = decodeChange(value);
      this.#next = at;
      if (changes++ === STEP_CHANGES_MAX || readBytes >= STEP_BYTES_MAX) return false;
      const replacedBytes = (prev && view.get(changeKey(prev))?.length) ?? 0;
      if (replacedBytes > 0) this.#add(at.revision, replacedBytes);
      readBytes += value.length + replacedBytes;
    }
    this.#next = endOf(revision);
    return true;
  }

  /** The first revision whose compaction frees this many bytes, or else all that were found. 0 if there are none. */
  revisionThatFrees(wantedBytes: number): number {
    let sum = 0;
    for (const { revision, bytes } of this.#parts) {
      sum += bytes;
      if (sum >= wantedBytes) return revision;
    }
    return this.#parts.at(-1)?.revision ?? 0;
  }

  /**
   * Returns whether the live keys and their values take less than a limit, and yields after each step. It counts up to
   * twice the limit, so that the next count is not due soon.
   */
  *isLiveBelow(currentView: () => StateView, limitBytes: number): Generator<void, boolean> {
    if (this.#liveBytesMin >= limitBytes) return false;
    let bytes = 0;
    let start: Buffer | undefined = Buffer.of(Table.live);
    while (start !== undefined && bytes < 2 * limitBytes) {
      const step = countLive(currentView(), start);
      bytes += step.bytes;
      start = step.next;
      yield;
    }
    this.#liveBytesMin = bytes;
    return bytes < limitBytes;
  }

  #add(revision: number, bytes: number): void {
    this.#liveBytesMin -= bytes;
    const last = this.#parts.at(-1);
    if (last === undefined || last.bytes >= PART_BYTES) this.#parts.push({ revision, bytes });
    else Object.assign(last, { revision, bytes: last.bytes + bytes });
  }
}

/** The size of some live keys, from the record `start` on. `next` is undefined after the last key. */
function countLive(view: StateView, start: Buffer): { bytes: number; next?: Buffer } {
  let [keys, bytes] = [0, 0];
  for (const { key, value } of view.range(restOfTable(start))) {
    if (keys++ === STEP_CHANGES_MAX || bytes >= STEP_BYTES_MAX) return { bytes, next: Buffer.from(key) };
    bytes += view.get(changeKey(KvVersion.decode(value)))?.length ?? 0;
  }
  return { bytes };
}
