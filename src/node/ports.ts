import type { LostEntries } from '../base/peer-facts.js';
import type { ConfState, Entry, HardState, Message, SnapshotMetadata } from '../gen/raft/v1/raft.js';
import type { BootstrapSpec, SnapshotInfo, StorageStatus } from '../gen/raftctl/v1/cluster.js';
import type { Member, NodeAbilities, PeerMembers, SpaceLevel } from '../gen/raftctl/v1/member.js';
import type { EntryId } from '../raft/raft-log.js';
import type { Storage } from '../raft/storage.js';

/**
 * The doors of the node. Time, disk, network and the state machine come in through these; whoever implements them knows nothing of
 * each other. `src/daemon` puts the real ones in, the simulator its own.
 *
 * Who owns a buffer: a `Uint8Array` that is handed through a port belongs to the receiver from then on; nobody writes into it again.
 */

/** Where ticks come from. */
export interface Ticker {
  /**
   * Calls `onTick` once a tick until `stop`. A tick may come late by any time; what follows on a late one may come early, by two ticks at
   * most: leases rely on that.
   */
  start(onTick: () => void): void;
  stop(): void;
}

/** Milliseconds that never go back, for ages and deadlines; never for Raft's own time. */
export type MonotonicClock = () => number;

// --- state --------------------------------------------------------------------------------------------------------------------

/** One record of a keyspace. */
export interface StateRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Which records: keys in [start, end), ascending by bytes, or descending from the end. */
export interface StateRange {
  readonly start: Uint8Array;
  /** Exclusive; left out, to the end of the keyspace. */
  readonly end?: Uint8Array;
  readonly limit?: number;
  readonly reverse?: boolean;
}

/** Read access to a keyspace. Keys are 1 to 1900 bytes. */
export interface StateView {
  get(key: Uint8Array): Uint8Array | undefined;
  range(range: StateRange): Iterable<StateRecord>;
}

/** Read and write access within the apply of one entry; reads see what was written before, flushed or not. */
export interface StateTxn extends StateView {
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
}

/** A committed command, as the state machine sees it. */
export interface AppliedCommand {
  /** Of its entry. Commands that were proposed together may share one. */
  readonly index: number;
  readonly term: number;
  /**
   * Number of this command, if it writes: they are counted in one sequence for the whole store, and none is given twice, not after a restore either. A
   * machine that gives it to what it writes has versions by which clients can tell states apart, and fencing tokens.
   */
  readonly revision: number;
  /** Bytes in the machine's own form, or raw: whatever somebody proposed. */
  readonly kind: 'machine' | 'raw';
  readonly payload: Uint8Array;
  /**
   * Bytes that the result should have at most, about; never less than 1 KiB. Where many commands share an entry, each may ask for the same large value: what
   * does not fit is left out, and the result says so.
   */
  readonly resultBytesMax: number;
}

/**
 * What the cluster agrees on. Deterministic: no clock, no chance, no I/O; all that it keeps is in the keyspace it is given.
 * Because the node owns the keyspace, snapshots, restore and hashes need no code here.
 */
export interface StateMachine {
  /** Same on all nodes of a cluster; a node with another one is refused. */
  readonly name: string;
  /**
   * Applies one command and returns its result. Throwing stops this node: every replica must do the same. A command that merely is
   * not applicable, or makes no sense, is a result.
   */
  apply(txn: StateTxn, command: AppliedCommand): Uint8Array;
  /**
   * A result of more than 1 KiB in a short form, as sessions remember it: they keep many, on every node. It says what it leaves out. A machine
   * without this has its results kept whole.
   */
  shorten?(result: Uint8Array): Uint8Array;
  /** Answers a query from applied state. Throws `RaftctlError` E_USAGE for a query it does not understand. */
  read(view: StateView, query: Uint8Array): Uint8Array;
  /** A command in a few words, for `log list`. */
  describe(kind: 'machine' | 'raw', payload: Uint8Array): string;
}

// --- storage ------------------------------------------------------------------------------------------------------------------

/** Who this data directory belongs to; kept beside the database and flushed with its folder. */
export interface NodeIdentity {
  readonly nodeId: number;
  /** Empty until the node is bootstrapped or joins. */
  readonly clusterId: string;
  readonly incarnation: number;
  readonly stateMachine: string;
  /** Random id of the data directory, 32 hex digits: a node that has lost its disk comes with another one. */
  readonly instance: string;
  /**
   * Incarnation to which the cluster was recovered without this node; absent where it was not, as far as this node has heard. Such a node
   * takes part in nothing any more.
   */
  readonly supersededBy?: number | undefined;
  /** Later incarnations that are only copies of the cluster: this node had a leader when it heard of them. */
  readonly copies?: readonly number[] | undefined;
  /** Entries that this node has lost; absent if it has found none. Such a node takes part in nothing any more. */
  readonly lost?: LostEntries | undefined;
}

/** Switches of this one node that an operator sets while it runs. */
export interface NodeSwitches {
  /** It is about to be taken out of service. */
  readonly drained: boolean;
  readonly electionsPaused: boolean;
}

/** What an operator has set for this one node; kept in its data directory, beside the database. */
export interface NodeSettings extends NodeSwitches {
  /** The address that the node went by when the members last knew it; undefined before its first start. */
  readonly address?: string | undefined;
}

/** Where apply stands; written in one transaction with the state that it describes. */
export interface AppliedMark {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  /** Index of the last configuration change. */
  readonly configIndex: number;
}

/** What one turn of the node's loop wants on disk, all of it at once. */
export interface TurnWrites {
  readonly hardState?: HardState | undefined;
  /** A staged snapshot that replaces the log and the state machine's keyspace. Comes before `entries`. */
  readonly snapshot?: SnapshotMetadata | undefined;
  /** Contiguous; whatever the log holds from the first one's index on is cut off before. */
  readonly entries: readonly Entry[];
  /**
   * Where apply stands after this turn, with the writes of `beginApply()`'s transaction since the last turn. They need no flush of their own, as
   * they follow from the log: after a crash `applied` may be an earlier one, and the log has all that is behind it.
   */
  readonly applied?: AppliedMark | undefined;
}

/** A snapshot file being received. */
export interface SnapshotSink {
  /** Next bytes of the file. */
  write(chunk: Uint8Array): Promise<void>;
  /** All bytes are there: verifies the file and loads it beside the live data. After this a turn may install it. */
  finish(): Promise<void>;
  /** Gives up: what was loaded is never installed. */
  abort(): Promise<void>;
}

/** A snapshot file being read, for one peer or one client. */
export interface SnapshotSource {
  readonly info: SnapshotInfo;
  /**
   * The file, in chunks of at most 256 KiB.
   * @param reader 'passing' who keeps no chunk, each of which may be overwritten once the next one is asked for, and verifies the file by itself. For any
   * other one the store does, and puts a damaged file aside.
   */
  chunks(reader?: 'passing'): AsyncIterable<Uint8Array>;
}

/** Snapshot files of this node. */
export interface SnapshotStore {
  /** Complete ones, newest first. */
  list(): readonly SnapshotInfo[];
  /** Bytes of the state: about how large its next snapshot will be. */
  readonly stateBytes: number;
  /** Writes the flushed state to a file; two at once are one. Resolves when it is flushed. */
  create(): Promise<SnapshotInfo>;
  /** Has `check` asked before each one that is taken, whoever needs it: what it throws is why none is. Until then nothing is asked. */
  guard(check: () => void): void;
  /** The newest of at least `index`. */
  open(index: number): SnapshotSource | undefined;
  /** Room for a snapshot that a peer sends; one at a time, a newer one aborts the one before. */
  receive(metadata: SnapshotMetadata): Promise<SnapshotSink>;
}

/** The state as it was at one moment, whatever is applied since. The disk cannot reuse the room of what is held: it is let go of soon. */
export interface HeldState {
  /** The node's whole keyspace. @throws RaftctlError E_STOPPED once it is released, or the store closed */
  readonly view: StateView;
  release(): void;
}

/**
 * The disk of a node: its log, hard state, applied state and snapshots. What `write` is given is visible to the reads of `Storage`
 * at once and durable when its promise resolves. A rejected write means that the disk cannot be trusted any more: the node stops.
 */
export interface LogStore extends Storage {
  readonly identity: NodeIdentity;
  readonly snapshots: SnapshotStore;
  readonly settings: NodeSettings;
  /**
   * Calls `tell` once, when a write or flush has failed or damage was found, wherever that happened. The node cannot go on then. A full disk fails a snapshot, or a
   * change of the settings, for its caller alone.
   */
  onFailure(tell: (reason: Error) => void): void;
  /** Flushed when it resolves; `settings` shows them from then on. One at a time. */
  saveSettings(settings: NodeSettings): Promise<void>;
  /** What the cluster was bootstrapped with; undefined before. */
  readonly bootstrapSpec: BootstrapSpec | undefined;
  /** Where apply stands, including turns that are not flushed yet. Index 0 on a node without a cluster. */
  readonly applied: AppliedMark;
  /** Index up to which the state is there again after a crash: in the database, or behind it in the log. */
  readonly flushedApplied: number;
  /**
   * Writes identity, bootstrap specification, first configuration (as a compacted log of index 1, term 1) and members, all flushed. Changes
   * nothing where the node was bootstrapped as one of this cluster before; that it was with just this is for the caller to see.
   */
  bootstrap(spec: BootstrapSpec, state: readonly StateRecord[]): Promise<void>;
  /** A fresh node becomes one of this cluster, in the incarnation that it is in, by default the first; flushed when it resolves. */
  adopt(clusterId: string, stateMachine: string, incarnation?: number): Promise<void>;
  /** Writes into the identity what the node has found out of later incarnations, and of its own loss; flushed when it resolves. Left out: not remembered. */
  noteFindings?(found: Pick<NodeIdentity, 'supersededBy' | 'copies' | 'lost'>): Promise<void>;
  /** The node listens at this address: whoever finds its directory in use can ask it there. */
  serve?(address: string): void;
  /** Queues a turn's writes. Called within one turn of the event loop with its `beginApply` writes. */
  write(turn: TurnWrites): Promise<void>;
  /** The keyspace for apply: reads see the writes of this turn and of those not flushed. Writes go out with the next `write`. */
  beginApply(): StateTxn;
  /** The keyspace as apply has left it so far, flushed or not: what is committed stays so whatever becomes of this disk. */
  view(): StateView;
  /** The same, as it is now, for long. */
  hold(): HeldState;
  /** Compacts the log up to and including `index`, which must be applied; space is given back in bounded pieces, in the background. */
  compact(index: number): Promise<void>;
  /** Bytes of the entries in the log, about. */
  readonly logBytes: number;
  status(): StorageStatus;
  /**
   * Bytes that are free for what the node writes, as of the last look and without what was written since; undefined where nobody knows. Asking
   * has the next look taken, in the background.
   */
  freeBytes(): number | undefined;
  /** Resolves when the state is on the disk as it is applied now, and need not be had from the log again. @throws RaftctlError E_DISK, E_STOPPED */
  settled(): Promise<void>;
  /** Flushes what is queued and closes. */
  close(): Promise<void>;
}

// --- transport ----------------------------------------------------------------------------------------------------------------

/** How the connection to a peer stands. */
export interface LinkStatus {
  readonly id: number;
  readonly address: string;
  readonly connected: boolean;
  /** Milliseconds since a frame last came from it; undefined where none ever did. */
  readonly lastSeenMs: number | undefined;
  readonly rttMs: number | undefined;
  /** Why it is not connected; empty otherwise. */
  readonly error: string;
  /** Whether no attempt to reach it has ended since this node was started. */
  readonly isUntried?: boolean | undefined;
  /** Data directory and version of the peer, as it said when it connected; undefined where it is not connected, or did not say. */
  readonly instance?: string | undefined;
  readonly version?: string | undefined;
  /** What it understands, and the names of its certificate, as it last said, connected or not; undefined where it never was. */
  readonly abilities?: NodeAbilities | undefined;
  /** By how many milliseconds its wall clock is ahead of this node's, give or take half a round trip; undefined where it is not known. */
  readonly clockOffsetMs?: number | undefined;
  /** Whether it has said that it does not want to lead; undefined where it has said nothing. */
  readonly declinesLeadership?: boolean | undefined;
  /** Whether its disk has room, as it last said; undefined where it has said nothing. */
  readonly space?: SpaceLevel | undefined;
  /** The address that it goes by, if that is another one than `address`. */
  readonly saysAddress?: string | undefined;
  /** Whether it was started at that address, and at another one before. */
  readonly hasMoved?: boolean | undefined;
}

/** What a transport tells the node. */
export interface TransportEvents {
  /** Messages from a peer whose hello was accepted, in the order it sent them. */
  onMessages(messages: readonly Message[]): void;
  /** What was sent to this peer may not have arrived. */
  onUnreachable(id: number): void;
  /**
   * A peer sends a snapshot; the sink takes its file. `finish` of the sink is followed by `onSnapshotReceived`.
   * Rejects where it is not wanted.
   */
  onSnapshotOffered(message: Message): Promise<SnapshotSink>;
  /** The file is staged: the message may be stepped. */
  onSnapshotReceived(message: Message): void;
  /** A fresh node has the whole snapshot of a cluster, and belongs to it from now on. Rejects to refuse that. */
  onAdopt(clusterId: string, stateMachine: string, incarnation: number): Promise<void>;
  /** A member says that the cluster is of a later incarnation than this node. */
  onSuperseded?(by: number, incarnation: number, seen: PeerSighting): void;
  /** A member's hello shows that this node has lost entries. */
  onLost?(lost: LostEntries): void;
  /** A member whose hello was accepted has this entry, and it is committed. */
  onCommitted?(entry: EntryId): void;
  /** A peer whose hello was accepted tells who the members are. */
  onMembers?(from: number, told: PeerMembers): void;
}

/** The address at which a peer was met. */
export interface PeerSighting {
  /** The address that was dialled, or if the peer dialled, the one that it goes by. */
  readonly address: string;
  /** Whether this node dialled the address. */
  readonly isDialled: boolean;
}

/** Who a node is to its peers, as of now. */
export interface PeerIdentity {
  readonly nodeId: number;
  /** Empty on a fresh node. */
  readonly clusterId: string;
  readonly incarnation: number;
  readonly address: string;
  readonly version: string;
  readonly stateMachine: string;
  /** Random id of this node's data directory. */
  readonly instance: string;
  /** Data directory of `id` as the members have it; undefined if it is not a member, or that is not known yet. */
  instanceOf(id: number): string | undefined;
  /** Milliseconds since 1970-01-01 UTC. */
  readonly wallClockMs: number;
  readonly abilities: NodeAbilities;
  /** Whether this node's configuration has `id` as a voter. */
  isVoter(id: number): boolean;
  /** Index of the last applied change of the configuration; 0 on a fresh node. */
  readonly configIndex: number;
  /** Whether `id` is a member, by this node's records or by what members tell. A node without a configuration cannot tell, and hears everyone. */
  isKnown(id: number): boolean;
  /** Members of the applied configuration, for peers that lag behind. */
  readonly members: PeerMembers;
  /** Whether this node does not want to lead for now; peers are told now and then, and at once by `Transport.announceIntent`. */
  readonly declinesLeadership: boolean;
  /** Whether this node's disk has room; told in the same way. */
  readonly space: SpaceLevel;
  /** Newest committed entry on this node's disk; undefined on a fresh node. Peers remember it, and tell this node when it comes back. */
  readonly committed?: EntryId | undefined;
  /** Entries that this node has lost; undefined: none. @param remembered `committed` as a peer remembers it, which may show a loss */
  lost?(remembered: EntryId | undefined): LostEntries | undefined;
  /** Whether this node was started at another address than before, and the members do not have it yet; told now and then. */
  readonly hasMoved?: boolean;
}

/** The network between nodes. Sending never blocks and may lose: Raft sends again. */
export interface Transport {
  /** Starts taking and making connections for this node. */
  start(identity: PeerIdentity, events: TransportEvents): void;
  /** Whom to talk to, and where; connections to others end. Called again at each change of the members. */
  setPeers(members: readonly Member[]): void;
  /** Queues messages, each to its `to`; drops what does not fit (and says so by `onUnreachable`). */
  send(messages: readonly Message[]): void;
  /** Streams a snapshot file to `message.to`. Resolves when the peer has verified and staged it. */
  sendSnapshot(message: Message, source: SnapshotSource, onSent: (bytes: number) => void): Promise<void>;
  links(): readonly LinkStatus[];
  /** Tells the peers at once whether this node wants to lead, and has room: that has changed. */
  announceIntent(): void;
  close(): Promise<void>;
}

// --- measuring ----------------------------------------------------------------------------------------------------------------

/** What the node counts. The daemon gives these to Prometheus; elsewhere they go nowhere. */
export interface Metrics {
  /** Proposals that came together were taken and are applied; milliseconds from door to answer. */
  proposalApplied(elapsedMs: number, count: number): void;
  /** A call was refused with this error code. */
  refused(code: string): void;
  /** A turn's writes are flushed. */
  flushed(elapsedMs: number, entries: number, bytes: number): void;
  entriesApplied(count: number): void;
  messagesReceived(count: number): void;
  messagesSent(count: number): void;
  leaderChanged(): void;
  snapshotCreated(elapsedMs: number, bytes: number): void;
  snapshotSent(bytes: number): void;
  snapshotInstalled(): void;
}
