import { messageOf, RaftctlError } from '../../base/errors.js';
import { type GetStateHashResponse, StateHashPhase } from '../../gen/raftctl/v1/cluster.js';
import type { HashState } from '../../gen/raftctl/v1/control.js';
import type { CallOptions } from '../api.js';
import type { NodeContext } from '../context.js';
import type { HashTrigger } from '../loop/applier.js';
import type { AppliedMark, RecordRun } from '../ports.js';
import { pastIndexError, StateHash } from '../state/state-hash.js';
import type { Proposing } from './proposing.js';

/** Limit for scheduled hashes, and for kept results. The oldest is dropped first. */
const REMEMBERED_MAX = 16;
/** A hash that is not polled for this long is cancelled. */
const IDLE_MS_MAX = 5000;
/** A hash that is not polled for this long may be replaced. The leader waits longer, so that all nodes agree. */
const REPLACEABLE_MS = { onLeader: 3000, onApply: 1500 } as const;
/** Lowest allowed rate, in bytes per second. */
const RATE_MIN = 64 * 1024;

type StateHashRecord = Pick<GetStateHashResponse, 'phase' | 'hash' | 'records' | 'bytes' | 'reason'>;

/**
 * Hashes the state at the same index on all nodes, for `cluster verify`. The leader appends a command. Each node then
 * holds its state after that entry, or after a later one that the command names, and hashes it in the background.
 *
 * Results are kept in memory only. A node that restarted, or skipped the index by a snapshot, reports a miss.
 */
export class StateHashing implements HashTrigger {
  readonly #due = new Map<number, HashState>();
  readonly #records = new Map<number, StateHashRecord>();
  #running: number | undefined;
  /** When the running hash was last polled. */
  #polledMs = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly proposing: Proposing,
  ) {}

  /** @throws RaftctlError E_CONFLICT while a hash is running, E_USAGE for a past index or a low rate */
  async begin(command: HashState, call?: CallOptions): Promise<{ index: number }> {
    this.context.requireLeader();
    const { bytesPerSecond: rate } = command;
    if (rate !== 0 && rate < RATE_MIN) {
      throw new RaftctlError('E_USAGE', `a rate of ${rate} bytes a second is too low: --rate 64KiB is the lowest`);
    }
    if (this.#isWanted(REPLACEABLE_MS.onLeader)) {
      const message = `the state of index ${this.#running} is being hashed`;
      throw new RaftctlError('E_CONFLICT', message, { retryable: true, hint: 'wait for it to end' });
    }
    const last = this.context.options.store.lastIndex();
    if (command.at !== 0 && command.at <= last) throw pastIndexError(command.at, last);
    const index = await this.proposing.proposeControl({ $case: 'hashState', value: command }, call);
    return { index: command.at === 0 ? index : command.at };
  }

  /** This node's progress or result. Polling keeps a running hash alive. */
  result(index: number): GetStateHashResponse {
    const { options, applied } = this.context;
    if (index === this.#running) this.#polledMs = options.clock();
    const record = this.#records.get(index) ?? (applied.index < index ? waiting : missed(reasonUnknown));
    return { nodeId: options.id, appliedIndex: applied.index, ...record };
  }

  onCommand(index: number, command: HashState): void {
    for (const past of [...this.#due.keys()]) if (past < index) this.#due.delete(past);
    this.#due.set(command.at === 0 ? index : command.at, command);
    forgetOldest(this.#due);
  }

  onApplied(mark: AppliedMark): void {
    const command = this.#due.get(mark.index);
    if (command === undefined) return;
    this.#due.delete(mark.index);
    if (this.#isWanted(REPLACEABLE_MS.onApply)) {
      this.#remember(mark.index, missed(`the state of index ${this.#running} was being hashed`));
      return;
    }
    this.#running = mark.index;
    this.#polledMs = this.context.options.clock();
    const hash = new StateHash(mark);
    const held = this.context.options.store.hold();
    this.#hash(mark.index, hash, held.hashed(), command.bytesPerSecond)
      .catch((thrown: unknown) => this.#remember(mark.index, missed(messageOf(thrown))))
      .finally(() => {
        held.release();
        if (this.#running === mark.index) this.#running = undefined;
      });
  }

  async #hash(index: number, hash: StateHash, runs: AsyncIterable<RecordRun>, bytesPerSecond: number): Promise<void> {
    const { clock, logger } = this.context.options;
    const startedMs = clock();
    const pace = () => {
      this.#remember(index, { ...waiting, phase: StateHashPhase.RUNNING, records: hash.records, bytes: hash.bytes });
      return this.#turn(index, startedMs, bytesPerSecond === 0 ? 0 : (hash.bytes / bytesPerSecond) * 1000);
    };
    await pace();
    for await (const run of runs) {
      hash.add(run);
      await pace();
    }
    const { records, bytes } = hash;
    this.#remember(index, { phase: StateHashPhase.DONE, hash: hash.digest(), records, bytes, reason: '' });
    logger.info('the state is hashed', { index, records, bytes });
  }

  /** Resolves in a later turn, and not before `pauseMs` after the start. @throws RaftctlError E_STOPPED, E_ABORTED */
  async #turn(index: number, startedMs: number, pauseMs: number): Promise<void> {
    const { conditions, options } = this.context;
    await new Promise<void>((resolve) => options.defer(resolve));
    this.context.requireRunning();
    await conditions.until(() => {
      const now = options.clock();
      if (this.#running !== index || now - this.#polledMs > IDLE_MS_MAX) {
        throw new RaftctlError('E_ABORTED', 'cancelled: the caller stopped polling');
      }
      if (this.context.space.isPressedByHold) {
        throw new RaftctlError('E_ABORTED', 'cancelled: the disk needs the pages of the held state for writes');
      }
      return now >= startedMs + pauseMs;
    });
  }

  /** Whether a hash is running that was polled within this time. */
  #isWanted(withinMs: number): boolean {
    return this.#running !== undefined && this.context.options.clock() - this.#polledMs < withinMs;
  }

  #remember(index: number, record: StateHashRecord): void {
    this.#records.set(index, record);
    forgetOldest(this.#records);
  }
}

const reasonUnknown = 'the node has no hash for this index: it was restarted, or skipped the index by a snapshot';

const waiting: StateHashRecord = { phase: StateHashPhase.WAITING, hash: '', records: 0, bytes: 0, reason: '' };

function missed(reason: string): StateHashRecord {
  return { ...waiting, phase: StateHashPhase.MISSED, reason };
}

function forgetOldest(map: Map<number, unknown>): void {
  for (const index of map.keys()) {
    if (map.size <= REMEMBERED_MAX) return;
    map.delete(index);
  }
}
