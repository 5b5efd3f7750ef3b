import type { Logger } from '../base/logger.js';
import { features } from '../base/peer-facts.js';
import type { Random } from '../base/random.js';
import type { NodeAbilities } from '../gen/raftctl/v1/member.js';
import type { Tracer } from '../raft/trace.js';
import type { LogStore, Metrics, MonotonicClock, StateMachine, Ticker, Transport } from './ports.js';

/** How what a node shows others of itself stands. */
export interface CredentialsStatus {
  /** Why what its files hold now is not in use; undefined where it is. */
  readonly credentialsProblem: string | undefined;
}

/** Everything a node is made of: `new RaftNode(options)`, then `start()`, and at the end `stop()`. */
export interface NodeOptions {
  readonly id: number;
  readonly name: string;
  /** HOST:PORT that others dial. */
  readonly address: string;
  /** Version of this program. */
  readonly version: string;
  readonly config: NodeConfig;
  /** Whether an administrator has given it addresses of members: while it is fresh, it hears only those of whom it is told there. */
  readonly hasSeeds?: boolean;
  readonly store: LogStore;
  readonly transport: Transport;
  readonly stateMachine: StateMachine;
  readonly ticker: Ticker;
  readonly clock: MonotonicClock;
  /** Milliseconds since 1970-01-01 UTC; may jump. For people to read, never to decide by. */
  readonly wallClock: () => number;
  /** Runs a turn of the loop soon, after what is already waiting: `setImmediate`, or the simulator's own. */
  readonly defer: (run: () => void) => void;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** What the node shows others of itself; left out, nothing. */
  readonly credentials?: (() => CredentialsStatus) | undefined;
  /** The certificate that it shows; undefined where nodes speak in plain text. */
  readonly certificate?: NodeCertificate | undefined;
  /** Processor time that the process has used so far, in milliseconds; left out where nobody knows. */
  readonly cpuMs?: () => number;
  /** Memory that the process uses, in bytes, if possible without the pages of files; left out if it is not known. */
  readonly memoryBytes?: () => number;
  /** Takes the events of the core, for a trace that can be validated. */
  readonly trace?: Tracer | undefined;
}

/** Settings of a node. Every limit has a name and a unit; past it the node refuses with a typed error that names it. */
export interface NodeConfig {
  /** Milliseconds of a tick. */
  readonly tickMs: number;
  /** Ticks without a leader before a node campaigns; the time-out is drawn from one to two times this. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** Entries applied since the last snapshot that make the node take the next one. */
  readonly snapshotEntries: number;
  /** Bytes of log since the last snapshot that make the node take the next one. */
  readonly snapshotLogBytes: number;
  /** Entries kept in the log behind an automatic snapshot, for followers that lag. */
  readonly keepEntries: number;
  /** Bytes that snapshots for peers may send in a second, all of them together. */
  readonly snapshotBytesPerSecondMax: number;
  /** Proposals that wait for the loop, and as many messages of peers. */
  readonly inboxItemsMax: number;
  /** Bytes of either. */
  readonly inboxBytesMax: number;
  /** Proposals and reads that are taken and not answered yet. */
  readonly callsMax: number;
  /** Encoded bytes of one proposal; not more than `PROPOSAL_BYTES_LIMIT`. */
  readonly proposalBytesMax: number;
  /** Encoded bytes of the entries of one append message. */
  readonly messageBytesMax: number;
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** Bytes of proposals that are not committed yet. */
  readonly uncommittedBytesMax: number;
  /** Bytes of committed entries that one turn applies; small ones cost most, and messages and ticks wait meanwhile. */
  readonly applyBytesPerTurnMax: number;
  /** Writes under way to the disk; past it proposals gather at the door, and batches grow with the load by themselves. */
  readonly writesInFlightMax: number;
  /** Entries that a member may lag behind and still count as caught up. */
  readonly maxLagEntries: number;
  /** Free bytes of the disk below which this node takes no proposals, and does not want to lead. */
  readonly spaceReserveBytes: number;
  /** Free bytes of the disk below which it acknowledges no more entries: less than `spaceReserveBytes`. */
  readonly appendReserveBytes: number;
  /** How long a change of the members waits for a new voter that makes no progress, in milliseconds. */
  readonly catchUpStallMs: number;
}

/** A larger proposal would never leave the leader, nor what comes after it: it fills the largest message that nodes send each other. */
export const PROPOSAL_BYTES_LIMIT = (4 * 1024 - 128) * 1024;

/** Settings that suit a cluster in one data centre. */
export const defaultNodeConfig: NodeConfig = {
  tickMs: 100,
  electionTicks: 10,
  heartbeatTicks: 2,
  snapshotEntries: 100_000,
  snapshotLogBytes: 64 * 1024 * 1024,
  keepEntries: 10_000,
  snapshotBytesPerSecondMax: 64 * 1024 * 1024,
  inboxItemsMax: 16_384,
  inboxBytesMax: 64 * 1024 * 1024,
  callsMax: 65_536,
  proposalBytesMax: 1024 * 1024,
  messageBytesMax: 256 * 1024,
  inflightMessagesMax: 256,
  inflightBytesMax: 32 * 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  applyBytesPerTurnMax: 32 * 1024,
  writesInFlightMax: 2,
  maxLagEntries: 1000,
  spaceReserveBytes: 256 * 1024 * 1024,
  appendReserveBytes: 64 * 1024 * 1024,
  catchUpStallMs: 30_000,
};

/** The certificate that a node shows, and what it knows of certificates. */
export interface NodeCertificate {
  /** Subject alternative names, as in `DNS:n4.example`, `IP Address:10.0.0.4`. */
  readonly names: readonly string[];
  /** When it ends, milliseconds since 1970-01-01 UTC. */
  readonly endsMs: number;
  /** Why TLS refuses a node with these names that is dialled at this address, HOST:PORT; undefined where it does not. */
  mismatch(address: string, names: readonly string[]): string | undefined;
}

const nothing = () => {};

/** For a node that nobody measures. */
export const noMetrics: Metrics = {
  proposalApplied: nothing,
  refused: nothing,
  flushed: nothing,
  entriesApplied: nothing,
  messagesReceived: nothing,
  messagesSent: nothing,
  leaderChanged: nothing,
  snapshotCreated: nothing,
  snapshotSent: nothing,
  snapshotInstalled: nothing,
};

/** What a node says of itself beside its version. */
export function selfAbilities({ certificate }: Pick<NodeOptions, 'certificate'>): NodeAbilities {
  return { features: [...features], certificateNames: [...(certificate?.names ?? [])] };
}
