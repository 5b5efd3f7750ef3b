import { KV_KEY_BYTES_MAX } from '../../base/kv-limits.js';
import { type Event, WatchResponse } from '../../gen/etcdserverpb/etcd.js';
import type { StateView } from '../../node/ports.js';
import { encode } from '../../wire/index.js';
import { readEvents, type StoredEvent } from '../machine/index.js';

/** A response takes no further revision after this many bytes. It is also the size of a fragment. */
export const RESPONSE_BYTES = 1024 * 1024;
/** The memory of an event, without its key and value. */
const eventOverheadBytes = 64;
const emptyResponse = WatchResponse.create();

/** A key or a bound as latin1 text. One byte more than the longest key selects the same keys as any longer bound. */
export function keyText(key: Uint8Array): string {
  return (Buffer.isBuffer(key) ? key : Buffer.from(key)).toString('latin1', 0, KV_KEY_BYTES_MAX + 1);
}

/** Encodes a `WatchResponse` with only this event. Joined, such responses encode one with all their events. */
export function encodeEvent(event: Event): Uint8Array {
  return encode(WatchResponse, { ...emptyResponse, events: [event] });
}

/** An event that is read and encoded once for all watches. It is valid until the node applies more entries. */
export class SharedEvent {
  readonly key: string;
  #encoded: Uint8Array | undefined;
  #encodedWithPrev: Uint8Array | undefined;

  constructor(readonly stored: StoredEvent) {
    this.key = keyText(stored.event.kv.key);
  }

  /** A `WatchResponse` with only this event. */
  encoded(withPrev: boolean): Uint8Array {
    const { event, prevKv } = this.stored;
    if (!withPrev) {
      this.#encoded ??= encodeEvent(event);
      return this.#encoded;
    }
    this.#encodedWithPrev ??= encodeEvent({ prevKv: prevKv(), ...event });
    return this.#encodedWithPrev;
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
    bytes += stored.event.kv.key.length + stored.event.kv.value.length + eventOverheadBytes;
    last = stored.revision;
  }
  return { to, events };
}

/** Splits encoded events into runs of at most `bytesMax`. A larger event gets its own run. */
export function fragmentsOf(events: readonly Uint8Array[], bytesMax: number): Uint8Array[][] {
  const fragments: Uint8Array[][] = [];
  let bytes = Infinity;
  for (const event of events) {
    if (bytes + event.length > bytesMax) {
      fragments.push([]);
      bytes = 0;
    }
    fragments.at(-1)?.push(event);
    bytes += event.length;
  }
  return fragments;
}
