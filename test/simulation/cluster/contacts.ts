import type { Raft } from '../../../src/raft/raft.js';
import type { Configuration } from '../../../src/raft/tracker/configuration.js';
import { hold } from '../ledger.js';
import { isTo, linkOf } from './network.js';

/** Extra ticks, beyond two election timeouts, for a leader to notice that it has no quorum. */
const CONTACT_TICKS_MORE = 3;

/** Tracks when nodes last heard from each other, to check that a leader without a quorum steps down (I12). */
export class Contacts {
  /** The receiver's tick count at the last message, by `linkOf`. */
  readonly #heard = new Map<number, number>();
  /** Each leader's tick count at its last check. */
  readonly #checked = new Map<number, number>();

  hears(id: number, from: number, ticks: number): void {
    this.#heard.set(linkOf(from, id), ticks);
  }

  /** Call this after a restart, which resets the tick count. */
  forget(id: number): void {
    for (const link of [...this.#heard.keys()]) if (isTo(link, id)) this.#heard.delete(link);
    this.#checked.delete(id);
  }

  /**
   * Checks that the leader has heard from a quorum within about two election timeouts.
   * @param now the leader's tick count, and the tick since which it leads this configuration
   */
  check(
    raft: Readonly<Raft>,
    now: { readonly ticks: number; readonly sinceTick: number; readonly isNewConfiguration: boolean },
  ): void {
    const { ticks } = now;
    const limit = 2 * raft.config.electionTick + CONTACT_TICKS_MORE;
    if (ticks - now.sinceTick <= limit) return;
    // The result cannot get worse between two ticks.
    if (this.#checked.get(raft.id) === ticks && !now.isNewConfiguration) return;
    this.#checked.set(raft.id, ticks);
    const isHeard = (id: number) => id === raft.id || ticks - (this.#heard.get(linkOf(id, raft.id)) ?? 0) <= limit;
    hold(isQuorum(raft.tracker.conf, isHeard), 'I12 a leader has a quorum', () => `leader ${raft.id} of ${raft.term}`);
  }
}

/** Independent of the core's quorum code, which is under test. */
export function isQuorum({ voters }: Configuration, holds: (id: number) => boolean): boolean {
  const halves = [voters.incoming, voters.outgoing].filter(({ ids }) => ids.length > 0);
  return halves.length > 0 && halves.every(({ ids }) => ids.filter(holds).length * 2 > ids.length);
}
