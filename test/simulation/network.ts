import { type Random, randomInt } from '../../src/base/random.js';
import { Message, MessageType } from '../../src/gen/raft/v1/raft.js';

/** Fault probabilities per message. */
export interface NetworkFaults {
  readonly lose: number;
  readonly duplicate: number;
  /** Delivers a random message in flight instead of the oldest. */
  readonly reorder: number;
}

/** A message, or a report to the sender that its snapshot was lost. */
export type Delivery =
  | { readonly kind: 'message'; readonly message: Message }
  | { readonly kind: 'lost-snapshot'; readonly from: number; readonly to: number };

interface Packet {
  readonly from: number;
  readonly to: number;
  readonly snapshot: boolean;
  /** Undefined for a lost snapshot. Other lost messages are not queued. */
  readonly bytes: Uint8Array | undefined;
}

/** Messages between nodes, as bytes, so that no two nodes ever hold the same object. */
export class Network {
  faults: NetworkFaults = { lose: 0, duplicate: 0, reorder: 0 };
  readonly #inFlight: Packet[] = [];
  /** Cut links, as `from>to`. */
  readonly #cut = new Set<string>();

  constructor(readonly random: Random) {}

  get inFlightCount(): number {
    return this.#inFlight.length;
  }

  send(message: Message): void {
    const { from, to } = message;
    const lost = this.#cut.has(`${from}>${to}`) || this.random() < this.faults.lose;
    const snapshot = message.msgType === MessageType.SNAPSHOT;
    if (lost && !snapshot) return;
    this.#inFlight.push({ from, to, snapshot, bytes: lost ? undefined : Message.encode(message).finish() });
  }

  /** Takes one packet off the network. Returns undefined if nothing is in flight or the message was lost. */
  next(): Delivery | undefined {
    const at = this.random() < this.faults.reorder ? randomInt(this.random, 0, this.#inFlight.length) : 0;
    const packet = this.#inFlight[at];
    if (packet === undefined) return undefined;
    if (this.random() >= this.faults.duplicate) this.#inFlight.splice(at, 1);
    const { from, to, snapshot, bytes } = packet;
    if (bytes !== undefined && !this.#cut.has(`${from}>${to}`))
      return { kind: 'message', message: Message.decode(bytes) };
    return snapshot ? { kind: 'lost-snapshot', from, to } : undefined;
  }

  /** Cuts the link one way. */
  cut(from: number, to: number): void {
    this.#cut.add(`${from}>${to}`);
  }

  /** Cuts all links between two sides, both ways. */
  partition(side: readonly number[], other: readonly number[]): void {
    for (const one of side) {
      for (const two of other) {
        this.cut(one, two);
        this.cut(two, one);
      }
    }
  }

  /** Restores all links. */
  heal(): void {
    this.#cut.clear();
  }
}
