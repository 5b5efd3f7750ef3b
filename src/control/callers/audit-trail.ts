import { randomUUID } from 'node:crypto';
import type { ErrorCode } from '../../base/error-codes.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { EventType, HistoryEvent } from '../../gen/raftctl/v1/history.js';
import type { NodeApi } from '../../node/api.js';
import type { Call } from '../server/call.js';
import type { Caller } from './callers.js';

/** Metadata key under which a node names its data directory when it forwards a record. */
export const instanceKey = 'raftctl-instance';
/** Records of one caller that wait for a leader. */
export const pendingAuditMax = 256;
/** Between two attempts to have a record written down, in milliseconds. */
const retryMs = 1000;

/** Of what is remembered, in characters. */
const targetCharactersMax = 300;
const reasonCharactersMax = 1000;

/** What a caller asked for, as the trail remembers it. Never a key or a value of the state machine. */
interface AuditedRequest {
  /** The command that asks for it, as `member change`. */
  readonly verb: string;
  readonly target: string;
  readonly reason?: string;
  /** By which the caller knows it; left out, it gets one of its own. */
  readonly requestId?: string;
  /** What came of it where the call itself went well. */
  readonly outcome?: () => ErrorCode | undefined;
}

/** What a trail needs of the rest. */
export interface AuditTrailOptions {
  readonly node: Pick<NodeApi, 'id' | 'recordAudit'>;
  readonly logger: Logger;
  readonly wallClock: () => number;
  /** Has the leader at an address write a record down; left out, a node that does not lead waits until it does. */
  readonly forward?: (address: string, event: HistoryEvent) => Promise<void>;
}

/** Outcomes after which nothing was tried: the caller goes elsewhere, or asks for something else. */
const nothingTried: ReadonlySet<string> = new Set<ErrorCode>(['E_NOT_LEADER', 'E_STOPPED', 'E_USAGE', 'E_WRONG_NODE']);

/**
 * Who asked for which change, and what came of it: in this node's log at once, and in the log of the cluster as soon as there is a leader to
 * write it down. A node that does not lead gives its records to the leader, one after the other, until each is taken.
 */
export class AuditTrail {
  readonly #pending: HistoryEvent[] = [];
  #timer: NodeJS.Timeout | undefined;
  #writing = false;
  #stopped = false;

  constructor(private readonly options: AuditTrailOptions) {}

  /** Records a call when it finishes. @throws RaftctlError as `admit` does */
  record(call: Call, request: AuditedRequest): void {
    this.admit(call.caller);
    call.onFinish = (result) =>
      this.note(call.caller, request, result === 'ok' ? (request.outcome?.() ?? result) : result);
  }

  /**
   * Lets a caller make a change. None can pass unrecorded, nor make the trail forget another one's.
   * @throws RaftctlError E_OVERLOADED while too many of his records wait
   */
  admit({ name, identity }: Caller): void {
    const waiting = this.#pending.filter(({ audit }) => audit?.identity === identity).length;
    if (waiting < pendingAuditMax) return;
    throw new RaftctlError('E_OVERLOADED', `${waiting} audit records of ${name} wait to be written down`, {
      retryable: true,
      hint: 'a change is made when its record can be kept: raftctl wait leader --timeout 30s',
    });
  }

  /** A call has ended. @param result `ok` or an error code */
  note({ name, identity, role, from }: Caller, request: AuditedRequest, result: 'ok' | ErrorCode): void {
    if (nothingTried.has(result)) return;
    const { verb } = request;
    const target = request.target.slice(0, targetCharactersMax);
    const reason = (request.reason ?? '').slice(0, reasonCharactersMax);
    const { node, logger, wallClock } = this.options;
    const event = HistoryEvent.create({
      atMs: wallClock(),
      type: EventType.AUDIT,
      node: node.id,
      cause: verb,
      text: `${name} asked for ${verb} ${target}: ${result}`,
      by: name,
      reason,
      audit: { identity, role: role ?? '', from, target, result, requestId: request.requestId || randomUUID() },
    });
    logger.info('audit', { verb, target, who: name, identity, from, result, reason });
    if (!this.#merge(event)) this.#pending.push(event);
    void this.#write();
  }

  /** What is not written down by now stays in this node's log alone. */
  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
    for (const { text } of this.#pending.splice(0))
      this.options.logger.warn('an audit record is in this log alone', { text });
  }

  /** Counts a request with an equal one whose record waits. The first record may be on its way. */
  #merge(event: HistoryEvent): boolean {
    const equal = this.#pending.findLast((other, at) => at > 0 && keyOf(other) === keyOf(event));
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
function keyOf({ cause, reason, audit }: HistoryEvent): string {
  return [cause, reason, audit?.identity, audit?.target, audit?.result].join('\n');
}
