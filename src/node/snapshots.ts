import { messageOf, RaftctlError } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import type { Message } from '../gen/raft/v1/raft.js';
import type { SnapshotInfo } from '../gen/raftctl/v1/cluster.js';
import type { NodeContext } from './context.js';
import type { SnapshotTransfer, SnapshotTransfers } from './health/peer-progress.js';
import type { NodeConfig } from './options.js';
import type { LogStore, Metrics, MonotonicClock, SnapshotSink, SnapshotSource, Transport } from './ports.js';

/** A snapshot that failed (the disk is full, say) is not tried again at each turn. */
const pauseAfterFailureMs = 30_000;

/** How many times as long as it makes a snapshot due the log may get before peers that lag behind keep nothing in it any more: they get a snapshot. */
const keptForPeersMax = 2;

/** Share of `snapshotLogBytes` that stays in the log behind a snapshot, at the most. */
const keptShare = 0.25;

/**
 * A snapshot writes the whole state. Where that is more than `smallStateBytes` the log grows by twice as much before, so that snapshots write half
 * of what clients do; but by no more than `enoughLogBytes`, unless that is less than half of the state.
 */
const smallStateBytes = 32 * 1024 * 1024;
const enoughLogBytes = 256 * 1024 * 1024;

export interface SnapshotsOptions {
  readonly config: NodeConfig;
  readonly store: LogStore;
  readonly transport: Transport;
  readonly clock: MonotonicClock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Tells the core how a transfer ended. */
  readonly onTransferEnded: (to: number, delivered: boolean) => void;
  /** Told of each transfer that was begun and has ended, and why it failed if it did. */
  readonly onTransferTold: (to: number, snapshot: SnapshotInfo, failure: string | undefined) => void;
  /** Throws E_NO_SPACE where so many bytes more would take the reserve of the disk. */
  readonly requireRoom: (bytes: number) => void;
  /** Lowest index that a reachable peer of this leader has; undefined on a node that does not lead. */
  readonly lowestActiveMatch: () => number | undefined;
  /** Whether the core has taken a snapshot that no turn has installed yet. */
  readonly isInstalling: () => boolean;
  /**
   * Told of a snapshot that a leader offers and whose state is here already: the core answers it with how far this node is. A leader that
   * does not hear of that offers the same one again and again, and nothing else.
   */
  readonly onKnown: (message: Message) => void;
  /** Term and commit index, to judge what is offered. */
  readonly position: () => { term: number; commit: number };
}

/**
 * Snapshots of this node: taken by policy and on demand, the log compacted behind them, sent to peers that need what the log no
 * longer has, and received.
 */
export class Snapshots implements SnapshotTransfers {
  private readonly transfers = new Map<number, SnapshotTransfer>();
  private running = false;
  private notBeforeMs = Number.NEGATIVE_INFINITY;
  /** Bytes that the log still had behind the last snapshot: they do not make the node take the next one. */
  private keptBytes = 0;
  /** Bytes by which the log must have grown before it is worth looking again. */
  private dueBytes = 0;
  /** A received snapshot waits for the core to take or leave it. */
  private staged = false;

  constructor(private readonly options: SnapshotsOptions) {
    options.store.snapshots.guard(() => this.requireRoom());
  }

  of(id: number): SnapshotTransfer | undefined {
    return this.transfers.get(id);
  }

  /** Takes the next snapshot where the log has grown enough since the last one. Called after each turn that did something, and each tick. */
  maybeTake(): void {
    const { store, config, clock, logger } = this.options;
    if (this.running || store.identity.clusterId === '' || clock() < this.notBeforeMs) return;
    // The log may begin behind a snapshot that a leader has sent.
    const lastIndex = Math.max(store.snapshots.list()[0]?.index ?? 0, store.firstIndex() - 1);
    const grown = store.flushedApplied - lastIndex;
    if (grown <= 0) return;
    this.keptBytes = Math.min(this.keptBytes, store.logBytes);
    const grownBytes = store.logBytes - this.keptBytes;
    if (grownBytes < this.dueBytes || (grown < config.snapshotEntries && grownBytes < config.snapshotLogBytes)) return;
    const { worthBytes } = this;
    // Now and then it is looked again: the state may have shrunk.
    this.dueBytes = Math.min(worthBytes, grownBytes + smallStateBytes);
    if (grownBytes < worthBytes) return;
    this.running = true;
    this.take(this.keepEntries)
      .catch((thrown: unknown) => {
        this.notBeforeMs = clock() + pauseAfterFailureMs;
        logger.error('the snapshot failed', { reason: messageOf(thrown) });
      })
      .finally(() => {
        this.running = false;
      });
  }

  /**
   * Takes a snapshot and compacts the log up to `keepEntries` before it, but for what reachable peers of this leader still need while that is
   * not too much.
   * @returns the snapshot, and the first index of the log afterwards
   */
  async take(keepEntries: number): Promise<{ snapshot: SnapshotInfo; logFirst: number }> {
    const { store, config, clock, metrics, lowestActiveMatch } = this.options;
    if (store.identity.clusterId === '') throw nothingToTake();
    const startedMs = clock();
    const snapshot = await store.snapshots.create();
    metrics.snapshotCreated(clock() - startedMs, snapshot.bytes);
    const logBytesMax = keptForPeersMax * Math.max(config.snapshotLogBytes, this.worthBytes);
    const needed = store.logBytes < logBytesMax ? lowestActiveMatch() : undefined;
    const upTo = Math.min(snapshot.index - keepEntries, needed ?? snapshot.index);
    if (upTo >= store.firstIndex()) await store.compact(upTo);
    this.keptBytes = store.logBytes;
    this.dueBytes = 0;
    return { snapshot, logFirst: store.firstIndex() };
  }

  /** Bytes of log that are worth a snapshot of the state as it is now. */
  private get worthBytes(): number {
    const { stateBytes } = this.options.store.snapshots;
    return stateBytes > smallStateBytes ? Math.max(stateBytes / 2, Math.min(stateBytes * 2, enoughLogBytes)) : 0;
  }

  /** Entries that stay in the log for peers that lag behind a little: fewer where they are large. */
  private get keepEntries(): number {
    const { store, config } = this.options;
    const entryBytes = store.logBytes / (store.lastIndex() - store.firstIndex() + 1);
    return Math.min(config.keepEntries, Math.floor((config.snapshotLogBytes * keptShare) / entryBytes));
  }

  /** A snapshot of what is flushed now, to be read by somebody who keeps it. The log stays as it is. */
  async save(reason: string): Promise<SnapshotSource> {
    const { store, logger } = this.options;
    if (store.identity.clusterId === '') throw nothingToTake();
    const { index } = await store.snapshots.create();
    const source = store.snapshots.open(index);
    logger.info('a snapshot is read', { index, reason });
    if (source !== undefined) return source;
    throw new RaftctlError('E_OVERLOADED', 'the snapshot was replaced by another one at once', { retryable: true });
  }

  /** Streams the snapshot that the core wants sent; says how it ended. One at a time to each peer. */
  send(message: Message): void {
    const { store, transport, logger, metrics, onTransferEnded, onTransferTold } = this.options;
    const to = message.to;
    const source = store.snapshots.open(message.snapshot?.metadata?.index ?? 0);
    if (source === undefined || this.transfers.has(to)) {
      onTransferEnded(to, false);
      return;
    }
    // The file may be newer than what the core asked for: then the newer one is what the message must name.
    const { index, term, confState } = source.info;
    const named: Message = { ...message, snapshot: { data: new Uint8Array(0), metadata: { index, term, confState } } };
    const transfer: SnapshotTransfer = { total: source.info.bytes, sent: 0 };
    this.transfers.set(to, transfer);
    logger.info('sending a snapshot', { to, index, bytes: source.info.bytes });
    transport
      .sendSnapshot(named, source, (bytes) => {
        transfer.sent = bytes;
      })
      .then(
        () => {
          metrics.snapshotSent(source.info.bytes);
          this.transfers.delete(to);
          onTransferTold(to, source.info, undefined);
          onTransferEnded(to, true);
        },
        async (thrown: unknown) => {
          logger.warn('the snapshot did not arrive', { to, index, reason: messageOf(thrown) });
          const code = thrown instanceof RaftctlError ? thrown.code : undefined;
          if (code === 'E_CORRUPT') await readThrough(source);
          if (code === 'E_CORRUPT' || code === 'E_REFUSED') this.renew(index);
          this.transfers.delete(to);
          onTransferTold(to, source.info, messageOf(thrown));
          onTransferEnded(to, false);
        },
      );
  }

  /** Who came back after it was removed may know more than the snapshot, and yet not what it needs next: only a newer one helps. */
  private renew(refusedIndex: number): void {
    const { store, logger } = this.options;
    if (store.flushedApplied <= refusedIndex) return;
    store.snapshots
      .create()
      .catch((thrown: unknown) => logger.error('the snapshot failed', { reason: messageOf(thrown) }));
  }

  /** Room for a snapshot that a peer offers, where it is of use here. */
  receive(message: Message): Promise<SnapshotSink> {
    const metadata = message.snapshot?.metadata;
    const { term, commit } = this.options.position();
    if (metadata !== undefined && message.term >= term && metadata.index <= commit) this.options.onKnown(message);
    if (metadata?.confState === undefined || message.term < term || metadata.index <= commit) {
      return Promise.reject(
        new RaftctlError(
          'E_REFUSED',
          `a snapshot of index ${metadata?.index ?? 0} is of no use here: committed up to ${commit}`,
        ),
      );
    }
    try {
      this.requireRoom();
    } catch (thrown) {
      return Promise.reject(thrown);
    }
    this.options.logger.info('receiving a snapshot', { from: message.from, index: metadata.index });
    return this.options.store.snapshots.receive(metadata).then((sink) => this.guarded(sink));
  }

  /** A file half written would fill the disk for the log beside it. */
  private requireRoom(): void {
    this.options.requireRoom(this.options.store.snapshots.stateBytes);
  }

  /** The turn is over that took in what was received: what was staged is installed, or was not wanted, or waits for the disk. */
  onTurnEnded(): void {
    this.staged &&= this.options.isInstalling();
  }

  /** Loading another one would pull the staged one from under the core, which may be about to install it. */
  private guarded(sink: SnapshotSink): SnapshotSink {
    return {
      write: async (chunk) => {
        if (this.staged)
          throw new RaftctlError('E_OVERLOADED', 'another snapshot is being installed', { retryable: true });
        // It is loaded into the database while it comes, and a full disk would end the node.
        this.options.requireRoom(chunk.length);
        await sink.write(chunk);
      },
      abort: () => sink.abort(),
      finish: async () => {
        await sink.finish();
        this.staged = true;
      },
    };
  }
}

/** A peer has found it damaged. Where that did not happen on its way the store finds it as well, puts it aside, and the next one asked for is another. */
async function readThrough(source: SnapshotSource): Promise<void> {
  try {
    for await (const _ of source.chunks());
  } catch {
    // The store has told of it.
  }
}

function nothingToTake(): RaftctlError {
  return new RaftctlError(
    'E_NOT_BOOTSTRAPPED',
    'this node belongs to no cluster yet: there is nothing to take a snapshot of',
  );
}

/**
 * The snapshots of a node, with what they need of its core.
 * @param onKnown takes the message of a snapshot that is offered in vain to the core
 * @param onTransferTold told of each transfer that was begun and has ended, and why it failed if it did
 */
export function nodeSnapshots(
  context: NodeContext,
  onKnown: (message: Message) => void,
  onTransferTold: (to: number, snapshot: SnapshotInfo, failure: string | undefined) => void,
): Snapshots {
  const { config, store, transport, clock, logger, metrics } = context.options;
  return new Snapshots({
    ...{ config, store, transport, clock, logger, metrics, onKnown, onTransferTold },
    onTransferEnded: (to, delivered) => {
      context.core.reportSnapshot(to, delivered ? 'finish' : 'failure');
      context.wake();
    },
    requireRoom: (bytes) => context.space.requireRoomFor(bytes),
    lowestActiveMatch: () => lowestActiveMatch(context),
    isInstalling: () => context.core.raft.raftLog.unstable.snapshot !== undefined,
    position: () => ({ term: context.core.raft.term, commit: context.core.raft.raftLog.committed }),
  });
}

/** What reachable peers have at least, so that a compaction does not cut off who is only a moment behind. */
function lowestActiveMatch(context: NodeContext): number | undefined {
  if (!context.isLeader) return undefined;
  const connected = context.connectedIds();
  const matches = [...context.core.raft.tracker.progress].flatMap(([id, progress]) =>
    connected.has(id) && progress.state === 'replicate' ? [progress.matched] : [],
  );
  return matches.length === 0 ? undefined : Math.min(...matches);
}
