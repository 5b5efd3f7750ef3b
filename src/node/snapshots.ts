import { messageOf, RaftctlError } from '../base/errors.js';
import { formatBytes } from '../base/words.js';
import type { Message } from '../gen/raft/v1/raft.js';
import type { SnapshotInfo } from '../gen/raftctl/v1/cluster.js';
import { SpaceLevel } from '../gen/raftctl/v1/member.js';
import type { Progress } from '../raft/tracker/progress.js';
import { snapshotsOf } from './calls/backups.js';
import type { NodeContext } from './context.js';
import type { SnapshotSink, SnapshotSource } from './ports.js';
import { isReliefDue, TRIMMED_BYTES_MIN, trimIndex } from './short-disks.js';

const pauseAfterFailureMs = 30_000;
/** The first pause after a peer had no space for a snapshot. It doubles up to `pauseAfterFailureMs`. */
const noSpacePauseMs = 500;
/** A full follower gets a snapshot after the state has not shrunk for this long. */
const reliefDelayMs = 2000;
/** Slow peers hold back compaction until the log is this many times the size that triggers it. */
const keptForPeersMax = 2;
/** The largest share of `snapshotLogBytes` that a compaction leaves in the log. */
const keptShare = 0.25;
const smallStateBytes = 32 * 1024 * 1024;
const enoughLogBytes = 256 * 1024 * 1024;

interface SnapshotHooks {
  /** A leader offered a snapshot that this node does not need. Unless the core answers, the leader repeats it. */
  onRedundantOffer(message: Message): void;
  /** A transfer to a peer has ended. */
  onSent(to: number, snapshot: SnapshotInfo, failure: string | undefined): void;
}

/** Takes snapshots, compacts the log, and sends snapshots to peers and receives them. */
export class Snapshots {
  private running = false;
  private notBeforeMs = Number.NEGATIVE_INFINITY;
  /** While a full follower waits for a snapshot: the smallest size of the state so far, and when it was reached. */
  private relief: { readonly stateBytes: number; readonly sinceMs: number } | undefined;
  /** Log bytes left after the last compaction. They do not count towards the next one. */
  private keptBytes = 0;
  /** Log growth at which the size of the state is checked again. */
  private dueBytes = 0;
  /** The offer whose snapshot is complete in the store. The next chunk of any transfer overwrites that. */
  private complete: Message | undefined;
  /** A received snapshot is waiting for the core to install or ignore it. */
  private staged = false;
  /** For each peer, the snapshot for which it had no space. Each attempt may fill its disk again. */
  private readonly tooLarge = new Map<number, { index: number; pauseMs: number; untilMs: number }>();

  constructor(
    private readonly context: NodeContext,
    private readonly hooks: SnapshotHooks,
  ) {
    const { store, clock, metrics } = context.options;
    store.snapshots.onCreate(() => {
      this.requireSpace();
      const startedMs = clock();
      return ({ bytes }) => metrics.snapshotCreated(clock() - startedMs, bytes);
    });
  }

  /** Compacts the log if it has grown enough. Called after each turn. */
  maybeTake(): void {
    const { store, config, clock } = this.context.options;
    if (this.running || !this.context.isBootstrapped || clock() < this.notBeforeMs) return;
    // A snapshot from the leader moves the start of the log but leaves no file.
    const lastIndex = Math.max(store.snapshots.list()[0]?.index ?? 0, store.firstIndex() - 1);
    const grown = store.flushedApplied - lastIndex;
    if (grown <= 0) return;
    this.keptBytes = Math.min(this.keptBytes, store.logBytes);
    const grownBytes = store.logBytes - this.keptBytes;
    if (grownBytes < this.dueBytes || (grown < config.snapshotEntries && grownBytes < config.snapshotLogBytes)) return;
    const { worthBytes } = this;
    // Check again from time to time: the state may have shrunk.
    this.dueBytes = Math.min(worthBytes, grownBytes + smallStateBytes);
    if (grownBytes < worthBytes) return;
    const commits = this.commitsOfOtherVoters();
    this.run(worthBytes === 0 ? this.take(this.keepEntries, commits) : this.compactWithoutFile(commits));
  }

  /** Frees space if this node's disk is short, or a follower's is full. */
  onTick(): void {
    const { context } = this;
    const { store } = context.options;
    if (this.running || !context.isBootstrapped) return;
    const fileBytes = store.snapshots.list().reduce((sum, { bytes }) => sum + bytes, 0);
    if (context.space.isShort && fileBytes >= TRIMMED_BYTES_MIN) store.snapshots.removeIdle();
    const index = trimIndex(context);
    if (index !== undefined) this.run(this.compact(index, []));
    else this.relieveFullPeers();
  }

  private relieveFullPeers(): void {
    const { store, clock } = this.context.options;
    const { relief } = this;
    this.relief = undefined;
    if (!isReliefDue(this.context)) return;
    const { stateBytes } = store.snapshots;
    if (relief === undefined || stateBytes < relief.stateBytes) this.relief = { stateBytes, sinceMs: clock() };
    else if (clock() - relief.sinceMs < reliefDelayMs) this.relief = relief;
    else this.run(this.take(0));
  }

  private run(work: Promise<unknown>): void {
    const { clock, logger } = this.context.options;
    this.running = true;
    work
      .catch((thrown: unknown) => {
        this.notBeforeMs = clock() + pauseAfterFailureMs;
        logger.error('the snapshot failed', { reason: messageOf(thrown) });
      })
      .finally(() => {
        this.running = false;
      });
  }

  /** Takes a snapshot, and compacts the log up to `keepEntries` before it. @param commits see `commitsOfOtherVoters` */
  async take(
    keepEntries: number,
    commits: readonly number[] = [],
  ): Promise<{ snapshot: SnapshotInfo; logFirst: number }> {
    const snapshot = await snapshotsOf(this.context).create();
    const matches = connectedPeers(this.context).flatMap(({ state, matched, pendingSnapshot }) => {
      if (state === 'snapshot') return pendingSnapshot;
      return state === 'replicate' ? matched : [];
    });
    await this.compact(snapshot.index - keepEntries, [...matches, ...commits]);
    return { snapshot, logFirst: this.context.options.store.firstIndex() };
  }

  /**
   * Rewriting a large state would cost more than the writes themselves, and a node restarts from its database. So the
   * file is written only if a peer needs it. There must be space for that, and the log must outlast it.
   */
  private async compactWithoutFile(commits: readonly number[]): Promise<void> {
    this.requireSpace();
    const matches = connectedPeers(this.context).map(({ state, matched }) => (state === 'replicate' ? matched : 0));
    await this.compact(this.context.options.store.flushedApplied - this.keepEntries, [...matches, ...commits]);
  }

  /** Compacts up to an applied index. @param matches indexes after which peers need the log; heeded within a limit */
  private async compact(index: number, matches: readonly number[]): Promise<void> {
    const { store } = this.context.options;
    // At the limit, the older half of the log must go. A stuck peer must not cost the other peers their entries.
    const oldestMatch = store.logBytes < this.keptBytesMax ? 0 : (store.firstIndex() + store.lastIndex()) / 2;
    const upTo = Math.min(index, ...matches.filter((match) => match >= oldestMatch));
    if (upTo >= store.firstIndex()) await store.compact(upTo);
    this.keptBytes = store.logBytes;
    this.dueBytes = 0;
  }

  /**
   * The commit indexes after which a follower keeps its log. If it is elected, its quorum may need a lagging voter.
   * Without the entries, all writes would wait for the transfer of a snapshot.
   */
  private commitsOfOtherVoters(): number[] {
    const { context } = this;
    const { id, store, transport } = context.options;
    if (context.isLeader || !context.isVoter(id)) return [];
    // The log can exceed its limit until the next compaction. That compaction needs space for a snapshot too.
    if (!context.space.canSpare(2 * this.keptBytesMax + store.snapshots.stateBytes)) return [];
    const voters = transport.links().filter((link) => context.isVoter(link.id) && link.space !== SpaceLevel.FULL);
    return voters.flatMap(({ commit }) => commit ?? []);
  }

  private get keptBytesMax(): number {
    return keptForPeersMax * Math.max(this.context.options.config.snapshotLogBytes, this.worthBytes);
  }

  private requireSpace(): void {
    this.context.space.requireForSnapshot(this.context.options.store.snapshots.stateBytes);
  }

  /**
   * The log growth between two compactions of a large state; 0 for a small one. The log must outlast the transfer of a
   * snapshot. It may grow to twice the state, capped at `enoughLogBytes`, and always to half the state.
   */
  private get worthBytes(): number {
    const { stateBytes } = this.context.options.store.snapshots;
    return stateBytes > smallStateBytes ? Math.max(stateBytes / 2, Math.min(stateBytes * 2, enoughLogBytes)) : 0;
  }

  /** Entries kept for slow peers; fewer if entries are large. */
  private get keepEntries(): number {
    const { store, config } = this.context.options;
    const entryBytes = store.logBytes / (store.lastIndex() - store.firstIndex() + 1);
    return Math.min(config.keepEntries, Math.floor((config.snapshotLogBytes * keptShare) / entryBytes));
  }

  /** Streams a snapshot to a peer, one at a time per peer, and reports the outcome to the core. */
  send(message: Message): void {
    const { context } = this;
    const report = (status: 'finish' | 'failure') => {
      context.core.reportSnapshot(message.to, status);
      context.wake();
    };
    const source = context.options.store.snapshots.open(message.snapshot?.metadata?.index ?? 0);
    const last = this.tooLarge.get(message.to);
    const isPaused = last !== undefined && last.index === source?.info.index && context.options.clock() < last.untilMs;
    if (source === undefined || isPaused || context.snapshotTransfers.has(message.to)) report('failure');
    else void this.stream(message, source).then(report);
  }

  private async stream(message: Message, source: SnapshotSource): Promise<'finish' | 'failure'> {
    const { store, transport, logger, metrics, clock } = this.context.options;
    const { to } = message;
    // The file may be newer than the core asked for. The message must describe the file.
    const { index, term, confState, bytes } = source.info;
    const snapshot = { data: new Uint8Array(0), metadata: { index, term, confState } };
    const transfer = { total: bytes, sent: 0, movedAtMs: clock() };
    this.context.snapshotTransfers.set(to, transfer);
    logger.info('sending a snapshot', { to, index, bytes });
    let failure: string | undefined;
    try {
      await transport.sendSnapshot({ ...message, snapshot }, source, (sent) => {
        // The peer would ignore the snapshot of an earlier term.
        if (this.context.core.raft.term !== message.term) throw this.context.notLeaderError();
        transfer.sent = sent;
        transfer.movedAtMs = clock();
      });
      metrics.snapshotSent(bytes);
      this.tooLarge.delete(to);
    } catch (thrown) {
      failure = messageOf(thrown);
      logger.warn('the snapshot did not arrive', { to, index, reason: failure });
      const code = thrown instanceof RaftctlError ? thrown.code : undefined;
      if (code === 'E_CORRUPT') await verify(source).catch(() => {});
      // gRPC has one status for a full disk and for a busy peer.
      const lacksSpace = code === 'E_NO_SPACE' || code === 'E_OVERLOADED';
      if (lacksSpace) this.backOff(to, index);
      const hasShrunk = lacksSpace && store.snapshots.stateBytes < bytes;
      // A node that was removed and added again may be ahead of the snapshot. Only a newer one helps it.
      if ((code === 'E_CORRUPT' || code === 'E_REFUSED' || hasShrunk) && store.flushedApplied > index) {
        store.snapshots.create().catch((error) => logger.error('the snapshot failed', { reason: messageOf(error) }));
      }
    }
    this.context.snapshotTransfers.delete(to);
    this.hooks.onSent(to, source.info, failure);
    return failure === undefined ? 'finish' : 'failure';
  }

  private backOff(to: number, index: number): void {
    const last = this.tooLarge.get(to);
    const pauseMs = last?.index === index ? Math.min(2 * last.pauseMs, pauseAfterFailureMs) : noSpacePauseMs;
    this.tooLarge.set(to, { index, pauseMs, untilMs: this.context.options.clock() + pauseMs });
  }

  /** Accepts a peer's snapshot file of this size. @throws RaftctlError E_REFUSED if it is outdated, E_NO_SPACE */
  async receive(message: Message, bytes: number): Promise<SnapshotSink> {
    const { core, space, options } = this.context;
    const metadata = message.snapshot?.metadata;
    const { term } = core.raft;
    const commit = core.raft.raftLog.committed;
    if (metadata && message.term >= term && metadata.index <= commit) this.hooks.onRedundantOffer(message);
    if (metadata?.confState === undefined || message.term < term || metadata.index <= commit) {
      const text = `a snapshot of index ${metadata?.index ?? 0} is outdated: this node has committed up to ${commit}`;
      throw new RaftctlError('E_REFUSED', text);
    }
    const { store } = options;
    // The database first fills its free pages, and those of an earlier transfer.
    const reusableBytes = Math.max(0, store.status().dbBytes - store.snapshots.stateBytes - store.logBytes);
    const isRelief = bytes < (space.need?.snapshotBytesMax ?? 0);
    if (!isRelief) space.requireForSnapshot(Math.max(0, bytes - reusableBytes), false, formatBytes(bytes));
    options.logger.info('receiving a snapshot', { from: message.from, index: metadata.index });
    const sink = await store.snapshots.receive(metadata);
    this.context.incomingSnapshot = message;
    const onEnded = () => {
      if (this.context.incomingSnapshot === message) this.context.incomingSnapshot = undefined;
    };
    let leftBytes = bytes;
    return {
      write: async (chunk) => {
        // Loading would overwrite the staged snapshot, which the core may be about to install.
        if (this.staged)
          throw new RaftctlError('E_OVERLOADED', 'another snapshot is being installed', { retryable: true });
        // Chunks go straight into the database, and a full disk would stop the node.
        space.requireForSnapshot(chunk.length, isRelief, `${formatBytes(bytes)}, with ${formatBytes(leftBytes)} to go`);
        leftBytes -= chunk.length;
        this.complete = undefined;
        await sink.write(chunk);
      },
      abort: () => sink.abort().finally(onEnded),
      finish: async () => {
        await sink.finish().finally(onEnded);
        this.complete = message;
      },
    };
  }

  /** Protects a received snapshot until the core has seen its message. False if another transfer has overwritten it. */
  stage(message: Message): boolean {
    if (this.complete !== message) return false;
    this.staged = true;
    return true;
  }

  /** After a turn, a snapshot stays staged only if the core has accepted it and is waiting for the disk. */
  onTurnEnded(): void {
    this.staged &&= this.context.core.raft.raftLog.unstable.snapshot !== undefined;
  }
}

/** Reads a snapshot to its end. If the file is damaged, the store logs that and sets it aside. */
async function verify(source: SnapshotSource): Promise<void> {
  for await (const _ of source.chunks());
}

/** The progress of the peers that are connected to this leader. */
function connectedPeers(context: NodeContext): Progress[] {
  if (!context.isLeader) return [];
  return [...context.core.raft.tracker.progress]
    .filter(([id]) => context.linkTo(id)?.connected)
    .map(([, progress]) => progress);
}
