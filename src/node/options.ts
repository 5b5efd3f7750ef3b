import { KV_REQUEST_BYTES_DEFAULT } from '../base/kv-limits.js';
import { MAX_LAG_DEFAULT } from '../base/limits.js';
import type { Logger } from '../base/logger.js';
import { DATA_FORMAT, features } from '../base/peer-facts.js';
import type { Random } from '../base/random.js';
import type { NodeStatus } from '../gen/raftctl/v1/cluster.js';
import type { NodeAbilities } from '../gen/raftctl/v1/member.js';
import type { Tracer } from '../raft/trace.js';
import type { LogStore, Metrics, MonotonicClock, StateMachine, Ticker, Transport } from './ports.js';

/** The state of a node's credential files. */
export type CredentialsStatus = Pick<NodeStatus, 'credentials' | 'credentialsProblem'>;

/** The identity, settings and ports of a node. */
export interface NodeOptions {
  readonly id: number;
  readonly name: string;
  /** HOST:PORT that others dial. */
  readonly address: string;
  /** Version of this program. */
  readonly version: string;
  readonly config: NodeConfig;
  /** The addresses of `--join`. If there are any, a fresh node accepts only the peers that they name. */
  readonly seeds?: readonly string[];
  readonly store: LogStore;
  readonly transport: Transport;
  readonly stateMachine: StateMachine;
  readonly ticker: Ticker;
  readonly clock: MonotonicClock;
  /** Milliseconds since the Unix epoch. May jump, so it never measures a duration. */
  readonly wallClock: () => number;
  /** Runs a function after pending I/O, like `setImmediate`. */
  readonly defer: (run: () => void) => void;
  /** Runs a function after a delay, like `setTimeout`. */
  readonly later: (run: () => void, delayMs: number) => void;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly credentials?: (() => CredentialsStatus) | undefined;
  /** The bytes that a compaction of the key-value store would free, if they are known. */
  readonly historyBytes?: () => number | undefined;
  /** Undefined without TLS. */
  readonly certificate?: NodeCertificate | undefined;
  /** CPU time that the process has used, in milliseconds. */
  readonly cpuMs?: () => number;
  /** Memory that the process uses, in bytes, if possible without file-backed pages. */
  readonly memoryBytes?: () => number;
  /** The size to which the send buffer of a TCP connection can grow, if known. An operator may change it at any time. */
  readonly sendBufferBytes?: () => number | undefined;
  /** The work that the applier does in one turn, in the units of `Slice`. It does not affect the result. */
  readonly sliceWork?: number | undefined;
  /** Receives the core's events, for trace validation. */
  readonly trace?: Tracer | undefined;
}

/** Settings of a node. A request beyond a limit is refused with an error that names the limit. */
export interface NodeConfig {
  readonly tickMs: number;
  /** Ticks without a leader before a node campaigns. The actual timeout is random, from one to two times this. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** The log is compacted after this many applied entries. A large state waits longer (`Snapshots`). */
  readonly snapshotEntries: number;
  /** The log is also compacted after it has grown by this many bytes. */
  readonly snapshotLogBytes: number;
  /** Entries that an automatic compaction leaves in the log for slow followers. */
  readonly keepEntries: number;
  /** Rate limit shared by all snapshots sent to peers. */
  readonly snapshotBytesPerSecondMax: number;
  /** Limits of the inbox. Each applies separately to proposals and to peer messages. */
  readonly inboxItemsMax: number;
  readonly inboxBytesMax: number;
  /** Proposals and reads in flight. */
  readonly callsMax: number;
  /** Encoded bytes of one proposal; not more than `PROPOSAL_BYTES_LIMIT`. */
  readonly proposalBytesMax: number;
  /** Encoded bytes of the entries of one append message. */
  readonly messageBytesMax: number;
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** Bytes of proposals that are not committed yet. */
  readonly uncommittedBytesMax: number;
  /** Bytes of entries applied in one turn. Messages and ticks wait during that time. */
  readonly applyBytesPerTurnMax: number;
  /** Disk writes in flight. At the limit proposals wait in the inbox, so batches grow with the load. */
  readonly writesInFlightMax: number;
  /** Entries by which a member may lag and still count as caught up. */
  readonly maxLagEntries: number;
  /** With less free disk space, the node refuses proposals and declines leadership. */
  readonly spaceReserveBytes: number;
  /** With less free disk space, the node also stops acknowledging entries. At most `spaceReserveBytes`. */
  readonly appendReserveBytes: number;
  /** How long a membership change waits for a new voter that makes no progress. */
  readonly catchUpStallMs: number;
  /**
   * How long the key-value store keeps old revisions; 0 for no limit. The leader's setting counts. Default: one hour, or
   * less if a voter's disk is short.
   */
  readonly historyMs: number | undefined;
  /** Interval of the progress notices for idle watches that ask for them; from 100 ms to 24 hours. */
  readonly watchProgressMs: number;
}

/** The settings that make up the election timeout. */
export type Timing = Pick<NodeConfig, 'electionTicks' | 'tickMs'>;

/** The shortest time without a leader after which a node campaigns. */
export function electionTimeoutMs({ electionTicks, tickMs }: Timing): number {
  return electionTicks * tickMs;
}

/** A larger proposal would not fit into a peer message, and would block all later entries. */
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
  proposalBytesMax: KV_REQUEST_BYTES_DEFAULT,
  messageBytesMax: 256 * 1024,
  inflightMessagesMax: 256,
  inflightBytesMax: 32 * 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  applyBytesPerTurnMax: 32 * 1024,
  writesInFlightMax: 2,
  maxLagEntries: MAX_LAG_DEFAULT,
  spaceReserveBytes: 256 * 1024 * 1024,
  appendReserveBytes: 64 * 1024 * 1024,
  historyMs: undefined,
  watchProgressMs: 5000,
  catchUpStallMs: 30_000,
};

/** A node's TLS certificate. */
export interface NodeCertificate {
  /** Subject alternative names, as in `DNS:n4.example`, `IP Address:10.0.0.4`. */
  readonly names: readonly string[];
  /** Expiry, in milliseconds since the Unix epoch. */
  readonly endsMs: number;
  /** Whether TLS accepts this certificate at HOST:PORT. It may do so by the common name, which `names` lacks. */
  covers(address: string): boolean;
  /** Why TLS would reject a certificate with these names at HOST:PORT; undefined if it would not. */
  mismatch(address: string, names: readonly string[]): string | undefined;
}

const nothing = () => {};

/** Discards all metrics. */
export const noMetrics: Metrics = {
  proposalApplied: nothing,
  proposalsStarted: nothing,
  proposalEnded: nothing,
  flushed: nothing,
  entriesApplied: nothing,
  messagesReceived: nothing,
  messagesSent: nothing,
  leaderChanged: nothing,
  snapshotCreated: nothing,
  snapshotSent: nothing,
  snapshotInstalled: nothing,
};

/** The format, features, certificate names, timing and state machine that a node advertises. */
export function selfAbilities({
  certificate,
  config,
  store,
}: Pick<NodeOptions, 'certificate' | 'config' | 'store'>): NodeAbilities {
  const { tickMs, electionTicks } = config;
  return {
    dataFormat: DATA_FORMAT,
    features: [...features],
    certificateNames: [...(certificate?.names ?? [])],
    tickMs,
    electionTicks,
    stateMachine: store.identity.stateMachine,
  };
}
