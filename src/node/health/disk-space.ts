import { RaftctlError } from '../../base/errors.js';
import { formatBytes, nodeList } from '../../base/words.js';
import { EntryType, type Message, MessageType } from '../../gen/raft/v1/raft.js';
import type { SpaceStatus } from '../../gen/raftctl/v1/cluster.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import { CommandKind } from '../../gen/raftctl/v1/proposal.js';
import type { SpaceNeed } from '../../gen/raftctl/v1/transport.js';
import type { Proposal } from '../api.js';
import type { NodeConfig, NodeOptions } from '../options.js';
import type { FreePages } from '../ports.js';
import type { QuorumWatch } from './quorum.js';

/** Hysteresis: the level improves when the free space exceeds its bound by this share, or for this long. */
const leavingShare = 1 / 8;
const leavingMs = 5000;

// Shares of the append reserve that must be free in the file system. Free pages are of no use to the journal, and the
// database may pass them over.
const realShareForWrites = 5 / 8;
const realShareForEntries = 1 / 2;
/** No entry may use this share. */
const untouchedShare = 1 / 4;

/** A disk is short below this multiple of the space reserve, so that space is freed before writes stop. */
const shortFactor = 5 / 4;
/** Below this multiple of the append reserve, a follower should get only deletions. */
const nearlyFullFactor = 3 / 2;
/** An entry is written to the journal, to the log, and to the state. */
const copiesOfEntry = 3;

/** A history is compacted early if it is this share of the missing space. Its pages can be a few times larger than its values. */
const historyShareMin = 1 / 4;
/** A smaller history is compacted early only if writes have stopped. */
const historyBytesFloor = 1024 * 1024;

const freeSpaceHint =
  'delete data or free some disk space, and writes resume automatically; for details: raftctl doctor';

const logMessages: Record<SpaceLevel, string> = {
  [SpaceLevel.UNSPECIFIED]: '',
  [SpaceLevel.AMPLE]: 'the disk has enough space again',
  [SpaceLevel.LOW]: 'the disk is low on space: the node refuses proposals',
  [SpaceLevel.FULL]: 'the disk is almost full: the node stops acknowledging entries',
};

type PeerDisks = Pick<QuorumWatch, 'blockingFullDisks' | 'blockingNearlyFullDisks'>;
type Reserves = Pick<NodeConfig, 'spaceReserveBytes' | 'appendReserveBytes'>;

/**
 * The only place that decides whether a disk is low or full. Peers and clients use the level that the node reports.
 * @param freeBytes free in the file system
 * @param reusableBytes free pages of the database
 */
export function spaceLevel(freeBytes: number, before: SpaceLevel, reserves: Reserves, reusableBytes = 0): SpaceLevel {
  const { spaceReserveBytes, appendReserveBytes } = reserves;
  const isBelow = (level: SpaceLevel, bound: number, realShare: number) => {
    const factor = before >= level ? 1 + leavingShare : 1;
    return freeBytes + reusableBytes < bound * factor || freeBytes < appendReserveBytes * realShare * factor;
  };
  if (isBelow(SpaceLevel.FULL, appendReserveBytes, realShareForEntries)) return SpaceLevel.FULL;
  return isBelow(SpaceLevel.LOW, spaceReserveBytes, realShareForWrites) ? SpaceLevel.LOW : SpaceLevel.AMPLE;
}

/**
 * The smallest history to compact early for a bound on the free space.
 * @param missingBytes the distance to that bound. If it is negative, a history is compacted before it uses up the rest.
 */
export function historyBytesMin(missingBytes: number): number {
  return missingBytes > 0 ? Math.ceil(missingBytes * historyShareMin) : Math.max(-missingBytes, historyBytesFloor);
}

/**
 * Tracks the level of this node's disk, and refuses writes that would use its reserves. Votes and reads work at any
 * level. Unknown free space counts as enough: a failed write then stops the node.
 */
export class SpaceWatch {
  level = SpaceLevel.AMPLE;
  /** Undefined while the disk is not short. */
  need: SpaceNeed | undefined;
  private freeBytes: number | undefined;
  private pages: FreePages = { reusableBytes: 0, pinnedBytes: 0 };
  /** Bytes of the entries that were accepted since the last `refresh`. */
  private acceptedBytes = 0;
  /** Since when only the hysteresis has kept the level, on the monotonic clock. */
  private betterSinceMs: number | undefined;
  private sinceMs: number | undefined;

  constructor(private readonly options: NodeOptions) {
    this.refresh();
  }

  /** Near or below `spaceReserveBytes`: the node gives up its log and its snapshot files early. */
  get isShort(): boolean {
    return this.need !== undefined;
  }

  /** Whether a held state has taken more space than is left for writes, and its end would leave enough. */
  get isPressedByHold(): boolean {
    const { freeBytes = Number.POSITIVE_INFINITY, options, pages } = this;
    const isAmple = (bytes: number) =>
      spaceLevel(freeBytes, SpaceLevel.AMPLE, options.config, pages.reusableBytes + bytes) === SpaceLevel.AMPLE;
    return this.isShort && isAmple(pages.pinnedBytes) && !isAmple(-pages.pinnedBytes);
  }

  /** Below `spaceReserveBytes`: the node refuses client proposals and declines leadership. */
  get isLow(): boolean {
    return this.level !== SpaceLevel.AMPLE;
  }

  /** Below `appendReserveBytes`: the node also stops accepting entries; see `fit`. */
  get isFull(): boolean {
    return this.level === SpaceLevel.FULL;
  }

  /** The smallest history to compact early for this node's own writes. */
  get historyBytesMin(): number {
    const { spaceReserveBytes } = this.options.config;
    const early = historyBytesMin(this.missingTo(spaceReserveBytes * shortFactor));
    return Math.min(Math.max(early, historyBytesFloor), historyBytesMin(this.missingTo(spaceReserveBytes)));
  }

  /** Whether the disk could take this many more bytes without becoming low. */
  canSpare(bytes: number): boolean {
    return this.levelWith(-bytes) === SpaceLevel.AMPLE;
  }

  /** Reads the free space, and returns whether peers should hear of it at once. */
  refresh(): boolean {
    const { store, wallClock, logger } = this.options;
    const before = this.level;
    this.freeBytes = store.freeBytes();
    this.pages = store.freePages;
    this.acceptedBytes = 0;
    if (this.freeBytes === undefined) return false;
    this.level = this.nextLevel(this.freeBytes);
    const needBefore = this.need;
    this.need = this.needAt(this.freeBytes);
    if (this.level === before) return JSON.stringify(this.need) !== JSON.stringify(needBefore);
    const facts = { freeBytes: this.freeBytes, ...this.pages, reserveBytes: this.reserveBytes };
    logger[this.level > before ? 'warn' : 'info'](logMessages[this.level], facts);
    this.sinceMs = wallClock();
    return true;
  }

  /** E_NO_SPACE if a proposal does not fit, E_OVERLOADED if it might not. Otherwise it counts as accepted. */
  refusalOf(proposal: Proposal, quorum?: PeerDisks): RaftctlError | undefined {
    const isTight = this.isLow || (quorum?.blockingNearlyFullDisks.length ?? 0) > 0;
    const isRemedy = isTight && this.isRemedy(proposal);
    if (this.isLow && !isRemedy) return this.ownRefusal();
    const peers = (isRemedy ? quorum?.blockingFullDisks : quorum?.blockingNearlyFullDisks) ?? [];
    if (peers.length > 0) return noSpace(`no majority has space for writes: the disk is full on ${nodeList(peers)}`);
    if (this.accept(proposal.payload.length)) return undefined;
    const message = `the disk of node ${this.options.id} has too little space for this many writes at once`;
    return new RaftctlError('E_OVERLOADED', message, { retryable: true });
  }

  /**
   * The part of a peer's message that this node accepts. A full disk takes only the append with a new leader's empty
   * entry, up to that entry. Until it is committed, the leader serves no reads and renews no leases (Thesis §6.4).
   */
  fit(message: Message): Message | undefined {
    if (message.msgType !== MessageType.APPEND || message.entries.length === 0) return message;
    if (!this.isFull) {
      // The leader may send a whole window at once, which must not carry this node far into its reserve.
      if (this.levelWith(-this.acceptedBytes * copiesOfEntry) === SpaceLevel.FULL) return undefined;
      return this.accept(message.entries.reduce((sum, { data }) => sum + data.length, 0)) ? message : undefined;
    }
    const at = message.entries.findIndex(
      ({ term, entryType, data }) => term === message.term && entryType === EntryType.NORMAL && data.length === 0,
    );
    if (at < 0) return undefined;
    const entries = message.entries.slice(0, at + 1);
    const leftBytes = entries.reduce((left, { data }) => left - data.length, this.freeBytes ?? 0);
    return leftBytes < this.options.config.appendReserveBytes * untouchedShare ? undefined : { ...message, entries };
  }

  /** @throws RaftctlError E_NO_SPACE if not even a control command fits */
  requireForControl(fullPeers: readonly number[]): void {
    const quorum = { blockingFullDisks: fullPeers, blockingNearlyFullDisks: fullPeers };
    const refusal = this.refusalOf({ kind: CommandKind.CONTROL, payload: new Uint8Array() }, quorum);
    if (refusal !== undefined) throw refusal;
  }

  /**
   * Whether a snapshot of this size leaves the reserve for entries.
   * @param isRelief it may use a part of that reserve, because it replaces a far larger state
   */
  fitsSnapshot(bytes: number, isRelief = false, freeBytes = this.freeBytes): boolean {
    const { config, store } = this.options;
    const leftBytes = (freeBytes ?? Number.POSITIVE_INFINITY) - bytes;
    if (isRelief) return leftBytes >= config.appendReserveBytes * realShareForEntries;
    return spaceLevel(leftBytes, SpaceLevel.AMPLE, config, store.freePages.reusableBytes) !== SpaceLevel.FULL;
  }

  /**
   * @param size of the snapshot in the message, if `bytes` is only a part of it
   * @throws RaftctlError E_NO_SPACE unless `fitsSnapshot`
   */
  requireForSnapshot(bytes: number, isRelief = false, size = formatBytes(bytes)): void {
    const { id, config, store } = this.options;
    // The figure of the last tick is too old: a transfer can use the whole reserve within a second.
    const freeBytes = store.freeBytes();
    if (freeBytes === undefined || this.fitsSnapshot(bytes, isRelief, freeBytes)) return;
    const free = `${formatBytes(freeBytes)} free, its reserve of ${formatBytes(config.appendReserveBytes)} included`;
    throw noSpace(`node ${id} has no space for a snapshot of about ${size}: its disk has ${free}`);
  }

  report(): SpaceStatus {
    const { level, freeBytes, sinceMs } = this;
    const { config, store, historyBytes } = this.options;
    const { spaceReserveBytes: reserveBytes, appendReserveBytes, historyMs } = config;
    const use = { ...this.pages, stateBytes: store.snapshots.stateBytes, historyBytes: historyBytes?.(), historyMs };
    const need = { nearlyFull: this.need?.isNearlyFull, snapshotBytesMax: this.need?.snapshotBytesMax };
    const isCurable = this.isLow && this.levelWith(Number.POSITIVE_INFINITY) === SpaceLevel.AMPLE;
    const excessBytes = isCurable ? Math.max(0, this.missingTo(reserveBytes)) : undefined;
    return { level, freeBytes, reserveBytes, appendReserveBytes, sinceMs, excessBytes, ...need, ...use };
  }

  /** By how much the state must shrink to reach a bound. The end of a hold frees its pages without that. */
  private missingTo(boundBytes: number): number {
    const { freeBytes = Number.POSITIVE_INFINITY, pages } = this;
    return Math.ceil(boundBytes) - freeBytes - pages.reusableBytes - pages.pinnedBytes;
  }

  private nextLevel(freeBytes: number): SpaceLevel {
    const { config, clock } = this.options;
    const level = this.levelWith(0);
    const plainLevel = spaceLevel(freeBytes, SpaceLevel.AMPLE, config, this.pages.reusableBytes);
    this.betterSinceMs = plainLevel < level ? (this.betterSinceMs ?? clock()) : undefined;
    return this.betterSinceMs !== undefined && clock() - this.betterSinceMs >= leavingMs ? plainLevel : level;
  }

  /** The level if the database had this many more bytes of free pages. */
  private levelWith(bytes: number): SpaceLevel {
    const { freeBytes = Number.POSITIVE_INFINITY, level, options, pages } = this;
    return spaceLevel(freeBytes, level, options.config, pages.reusableBytes + bytes);
  }

  private needAt(freeBytes: number): SpaceNeed | undefined {
    const { config, store } = this.options;
    const { spaceReserveBytes, appendReserveBytes } = config;
    const usableBytes = freeBytes + this.pages.reusableBytes;
    const shortBytes = spaceReserveBytes * shortFactor;
    if (usableBytes >= shortBytes && !this.isLow) return undefined;
    const nearlyFullBytes = appendReserveBytes * nearlyFullFactor;
    const journalBytes = appendReserveBytes * realShareForEntries;
    // A snapshot must leave enough for the node to take entries again, and replace a state that is clearly larger.
    const roomBytes = usableBytes - journalBytes * (1 + leavingShare);
    const reliefBytes = Math.floor(Math.min(roomBytes, store.snapshots.stateBytes - journalBytes));
    return {
      missingBytes: Math.max(0, this.missingTo(shortBytes)),
      historyBytesMin: Math.min(this.historyBytesMin, historyBytesMin(this.missingTo(nearlyFullBytes))),
      isNearlyFull: this.isLow && usableBytes < nearlyFullBytes,
      snapshotBytesMax: this.isFull && freeBytes > journalBytes ? Math.max(0, reliefBytes) : 0,
    };
  }

  /** The level is a tick old. Within a tick, a burst must not fill the disk even if no page is reused. */
  private accept(bytes: number): boolean {
    const { freeBytes = Number.POSITIVE_INFINITY, acceptedBytes, options } = this;
    const leftBytes = freeBytes - (acceptedBytes + bytes) * copiesOfEntry;
    if (acceptedBytes > 0 && leftBytes < options.config.appendReserveBytes * untouchedShare) return false;
    this.acceptedBytes += bytes;
    return true;
  }

  /** Control commands may use the first reserve. Deletions may end the shortage, so they may use half of the second. */
  private isRemedy({ kind, payload }: Proposal): boolean {
    if (kind !== CommandKind.MACHINE) return kind === CommandKind.CONTROL && !this.isFull;
    const { freeBytes = Number.POSITIVE_INFINITY, options } = this;
    if (freeBytes < options.config.appendReserveBytes * realShareForEntries) return false;
    return options.stateMachine.freesSpace?.(payload) ?? false;
  }

  private ownRefusal(): RaftctlError {
    const { id, store, config } = this.options;
    const freeBytes = this.freeBytes ?? 0;
    const isForJournal = this.levelWith(Number.POSITIVE_INFINITY) === this.level && this.pages.reusableBytes > 0;
    const [hasBytes, boundBytes] = isForJournal
      ? [freeBytes, config.appendReserveBytes * realShareForWrites]
      : [freeBytes + this.pages.reusableBytes, this.reserveBytes];
    const reserve = `its reserve of ${formatBytes(boundBytes)}${isForJournal ? ' for the journal' : ''}`;
    const free = `${formatBytes(hasBytes)} free, and needs more than ${reserve}`;
    const facts = [`data directory: ${store.status().dataDir}`];
    return noSpace(`the disk of node ${id} has ${free}: it refuses writes`, facts);
  }

  private get reserveBytes(): number {
    return this.isFull ? this.options.config.appendReserveBytes : this.options.config.spaceReserveBytes;
  }
}

function noSpace(message: string, facts: string[] = []): RaftctlError {
  return new RaftctlError('E_NO_SPACE', message, { retryable: true, facts, hint: freeSpaceHint });
}
