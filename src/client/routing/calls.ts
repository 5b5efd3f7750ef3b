import { setTimeout as sleep } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import { mayBeOutdated } from '../../base/lost-quorum.js';
import type { Sessions } from '../../proposals/sessions.js';
import { type Method, pingTimeoutMs } from '../../rpc/channels.js';
import { isDisconnect, seemsDown } from '../../rpc/status-error.js';
import type { Connection } from './connection.js';
import type { ClientContext, UnansweredChange } from './context.js';
import type { KnownLeader } from './directory.js';
import { awaitLeader } from './lookout.js';
import { readNearest } from './nearest.js';
import { explainAbsence, isUnavailable, isUnconnected, unreachableLeader } from './no-leader.js';
import {
  errorAt,
  hasCluster,
  isAnswer,
  leaderIn,
  locates,
  locatesLeader,
  lookForLeader,
  namedLeader,
  newestFirst,
  type Probe,
  refreshMembers,
  refuseTwoClusters,
  requireOneCluster,
  sharedProbe,
  survey,
} from './survey.js';

/** One attempt of a call, on one node. */
export type Attempt<Result> = (node: Connection, deadlineMs: number, signal?: AbortSignal) => Promise<Result>;

/** Describes a call that changes the cluster. A call without it is a read. */
export interface Write {
  /** Whether a retry is safe even if an earlier attempt was applied, and another caller has undone it since. */
  readonly idempotent: boolean;
  /** The hint for E_OUTCOME_UNKNOWN. Default: retry with `requestId`. */
  readonly hint?: string | undefined;
  readonly requestId?: string | undefined;
}

/** The number of leader hints to follow before the next survey. */
const hopsMax = 3;
/** How long to retry an error that is unlikely to pass. Such a call still gets two rounds. */
const shortTimeoutMs = 1500;
/** The minimum time that must remain to retry a write. */
const roundMinMs = 100;
/** How long a call to an empty node waits for a member with its id. Enough for a first status from another continent. */
const memberWaitMs = 1000;
/** The first pauses between rounds grow by this much. A crashed leader is replaced within a few of them. */
const pauseStepMs = 5;
const backOffMinMs = 50;
const backOffMaxMs = 800;
/** A cut causes a late break too, so this must not replace the error's hint. */
const lateBreakFact =
  'a connection broke after a long wait; a large response on a slow line needs a longer dial timeout';

export function unary<Request, Response>(method: Method<Request, Response>, request: Request): Attempt<Response> {
  return (node, deadlineMs, signal) => node.unary(method, request, deadlineMs, signal);
}

/** Checks the endpoints as a write does. Backups and plans need this, because people later act on them. */
export async function checkBeforeRead(context: ClientContext): Promise<void> {
  if (context.root.isOneCluster) return;
  const call = new Call(context, async () => {}, undefined);
  await call.retry(() => call.tryCheck());
}

/** Calls the leader. Follows leader hints and waits for elections. Gives up early if no quorum is reachable. */
export function callLeader<Result>(context: ClientContext, attempt: Attempt<Result>, write?: Write): Promise<Result> {
  const { node } = context.settings;
  const call = new Call(context, attempt, write);
  return call.retry(() => (node === undefined ? call.tryLeader() : call.tryNode(node)));
}

/** Reads from the leader, even if the settings name a node. */
export function readLeader<Result>(context: ClientContext, attempt: Attempt<Result>): Promise<Result> {
  const call = new Call(context, attempt, undefined);
  return call.retry(() => call.tryLeader());
}

/** Calls one node. @throws RaftctlError E_NOT_FOUND for an unknown id */
export function callNode<T>(context: ClientContext, id: number, attempt: Attempt<T>, write?: Write): Promise<T> {
  const call = new Call(context, attempt, write);
  return call.retry(() => call.tryNode(id));
}

/** Reads from `node`, or else from any node: the leader first, then the most up-to-date one. */
export function callAny<T>(context: ClientContext, attempt: Attempt<T>, node = context.settings.node): Promise<T> {
  const call = new Call(context, attempt, undefined);
  return call.retry(() => (node === undefined ? call.tryAny() : call.tryNode(node)));
}

/** Reads from the node of the settings, or else from the nearest node that answers. */
export function callNearest<T>(context: ClientContext, attempt: Attempt<T>): Promise<T> {
  const { node } = context.settings;
  const call = new Call(context, attempt, undefined);
  return call.retry(() => (node === undefined ? call.tryNearest() : call.tryNode(node)));
}

/** Retries a round as long as a read is retried while no node answers. */
export function retryBriefly(context: ClientContext, round: (deadlineMs: number) => Promise<void>): Promise<void> {
  const call = new Call(context, async () => {}, undefined);
  return call.retry(() => call.tryBriefly(round));
}

/** Describes a write with a session, which the cluster applies at most once. */
export function sessionWrite({ settings }: ClientContext, { requestId }: Sessions): Write {
  return { idempotent: true, requestId, hint: settings.unknownOutcomeHint ?? retryHint(requestId) };
}

/** How to repeat a write safely, if it has a request id. */
function retryHint(requestId: string | undefined): string | undefined {
  return requestId && `re-run the same command with --request-id ${requestId} (it is not applied twice)`;
}

/** One call with its retries. It proceeds in rounds: each `try` method finds a node and sends the request. */
class Call<Result> implements UnansweredChange {
  readonly hint: string | undefined;
  boundTo: string | undefined;
  readonly #deadlineMs: number;
  /** Whether the error of this round may pass, so that retrying until the deadline is useful. */
  #mayPass = true;
  /** Whether a later leader than that of this round is known, so that the next round can start at once. */
  #hasSuccessor = false;
  /** The last node that may have applied the write without responding. */
  #lostAt: string | undefined;
  /** Whether an attempt lost its connection after it had waited for at least the ping timeout. */
  #brokeLate = false;

  constructor(
    private readonly context: ClientContext,
    private readonly attempt: Attempt<Result>,
    private readonly write: Write | undefined,
  ) {
    this.hint = write?.hint ?? retryHint(write?.requestId);
    this.#deadlineMs = context.deadline();
  }

  /** Runs rounds until one succeeds, or another one would be unsafe or useless. */
  retry(round: () => Promise<Result>): Promise<Result> {
    return this.#runRounds(round).finally(() => this.context.unanswered.delete(this));
  }

  async tryLeader(): Promise<Result> {
    const { directory } = this.context;
    const cached = directory.leader;
    let leader = cached ?? (await this.#findLeader());
    const { incarnation } = directory;
    await this.#requireOneCluster();
    // The check may have found that the cluster was recovered without this leader.
    if (directory.incarnation > incarnation) return this.tryLeader();
    for (let hop = 0; ; hop++) {
      try {
        const result = await awaitLeader(this.context, leader, this.#send(leader.address));
        if (directory.incarnation === incarnation) directory.leader = leader;
        refreshMembers(this.context, leader.address);
        return result;
      } catch (thrown) {
        this.context.signal?.throwIfAborted();
        const latest = directory.leader ?? leader;
        this.#hasSuccessor = latest.term > leader.term && latest.id !== leader.id;
        if (!this.#hasSuccessor) directory.leader = undefined;
        if (!(thrown instanceof RaftctlError)) throw thrown;
        // Other nodes have just named this leader, so the fault lies between it and this client.
        if (!cached && hop === 0 && isUnconnected(thrown)) throw unreachableLeader(`node ${leader.id}`, thrown);
        if (cached && isReusedAddress(thrown)) return this.tryLeader();
        const hint = thrown.leaderHint;
        const next = hint?.address ? directory.learnHint(hint, leader.address) : undefined;
        if (next === undefined || next.address === leader.address || hop === hopsMax) throw thrown;
        leader = next;
      }
    }
  }

  async tryNode(id: number): Promise<Result> {
    const locate = () => this.context.directory.addressOf(id) ?? this.#findNode(id);
    // The check of the endpoints needs the member list, which this fetches.
    await locate();
    // The caller chose this node, so waiting for an election does not help.
    this.#mayPass = false;
    await this.#requireOneCluster();
    // The check may have found the node in a later incarnation, or an empty node at its address.
    return this.#send(await locate());
  }

  /** Checks the endpoints. It first gets the member list, so that the check does not wait long for a dead member. */
  async tryCheck(): Promise<void> {
    const probes = await survey(this.context, this.#deadlineMs, (seen) => seen.some(hasCluster));
    if (!probes.some(hasCluster)) throw this.#explain(probes);
    await requireOneCluster(this.context, this.#deadlineMs);
  }

  async tryAny(): Promise<Result> {
    const { directory } = this.context;
    const probes = await survey(this.context, this.#deadlineMs, (seen) => locatesLeader(seen, directory));
    await this.#requireOneCluster();
    const leader = namedLeader(probes, directory);
    const nodes = [leader, ...newestFirst(probes)];
    let failure: RaftctlError | undefined;
    for (const address of new Set(nodes.flatMap((node) => node?.address ?? []))) {
      try {
        const sent = this.#send(address);
        return await (address === leader?.address ? awaitLeader(this.context, leader, sent) : sent);
      } catch (thrown) {
        if (!(thrown instanceof RaftctlError) || !isUnavailable(thrown)) throw thrown;
        failure = thrown;
      }
    }
    throw failure ?? this.#explain(probes);
  }

  tryNearest(): Promise<Result> {
    return readNearest(this.context, {
      deadlineMs: this.#deadlineMs,
      check: () => this.#requireOneCluster(),
      send: (address) => this.#send(address),
      explain: (probes) => this.#explain(probes),
    });
  }

  tryBriefly(round: (deadlineMs: number) => Promise<Result>): Promise<Result> {
    this.#mayPass = false;
    return round(this.#deadlineMs);
  }

  #requireOneCluster(): Promise<void> {
    const { context } = this;
    return this.write
      ? requireOneCluster(context, this.#deadlineMs - roundMinMs)
      : refuseTwoClusters(context, this.#deadlineMs);
  }

  async #runRounds(round: () => Promise<Result>): Promise<Result> {
    const { context } = this;
    const startMs = performance.now();
    let previous: RaftctlError | undefined;
    for (let count = 1; ; count++) {
      this.#mayPass = true;
      this.#hasSuccessor = false;
      const roundStartMs = performance.now();
      try {
        return await round();
      } catch (thrown) {
        context.signal?.throwIfAborted();
        if (!(thrown instanceof RaftctlError)) throw thrown;
        const nowMs = performance.now();
        // If the deadline only interrupted this round, the previous round has the real cause.
        const cause = thrown.code === 'E_CONN_TIMEOUT' ? (previous ?? thrown) : thrown;
        if (nowMs >= this.#deadlineMs) throw this.#finalError(cause);
        if (!this.#shouldRetry(thrown, count === 1 || nowMs - startMs < shortTimeoutMs)) throw this.#finalError(thrown);
        previous = thrown;
        context.settings.onRetry?.(thrown);
        if (this.#hasSuccessor && this.#deadlineMs - nowMs > roundMinMs) continue;

        if (thrown.code === 'E_OVERLOADED') await backOff(context, count, this.#deadlineMs);
        else await pause(context, roundPauseMs(count, nowMs - startMs), this.#deadlineMs);

        // A write that hits the deadline would turn a definite refusal into an unknown outcome.
        const isTooLate = this.#deadlineMs - performance.now() < Math.max(roundMinMs, 2 * (nowMs - roundStartMs));
        if (isTooLate && this.write !== undefined && this.#lostAt === undefined) throw thrown;
      }
    }
  }

  /** @param isEarly whether the call is still within the short timeout */
  #shouldRetry({ code, retryable }: RaftctlError, isEarly: boolean): boolean {
    const isIdempotent = this.write?.idempotent === true;
    const isWorthWaiting = isEarly || (this.#mayPass && code !== 'E_NO_SPACE');
    if (this.#lostAt === undefined ? !isWorthWaiting : !isIdempotent) return false;
    if (code === 'E_NOT_LEADER') return this.#mayPass;
    return retryable || (code === 'E_OUTCOME_UNKNOWN' && isIdempotent);
  }

  async #send(address: string): Promise<Result> {
    const { context, write } = this;
    const connection = context.connect(address);
    await connection.settle(context.dialDeadline(this.#deadlineMs));
    if (context.directory.isDoubtful(address)) await this.#confirm(address);
    context.signal?.throwIfAborted();
    if (write) context.unanswered.add(this);
    if (write?.idempotent === false) this.boundTo = address;
    const sentMs = performance.now();
    try {
      return await this.attempt(connection, this.#deadlineMs, context.signal);
    } catch (thrown) {
      this.#brokeLate ||= isDisconnect(thrown) && performance.now() - sentMs >= pingTimeoutMs;
      if (write && thrown instanceof RaftctlError && thrown.changed === 'unknown') this.#lostAt = address;
      if (this.#lostAt === undefined) context.unanswered.delete(this);
      throw thrown;
    }
  }

  /** A restored copy has the id of the cluster, so only its status tells it from the cluster behind the endpoints. */
  async #confirm(address: string): Promise<void> {
    const found = await sharedProbe(this.context, this.#deadlineMs, address);
    if (!isAnswer(found)) throw found.error;
    if (!found.isForeign) return;
    // A short retry finds out if the endpoints were restored too.
    this.#mayPass = false;
    const { id, clusterId, incarnation } = found.status;
    const cluster = clusterId === '' ? 'no cluster' : `cluster ${clusterId}, incarnation ${incarnation}`;
    throw new RaftctlError('E_WRONG_CLUSTER', `${address} is not in the cluster behind the endpoints`, {
      facts: [`found node ${id} of ${cluster}`],
      hint: 'give an endpoint for each member, and add --no-discover',
      retryable: true,
    });
  }

  /** Once the response to a write is lost, the outcome stays unknown even if a later attempt is refused. */
  #finalError(cause: RaftctlError): RaftctlError {
    if (cause.code === 'E_INTERNAL') return cause;
    if (this.write === undefined) {
      const facts = this.#brokeLate && seemsDown(cause) ? [...cause.facts, lateBreakFact] : cause.facts;
      return cause.with({ facts, changed: 'no' });
    }
    if (this.#lostAt === undefined) return cause;
    if (!cause.retryable && cause.changed !== 'unknown') {
      const facts = [...cause.facts, `an attempt before it was sent to ${this.#lostAt}, and its answer was lost`];
      return cause.changed === 'yes' ? cause : cause.with({ facts, changed: 'unknown', cause });
    }
    // No answer was lost: the node has said that the transfer has no result yet.
    if (cause.code === 'E_TRANSFER_TIMEOUT') {
      return new RaftctlError('E_OUTCOME_UNKNOWN', cause.message, { ...cause, hint: this.hint, cause });
    }
    const request = this.write?.requestId === undefined ? [] : [`request ${this.write.requestId}`];
    const facts = [...request, `sent to ${this.#lostAt}`, `then: ${cause.message}`, ...cause.facts];
    const message = 'sent the change, then lost the answer — it may or may not have been applied';
    return new RaftctlError('E_OUTCOME_UNKNOWN', message, { facts, changed: 'unknown', hint: this.hint, cause });
  }

  async #findLeader(): Promise<KnownLeader> {
    const probes = await lookForLeader(this.context, this.#deadlineMs);
    const leader = namedLeader(probes, this.context.directory);
    if (leader === undefined) throw this.#explain(probes);
    return leader;
  }

  async #findNode(id: number): Promise<string> {
    const { directory } = this.context;
    // If an empty node has the id, another endpoint may still know a member with it.
    const doubtEndsMs = this.context.briefDeadline(memberWaitMs);
    const hasAnswered = (probe: Probe) => isAnswer(probe) && probe.address === directory.addressOf(id);
    const isEnough = (seen: readonly Probe[]) =>
      locates(id, seen, directory) || (performance.now() > doubtEndsMs && seen.some(hasAnswered));
    const probes = await survey(this.context, this.#deadlineMs, isEnough);
    const address = directory.addressOf(id);
    if (address !== undefined) return address;
    if (!probes.some(isAnswer)) throw this.#explain(probes);
    const member = newestFirst(probes)[0]?.status.members.find((listed) => listed.id === id);
    if (member !== undefined) {
      this.#mayPass = false;
      throw errorAt(member.address, probes) ?? memberNotAsked(member);
    }
    const message = `no node ${id} is known at ${directory.addresses().join(', ')}`;
    const details = leaderIn(probes)
      ? { hint: 'raftctl member list' }
      : { facts: [mayBeOutdated], hint: 'if the node runs, add its address to the endpoints' };
    throw new RaftctlError('E_NOT_FOUND', message, details);
  }

  #explain(probes: readonly Probe[]): RaftctlError {
    const error = explainAbsence(probes, this.context.settings.discover);
    // A long wait is of little use if no node answers, or too few to elect a leader.
    this.#mayPass = error.retryable && error.code !== 'E_NO_QUORUM' && probes.some(isAnswer);
    return error;
  }
}

/** The error for a member that no known address leads to, as with `--no-discover`. */
function memberNotAsked({ id, address }: { id: number; address: string }): RaftctlError {
  return new RaftctlError('E_CONN_REFUSED', `node ${id} is a member, but answers at none of the endpoints`, {
    facts: [`its address is ${address}`],
    hint: 'check that it runs, and give an endpoint for it',
  });
}

/** Whether another program, another cluster or an empty node answers at the address. */
function isReusedAddress({ code, changed }: RaftctlError): boolean {
  return changed === 'no' && ['E_WRONG_CLUSTER', 'E_NOT_BOOTSTRAPPED', 'E_NOT_RAFTNODE', 'E_TLS'].includes(code);
}

/** An eighth of the elapsed time finds a new leader soon, and polls rarely in a long outage. */
function roundPauseMs(rounds: number, elapsedMs: number): number {
  return Math.max(Math.min(rounds * pauseStepMs, backOffMinMs), elapsedMs / 8);
}

/** Exponential backoff with jitter. @param attempt counts from 1 */
export function backOff(context: ClientContext, attempt: number, deadlineMs = Infinity): Promise<void> {
  return pause(context, backOffMinMs * 2 ** attempt, deadlineMs);
}

function pause({ signal }: ClientContext, longestMs: number, deadlineMs: number): Promise<void> {
  const jitteredMs = (Math.min(backOffMaxMs, longestMs) * (1 + Math.random())) / 2;
  return sleep(Math.max(0, Math.min(jitteredMs, deadlineMs - performance.now())), undefined, { signal });
}
