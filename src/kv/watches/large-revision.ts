import { KV_ANSWER_BYTES_MAX } from '../../base/kv-limits.js';
import type { StateView } from '../../node/ports.js';
import { readEvents } from '../machine/index.js';
import { fragmentsOf, RESPONSE_BYTES, SharedEvent } from './events.js';
import { type KeySpan, WatchIndex } from './watch-index.js';

/** The events that a watch wants. */
export interface Selection extends KeySpan {
  /** Equal for watches that want the same events. */
  readonly selectionId: string;
  /** The event as the watch gets it, encoded, if it wants it. */
  select(event: SharedEvent): Uint8Array | undefined;
}

/** Each part is an encoded `WatchResponse` with only some events. Joined, they encode one response with all. */
export interface EncodedEvents {
  readonly parts: Uint8Array[];
  count: number;
  /** Above `KV_ANSWER_BYTES_MAX`, the parts are incomplete. */
  bytes: number;
}

/**
 * Encodes the events of one large revision in steps, once for all watches with the same selection. A revision must reach
 * a client in one piece, and as objects its events would take twenty times the memory.
 */
export class LargeRevision {
  isRead = false;
  readonly #reading = new WatchIndex<Selection>();
  readonly #encoded = new Map<string, EncodedEvents>();
  #bytes = 0;
  #sub = 0;

  constructor(
    readonly revision: number,
    selections: Iterable<Selection>,
  ) {
    for (const selection of selections) {
      if (this.#encoded.has(selection.selectionId)) continue;
      this.#encoded.set(selection.selectionId, { parts: [], count: 0, bytes: 0 });
      this.#reading.add(selection);
    }
  }

  /** Undefined if the selection is not served here, or not yet. */
  eventsOf({ selectionId }: Selection): EncodedEvents | undefined {
    return this.isRead ? this.#encoded.get(selectionId) : undefined;
  }

  /** Reads the next events. The revision must not be below the compacted one. */
  step(view: StateView, eventsMax: number): void {
    const events: SharedEvent[] = [];
    for (const stored of readEvents(view, this.revision, this.revision, this.#sub)) {
      if (events.push(new SharedEvent(stored)) === eventsMax) break;
    }
    this.#sub += events.length;
    for (const [selections, candidates] of this.#reading.match(events)) {
      for (const selection of selections) this.#add(selection, candidates);
    }
    this.isRead = events.length < eventsMax || this.#reading.isEmpty;
  }

  #add(selection: Selection, candidates: readonly SharedEvent[]): void {
    const encoded = this.#encoded.get(selection.selectionId);
    if (encoded === undefined) return;
    const othersBytes = this.#bytes - encoded.bytes;
    const events: Uint8Array[] = [];
    let bytes = 0;
    for (const candidate of candidates) {
      const event = selection.select(candidate);
      if (event === undefined) continue;
      events.push(event);
      bytes += event.length;
      if (bytes > KV_ANSWER_BYTES_MAX) break;
    }
    if (bytes <= KV_ANSWER_BYTES_MAX) {
      for (const fragment of fragmentsOf(events, RESPONSE_BYTES)) encoded.parts.push(Buffer.concat(fragment));
    }
    encoded.bytes += bytes;
    encoded.count += events.length;
    this.#bytes = othersBytes + encoded.bytes;
    if (this.#bytes <= KV_ANSWER_BYTES_MAX) return;
    this.#bytes = othersBytes;
    this.#reading.delete(selection);
    encoded.parts.length = 0;
    // If it is not too large by itself, it waits for another pass.
    if (encoded.bytes <= KV_ANSWER_BYTES_MAX) this.#encoded.delete(selection.selectionId);
  }
}
