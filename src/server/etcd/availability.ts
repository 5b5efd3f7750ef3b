import { setTimeout as pause } from 'node:timers/promises';
import { codeOf, RaftctlError } from '../../base/errors.js';
import { needsQuorumKey } from '../../base/permissions.js';
import type { Absence } from '../../node/api.js';
import { absentError } from '../../node/health/absence.js';
import { electionTimeoutMs } from '../../node/options.js';
import type { Call } from '../calls/call.js';
import type { Effect } from '../calls/handler.js';
import type { EtcdContext } from './context.js';
import { etcdError } from './errors.js';

/** Election timeouts without a leader, after which calls that require one fail. etcd ends its streams then too. */
const leaderlessElections = 3;
/** Some clients open a refused stream again at once. This delay limits their rate. */
const streamRefusalMs = 100;

/** A call may need its node to be a member, or also to receive new entries. */
export type Need = 'nothing' | 'membership' | 'entries';

/**
 * Sends clients to another node. A node that gets no entries refuses calls and ends its streams. A node that is cut
 * off does that to calls with the metadata `hasleader: true`. An ordinary election is only a pause for them too.
 * raftctl's own watches can resume anywhere, so they ask to be ended sooner.
 */
export class Availability {
  /** The open reads and streams. */
  readonly #calls = new Map<Call, Need>();
  /** The open writes that require a leader. */
  readonly #writes = new Map<Call, Call>();
  #absence: Absence | undefined;
  #isCutOff = false;
  #lacksQuorum = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly context: EtcdContext) {
    context.node.onStatusChange(() => this.#followNode());
    void context.node.untilOutOfService().then(() => this.#followNode());
    this.#followNode();
  }

  /** Runs the handler of a call, or rejects with E_NO_LEADER. */
  run<Result>(call: Call, effect: Effect, need: Need, handle: () => Result): Result | Promise<Awaited<Result>> {
    const refusal = refusalOf(need, this.context.node.absence());
    if (refusal && call.hasOneResponse) return Promise.reject(refusal);
    if (refusal) return pause(streamRefusalMs).then(() => Promise.reject(refusal));
    // "No leader" comes last, because etcd's Go client then ends its watches and tries no other node.
    if (this.#missesLeader(call)) return Promise.reject(noLeader());
    // A client may repeat a write after these errors, so a write that has begun must not get them.
    if (call.hasOneResponse && effect === 'changes') {
      if (need === 'entries' && !this.context.canForward()) return Promise.reject(absentError('cannot-forward'));
      // A wait for a lock is safe to repeat, so it ends like a stream.
      if (call.phase !== 'streaming') return isSet(call, 'hasleader') ? this.#untilCutOff(call, handle) : handle();
    }
    this.#calls.set(call, need);
    call.stream.on('cancelled', () => this.#calls.delete(call));
    return handle();
  }

  /** Runs a write that ends at the cut-off. The relay answers the abort with E_ABORTED only if it cannot be applied. */
  async #untilCutOff<Result>(call: Call, handle: () => Result): Promise<Awaited<Result>> {
    call.mayEndEarly = true;
    this.#writes.set(call, call);
    try {
      return await handle();
    } catch (thrown) {
      throw this.#isCutOff && codeOf(thrown) === 'E_ABORTED' ? noLeader() : thrown;
    } finally {
      this.#writes.delete(call);
    }
  }

  #followNode(): void {
    const { node, config } = this.context;
    const before = this.#absence;
    this.#absence = node.absence();
    if (this.#absence !== before) this.#endCalls((_, need) => refusalOf(need, this.#absence));
    const hadQuorum = !this.#lacksQuorum;
    this.#lacksQuorum = node.lacksQuorum();
    if (hadQuorum && this.#lacksQuorum) this.#endLeaderless();
    if (node.leader() === undefined) {
      const patienceMs = leaderlessElections * electionTimeoutMs(config);
      this.#timer ??= setTimeout(() => this.#cutOff(), patienceMs).unref();
      return;
    }
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#isCutOff = false;
  }

  #cutOff(): void {
    this.#isCutOff = true;
    this.#endLeaderless();
    const message = 'this node has lost its leader; the change may or may not be made';
    const unknown = new RaftctlError('E_OUTCOME_UNKNOWN', message, { changed: 'unknown' });
    for (const call of [...this.#writes.values()]) call.abort(unknown);
  }

  #endLeaderless(): void {
    this.#endCalls((call) => (this.#missesLeader(call) ? noLeader() : undefined));
  }

  #missesLeader(call: Call): boolean {
    return (this.#isCutOff && isSet(call, 'hasleader')) || (this.#lacksQuorum && isSet(call, needsQuorumKey));
  }

  #endCalls(errorOf: (call: Call, need: Need) => RaftctlError | undefined): void {
    for (const [call, need] of [...this.#calls]) {
      const error = errorOf(call, need);
      if (error === undefined) continue;
      call.fail(error);
      call.abort(error);
    }
  }
}

function refusalOf(need: Need, absence: Absence | undefined): RaftctlError | undefined {
  if (absence === undefined || need === 'nothing') return undefined;
  return absence === 'stalled' && need === 'membership' ? undefined : absentError(absence);
}

function isSet(call: Call, key: string): boolean {
  return call.stream.metadata.get(key)[0] === 'true';
}

function noLeader(): RaftctlError {
  return etcdError('E_NO_LEADER', 'no leader').with({ hint: 'raftctl status' });
}
