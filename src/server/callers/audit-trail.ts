import { randomUUID } from 'node:crypto';
import type { ErrorCode } from '../../base/error-codes.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { originKeys, unverifiedName } from '../../base/permissions.js';
import { EventType, HistoryEvent } from '../../gen/raftctl/v1/history.js';
import type { NodeApi } from '../../node/api.js';
import { BEGUN, begunId } from '../../node/history/begun-calls.js';
import type { Call } from '../calls/call.js';
import type { Caller } from './callers.js';

/** Metadata key under which a node names its data directory when it forwards a record. */
export const instanceKey = 'raftctl-instance';
/** Limit of one caller's records that wait for a leader. */
export const pendingAuditMax = 256;
const retryMs = 1000;

const targetCharactersMax = 300;
const reasonCharactersMax = 1000;

type Result = 'ok' | ErrorCode;

/** A request as the trail records it. It never contains keys or values. */
export interface AuditedRequest {
  /** The command, such as `member change`. */
  readonly verb: string;
  /** Other commands that make this call. Only these are believed, so a caller cannot pass it off as another kind. */
  readonly otherVerbs?: readonly string[];
  /** The old and the new state. The handler may refine the text until the call finishes. */
  target: string;
  /** The membership change that decides the result. */
  readonly changeId?: string;
  /** The name that the request claims. */
  readonly by?: string | undefined;
  readonly reason?: string;
  /** Default: a random id. */
  readonly requestId?: string;
  /** Corrects the record when the call finishes: the result of the call is not always that of the change. */
  outcome?: (result: Result) => { result?: Result; target?: string; changeId?: string };
}

/** Dependencies of an `AuditTrail`. */
export interface AuditTrailOptions {
  readonly node: Pick<NodeApi, 'id' | 'recordAudit' | 'isLeader'>;
  readonly logger: Logger;
  readonly wallClock: () => number;
  /** Sends a record to the leader. Without it, records wait until this node leads. */
  readonly forward?: (address: string, event: HistoryEvent) => Promise<void>;
}

/** These results are not recorded, because no change was attempted. */
const nothingTried: ReadonlySet<string> = new Set<ErrorCode>(['E_NOT_LEADER', 'E_STOPPED', 'E_USAGE', 'E_WRONG_NODE']);

/**
 * Records administrative requests with their callers and results. A record goes to the log of this process at once, and
 * to the replicated log as soon as there is a leader. Followers forward their records in order, with retries.
 */
export class AuditTrail {
  readonly #pending: HistoryEvent[] = [];
  /** The running calls with a record of their beginning. Their results need their own ids, so they are not merged. */
  readonly #announced = new Set<string>();
  #timer: NodeJS.Timeout | undefined;
  #writing = false;
  #stopped = false;

  constructor(private readonly options: AuditTrailOptions) {}

  /**
   * Records that a call has begun, in case this node is killed, and its result when it finishes. A follower refuses most
   * calls untried, so there only a backup gets the first record.
   * @returns `request`
   * @throws RaftctlError as `admit` does
   */
  record(call: Call, request: AuditedRequest): AuditedRequest {
    this.admit(call.caller);
    const caller = { ...call.caller, name: authorOf(call, request.by) };
    const verb = request.otherVerbs?.find((other) => other === claimOf(call, 'command')) ?? request.verb;
    const requestId = request.requestId || randomUUID();
    const isAnnounced = this.options.node.isLeader() || verb === 'snapshot save';
    if (isAnnounced) this.#announced.add(requestId);
    if (isAnnounced) this.#add(caller, { ...request, verb, requestId: begunId(requestId) }, BEGUN);
    call.onFinish = (ended) => {
      const { result = ended, ...corrected } = request.outcome?.(ended) ?? {};
      if (isAnnounced || !nothingTried.has(result))
        this.#add(caller, { ...request, ...corrected, verb, requestId }, result);
    };
    return request;
  }

  /** @throws RaftctlError E_OVERLOADED if too many of the caller's records wait; no change may go unrecorded */
  admit({ name, identity }: Caller): void {
    const waiting = this.#pending.filter(({ audit }) => audit?.identity === identity).length;
    if (waiting < pendingAuditMax) return;
    throw new RaftctlError('E_OVERLOADED', `${waiting} audit records of ${name} wait to be written down`, {
      retryable: true,
      hint: 'a change is made when its record can be kept: raftctl wait leader --timeout 30s',
    });
  }

  /** Records a finished request. */
  note(caller: Caller, request: AuditedRequest, result: Result): void {
    if (!nothingTried.has(result)) this.#add(caller, request, result);
  }

  #add({ name, identity, role, from }: Caller, request: AuditedRequest, result: Result | typeof BEGUN): void {
    const { verb, changeId = '' } = request;
    const target = request.target.slice(0, targetCharactersMax);
    const reason = (request.reason ?? '').slice(0, reasonCharactersMax);
    const { node, logger, wallClock } = this.options;
    const event = HistoryEvent.create({
      atMs: wallClock(),
      type: EventType.AUDIT,
      node: node.id,
      cause: verb,
      text: `${name} asked for ${verb} ${target}: ${result}`,
      changeId,
      by: name,
      reason,
      audit: { identity, role: role ?? '', from, target, result, requestId: request.requestId || randomUUID() },
    });
    logger.info(result === BEGUN ? 'audit begins' : 'audit', {
      verb,
      target,
      who: name,
      identity,
      from,
      result,
      reason,
    });
    // A record that still waits says nothing that the result does not say.
    const begun = this.#pending.findIndex(
      ({ audit }, at) => at > 0 && audit?.requestId === begunId(event.audit?.requestId ?? ''),
    );
    if (begun > 0) {
      this.#pending.splice(begun, 1);
      this.#announced.delete(event.audit?.requestId ?? '');
    }
    if (!this.#merge(event)) this.#pending.push(event);
    void this.#write();
  }

  /** Drops the pending records, with a warning for each. */
  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
    for (const { text } of this.#pending.splice(0))
      this.options.logger.warn('an audit record is only in this log', { text });
  }

  /** Counts a repeated request in its pending record. The first record is skipped, because it may be in flight. */
  #merge(event: HistoryEvent): boolean {
    const isPaired = this.#announced.delete(event.audit?.requestId ?? '') || event.audit?.result === BEGUN;
    const equal = this.#pending.findLast((other, at) => !isPaired && at > 0 && keyOf(other) === keyOf(event));
    if (equal?.audit === undefined) return false;
    equal.audit.times = (equal.audit.times || 1) + 1;
    return true;
  }

  async #write(): Promise<void> {
    if (this.#writing) return;
    this.#writing = true;
    clearTimeout(this.#timer);
    try {
      for (let [next] = this.#pending; next !== undefined && !this.#stopped; [next] = this.#pending) {
        await this.#submit(next);
        if (this.#pending[0] === next) this.#pending.shift();
      }
    } catch (thrown) {
      this.options.logger.debug('audit records wait', { count: this.#pending.length, reason: messageOf(thrown) });
      if (!this.#stopped) this.#timer = setTimeout(() => void this.#write(), retryMs).unref();
    } finally {
      this.#writing = false;
    }
  }

  async #submit(event: HistoryEvent): Promise<void> {
    const { node, forward } = this.options;
    try {
      await node.recordAudit(event);
    } catch (thrown) {
      const leader = thrown instanceof RaftctlError ? thrown.leaderHint?.address : undefined;
      if (leader === undefined || leader === '' || forward === undefined) throw thrown;
      await forward(leader, event);
    }
  }
}

/** Equal for repetitions of one request with the same result. */
function keyOf({ by, changeId, cause, reason, audit }: HistoryEvent): string {
  return [by, changeId, cause, reason, audit?.identity, audit?.target, audit?.result].join('\n');
}

/** The authenticated name of the caller. Without one, the name that it claims, marked as not verified. */
export function authorOf(call: Call, claimed?: string): string {
  return call.caller.via === 'nothing' ? unverifiedName(claimed || claimOf(call, 'user')) : call.caller.name;
}

function claimOf({ stream }: Call, what: keyof typeof originKeys): string {
  return String(stream.metadata.get(originKeys[what])[0] ?? '');
}
