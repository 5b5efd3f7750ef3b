import { RaftctlError } from '../../base/errors.js';
import { formatBytes, nodeList } from '../../base/words.js';
import { EntryType, type Message, MessageType } from '../../gen/raft/v1/raft.js';
import type { SpaceStatus } from '../../gen/raftctl/v1/cluster.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import { CommandKind } from '../../gen/raftctl/v1/proposal.js';
import type { Proposal } from '../api.js';
import type { NodeConfig, NodeOptions } from '../options.js';

/** Hysteresis: the level improves only when the free space exceeds its bound by this share. */
const leavingShare = 1 / 8;
/** No entry from a leader may use this share of the append reserve. */
const untouchedShare = 1 / 4;

const freeSpaceHint = 'free some disk space, and writes resume automatically; for details: raftctl status';

const logMessages: Record<SpaceLevel, string> = {
  [SpaceLevel.UNSPECIFIED]: '',
  [SpaceLevel.AMPLE]: 'the disk has enough space again',
  [SpaceLevel.LOW]: 'the disk is low on space: the node refuses proposals',
  [SpaceLevel.FULL]: 'the disk is almost full: the node stops acknowledging entries',
};

type Reserves = Pick<NodeConfig, 'spaceReserveBytes' | 'appendReserveBytes'>;

/** The only place that decides whether a disk is low or full. Peers and clients use the level that the node reports. */
export function spaceLevel(freeBytes: number, before: SpaceLevel, reserves: Reserves): SpaceLevel {
  const isBelow = (bound: number, level: SpaceLevel) =>
    freeBytes < (before >= level ? Math.ceil(bound * (1 + leavingShare)) : bound);
  if (isBelow(reserves.appendReserveBytes, SpaceLevel.FULL)) return SpaceLevel.FULL;
  return isBelow(reserves.spaceReserveBytes, SpaceLevel.LOW) ? SpaceLevel.LOW : SpaceLevel.AMPLE;
}

/**
 * Tracks the level of this node's disk, and refuses writes that would use its reserves. Votes and reads work at any
 * level. Unknown free space counts as enough: a failed write then stops the node.
 */
export class SpaceWatch {
  level = SpaceLevel.AMPLE;
  private freeBytes: number | undefined;
  private sinceMs: number | undefined;

  constructor(private readonly options: NodeOptions) {
    this.refresh();
  }

  /** Below `spaceReserveBytes`: the node refuses client proposals and declines leadership. */
  get isLow(): boolean {
    return this.level !== SpaceLevel.AMPLE;
  }

  /** Below `appendReserveBytes`: the node also stops accepting entries; see `fit`. */
  get isFull(): boolean {
    return this.level === SpaceLevel.FULL;
  }

  /** Whether the disk could take this many more bytes without becoming low. */
  canSpare(bytes: number): boolean {
    const { freeBytes = Number.POSITIVE_INFINITY, level, options } = this;
    return spaceLevel(freeBytes - bytes, level, options.config) === SpaceLevel.AMPLE;
  }

  /** Reads the free space, and returns whether the level changed. */
  refresh(): boolean {
    const { store, config, wallClock, logger } = this.options;
    const before = this.level;
    this.freeBytes = store.freeBytes();
    if (this.freeBytes !== undefined) this.level = spaceLevel(this.freeBytes, before, config);
    if (this.level === before) return false;
    const facts = { freeBytes: this.freeBytes, reserveBytes: this.reserveBytes };
    logger[this.level > before ? 'warn' : 'info'](logMessages[this.level], facts);
    this.sinceMs = wallClock();
    return true;
  }

  /** E_NO_SPACE if a proposal does not fit. @param fullPeers peers with full disks that a quorum needs */
  refusalOf(proposal: Proposal, fullPeers: readonly number[]): RaftctlError | undefined {
    const fits = !this.isLow || (!this.isFull && this.isRemedy(proposal));
    if (fits && fullPeers.length === 0) return undefined;
    const { id, store } = this.options;
    if (fits) return noSpace(`no majority has space for writes: the disk is full on ${nodeList(fullPeers)}`);
    const reserve = formatBytes(this.reserveBytes);
    const free = `${formatBytes(this.freeBytes ?? 0)} free, and needs an eighth more than its reserve of ${reserve}`;
    const facts = [`data directory: ${store.status().dataDir}`];
    return noSpace(`the disk of node ${id} has ${free}: it refuses writes`, facts);
  }

  /**
   * The part of a peer's message that this node accepts. A full disk takes only the append with a new leader's empty
   * entry, up to that entry. Until it is committed, the leader serves no reads and renews no leases (Thesis §6.4).
   */
  fit(message: Message): Message | undefined {
    if (!this.isFull || message.msgType !== MessageType.APPEND || message.entries.length === 0) return message;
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
    const refusal = this.refusalOf({ kind: CommandKind.CONTROL, payload: new Uint8Array() }, fullPeers);
    if (refusal !== undefined) throw refusal;
  }

  /** @throws RaftctlError E_NO_SPACE if a snapshot of this size would use the reserve for entries */
  requireForSnapshot(bytes: number): void {
    const { id, config, store } = this.options;
    // The figure of the last tick is too old: a transfer can use the whole reserve within a second.
    const freeBytes = store.freeBytes();
    if (freeBytes === undefined || freeBytes - bytes >= config.appendReserveBytes) return;
    const free = `${formatBytes(freeBytes)} free, its reserve of ${formatBytes(config.appendReserveBytes)} included`;
    throw noSpace(`node ${id} has no space for a snapshot of about ${formatBytes(bytes)}: its disk has ${free}`);
  }

  report(): SpaceStatus {
    const { spaceReserveBytes: reserveBytes, appendReserveBytes } = this.options.config;
    return { level: this.level, freeBytes: this.freeBytes, reserveBytes, appendReserveBytes, sinceMs: this.sinceMs };
  }

  /** Control commands and deletions may end the shortage, so they may use the first reserve. */
  private isRemedy({ kind, payload }: Proposal): boolean {
    if (kind !== CommandKind.MACHINE) return kind === CommandKind.CONTROL;
    return this.options.stateMachine.freesSpace?.(payload) ?? false;
  }

  private get reserveBytes(): number {
    return this.isFull ? this.options.config.appendReserveBytes : this.options.config.spaceReserveBytes;
  }
}

function noSpace(message: string, facts: string[] = []): RaftctlError {
  return new RaftctlError('E_NO_SPACE', message, { retryable: true, facts, hint: freeSpaceHint });
}
