import type { RaftctlError } from '../base/errors.js';
import type { ConfState, Entry, HardState, Message, SnapshotMetadata } from '../gen/raft/v1/raft.js';
import type { BootstrapSpec, LostEntries, PeerLink, SnapshotInfo, StorageStatus } from '../gen/raftctl/v1/cluster.js';
import type { Member, NodeAbilities, PeerMembers, SpaceLevel } from '../gen/raftctl/v1/member.js';
import type { SnapshotFileHeader } from '../gen/raftctl/v1/storage.js';
import type { DeclineCause, EntryId, PeerAddress, PeerDistance, SpaceNeed } from '../gen/raftctl/v1/transport.js';
import type { Storage } from '../raft/storage.js';
import type { Bytes } from '../wire/index.js';

// The ports of the node: time, state machine, disk, network and metrics. `src/daemon` supplies the real ones, and the
// simulator its own. A `Uint8Array` passed through a port belongs to the receiver and is never modified again.

/** The source of ticks. */
export interface Ticker {
  /** A tick may be late by any time. Later ticks may then be early, by at most two ticks: leases rely on that. */
  start(onTick: () => void): void;
  stop(): void;
}

/** Milliseconds that never decrease, for ages and deadlines. Raft itself counts ticks. */
export type MonotonicClock = () => number;

/** One record of a keyspace. */
export interface StateRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Keys in [start, end), in byte order. */
export interface StateRange {
  readonly start: Uint8Array;
  /** Defaults to the end of the keyspace. */
  readonly end?: Uint8Array;
  readonly limit?: number;
  readonly reverse?: boolean;
}

/** Read access to a keyspace. A state machine's keys are 1 to 1,899 bytes. */
export interface StateView {
  /** Undefined if the key does not exist. */
  get(key: Uint8Array): Uint8Array | undefined;
  /** The records of a range, ordered by the bytes of their keys. */
  range(range: StateRange): Iterable<StateRecord>;
  /**
   * Counts the first keys of a range without reading their records. Where it stops differs from node to node, so a
   * command may use only the sum for a whole range.
   * @param effort the work is about that of counting this many keys; at least 1
   */
  count(range: Pick<StateRange, 'start' | 'end'>, effort: number): StateCount;
}

/** The number of keys in [start, next). Without `next`, in the whole range. */
export interface StateCount {
  readonly count: number;
  /** Greater than `start`. It need not exist. */
  readonly next?: Uint8Array | undefined;
}

/** Read and write access while entries are applied. Reads see all earlier writes, flushed or not. */
export interface StateTxn extends StateView {
  /** Creates or replaces a record. */
  put(key: Uint8Array, value: Bytes): void;
  /** Deletes a record if it exists. */
  delete(key: Uint8Array): void;
}

/** A committed command, as the state machine sees it. */
export interface AppliedCommand<Payload = Uint8Array> {
  /** Index of the entry. Commands that were proposed together may share one. */
  readonly index: number;
  readonly term: number;
  /** The command's own number. It rises and is never reused, even after a restore: usable as a fencing token. */
  readonly revision: number;
  /** The cluster's time at the append, in Unix milliseconds. Equal on all nodes; never decreases. */
  readonly timeMs: number;
  /** `machine`: the payload is in the machine's own format. `raw`: arbitrary bytes. */
  readonly kind: 'machine' | 'raw';
  readonly payload: Payload;
  /** Approximate limit for the result, at least 1 KiB. A result should omit what does not fit, and say so. */
  readonly resultBytesMax: number;
}

/** The work that is left for this turn of the loop, in records to read. Commands subtract what their size does not bound. */
export interface Slice {
  workLeft: number;
}

/** The additional arguments of a command that may pause. */
export interface Slicing {
  /** The applier refills it during each pause. */
  readonly slice: Slice;
  /** Whether the entry is of the kind that has the higher limits. */
  readonly isLarge: boolean;
  /** The value that the command yielded before the state was stored, if an earlier process has begun to write it. */
  readonly progress?: Uint8Array | undefined;
}

/**
 * A command that pauses when its slice is used up. It yields undefined if it has written nothing, and must do so before
 * any other pause. Later it yields its progress, from which another process can continue.
 */
export type Steps<Result> = Generator<Uint8Array | undefined, Result>;

/** Judges the commands that the leader appends in one turn, in their order. Its work is bounded. */
export interface SizeEstimate {
  /** The most keys that the commands so far may add, with those that were ahead at the start. */
  readonly puts: number;
  /** Whether a command may need the higher limits. */
  mayBeLarge(payload: Uint8Array): boolean;
}

/**
 * The replicated application, on bytes. It must be deterministic: no clock, randomness or I/O. It keeps all state in the given
 * keyspace, so it needs no code for snapshots, restores or hashes.
 */
export interface StateMachine {
  /** Must be the same on all nodes of a cluster. */
  readonly name: string;
  /** Whether the leader stamps commands with the time. If not, `timeMs` is 0, and only writes use up a revision. */
  readonly isStamped?: boolean;
  /** Why the leader must not append this command; undefined if it may. */
  problemOf?(kind: 'machine' | 'raw', payload: Uint8Array): string | undefined;
  /** Whether a command only removes data. The leader accepts such a command although its disk is low. */
  freesSpace?(payload: Uint8Array): boolean;
  /**
   * Whether a command may return a value of over `bytesMax`. It then gets its own entry, because a batch shares one limit.
   * @param view the applied state; undefined if a command before this one may still store such a value
   */
  mayReturnMuch?(payload: Uint8Array, view: StateView | undefined, bytesMax: number): boolean;
  /** Moves the revisions of the machine's own records on, if they are below this one. */
  jumpTo?(txn: StateTxn, revision: number): void;
  /** Begins an estimate from the applied state. @param putsAhead of the commands that are appended, but not applied */
  estimate?(view: StateView, putsAhead: number): SizeEstimate;
  /** Applies a command and returns its result. Report an invalid command in the result: throwing stops the node. */
  apply(txn: StateTxn, command: AppliedCommand): Uint8Array;
  /** Replaces `apply` if a command may take long. Neither the result nor the state may depend on the pauses. */
  applyInSlices?(txn: StateTxn, command: AppliedCommand, slicing: Slicing): Steps<Uint8Array>;
  /** Replaces `apply` for an entry of an older data format (src/offline/upgrade). */
  applyOld?(txn: StateTxn, command: AppliedCommand, oldFormat: number): Uint8Array;
  /** Shortens a result of over 1 KiB before a session stores it. The short form should say what it omits. */
  shorten?(result: Uint8Array): Uint8Array;
  /** Answers a query from applied state. Throws `RaftctlError` E_USAGE for a query it does not understand. */
  read(view: StateView, query: Uint8Array): Uint8Array;
  /** A command in a few words, for `log list`. */
  describe(kind: 'machine' | 'raw', payload: Uint8Array): string;
}

/** The owner of a data directory. */
export interface NodeIdentity {
  readonly nodeId: number;
  /** Empty until the node is bootstrapped or joins. */
  readonly clusterId: string;
  readonly incarnation: number;
  readonly stateMachine: string;
  /** Random id of the data directory, 32 hex digits. It reveals a node that has lost its disk. */
  readonly instance: string;
  /** Set if the cluster was recovered to this incarnation without this node. The node is then out of service. */
  readonly supersededBy?: number | undefined;
  /** Later incarnations that are only copies of the cluster: this node had a leader when it met them. */
  readonly copies?: readonly number[] | undefined;
  /** Set if the node has lost entries. The node is then out of service. */
  readonly lost?: LostEntries | undefined;
  /** Set if a recovery or a restore has made this directory. */
  readonly origin?: PlanOrigin | undefined;
}

/** The plan that a data directory starts from. */
export interface PlanOrigin {
  /** The checksum of the plan file. */
  readonly planId: string;
  /** The index at which the log of the plan starts. */
  readonly index: number;
  /** The newest incarnation that the plan knew; 0 for a new cluster. */
  readonly previousIncarnation: number;
  /** The other voters of the plan that this node has met. */
  readonly met: readonly (readonly [id: number, instance: string])[];
}

/** Switches that an operator sets on a running node. */
export interface NodeSwitches {
  /** The node is about to be taken out of service. */
  readonly drained: boolean;
  readonly electionsPaused: boolean;
}

/** Local settings, stored in the data directory. */
export interface NodeSettings extends NodeSwitches {
  /** The node's own address when the member list was last up to date; undefined before its first start. */
  readonly address?: string | undefined;
}

/** The last applied entry. Written in one transaction with the state that it describes. */
export interface AppliedMark {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  /** Index of the last configuration change. */
  readonly configIndex: number;
  /** Set if the state also has a part of the next entry: how far that has come. No snapshot has such a state. */
  readonly progress?: Uint8Array | undefined;
}

/** The writes of one turn of the loop, stored atomically. */
export interface TurnWrites {
  readonly hardState?: HardState | undefined;
  /** A staged snapshot that replaces the log and the state machine's keyspace. Comes before `entries`. */
  readonly snapshot?: SnapshotMetadata | undefined;
  /** Contiguous. They replace the log from the first one's index on. */
  readonly entries: readonly Entry[];
  /** Stored with the writes made through `beginApply()`. These need no flush: the log can restore them. */
  readonly applied?: AppliedMark | undefined;
}

/** A snapshot file being received. */
export interface SnapshotSink {
  /** Next bytes of the file. */
  write(chunk: Uint8Array): Promise<void>;
  /** Verifies the file and stages it beside the live state. A later turn may install it. */
  finish(): Promise<void>;
  /** Discards what was received. */
  abort(): Promise<void>;
}

/** A snapshot file being read, for one peer or one client. */
export interface SnapshotSource {
  readonly info: SnapshotInfo;
  /**
   * The file in chunks of at most 256 KiB. The store verifies it, and sets a damaged file aside.
   * @param reader 'passing' if the reader verifies the file itself and keeps no chunk, so buffers can be reused
   */
  chunks(reader?: 'passing'): AsyncIterable<Uint8Array>;
}

/** A snapshot that is made while one client reads it. It holds a past state until then. */
export interface SnapshotStream extends AsyncDisposable {
  /** Its size and checksum are complete after the last chunk. */
  readonly info: SnapshotInfo;
  readonly estimatedBytes: number;
  readonly isHolding: boolean;
  /** The file in chunks of at most 256 KiB. Each is valid until the next. */
  chunks(): AsyncIterable<Uint8Array>;
  /** Reads the rest into a file without a name, which ends the hold. @param requireSpace may throw before a write */
  detach(requireSpace: (bytes: number) => void): void;
  /** Ends the hold at once. The reader then gets this error. */
  abort(reason: RaftctlError): void;
}

/** Records that are packed into one buffer. */
export interface RecordRun {
  readonly bytes: Uint8Array;
  readonly records: number;
}

/** Snapshot files of this node. */
export interface SnapshotStore {
  /** Complete snapshots, newest first. */
  list(): readonly SnapshotInfo[];
  /** Size of the state, an estimate for the next snapshot. */
  readonly stateBytes: number;
  /** Approximate size so far of the snapshot that is being written, or else 0. */
  readonly writtenBytes: number;
  /** Writes the flushed state to a file and flushes it. Concurrent calls share one snapshot. */
  create(): Promise<SnapshotInfo>;
  /** A snapshot of the flushed state that needs no file. */
  stream(): Promise<SnapshotStream>;
  /** Calls `onStart` before each snapshot, and its result afterwards. `onStart` may throw to prevent the snapshot. */
  onCreate(onStart: () => (created: SnapshotInfo) => void): void;
  /** Opens the newest snapshot if its index is at least `index`. */
  open(index: number): SnapshotSource | undefined;
  /** Removes all files in the background, unless one was written or opened in the last seconds. */
  removeIdle(): void;
  /** Starts receiving a snapshot from a peer, and aborts any earlier transfer. */
  receive(metadata: SnapshotMetadata): Promise<SnapshotSink>;
  /** Like `receive`, for records in key order that this process has verified. Only for a store that no node uses. */
  stage(header: SnapshotFileHeader, chunks: AsyncIterable<readonly StateRecord[]>): Promise<void>;
}

/** The state at one moment. Release it soon: the database cannot reuse its pages while it is held. */
export interface HeldState {
  /** The node's whole keyspace. @throws RaftctlError E_STOPPED after release or close, E_ABORTED past the time limit */
  readonly view: StateView;
  release(): void;
}

/** Free pages of a database. Pinned ones are reusable once no past state is held. Scattered ones are left out. */
export type FreePages = Readonly<Record<'reusableBytes' | 'pinnedBytes', number>>;

/** The disk of a node: log, hard state, applied state and snapshots. */
export interface LogStore extends Storage {
  readonly identity: NodeIdentity;
  readonly snapshots: SnapshotStore;
  readonly settings: NodeSettings;
  /** Calls `listener` once if a write fails or damage is found. A full disk fails snapshots and settings without it. */
  onFailure(listener: (reason: Error) => void): void;
  /** Changes the given settings. Resolves when they are flushed and visible in `settings`. Calls run in order. */
  saveSettings(change: Partial<NodeSettings>): Promise<void>;
  /** Undefined before the bootstrap. */
  readonly bootstrapSpec: BootstrapSpec | undefined;
  /** Includes turns that are not flushed yet. Index 0 on a fresh node. */
  readonly applied: AppliedMark;
  /** The applied index that survives a crash, in the database or through the log. */
  readonly flushedApplied: number;
  /**
   * Durably writes the identity, the first configuration (a compacted log at index 1, term 1) and the first state. Does
   * nothing if the node is already bootstrapped into this cluster. The caller compares the specifications.
   */
  bootstrap(spec: BootstrapSpec, state: readonly StateRecord[]): Promise<void>;
  /** Durably makes a fresh node part of a cluster. `incarnation` defaults to the first. */
  adopt(clusterId: string, stateMachine: string, incarnation?: number): Promise<void>;
  /** Durably updates these fields of the identity, in the order of the calls. */
  noteFindings(found: Pick<NodeIdentity, 'supersededBy' | 'copies' | 'lost' | 'origin'>): Promise<void>;
  /** Publishes the node's address to processes that find the directory locked. */
  serve(address: string): void;
  /** Queues a turn's writes: readable at once, durable when the promise resolves. A rejection stops the node. */
  write(turn: TurnWrites): Promise<void>;
  /** The keyspace for applying entries. Its writes are stored with the next `write`. */
  beginApply(): StateTxn;
  /** The applied state, flushed or not. It is safe to read, since committed entries survive the loss of this disk. */
  view(): StateView;
  /** Freezes the current `view()` for a long read. */
  hold(): HeldState & {
    /** All records as `StateHash` takes them, read off the event loop. A run is valid until the next one. */
    hashed(): AsyncIterable<RecordRun>;
  };
  /** Compacts the log up to and including `index`, which must be applied. Space is freed in the background. */
  compact(index: number): Promise<void>;
  /** Approximate size of the log. */
  readonly logBytes: number;
  status(): StorageStatus;
  /** Estimated free disk space; undefined if unknown. A call refreshes the estimate in the background. */
  freeBytes(): number | undefined;
  readonly freePages: FreePages;
  /** Resolves when the applied state is on disk and needs no replay. @throws RaftctlError E_DISK, E_STOPPED */
  settled(): Promise<void>;
  /** Flushes what is queued and closes. */
  close(): Promise<void>;
}

/** The connection to a peer. Optional fields are undefined until the peer has reported them. */
export interface LinkStatus extends Readonly<PeerLink> {
  /** The nodes to which the peer is connected. */
  readonly distances?: readonly PeerDistance[] | undefined;
  /** True until this node knows whether it can dial a member that has connected to it. */
  readonly dialUntested?: boolean | undefined;
  /** True until the first connection attempt since this node's start has ended. */
  readonly isUntried?: boolean | undefined;
  /** The peer has refused this node, because its configuration at this index lacks it. Kept until they connect. */
  readonly removedAsOf?: number | undefined;
  /** Kept after the peer disconnects, unlike `instance` and `version`. */
  readonly abilities?: NodeAbilities | undefined;
  /** The commit index in the last ping of a connected peer. */
  readonly commit?: number | undefined;
  /**
   * The peer's wall clock now, in Unix milliseconds. A jump of this node's wall clock does not affect it. It runs on
   * after the peer disconnects, so that a restart of one voter does not let a wrong clock decide the time.
   */
  readonly wallClockMs?: number | undefined;
  readonly electionsPaused?: boolean | undefined;
  readonly declineCause?: DeclineCause | undefined;
  readonly spaceNeed?: SpaceNeed | undefined;
  /** Whether the peer was restarted with a new address. */
  readonly hasMoved?: boolean | undefined;
}

/** Callbacks from the transport to the node. */
export interface TransportEvents {
  /** Messages from a peer whose hello was accepted, in the order it sent them. */
  onMessages(messages: readonly Message[]): void;
  /** Messages to this peer may not have arrived. */
  onUnreachable(id: number): void;
  /** The peer's process seems to have ended: it has restarted, or it has no stream and a new one fails at once. */
  onGone?(id: number): void;
  /** A peer offers a snapshot file of this size. Rejects if it is not wanted. */
  onSnapshotOffered(message: Message, bytes: number): Promise<SnapshotSink>;
  /** Follows the sink's `finish`, with the message object of the offer. */
  onSnapshotReceived(message: Message): void;
  /** A fresh node has received a cluster's snapshot and joins that cluster. Rejects to refuse. */
  onAdopt(clusterId: string, stateMachine: string, incarnation: number): Promise<void>;
  /** A member reports a later incarnation of the cluster. */
  onSuperseded?(by: number, incarnation: number, seen: PeerSighting): void;
  /** A node of an earlier incarnation has dialled this one. */
  onOutdated?(id: number, incarnation: number, address: string): void;
  /** A member's hello shows that this node has lost entries. */
  onLost?(lost: LostEntries): void;
  /** A peer knows this node as a member that has had other data. The peer's address comes before its members'. */
  onWiped?(addresses: readonly string[]): void;
  /** An accepted member reports this entry as committed. */
  onCommitted?(entry: EntryId): void;
  /** An accepted peer reports its member list. */
  onMembers?(from: number, told: PeerMembers): void;
}

/** The address at which a peer was met. */
export interface PeerSighting {
  /** The dialled address, or the advertised one for an incoming connection. */
  readonly address: string;
  /** Whether this node dialled the address. */
  readonly isDialled: boolean;
}

/** A live view of what the node tells its peers and knows about them. */
export interface PeerIdentity {
  readonly nodeId: number;
  /** Empty on a fresh node. */
  readonly clusterId: string;
  readonly incarnation: number;
  /** The cluster that `--join` has reached. A fresh node accepts no other. */
  readonly seedClusterId?: string | undefined;
  /** The voters and learners of the bootstrap, as text. Undefined on a fresh node, and after a recovery. */
  readonly firstConfiguration?: string | undefined;
  /** As in `PlanOrigin`. */
  readonly planId?: string | undefined;
  /** The addresses of the members of the applied configuration, by id. */
  memberAddresses?(): PeerAddress[];
  readonly address: string;
  readonly version: string;
  readonly stateMachine: string;
  /** Random id of this node's data directory. */
  readonly instance: string;
  /** The recorded data directory of member `id`, if any. */
  instanceOf(id: number): string | undefined;
  /** Milliseconds since the Unix epoch. */
  readonly wallClockMs: number;
  readonly abilities: NodeAbilities;
  isVoter(id: number): boolean;
  /** Index of the last applied change of the configuration; 0 on a fresh node. */
  readonly configIndex: number;
  /** Whether `id` is a member, according to this node's records or to other members. */
  isKnown(id: number): boolean;
  /** Members of the applied configuration, for peers that lag. */
  readonly members: PeerMembers;
  /** These five are sent periodically, and at once by `Transport.announceIntent`. */
  readonly declinesLeadership: boolean;
  readonly electionsPaused?: boolean;
  readonly declineCause?: DeclineCause | undefined;
  readonly space: SpaceLevel;
  readonly spaceNeed?: SpaceNeed | undefined;
  /** The newest committed entry on this node's disk. Peers remember it and report it back after a restart. */
  readonly committed?: EntryId | undefined;
  /** Entries that this node has lost, if any. @param remembered `committed` as a peer remembers it */
  lost?(remembered: EntryId | undefined): LostEntries | undefined;
  /** Whether the node was restarted with a new address that the member list does not have yet. */
  readonly hasMoved?: boolean;
  /** The connected peers. */
  readonly distances?: PeerDistance[];
  /** Whether peer `id` is this node's leader. If its stream ends, it is dialled again without a backoff. */
  follows?(id: number): boolean;
  /** Whether this leader's entries may be delaying the answers of peer `id`. Its link then tolerates more silence. */
  isDelayed?(id: number): boolean;
}

/** The network between nodes. Sending never blocks and may lose messages: Raft retries. */
export interface Transport {
  /** Starts accepting and dialling connections. */
  start(identity: PeerIdentity, events: TransportEvents): void;
  /** Sets the peers to dial, and closes other connections. Called whenever the members change. */
  setPeers(members: readonly Member[]): void;
  /** Queues messages. Drops those that do not fit, and then calls `onUnreachable`. */
  send(messages: readonly Message[]): void;
  /** Streams a snapshot file to `message.to`. Resolves when the peer has staged it. Stops if `onSent` throws. */
  sendSnapshot(message: Message, source: SnapshotSource, onSent: (bytes: number) => void): Promise<void>;
  links(): readonly LinkStatus[];
  /** Sends `declinesLeadership` and `space` to all peers now. */
  announceIntent(): void;
  close(): Promise<void>;
}

/** The node's metrics. The daemon exports them to Prometheus. */
export interface Metrics {
  /** The proposals of one entry were applied, `elapsedMs` after the first one arrived. */
  proposalApplied(elapsedMs: number, count: number): void;
  /** Clients have sent proposals. Each one ends exactly once. */
  proposalsStarted(count: number): void;
  /** @param errorCode undefined if the proposal was applied */
  proposalEnded(errorCode: string | undefined): void;
  /** A turn's writes are flushed. */
  flushed(elapsedMs: number, entries: number, bytes: number): void;
  entriesApplied(elapsedMs: number, count: number): void;
  messagesReceived(count: number): void;
  messagesSent(count: number): void;
  /** The node has learned the winner of a later election. The first leader after its start is not a change. */
  leaderChanged(): void;
  snapshotCreated(elapsedMs: number, bytes: number): void;
  snapshotSent(bytes: number): void;
  snapshotInstalled(): void;
}
