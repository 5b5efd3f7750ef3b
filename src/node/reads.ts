import { RenewedMap } from '../base/renewed-map.js';
import { readU64, u64Bytes } from './state/keyspace.js';

/** Reads that ask together whether the leader still leads. */
export interface ReadRound {
  /** The state must have reached this index to answer them; undefined until a quorum has confirmed the round. */
  readonly index: number | undefined;
  /** The first wait for that, which its reads share. */
  soon?: Promise<unknown>;
}

/** A round that was begun. */
interface BegunRound {
  readonly round: ReadRound & { index: number | undefined };
  /** When it was begun: the lease that it confirms counts from here. */
  readonly startedMs: number;
  readonly startedTick: number;
}

/** What the reads need of the core. */
export interface ReadIndexDoor {
  readIndex(context: Uint8Array): void;
}

/**
 * Linearizable reads. All that arrive in one turn share one ReadIndex round; a round that was lost on the way is begun again after an
 * election time-out (Raft thesis §6.4). The callers wait for the index and then for apply to get there.
 */
export class PendingReads {
  private arriving: BegunRound['round'] | undefined;
  private readonly rounds = new RenewedMap<number, BegunRound>();
  private counter = 0;

  /** The round of a read that arrives now. */
  join(): ReadRound {
    this.arriving ??= { index: undefined };
    return this.arriving;
  }

  /** Begins the round of what has arrived since the last turn. */
  begin(core: ReadIndexDoor, nowMs: number, tick: number): void {
    if (this.arriving === undefined) return;
    const round = this.arriving;
    this.arriving = undefined;
    this.start(core, { round, startedMs: nowMs, startedTick: tick });
  }

  /** Begins again what has had no answer for `afterTicks`. */
  retry(core: ReadIndexDoor, nowMs: number, tick: number, afterTicks: number): void {
    for (const [id, { round, startedTick }] of [...this.rounds]) {
      if (tick - startedTick < afterTicks) continue;
      this.rounds.delete(id);
      this.start(core, { round, startedMs: nowMs, startedTick: tick });
    }
  }

  /** The core has confirmed a round. Returns when it was begun; undefined for a context that is no longer waited for. */
  confirm(context: Uint8Array, index: number): number | undefined {
    if (context.length !== 8) return undefined;
    const id = readU64(context, 0);
    const begun = this.rounds.get(id);
    if (begun === undefined) return undefined;
    this.rounds.delete(id);
    begun.round.index = index;
    return begun.startedMs;
  }

  private start(core: ReadIndexDoor, begun: BegunRound): void {
    const id = ++this.counter;
    this.rounds.set(id, begun);
    core.readIndex(u64Bytes(id));
  }
}
