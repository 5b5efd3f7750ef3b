import type { Random } from '../../src/base/random.js';

/** The faults of a link. Probabilities are from 0 to 1. */
export interface LinkProfile {
  readonly delayMs: number;
  /** Maximum random extra delay. It reorders messages. */
  readonly jitterMs: number;
  readonly lose: number;
  readonly duplicate: number;
  /** Probability that an earlier message is delivered again. */
  readonly replay: number;
}

export const perfect: LinkProfile = { delayMs: 0, jitterMs: 0, lose: 0, duplicate: 0, replay: 0 };

/** Messages kept for replay, per link. */
const rememberedMax = 300;

/** A line in flight. */
export interface Delivery {
  readonly line: string;
  readonly afterMs: number;
}

/** The links between nodes, each with a state of its own. */
export class LinkFaults {
  readonly counts = { lost: 0, duplicated: 0, replayed: 0, delayed: 0, cut: 0 };
  readonly #profiles = new Map<string, LinkProfile>();
  readonly #cuts = new Set<string>();
  readonly #sent = new Map<string, string[]>();

  constructor(private readonly random: Random) {}

  set(from: string, to: string, profile: LinkProfile): void {
    this.#profiles.set(`${from} ${to}`, profile);
  }

  /** Cuts one direction. */
  cut(from: string, to: string): void {
    this.#cuts.add(`${from} ${to}`);
  }

  heal(): void {
    this.#profiles.clear();
    this.#cuts.clear();
  }

  /** Returns the deliveries that sending this line causes. */
  deliveries(from: string, to: string, line: string): readonly Delivery[] {
    const link = `${from} ${to}`;
    const remembered = this.#remember(link, line);
    if (this.#cuts.has(link)) {
      this.counts.cut++;
      return [];
    }
    const profile = this.#profiles.get(link);
    if (profile === undefined) return [{ line, afterMs: 0 }];
    const arriving: Delivery[] = [];
    if (this.random() < profile.lose) this.counts.lost++;
    else arriving.push({ line, afterMs: this.#delay(profile) });
    if (this.random() < profile.duplicate) {
      this.counts.duplicated++;
      arriving.push({ line, afterMs: this.#delay(profile) });
    }
    const old = remembered[Math.floor(this.random() * remembered.length)];
    if (old !== undefined && this.random() < profile.replay) {
      this.counts.replayed++;
      arriving.push({ line: old, afterMs: this.#delay(profile) });
    }
    return arriving;
  }

  #delay({ delayMs, jitterMs }: LinkProfile): number {
    if (delayMs + jitterMs > 0) this.counts.delayed++;
    return delayMs + this.random() * jitterMs;
  }

  /** Replaces a random message when full, so that some very old ones remain. */
  #remember(link: string, line: string): readonly string[] {
    const sent = this.#sent.get(link) ?? [];
    this.#sent.set(link, sent);
    if (sent.length < rememberedMax) sent.push(line);
    else sent[Math.floor(this.random() * rememberedMax)] = line;
    return sent;
  }
}
