import { type Random, randomInt } from '../../../src/base/random.js';
import { Message, MessageType } from '../../../src/gen/raft/v1/raft.js';
import type { Counters } from './counters.js';
import type { SimulatedTransport } from './transport.js';
import type { VirtualTime } from './virtual-time.js';

/** The latencies and fault rates of the network. */
export interface NetworkQuality {
  /** Every message takes this long, plus up to `jitterMs`. */
  readonly latencyMs: number;
  readonly jitterMs: number;
  /** Probabilities per message. */
  readonly lose: number;
  readonly duplicate: number;
  /** Probability that an old message is delivered again. */
  readonly replay: number;
  /** Probability of a long delay. */
  readonly delay: number;
  /** Probability that a delivered snapshot is sent again. */
  readonly repeatTransfer: number;
  /** Time until both ends notice a cut. */
  readonly noticeMs: number;
}

export const GOOD_NETWORK: NetworkQuality = {
  latencyMs: 1,
  jitterMs: 1,
  lose: 0,
  duplicate: 0,
  replay: 0,
  delay: 0,
  repeatTransfer: 0,
  noticeMs: 1000,
};

/** Messages kept for replay. */
const REPLAYABLE_MAX = 300;
/** The maximum of a long delay. */
const LATE_MS_MAX = 5000;
/** The refused dials that are reported. By the last one, an election timeout has usually replaced the leader. */
const REFUSED_DIALS = 6;
const REDIAL_MS_MAX = 500;
/** From this latency on, the network reports two regions. */
const SLOW_LATENCY_MS = 10;
/** Long enough for a leader to treat its quorum as distant, and to fit its windows to the send buffer. */
const BETWEEN_REGIONS_MS = 120;

/** A link in one direction, as a number. */
export function linkOf(from: number, to: number): number {
  return from * LINKS_FROM_ONE + to;
}

/** Whether a link leads to a node. */
export function isTo(link: number, id: number): boolean {
  return link % LINKS_FROM_ONE === id;
}

const LINKS_FROM_ONE = 1000;

/** The network between machines: messages travel as bytes, so that no two nodes ever hold the same object. */
export class SimulatedNetwork {
  quality: NetworkQuality = GOOD_NETWORK;
  readonly ends = new Map<number, SimulatedTransport>();
  /** The time at which each link was cut, by `linkOf`. */
  readonly #cuts = new Map<number, number>();
  /** The nodes that act like a release without promises: they use no `wantsLease`, and never forget a leader. */
  oldNodes: ReadonlySet<number> = new Set();
  readonly #clogs = new Map<number, number>();
  readonly #past: { readonly from: number; readonly to: number; readonly bytes: Uint8Array }[] = [];
  /** Rises with each change of the links. Nodes then repeat their handshakes. */
  epoch = 0;
  onSend: (message: Message) => void = () => {};
  /** Whether a node has accepted a snapshot that is not durable yet. */
  isInstalling: (id: number) => boolean = () => false;
  /** Called for each accepted message. */
  onReceive: (id: number, from: number) => void = () => {};

  constructor(
    readonly time: VirtualTime,
    readonly random: Random,
    readonly counters: Counters,
  ) {}

  send(message: Message): void {
    this.onSend(message);
    const { from, to } = message;
    const isOld = this.oldNodes.has(from) || this.oldNodes.has(to);
    const bytes = Message.encode(isOld ? { ...message, wantsLease: undefined } : message).finish();
    const { lose, duplicate, replay } = this.quality;
    if (this.random() < replay) this.#replay();
    if (message.msgType !== MessageType.SNAPSHOT) {
      if (this.#past.length === REPLAYABLE_MAX)
        this.#past[randomInt(this.random, 0, REPLAYABLE_MAX)] = { from, to, bytes };
      else this.#past.push({ from, to, bytes });
    }
    if (this.random() < lose) {
      this.counters.add('message lost');
      return;
    }
    this.#travel(from, to, bytes);
    if (this.random() < duplicate) {
      this.counters.add('message duplicated');
      this.#travel(from, to, bytes);
    }
  }

  /** Draws the latency of one message. */
  latencyMs(from: number, to: number): number {
    const { latencyMs, jitterMs, delay } = this.quality;
    const late = this.random() < delay ? this.random() * LATE_MS_MAX : 0;
    const clogged = Math.max(0, (this.#clogs.get(linkOf(from, to)) ?? 0) - this.time.nowMs);
    return latencyMs + this.random() * jitterMs + late + clogged;
  }

  /**
   * On a slow network, the odd ids are one region and the even ids another. Messages do not really take this long:
   * safety must not depend on the reported time.
   */
  reportedRttMs(from: number, to: number): number | undefined {
    if (this.quality.latencyMs < SLOW_LATENCY_MS) return undefined;
    return from % 2 === to % 2 ? 1 : BETWEEN_REGIONS_MS;
  }

  passes(from: number, to: number): boolean {
    return !this.#cuts.has(linkOf(from, to));
  }

  /** Whether two nodes believe that they are connected. They notice a cut only after `noticeMs`. */
  seemsConnected(left: number, right: number): boolean {
    return this.#cuts.size === 0 || (this.#seemsOpen(left, right) && this.#seemsOpen(right, left));
  }

  #seemsOpen(from: number, to: number): boolean {
    const cutMs = this.#cuts.get(linkOf(from, to));
    return cutMs === undefined || this.time.nowMs - cutMs < this.quality.noticeMs;
  }

  cut(from: number, to: number): void {
    this.#cuts.set(linkOf(from, to), this.time.nowMs);
    this.epoch++;
  }

  /** Cuts a link in both directions. */
  isolate(left: number, right: number): void {
    this.cut(left, right);
    this.cut(right, left);
  }

  /** Cuts a link as a firewall does that rejects: both ends notice at once, and each takes the other for crashed. */
  refuse(left: number, right: number): void {
    for (const [from, to] of [
      [left, right],
      [right, left],
    ] as const) {
      this.cut(from, to);
      this.#cuts.set(linkOf(from, to), Number.NEGATIVE_INFINITY);
      this.reportGone(from, to, () => !this.passes(from, to));
    }
  }

  /** Tells node `to` that its dials to node `id` are refused, for as long as `lasts` holds. */
  reportGone(id: number, to: number, lasts: () => boolean, dials = REFUSED_DIALS): void {
    if (dials === 0 || this.oldNodes.has(to)) return;
    this.time.in(this.latencyMs(id, to), () => {
      if (!lasts()) return;
      this.ends.get(to)?.hearGone(id);
      this.time.in(this.random() * REDIAL_MS_MAX, () => this.reportGone(id, to, lasts, dials - 1));
    });
  }

  /** Holds back messages for a while, then delivers them all. */
  clog(from: number, to: number, ms: number): void {
    this.#clogs.set(linkOf(from, to), this.time.nowMs + ms);
  }

  heal(): void {
    this.#cuts.clear();
    this.#clogs.clear();
    this.epoch++;
  }

  mend(from: number, to: number): void {
    this.#cuts.delete(linkOf(from, to));
    this.epoch++;
  }

  healOne(random: Random): void {
    const cuts = [...this.#cuts.keys()];
    const link = cuts[randomInt(random, 0, Math.max(1, cuts.length))];
    if (link !== undefined) this.#cuts.delete(link);
    this.epoch++;
  }

  /** Whether no link is cut or clogged. */
  get isWhole(): boolean {
    return !this.hasCuts && [...this.#clogs.values()].every((untilMs) => untilMs <= this.time.nowMs);
  }

  get hasCuts(): boolean {
    return this.#cuts.size > 0;
  }

  #replay(): void {
    const old = this.#past[randomInt(this.random, 0, Math.max(1, this.#past.length))];
    if (old === undefined) return;
    this.counters.add('old message replayed');
    // The copy was already in flight, so later cuts do not stop it.
    this.#travel(old.from, old.to, old.bytes, true);
  }

  #travel(from: number, to: number, bytes: Uint8Array, isLate = false): void {
    this.time.in(this.latencyMs(from, to), () => {
      if (!isLate && !this.passes(from, to)) {
        this.counters.add('message lost in a partition');
        return;
      }
      this.ends.get(to)?.arrive(bytes, from);
    });
  }
}
