import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { QuietLog } from '../base/quiet-log.js';
import { KvCommand } from '../gen/raftctl/v1/kv.js';
import { CommandKind } from '../gen/raftctl/v1/proposal.js';
import type { NodeApi } from '../node/api.js';
import type { Shortage } from '../node/short-disks.js';
import { encode } from '../wire/index.js';
import { HistoryMeter, isRetainDue, isSwept, MARKS_PER_HISTORY, readRevisions } from './machine/index.js';

type Node = Pick<NodeApi, 'isLeader' | 'machineView' | 'propose'>;

/** Compacted records stay at least this long, for reads that have begun and for the responses to retried writes. */
const graceMs = 15_000;

/** The interval at which the leader looks at the voters' disks. It is also the grace while one of them is short. */
const reliefMs = 250;

/** The history that is kept without `--history`, if the disks have space for it. */
const defaultHistoryMs = 3_600_000;

/**
 * Frees the records of compacted revisions. The leader proposes one small step after the other, so that all replicas
 * stay equal and other writes run in between. A new leader continues the work.
 */
export class KvSweeper {
  /** The bytes of old values. They are measured only on the leader, while a disk is short. */
  historyBytes: number | undefined;
  readonly #timers = [
    setInterval(() => void this.round(), graceMs).unref(),
    setInterval(() => void this.relieve(), reliefMs).unref(),
  ];
  /** The compacted revision at the last round. */
  #compacted = 0;
  /** The revisions at the last `relieve`, if a disk was short. */
  #atLastRelief: { readonly revision: number; readonly compacted: number } | undefined;
  readonly #meter = new HistoryMeter();
  readonly #quiet: QuietLog;
  #isRunning = false;

  /** @param keepsHistory the operator has chosen its length, so it is never compacted early */
  constructor(
    private readonly node: Node & { shortages(): Shortage[] },
    private readonly logger: Logger,
    private readonly keepsHistory = false,
  ) {
    this.#quiet = new QuietLog(logger, () => performance.now());
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  /** Sweeps what was compacted before the last round. Never rejects: the next round tries again. */
  round(): Promise<void> {
    return this.#alone(() => {
      const goal = this.#compacted;
      this.#compacted = readRevisions(this.node.machineView()).compacted;
      return this.#sweep(goal);
    });
  }

  /** While a voter is short of space, sweeps early and compacts the oldest revisions. Never rejects. */
  relieve(): Promise<void> {
    const { node } = this;
    return this.#alone(async () => {
      const last = this.#atLastRelief;
      this.#atLastRelief = undefined;
      if (!node.isLeader() || node.shortages().length === 0) {
        this.historyBytes = undefined;
        return;
      }
      // The space of a sweep is reported later, so one call either sweeps or compacts.
      if (last !== undefined && isSwept(readRevisions(node.machineView()), last.compacted)) {
        await this.#compactOldest(last.revision);
      } else await this.#sweep(last?.compacted ?? 0);
      this.#atLastRelief = readRevisions(node.machineView());
    });
  }

  /** Compacts as much as the shortages need, at most up to a revision. */
  async #compactOldest(revisionMax: number): Promise<void> {
    const { node, keepsHistory } = this;
    const meter = this.#meter;
    const isCovered = ({ missingBytes, historyBytesMin }: Shortage) =>
      meter.bytes >= Math.max(missingBytes, historyBytesMin);
    while (!meter.step(node.machineView(), revisionMax)) {
      if (!keepsHistory && node.shortages().every(isCovered)) break;
      await nextTurn();
    }
    const missingBytes = keepsHistory ? 0 : await this.#bytesToFree();
    this.historyBytes = missingBytes > 0 ? undefined : meter.bytes;
    if (missingBytes === 0) return;
    const revision = meter.revisionThatFrees(missingBytes);
    await propose(node, { $case: 'compact', value: revision });
    this.#quiet.warn('relief', 'a disk is short of space: old revisions are compacted early', {
      revision,
      missingBytes,
    });
  }

  /** The largest shortage for which the measured history is of use, or 0. */
  async #bytesToFree(): Promise<number> {
    const { node } = this;
    const meter = this.#meter;
    for (const shortage of node.shortages().sort((a, b) => b.missingBytes - a.missingBytes)) {
      const { missingBytes, historyBytesMin, liveBytesMax } = shortage;
      if (meter.bytes < historyBytesMin) continue;
      if (liveBytesMax === undefined || (await inTurns(meter.isLiveBelow(() => node.machineView(), liveBytesMax)))) {
        return missingBytes;
      }
    }
    return 0;
  }

  async #sweep(goal: number): Promise<void> {
    const { node } = this;
    while (node.isLeader() && !isSwept(readRevisions(node.machineView()), goal)) {
      await propose(node, { $case: 'sweep', value: goal });
    }
  }

  async #alone(work: () => Promise<void>): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      await work();
    } catch (thrown) {
      this.logger.debug('the sweep of compacted revisions is postponed', { reason: messageOf(thrown) });
    } finally {
      this.#isRunning = false;
    }
  }
}

/** Runs one step in each turn of the event loop. */
async function inTurns<Result>(steps: Generator<void, Result>): Promise<Result> {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    await nextTurn();
  }
}

function propose(node: Node, op: KvCommand['op']): Promise<unknown> {
  return node.propose({ kind: CommandKind.MACHINE, payload: encode(KvCommand, { op }) });
}

/** The interval at which the age of the history is checked. */
const retainMsMin = 100;
const retainMsMax = 60_000;

/**
 * Compacts the revisions that are older than the history, whenever this node leads. Returns a function that stops it.
 * @param chosenMs the setting `historyMs`; 0 keeps all revisions
 */
export function limitHistory(
  node: Node & { clusterTimeMs(): number },
  chosenMs: number | undefined,
  logger: Logger,
): () => void {
  const historyMs = chosenMs ?? defaultHistoryMs;
  const check = async () => {
    const value = { timeMs: node.clusterTimeMs(), historyMs };
    try {
      if (!node.isLeader() || !isRetainDue(node.machineView(), value)) return;
      await propose(node, { $case: 'retain', value });
    } catch (thrown) {
      logger.debug('the compaction of old revisions is postponed', { reason: messageOf(thrown) });
    }
  };
  const intervalMs = Math.max(retainMsMin, Math.min(historyMs / MARKS_PER_HISTORY / 2, retainMsMax));
  const timer = historyMs === 0 ? undefined : setInterval(check, intervalMs).unref();
  return () => clearInterval(timer);
}
