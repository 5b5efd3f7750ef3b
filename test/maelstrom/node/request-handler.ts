import { messageOf, RaftctlError } from '../../../src/base/errors.js';
import type { NodeApi } from '../../../src/node/index.js';
import type { Calls } from './calls.js';
import { type KvRequest, LinKv } from './lin-kv.js';
import { type Body, Code, RequestError } from './protocol.js';

/** Request timeouts. A forwarding node waits a little longer, so that it gets the leader's error. */
const requestMs = 3000;
const forwardMs = 3500;

/** Errors of requests that had no effect and can be retried. */
const unavailable: ReadonlySet<string> = new Set([
  'E_NOT_LEADER',
  'E_NO_LEADER',
  'E_NO_QUORUM',
  'E_OVERLOADED',
  'E_TRANSFER_IN_PROGRESS',
  'E_NOT_BOOTSTRAPPED',
  'E_STOPPED',
]);

/** Handles client requests. Any node serves reads. A follower forwards a write to the leader, once. */
export class RequestHandler {
  readonly #kv: LinKv;

  constructor(
    node: Pick<NodeApi, 'propose' | 'query'>,
    private readonly calls: Calls,
    /** Name of a node in the network. */
    private readonly nameOf: (id: number) => string | undefined,
  ) {
    this.#kv = new LinKv(node);
  }

  /** The answer to a client's request. Never rejects. */
  async answer(request: KvRequest): Promise<Body> {
    try {
      return request.body.type === 'read' ? await this.#read(request) : await this.#change(request);
    } catch (thrown) {
      return errorBody(thrown);
    }
  }

  /** Handles a forwarded write. Never rejects. */
  async answerForwarded(request: KvRequest): Promise<Body> {
    try {
      return await this.#changeHere(request);
    } catch (thrown) {
      return errorBody(thrown);
    }
  }

  /** A read has no effect, so every failure is definite. */
  async #read(request: KvRequest): Promise<Body> {
    try {
      return await this.#kv.read(request, AbortSignal.timeout(requestMs));
    } catch (thrown) {
      if (thrown instanceof RaftctlError) throw new RequestError(Code.temporarilyUnavailable, thrown.message);
      throw thrown;
    }
  }

  async #change(request: KvRequest): Promise<Body> {
    try {
      return await this.#changeHere(request);
    } catch (thrown) {
      const leader = leaderIn(thrown);
      const dest = leader === undefined ? undefined : this.nameOf(leader);
      if (dest === undefined) throw thrown;
      return this.#forward(dest, request);
    }
  }

  async #changeHere(request: KvRequest): Promise<Body> {
    const signal = AbortSignal.timeout(requestMs);
    try {
      return await this.#kv.change(request, signal);
    } catch (thrown) {
      if (signal.aborted && thrown instanceof RaftctlError && thrown.changed === 'unknown') {
        throw new RequestError(Code.timeout, thrown.message);
      }
      throw thrown;
    }
  }

  /**
   * Forwards a write. "Temporarily unavailable" becomes indefinite, because the network may deliver the request again
   * later. Results from the log stay definite, because the session returns the same result for a duplicate.
   */
  async #forward(dest: string, { client, body }: KvRequest): Promise<Body> {
    try {
      const answer = await this.calls.call(dest, { type: 'raft_forward', client, request: body }, forwardMs);
      const { msg_id: _, in_reply_to: __, ...reply } = answer;
      return reply;
    } catch (thrown) {
      if (!(thrown instanceof RequestError) || thrown.code !== Code.temporarilyUnavailable) throw thrown;
      throw new RequestError(Code.crash, `${dest} refused the request, but may apply a duplicate: ${thrown.message}`);
    }
  }
}

/** Returns the leader's id if the write was refused because this node is not the leader. */
function leaderIn(thrown: unknown): number | undefined {
  const isElsewhere = thrown instanceof RaftctlError && thrown.code === 'E_NOT_LEADER' && thrown.changed === 'no';
  return isElsewhere ? thrown.leaderHint?.id : undefined;
}

/** Converts an error to a response. The code is definite only if the request is known to have had no effect. */
export function errorBody(thrown: unknown): Body {
  if (thrown instanceof RequestError) return thrown.body;
  return new RequestError(codeOf(thrown), messageOf(thrown)).body;
}

function codeOf(thrown: unknown): Code {
  if (!(thrown instanceof RaftctlError) || thrown.changed !== 'no') return Code.crash;
  if (unavailable.has(thrown.code)) return Code.temporarilyUnavailable;
  if (thrown.code === 'E_USAGE' || thrown.code === 'E_TOO_LARGE') return Code.malformedRequest;
  return Code.crash;
}
