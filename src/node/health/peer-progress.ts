import { type PeerProgress, ProgressState } from '../../gen/raftctl/v1/cluster.js';
import type { Raft } from '../../raft/raft.js';
import type { ProgressStatus } from '../../raft/status.js';
import type { MonotonicClock } from '../ports.js';

interface Sample {
  match: number;
  atMs: number;
  /** Entries a second, smoothed. */
  rate: number;
  caughtUpAtMs: number | undefined;
}

const sampleEveryMs = 500;
/** Weight of the newest sample. */
const smoothing = 0.4;

const states = {
  probe: ProgressState.PROBE,
  replicate: ProgressState.REPLICATE,
  snapshot: ProgressState.SNAPSHOT,
} as const;

/** How peers come along under this leader: what the core's tracker says, and what only time can tell (rate, last caught up). */
export class PeerProgresses {
  private readonly samples = new Map<number, Sample>();

  constructor(private readonly clock: MonotonicClock) {}

  /** Called on each tick while this node leads. */
  observe(raft: Readonly<Raft>): void {
    const now = this.clock();
    for (const [id, progress] of raft.tracker.progress) {
      const sample = this.samples.get(id);
      if (sample === undefined) {
        this.samples.set(id, { match: progress.matched, atMs: now, rate: 0, caughtUpAtMs: undefined });
      } else {
        if (progress.matched >= raft.raftLog.committed) sample.caughtUpAtMs = now;
        if (now - sample.atMs < sampleEveryMs) continue;
        // From 0 it jumps to where the peer was all the time, or to the index of a snapshot.
        const entries = sample.match === 0 ? 0 : progress.matched - sample.match;
        const rate = Math.max(0, (entries * 1000) / (now - sample.atMs));
        sample.rate = sample.rate * (1 - smoothing) + rate * smoothing;
        sample.match = progress.matched;
        sample.atMs = now;
      }
    }
  }

  /** Forgets everything: the leadership ended. */
  clear(): void {
    this.samples.clear();
  }

  /**
   * One for each node in the tracker, ascending; none on a node that does not lead.
   * @param firstIndex of the log: who needs what is before it needs a snapshot
   */
  describe(
    progresses: readonly ProgressStatus[],
    inflightMax: number,
    firstIndex: number,
    transfers: SnapshotTransfers,
  ): PeerProgress[] {
    const now = this.clock();
    return progresses.map((progress) => {
      const sample = this.samples.get(progress.id);
      const transfer = transfers.of(progress.id);
      return {
        id: progress.id,
        state: states[progress.state],
        match: knownMatch(progress),
        next: progress.nextIdx,
        inflight: progress.inflight,
        inflightMax,
        paused: progress.paused,
        recentActive: progress.recentActive,
        pendingSnapshot: progress.pendingSnapshot,
        learner: progress.isLearner,
        needsSnapshot: progress.nextIdx < firstIndex,
        rate: sample?.rate ?? 0,
        caughtUpAgoMs:
          sample?.caughtUpAtMs === undefined ? undefined : Math.max(0, Math.round(now - sample.caughtUpAtMs)),
        snapshotBytesSent: transfer?.sent ?? 0,
        snapshotBytesTotal: transfer?.total ?? 0,
      };
    });
  }
}

/**
 * `matched`, where it says something. A new leader begins with 0 for everybody, and learns from a peer's answers where their logs meet: 0 is known only
 * of who has agreed to nothing down to the first entry, or gets a snapshot.
 */
export function knownMatch({
  matched,
  nextIdx,
  state,
}: Pick<ProgressStatus, 'matched' | 'nextIdx' | 'state'>): number | undefined {
  return matched > 0 || nextIdx === 1 || state === 'snapshot' ? matched : undefined;
}

/** Bytes of a running transfer to one peer. */
export interface SnapshotTransfer {
  readonly total: number;
  sent: number;
}

/** Read access to the transfers under way. */
export interface SnapshotTransfers {
  of(id: number): SnapshotTransfer | undefined;
}
