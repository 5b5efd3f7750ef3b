import { messageOf } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { KvCommand } from '../gen/raftctl/v1/kv.js';
import { CommandKind } from '../gen/raftctl/v1/proposal.js';
import type { NodeApi } from '../node/api.js';
import { isRetainDue, isSwept, MARKS_PER_HISTORY, readRevisions } from '../state-machine/index.js';
import { encode } from '../wire/index.js';

type Node = Pick<NodeApi, 'isLeader' | 'machineView' | 'propose'>;

/** Compacted records stay at least this long, for reads that have begun and for the responses to retried writes. */
const graceMs = 15_000;

/**
 * Frees the records of compacted revisions. The leader proposes one small step after the other, so that all replicas
 * stay equal and other writes run in between. A new leader continues the work.
 */
export class KvSweeper {
  readonly #timer = setInterval(() => void this.round(), graceMs).unref();
  /** The compacted revision at the last round. */
  #compacted = 0;
  #isRunning = false;

  constructor(
    private readonly node: Node,
    private readonly logger: Logger,
  ) {}

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Sweeps what was compacted before the last round. Never rejects: the next round tries again. */
  async round(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { node } = this;
    const goal = this.#compacted;
    const payload = encode(KvCommand, { op: { $case: 'sweep', value: goal } });
    try {
      this.#compacted = readRevisions(node.machineView()).compacted;
      while (node.isLeader() && !isSwept(readRevisions(node.machineView()), goal)) {
        await node.propose({ kind: CommandKind.MACHINE, payload });
      }
    } catch (thrown) {
      this.logger.debug('the sweep of compacted revisions is postponed', { reason: messageOf(thrown) });
    } finally {
      this.#isRunning = false;
    }
  }
}

/** The interval at which the age of the history is checked. */
const retainMsMin = 100;
const retainMsMax = 60_000;

/**
 * Compacts the revisions that are older than `historyMs`, whenever this node leads. Returns a function that stops it.
 * @param historyMs 0 keeps all revisions
 */
export function limitHistory(node: Node & { clusterTimeMs(): number }, historyMs: number, logger: Logger): () => void {
  const check = async () => {
    const value = { timeMs: node.clusterTimeMs(), historyMs };
    try {
      if (!node.isLeader() || !isRetainDue(node.machineView(), value)) return;
      await node.propose({ kind: CommandKind.MACHINE, payload: encode(KvCommand, { op: { $case: 'retain', value } }) });
    } catch (thrown) {
      logger.debug('the compaction of old revisions is postponed', { reason: messageOf(thrown) });
    }
  };
  const intervalMs = Math.max(retainMsMin, Math.min(historyMs / MARKS_PER_HISTORY / 2, retainMsMax));
  const timer = historyMs === 0 ? undefined : setInterval(check, intervalMs).unref();
  return () => clearInterval(timer);
}
