import { KV_KEY_BYTES_MAX } from '../../base/kv-limits.js';
import type { Event, KeyValue } from '../../gen/etcdserverpb/etcd.js';
import type { StateView } from '../../node/ports.js';
import { readEvents, type StoredEvent } from '../machine/index.js';

/** A response takes no further revision after this many bytes. It is also the size of a fragment. */
export const RESPONSE_BYTES = 1024 * 1024;
/** More than the numbers and tags of an encoded pair take. */
const pairOverheadBytes = 64;

/** A key or a bound as latin1 text. One byte more than the longest key selects the same keys as any longer bound. */
export function keyText({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, Math.min(length, KV_KEY_BYTES_MAX + 1)).toString('latin1');
}

/** An upper bound of the encoded size. */
export function eventBytes({ kv, prevKv }: Event): number {
  return pairBytes(kv) + pairBytes(prevKv);
}

function pairBytes(pair: KeyValue | undefined): number {
  return pair === undefined ? 0 : pair.key.length + pair.value.length + pairOverheadBytes;
}

/** An event that is read once for all watches. It is valid until the node applies more entries. */
export class SharedEvent {
  readonly key: string;
  #withPrev: Event | undefined;

  constructor(readonly stored: StoredEvent) {
    this.key = keyText(stored.event.kv.key);
  }

  get withPrev(): Event {
    this.#withPrev ??= { ...this.stored.event, prevKv: this.stored.prevKv() };
    return this.#withPrev;
  }
}

/** The events of whole revisions, up to and including `to`. */
export interface Batch {
  readonly to: number;
  readonly events: readonly SharedEvent[];
}

/** Reads whole revisions, and stops early after `bytesMax`, or before a revision with more than `eventsMax` events. */
export function readBatch(view: StateView, from: number, to: number, bytesMax: number, eventsMax: number): Batch {
  const events: SharedEvent[] = [];
  let bytes = 0;
  let last = from;
  for (const stored of readEvents(view, from, to)) {
    if (bytes >= bytesMax && stored.revision > last) return { to: last, events };
    if (stored.sub === eventsMax)
      return { to: stored.revision - 1, events: events.filter((one) => one.stored.revision < stored.revision) };
    events.push(new SharedEvent(stored));
    bytes += eventBytes(stored.event);
    last = stored.revision;
  }
  return { to, events };
}

/** Splits events into runs of at most `bytesMax`. A larger event gets its own run. */
export function fragmentsOf(events: readonly Event[], bytesMax: number): Event[][] {
  const fragments: Event[][] = [];
  let bytes = Infinity;
  for (const event of events) {
    if (bytes + eventBytes(event) > bytesMax) {
      fragments.push([]);
      bytes = 0;
    }
    fragments.at(-1)?.push(event);
    bytes += eventBytes(event);
  }
  return fragments;
}
