import { RaftctlError } from '../../../src/base/errors.js';
import { type Random, randomInt } from '../../../src/base/random.js';
import { CommandKind, Consistency, type Session } from '../../../src/gen/raftctl/v1/proposal.js';
import type { Proposal } from '../../../src/node/api.js';
import type { RaftNode } from '../../../src/node/raft-node.js';
import type { Answer, Call, HistoryStep } from '../../linearizability/history.js';
import { attempt, type Failure, failureOf, type Outcome } from './attempt.js';
import type { Counters } from './counters.js';
import type { SimulatedNode } from './node.js';
import type { Dialect } from './state-machines.js';
import type { VirtualTime } from './virtual-time.js';

/** The workload and the timeouts of clients. */
export interface ClientSettings {
  readonly thinkMs: number;
  /** Timeout of a call, including retries. */
  readonly timeoutMs: number;
  /** Timeout of one attempt. */
  readonly attemptMs: number;
  /** Approximate pause between attempts. */
  readonly pauseMs: number;
  /** Whether reads may be answered within the leader's lease. */
  readonly leaseReads: boolean;
  /** Milliseconds for which a key is used before another takes its place. */
  readonly keyMs: number;
  readonly keys: number;
  /** Probability that a request or its response is lost. */
  readonly lose: number;
}

/** Milliseconds between two calls of a reader, at most. */
const READER_THINK_MS = 80;

/** A reader tries another node after this time. */
const READER_ATTEMPT_MS = 150;

/** Probability and maximum size of a batch of concurrent writes. */
const TOGETHER_CHANCE = 0.3;
const TOGETHER_MAX = 8;

/** The state that all clients of a run share. */
export interface ClientWorld {
  readonly time: VirtualTime;
  readonly nodes: readonly SimulatedNode[];
  readonly dialect: Dialect;
  readonly settings: ClientSettings;
  readonly counters: Counters;
  record(step: HistoryStep): void;
  /** Returns an unused client number. */
  nextProcess(): number;
  /** Resolves with the next node that begins to lead. */
  nextLeader(): Promise<number>;
  /** Whether clients should keep running. */
  readonly isOpen: boolean;
}

type AnyChange = Exclude<Call, { f: 'read' }>;

/** Records the end of a call. */
type End = (type: 'ok' | 'fail' | 'info', answer?: Answer) => void;

/** One write of a batch. */
interface Change {
  readonly key: string;
  readonly call: AnyChange;
  readonly sequence: number;
  readonly end: End;
  isUnknown: boolean;
}

/**
 * Imitates the real client: follows leader hints, retries with the same sequence, and finally times out. After an
 * unknown outcome it continues under a new name.
 */
export class SimulatedClient {
  #process: number;
  #sequence = 0;
  #calls = 0;
  #target: number;
  /** A reader that stays with a node while it responds, even after that node has lost the leadership. */
  readonly #isSticky: boolean;

  /** @param isReader whether the client mostly reads, at a high rate and from any node */
  constructor(
    private readonly world: ClientWorld,
    private readonly random: Random,
    private readonly isReader = false,
  ) {
    this.#process = world.nextProcess();
    this.#target = randomInt(random, 0, world.nodes.length);
    this.#isSticky = isReader && random() < 0.5;
  }

  /** Makes calls until the workload ends. */
  async run(): Promise<void> {
    const { time, settings } = this.world;
    while (this.world.isOpen) {
      const pause = time.sleep(this.random() * (this.isReader ? READER_THINK_MS : settings.thinkMs));
      // A reader picks a random node, or a new leader as soon as it is elected.
      if (this.isReader && !this.#isSticky)
        this.#target = await Promise.race([pause.then(() => this.#anyTarget()), this.world.nextLeader()]);
      else await pause;
      if (!this.world.isOpen) return;
      if (!this.isReader && this.random() < TOGETHER_CHANCE) await this.#changeTogether();
      else await this.call(this.#anyKey(), this.#anyCall(), settings.timeoutMs);
    }
  }

  /** Makes one call, with retries. Returns undefined if it fails. */
  async call(key: string, call: Call, timeoutMs: number): Promise<Answer | undefined> {
    const { time } = this.world;
    const end = this.#begin(this.#process, key, call);
    const session = this.#sessionFor(call);
    const untilMs = time.nowMs + timeoutMs;
    let isUnknown = false;
    while (time.nowMs < untilMs) {
      const outcome = await this.#attempt((node, signal) => this.#ask(node, key, call, session, signal));
      if (outcome.kind === 'answered') {
        end('ok', outcome.answer);
        return outcome.answer;
      }
      isUnknown ||= outcome.kind === 'unknown';
      this.#turnTo(outcome);
      // Without a session, a retry could be applied twice.
      const mayRepeat = call.f === 'read' || session !== undefined || !isUnknown;
      if (outcome.isFinal || !mayRepeat) break;
      await this.#pauseBetweenAttempts();
    }
    end(isUnknown ? 'info' : 'fail');
    if (isUnknown) this.#rename();
    return undefined;
  }

  /**
   * Makes concurrent writes in one session. Each attempt sends a random subset of the unanswered ones, so batches
   * overlap and have gaps. The history records each write as its own process.
   */
  async #changeTogether(): Promise<void> {
    const { time, settings } = this.world;
    const count = randomInt(this.random, 2, TOGETHER_MAX + 1);
    let waiting = Array.from({ length: count }, () => this.#beginChange());
    const untilMs = time.nowMs + settings.timeoutMs;
    let isFinal = false;
    while (waiting.length > 0 && !isFinal && time.nowMs < untilMs) {
      const sent = waiting.filter(() => this.random() < 0.8);
      const proposals = this.#proposalsOf(sent, waiting[0]?.sequence ?? 0);
      const outcome = await this.#attempt((node) => this.#proposeMany(node, sent, proposals));
      const outcomes = outcome.kind === 'answered' ? outcome.answer : sent.map(() => outcome);
      for (const [at, change] of sent.entries()) {
        const own = outcomes[at];
        if (own?.kind === 'answered') change.end('ok', own.answer);
        else change.isUnknown ||= own?.kind === 'unknown';
      }
      waiting = waiting.filter((change) => outcomes[sent.indexOf(change)]?.kind !== 'answered');
      const failure = outcomes.find((own) => own.kind !== 'answered');
      if (failure !== undefined) this.#turnTo(failure);
      isFinal = failure?.isFinal === true;
      if (waiting.length > 0) await this.#pauseBetweenAttempts();
    }
    for (const { end, isUnknown } of waiting) end(isUnknown ? 'info' : 'fail');
    if (waiting.some(({ isUnknown }) => isUnknown)) this.#rename();
  }

  /** Built before sending, because a paused node may receive them after this client has changed its name. */
  #proposalsOf(changes: readonly Change[], lowestPending: number): Proposal[] {
    const clientId = `client ${this.#process}`;
    return changes.map(({ key, call, sequence }) => ({
      kind: CommandKind.MACHINE,
      payload: this.world.dialect.command(key, call),
      session: { clientId, sequence, lowestPending },
    }));
  }

  /** Returns the outcome of each proposal. */
  #proposeMany(node: RaftNode, changes: readonly Change[], proposals: readonly Proposal[]): Promise<Outcome<Answer>[]> {
    const { dialect, counters } = this.world;
    const outcomes: Outcome<Answer>[] = [];
    return new Promise((resolve) => {
      let left = changes.length;
      if (left === 0) resolve(outcomes);
      node.proposeMany(proposals, (outcome, at) => {
        const { call } = changes[at] as Change;
        if (outcome instanceof RaftctlError) outcomes[at] = failureOf(outcome);
        else {
          const { result, index, duplicate } = outcome;
          outcomes[at] = { kind: 'answered', answer: { ...dialect.result(result, call), index } };
          counters.add(duplicate ? 'retry of a change made together' : 'change made together');
        }
        if (--left === 0) resolve(outcomes);
      });
    });
  }

  #beginChange(): Change {
    const [key, call] = [this.#anyKey(), this.#anyChange(0.4 + 0.6 * this.random())];
    const end = this.#begin(this.world.nextProcess(), key, call);
    return { key, call, sequence: ++this.#sequence, end, isUnknown: false };
  }

  #begin(process: number, key: string, call: Call): End {
    const { time, counters } = this.world;
    this.world.record({ type: 'invoke', process, key, time: time.nowMs, ...call });
    return (type, answer) => {
      const step = { process, f: call.f, key, time: time.nowMs };
      if (type === 'ok' && answer !== undefined) {
        counters.add(call.f === 'read' ? 'read answered' : 'change acknowledged');
        this.world.record({ ...step, type, ...answer });
      } else if (type !== 'ok') {
        counters.add(type === 'info' ? 'call of unknown outcome' : 'call failed');
        this.world.record({ ...step, type });
      }
    };
  }

  /** Needed after an unknown outcome, because a proposal under the old name may still be applied. */
  #rename(): void {
    this.#process = this.world.nextProcess();
    this.#sequence = 0;
  }

  #turnTo({ leader }: Failure): void {
    if (leader !== undefined) this.#target = leader - 1;
    else if (!this.#isSticky || this.random() < 0.2) this.#target = this.#anyTarget();
  }

  #attempt<T>(ask: (node: RaftNode, signal: AbortSignal) => Promise<T>): Promise<Outcome<T>> {
    const attemptMs = this.isReader && !this.#isSticky ? READER_ATTEMPT_MS : this.world.settings.attemptMs;
    return attempt(this.world, this.random, this.#target, attemptMs, ask);
  }

  /** A reader ends its pause early if a new leader is elected. */
  async #pauseBetweenAttempts(): Promise<void> {
    const pause = this.world.time.sleep((0.1 + this.random()) * this.world.settings.pauseMs);
    if (!this.isReader || this.#isSticky) await pause;
    else this.#target = await Promise.race([pause.then(() => this.#target), this.world.nextLeader()]);
  }

  #sessionFor(call: Call): Session | undefined {
    if (call.f === 'read' || this.random() < 0.15) return undefined;
    const sequence = ++this.#sequence;
    return { clientId: `client ${this.#process}`, sequence, lowestPending: sequence };
  }

  async #ask(
    node: RaftNode,
    key: string,
    call: Call,
    session: Session | undefined,
    signal: AbortSignal,
  ): Promise<Answer> {
    const { dialect, settings } = this.world;
    if (call.f === 'read') {
      const isLease = settings.leaseReads && this.random() < 0.5;
      const consistency = isLease ? Consistency.LEASE : Consistency.LINEARIZABLE;
      const { result, index } = await node.query(dialect.query(key), consistency, { signal });
      return { ...dialect.answer(result), index };
    }
    const payload = dialect.command(key, call);
    const { result, index } = await node.propose({ kind: CommandKind.MACHINE, payload, session }, { signal });
    return { ...dialect.result(result, call), index };
  }

  #anyKey(): string {
    const { keys, keyMs } = this.world.settings;
    const generation = Math.floor(this.world.time.nowMs / keyMs);
    return `k${randomInt(this.random, 0, keys)}.${generation}`;
  }

  #anyCall(): Call {
    const kind = this.random();
    return kind < (this.isReader ? 0.95 : 0.4) ? { f: 'read' } : this.#anyChange(kind);
  }

  /** @param kind in [0.4, 1) */
  #anyChange(kind: number): AnyChange {
    const value = `${this.#process}-${++this.#calls}`;
    const { calls } = this.world.dialect;
    if (this.isReader) return { f: 'write', value };
    if (kind < 0.75) return { f: 'write', value };
    if (kind < 0.8 && calls.includes('delete')) return { f: 'delete' };
    return { f: 'cas', from: this.random() < 0.5 ? null : this.#lastWritten, to: value };
  }

  get #lastWritten(): string {
    return `${this.#process}-${Math.max(1, this.#calls - randomInt(this.random, 1, 4))}`;
  }

  #anyTarget(): number {
    return randomInt(this.random, 0, this.world.nodes.length);
  }
}
