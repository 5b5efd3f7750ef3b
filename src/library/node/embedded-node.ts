import { EventEmitter } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type LeaderHint, messageOf, RaftctlError, usageError } from '../../base/errors.js';
import type { Daemon } from '../../daemon/index.js';
import type { CallOptions } from '../../daemon/relay/call-limits.js';
import { Consistency } from '../../gen/raftctl/v1/proposal.js';

/** The leader, as far as this node knows. Another may be elected already, so guard side effects with a fencing token. */
export interface Leader {
  readonly id: number;
  /** HOST:PORT. */
  readonly address: string;
  readonly term: number;
  /** Whether it is this node. */
  readonly isSelf: boolean;
}

/** The events of a node, with their arguments. */
export interface NodeEvents {
  /** The node has learned of a leader. A listener that is added right after `startNode` gets the first one too. */
  leader: [leader: Leader];
  /** The node no longer knows a leader. */
  leaderless: [];
  /**
   * The node has stopped: the disk failed, `apply` threw, or it is out of service (E_STOPPED, docs/recovery.md).
   * Without a listener, Node.js ends the process.
   */
  error: [error: Error];
}

/** The options of a query. */
export interface QueryOptions extends CallOptions {
  /**
   * `quorum`, the default, sees every command that has finished on any node. `leader` saves a round trip with the
   * leader's lease, but trusts the rate of clocks.
   * `local` needs no quorum, and may miss even this node's last commands.
   */
  readonly consistency?: 'quorum' | 'leader' | 'local' | undefined;
}

/** A node that runs in this process. Its calls work on any member, and wait while there is no leader. */
export interface EmbeddedNode<Command, Result, Query, Answer> extends EventEmitter<NodeEvents> {
  readonly id: number;
  /** HOST:PORT on which it listens, with the real port. */
  readonly address: string;
  /** HOST:PORT of its metrics, if enabled. */
  readonly metricsAddress: string | undefined;
  /** Undefined while the node knows no leader. */
  readonly leader: Leader | undefined;
  /**
   * Applies a command exactly once, also if the leader changes, and returns its result.
   * @throws RaftctlError E_OUTCOME_UNKNOWN if a timeout, an abort or a stop came after the command was sent. After any
   * other code, such as E_USAGE, E_TOO_LARGE, E_NO_QUORUM, E_ABORTED or E_STOPPED, it is not applied.
   */
  propose(command: Command, options?: CallOptions): Promise<Result>;
  /**
   * Answers a query from this node's state.
   * @throws RaftctlError E_NO_QUORUM, E_CONN_TIMEOUT, E_ABORTED, E_STOPPED; or the error that `read` throws
   */
  query(query: Query, options?: QueryOptions): Promise<Answer>;
  /** Hands over the leadership, fails waiting calls, and closes all files and sockets. Idempotent. */
  stop(): Promise<void>;
}

/** Converts between a program's values and the bytes of its state machine. */
export interface Messages {
  encodeCommand(command: unknown): Uint8Array;
  decodeResult(bytes: Uint8Array): unknown;
  encodeQuery(query: unknown): Uint8Array;
  decodeAnswer(bytes: Uint8Array): unknown;
}

const callOptions = ['timeoutMs', 'signal'];
const queryOptions = [...callOptions, 'consistency'];

const consistencies = new Map([
  ['quorum', Consistency.LINEARIZABLE],
  ['leader', Consistency.LEASE],
  ['local', Consistency.LOCAL],
]);

/** Events are emitted outside the node's loop, so that a listener cannot disturb it. */
export class RunningNode extends EventEmitter<NodeEvents> implements EmbeddedNode<unknown, unknown, unknown, unknown> {
  readonly address: string;
  readonly metricsAddress: string | undefined;
  readonly #daemon: Daemon;
  readonly #messages: Messages;

  constructor(
    readonly id: number,
    daemon: Daemon,
    messages: Messages,
  ) {
    super();
    this.address = daemon.address;
    this.metricsAddress = daemon.metricsAddress;
    this.#daemon = daemon;
    this.#messages = messages;
    const announce = (leader: LeaderHint | undefined) =>
      setImmediate(() => (leader ? this.emit('leader', this.#describe(leader)) : this.emit('leaderless')));
    if (daemon.relay.leader !== undefined) announce(daemon.relay.leader);
    daemon.relay.onLeader(announce);
    const fail = async (reason: unknown) => {
      await daemon.stop();
      setImmediate(() => this.emit('error', reason instanceof Error ? reason : new Error(messageOf(reason))));
    };
    Promise.race([daemon.untilOutOfService(), daemon.failed]).then(fail, fail);
  }

  get leader(): Leader | undefined {
    const { leader } = this.#daemon.relay;
    return leader && this.#describe(leader);
  }

  propose(command: unknown, options?: CallOptions): Promise<unknown> {
    return this.#propose(command, options).catch(throwWithRemedy);
  }

  query(query: unknown, options: QueryOptions = {}): Promise<unknown> {
    return this.#query(query, options).catch(throwWithRemedy);
  }

  stop(): Promise<void> {
    return this.#daemon.stop();
  }

  async #propose(command: unknown, options?: CallOptions): Promise<unknown> {
    checkNames(options, callOptions);
    const bytes = encoded('command', command, this.#messages.encodeCommand);
    const { result } = await this.#daemon.relay.propose(bytes, options);
    // The node's state may share these bytes, so the program gets a copy.
    return this.#messages.decodeResult(Buffer.from(result));
  }

  async #query(query: unknown, options: QueryOptions): Promise<unknown> {
    checkNames(options, queryOptions);
    const consistency = consistencies.get(options.consistency ?? 'quorum');
    if (consistency === undefined) throw usageError('consistency: must be quorum, leader or local');
    const bytes = encoded('query', query, this.#messages.encodeQuery);
    const { result } = await this.#daemon.relay.query(bytes, consistency, options);
    // A query may need no I/O. A program that polls would then never let the node run.
    await nextTurn();
    return this.#messages.decodeAnswer(result);
  }

  #describe(leader: LeaderHint): Leader {
    return { ...leader, isSelf: leader.id === this.id };
  }
}

/** A misspelt limit must not be ignored. */
function checkNames(options: object | undefined, known: readonly string[]): void {
  const unknown = options && Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) throw usageError(`there is no option ${unknown}`, `use ${known.join(', ')}`);
}

/** Lets the node run first, because the program may retry at once. The node's own hint knows only the command line. */
async function throwWithRemedy(thrown: unknown): Promise<never> {
  await nextTurn();
  if (!(thrown instanceof RaftctlError) || thrown.code !== 'E_NOT_BOOTSTRAPPED') throw thrown;
  throw thrown.with({ hint: 'start the first node with bootstrap: true; add the others: raftctl member add --help' });
}

function encoded(noun: string, value: unknown, encode: (value: unknown) => Uint8Array): Uint8Array {
  try {
    return encode(value);
  } catch (cause) {
    throw new RaftctlError('E_USAGE', `cannot encode the ${noun}: ${messageOf(cause)}`, { cause });
  }
}
