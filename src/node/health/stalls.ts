import { applyLagMax } from '../../base/readiness.js';
import { electionTimeoutMs, type NodeOptions } from '../options.js';
import type { AppliedMark } from '../ports.js';

/** Election timeouts without progress after which a disk, a peer or this node counts as stalled. */
export const stalledElections = 5;
/** Election timeouts for which slow flushes must continue after the first one. */
const slowRunElections = 3;
/** Election timeouts for which a disk stays slow if it gets no further write. */
const slowElections = 60;

/**
 * Notices that this node works badly although it answers. A leader with a hung or slow disk still sends heartbeats, so
 * no election would replace it.
 */
export class StallWatch {
  /** How long no flush has completed; undefined unless that is several election timeouts. */
  diskStalledMs: number | undefined;
  /** When the first and the last of the current run of slow flushes ended. */
  #slow: { readonly fromMs: number; readonly toMs: number } | undefined;
  #applied = { index: 0, stillTicks: 0 };
  /** The cluster's commit index when this process first heard of one. */
  #firstCommit: number | undefined;
  /** The applied index before the last long entry, and whether the node was up to date when it began. */
  #longEntry: { readonly after: number; readonly wasCurrent: boolean } | undefined;

  constructor(private readonly options: Pick<NodeOptions, 'config' | 'clock' | 'logger'>) {}

  /** Whether every flush of the last several election timeouts took longer than one. */
  get isDiskSlow(): boolean {
    if (this.#slow === undefined) return false;
    const { fromMs, toMs } = this.#slow;
    const electionMs = electionTimeoutMs(this.options.config);
    return toMs - fromMs >= slowRunElections * electionMs && this.options.clock() - toMs < slowElections * electionMs;
  }

  /** Whether the cluster has committed entries of which this node has applied none for several election timeouts. */
  get isApplyStalled(): boolean {
    return this.#applied.stillTicks >= stalledElections * this.options.config.electionTicks;
  }

  /** Whether this node still lacks entries that were committed before it started. */
  isCatchingUp(applied: number, clusterCommit: number): boolean {
    return applied < (this.#firstCommit ?? clusterCommit);
  }

  /** Whether this node applies a long entry, and was up to date when it began. */
  isInLongEntry({ index }: AppliedMark): boolean {
    return this.#longEntry?.after === index && this.#longEntry.wasCurrent;
  }

  /** Records that this node has applied entries, or a part of a long one. */
  onSlice({ index, progress }: AppliedMark, clusterCommit: () => number): void {
    this.#applied.stillTicks = 0;
    if (progress === undefined || this.#longEntry?.after === index) return;
    this.#longEntry = { after: index, wasCurrent: clusterCommit() - index <= applyLagMax };
  }

  /** Records a flush of entries or of a vote. */
  onFlushed(elapsedMs: number): void {
    const toMs = this.options.clock();
    const startedMs = toMs - elapsedMs;
    const electionMs = electionTimeoutMs(this.options.config);
    const isInRun = this.#slow !== undefined && startedMs - this.#slow.toMs < stalledElections * electionMs;
    const fromMs = this.#slow && (isInRun || this.isDiskSlow) ? this.#slow.fromMs : toMs;
    this.#slow = elapsedMs < electionMs ? undefined : { fromMs, toMs };
  }

  /** @param flushTicks since a write in flight last completed */
  onTick(flushTicks: number, applied: number, clusterCommit: number): void {
    const { config, logger } = this.options;
    const isStalled = flushTicks >= stalledElections * config.electionTicks;
    const wasStalled = this.diskStalledMs !== undefined;
    if (isStalled && !wasStalled) logger.warn('the disk completes no flush: the node declines the leadership');
    if (wasStalled && !isStalled) logger.info('the disk completes flushes again');
    this.diskStalledMs = isStalled ? flushTicks * config.tickMs : undefined;

    if (clusterCommit > 0) this.#firstCommit ??= clusterCommit;
    const isStill = applied === this.#applied.index && applied < clusterCommit;
    this.#applied = { index: applied, stillTicks: isStill ? this.#applied.stillTicks + 1 : 0 };
  }
}
