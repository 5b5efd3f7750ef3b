import { CONGESTED_SILENCE_MS_MAX, DISTANT_RTT_MS } from '../../base/limits.js';
import { type PeerProgress, ProgressState } from '../../gen/raftctl/v1/cluster.js';
import type { Raft } from '../../raft/raft.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { ProgressStatus } from '../../raft/status.js';
import type { NodeOptions } from '../options.js';
import type { LinkStatus } from '../ports.js';
import { stalledElections } from './stalls.js';

type Position = Pick<ProgressStatus, 'matched' | 'nextIdx' | 'state'>;

interface Sample {
  match: number;
  atMs: number;
  /** Entries per second, smoothed. */
  rate: number;
  caughtUpAtMs: number | undefined;
  /** The match index at the last tick, and for how many ticks the peer has answered without raising it. */
  lastMatch: number;
  stillTicks: number;
}

const sampleEveryMs = 500;
/** Weight of the newest sample. */
const smoothing = 0.4;
/** The slowest line that `delayedPeers` allows for: 2 Mbit/s. */
const slowLineBytesPerMs = 250;
/** `fitWindows` skips nearer peers. Entries stay in a window until they are flushed, which would slow those peers. */
const bufferBoundRttMs = 100;
/** The rest of a send buffer is for framing, the kernel's own records, and the append that exceeds the window. */
const sendBufferShare = 0.95;
/** Keeps that last append small. A single large entry can still overfill the buffer. */
const appendsPerWindow = 64;

const states = {
  probe: ProgressState.PROBE,
  replicate: ProgressState.REPLICATE,
  snapshot: ProgressState.SNAPSHOT,
} as const;

/** The leader's view of each peer: the core's progress, plus its rate and when it was last caught up. */
export class PeerProgresses {
  private readonly samples = new Map<number, Sample>();
  /** The last index of the log at each recent tick, oldest first. A new leader begins with its commit index. */
  private lastIndexes = [1];
  /** The commit index at each tick of the last election timeout, oldest first. */
  private commits = [1];

  constructor(
    private readonly options: Pick<NodeOptions, 'id' | 'clock' | 'config' | 'store'>,
    private readonly transfers: ReadonlyMap<number, SnapshotTransfer>,
  ) {}

  /** Called on each tick while this node leads. */
  observe(raft: Readonly<Raft>): void {
    const now = this.options.clock();
    // A spare follower gets its entries in batches, so under load it rarely has the latest commit.
    const earlierCommit = this.commits.at(-1)!;
    this.commits = [...this.commits, Math.max(1, raft.raftLog.committed)].slice(-this.options.config.electionTicks);
    this.lastIndexes = [...this.lastIndexes, raft.raftLog.lastIndex()].slice(-this.stalledTicks);
    for (const [id, progress] of raft.tracker.progress) {
      const sample = this.samples.get(id);
      if (sample === undefined) {
        const match = progress.matched;
        this.samples.set(id, { match, atMs: now, rate: 0, caughtUpAtMs: undefined, lastMatch: match, stillTicks: 0 });
      } else {
        const isStill = id !== raft.id && awaitsEntries(progress, raft) && progress.matched === sample.lastMatch;
        sample.stillTicks = isStill ? sample.stillTicks + Number(progress.recentActive) : 0;
        sample.lastMatch = progress.matched;
        if (progress.matched >= earlierCommit) sample.caughtUpAtMs = now;
        if (now - sample.atMs < sampleEveryMs) continue;
        // The first jump from 0 only discovers the peer's position. It is not throughput.
        const entries = sample.match === 0 ? 0 : progress.matched - sample.match;
        const rate = Math.max(0, (entries * 1000) / (now - sample.atMs));
        sample.rate = sample.rate * (1 - smoothing) + rate * smoothing;
        sample.match = progress.matched;
        sample.atMs = now;
      }
    }
  }

  private get stalledTicks(): number {
    return stalledElections * this.options.config.electionTicks;
  }

  /**
   * Whether a peer with this match index lacks an entry that is older than several election timeouts, or than this
   * leadership. A count of entries would ignore their size.
   */
  isFarBehind(id: number, match: number): boolean {
    return id !== this.options.id && match < this.lastIndexes[0]!;
  }

  /** Whether this node has led for an election timeout. Until then, a peer may only seem too late to lead. */
  get hasHistory(): boolean {
    return this.commits.length >= this.options.config.electionTicks;
  }

  /** Whether a peer lacks an entry that was committed an election timeout ago, or before this leadership. */
  isTooLateToLead(id: number, match: number): boolean {
    return id !== this.options.id && match < this.commits[0]!;
  }

  /** Whether an entry that was appended an election timeout ago is not committed yet. */
  hasBacklog(commit: number): boolean {
    return commit < this.lastIndexes.slice(-this.options.config.electionTicks)[0]!;
  }

  /** How long a peer has answered heartbeats but no append; undefined unless that is several election timeouts. */
  stalledMs(id: number): number | undefined {
    const ticks = this.samples.get(id)?.stillTicks ?? 0;
    return ticks < this.stalledTicks ? undefined : ticks * this.options.config.tickMs;
  }

  /** Starts afresh, because this node has become the leader. */
  reset(commit: number): void {
    this.samples.clear();
    this.lastIndexes = [Math.max(1, commit)];
    this.commits = [Math.max(1, commit)];
  }

  describe(progresses: readonly ProgressStatus[]): PeerProgress[] {
    const { clock, config, store } = this.options;
    const now = clock();
    return progresses.map((progress) => {
      const sample = this.samples.get(progress.id);
      const transfer = this.transfers.get(progress.id);
      return {
        id: progress.id,
        state: states[progress.state],
        match: knownMatch(progress),
        next: progress.nextIdx,
        inflight: progress.inflight,
        inflightMax: config.inflightMessagesMax,
        paused: progress.paused,
        recentActive: progress.recentActive,
        pendingSnapshot: progress.pendingSnapshot,
        learner: progress.isLearner,
        needsSnapshot: progress.nextIdx < store.firstIndex(),
        rate: sample?.rate ?? 0,
        caughtUpAgoMs: sample?.caughtUpAtMs === undefined ? undefined : Math.round(now - sample.caughtUpAtMs),
        snapshotBytesSent: transfer?.sent ?? 0,
        snapshotBytesTotal: transfer?.total ?? 0,
        snapshotStillMs: transfer && Math.round(now - transfer.movedAtMs),
        stalledMs: this.stalledMs(progress.id),
        farBehind: this.isFarBehind(progress.id, progress.matched) || undefined,
      };
    });
  }
}

/** Whether a peer lacks entries, and is to get them from the log and not from a snapshot. */
function awaitsEntries({ matched, nextIdx, state }: Position, { raftLog }: Readonly<Raft>): boolean {
  return matched < raftLog.lastIndex() && state !== 'snapshot' && nextIdx >= raftLog.firstIndex();
}

/**
 * The distant peers whose silence this leader's own entries could explain. If a line suddenly slows down, the entries in
 * flight fill a router's queue. TCP's acknowledgements wait there too, which stalls the peer's answers on all its
 * connections. So after each acknowledgement, a peer has as long as the remaining entries need on a slow line.
 *
 * Empty if the other running voters are a quorum. They may have better lines, and a wait would delay their election.
 */
export function delayedPeers(raft: Readonly<Raft>, links: readonly LinkStatus[], tickMs: number): number[] {
  const connected = links.filter((link) => link.connected);
  const running = connected.flatMap((link) => [link, ...(link.distances ?? [])]).map(({ id }) => id);
  if (raft.tracker.hasQuorum(new Set(running.filter((id) => id !== raft.id)))) return [];
  return connected.flatMap(({ id, baseRttMs = 0 }) => {
    const progress = raft.tracker.get(id);
    if (progress === undefined || baseRttMs < DISTANT_RTT_MS) return [];
    const waitedMs = (raft.leaderTicks - progress.progressedAt) * tickMs;
    return waitedMs < Math.min(progress.ins.bytes / slowLineBytesPerMs, CONGESTED_SILENCE_MS_MAX) ? id : [];
  });
}

/**
 * Keeps the entries in flight to each distant peer within TCP's send buffer. Linux lets a writer refill a full buffer
 * only after a third of it has drained, which leaves the line idle for part of each round trip.
 */
export function fitWindows({ raft, knobs }: RawNode, links: readonly LinkStatus[], options: NodeOptions): void {
  const { maxInflightBytes, maxSizePerMsg } = raft.config;
  // A new connection has no round trip yet. Its peer keeps the old window while it catches up.
  const measured = links.filter(({ baseRttMs }) => baseRttMs !== undefined);
  const distant = measured.filter(({ baseRttMs = 0 }) => baseRttMs >= bufferBoundRttMs);
  const bufferBytes = distant.length === 0 ? undefined : options.sendBufferBytes?.();
  for (const link of measured) {
    if (bufferBytes === undefined || !distant.includes(link)) {
      knobs.adjustMaxInflightBytes(link.id, maxInflightBytes, maxSizePerMsg);
    } else {
      const bytes = Math.min(maxInflightBytes, Math.ceil(bufferBytes * sendBufferShare));
      knobs.adjustMaxInflightBytes(link.id, bytes, Math.min(maxSizePerMsg, Math.ceil(bytes / appendsPerWindow)));
    }
  }
}

/** The match index, or undefined while it is only the 0 that a new leader starts with. */
export function knownMatch(peer: Position): number | undefined {
  return peer.matched > 0 || peer.nextIdx === 1 || peer.state === 'snapshot' ? peer.matched : undefined;
}

/** Progress of a snapshot being sent, in bytes. */
export interface SnapshotTransfer {
  readonly total: number;
  sent: number;
  movedAtMs: number;
}
