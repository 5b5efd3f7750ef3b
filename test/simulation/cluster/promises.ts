import { type Message, MessageType } from '../../../src/gen/raft/v1/raft.js';
import type { Raft } from '../../../src/raft/raft.js';
import { hold, type Ledger } from '../ledger.js';

/** The last entry of a log. */
interface End {
  readonly term: number;
  readonly index: number;
}

/** Checks that nodes honour the votes and acknowledgements that they have sent. */
export class Promises {
  /** The last entry of each candidate, by `node@term`. */
  readonly #candidates = new Map<string, End>();
  /** Highest index that a node has acknowledged, and in which term. */
  readonly #acknowledged = new Map<number, End>();

  constructor(private readonly ledger: Ledger) {}

  /** Records a sent message. @param raft the sender's core */
  sends(message: Message, raft: Readonly<Raft> | undefined): void {
    const { msgType, from, to, term, index, logTerm, reject } = message;
    if (msgType === MessageType.REQUEST_VOTE) this.#candidates.set(`${from}@${term}`, { term: logTerm, index });
    if (reject || raft === undefined) return;
    if (msgType === MessageType.REQUEST_VOTE_RESPONSE) this.#checkVote(from, to, term, raft);
    if (msgType !== MessageType.APPEND_RESPONSE) return;
    const before = this.#acknowledged.get(from);
    if (before === undefined || term > before.term || index > before.index)
      this.#acknowledged.set(from, { term, index });
  }

  /** Call this after a node's disk is replaced. */
  forget(id: number): void {
    this.#acknowledged.delete(id);
  }

  /** I2: a leader only appends, so entries acknowledged in a term are not truncated in that term. */
  look(id: number, raft: Readonly<Raft>): void {
    const acknowledged = this.#acknowledged.get(id);
    if (acknowledged?.term !== raft.term) return;
    const last = raft.raftLog.lastIndex();
    hold(
      last >= acknowledged.index,
      'I2 what is acknowledged is kept',
      () => `node ${id}: ${acknowledged.index} > ${last}`,
    );
  }

  /**
   * I3: the candidate's log is at least as up to date as the voter's (Paper §5.4.1). Skipped if the term has a leader,
   * because the voter's log may have grown since.
   */
  #checkVote(voter: number, candidate: number, term: number, raft: Readonly<Raft>): void {
    const end = this.#candidates.get(`${candidate}@${term}`);
    if (end === undefined || raft.term !== term || this.ledger.leaderOf(term) !== undefined) return;
    const own = { term: raft.raftLog.lastTerm(), index: raft.raftLog.lastIndex() };
    hold(
      end.term > own.term || (end.term === own.term && end.index >= own.index),
      'I3 a vote goes to an up-to-date candidate',
      () => `node ${voter} at ${own.term}/${own.index} for ${candidate} at ${end.term}/${end.index}`,
    );
  }
}
