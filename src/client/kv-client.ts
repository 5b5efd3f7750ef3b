import { codeOf, RaftctlError } from '../base/errors.js';
import type * as kv from '../gen/raftctl/v1/kv.js';
import { KvServiceService as Kv } from '../gen/raftctl/v1/kv.js';
import { Consistency, type Session } from '../gen/raftctl/v1/proposal.js';
import type * as register from '../gen/raftctl/v1/register.js';
import { RegisterServiceService as Register } from '../gen/raftctl/v1/register.js';
import { type Attempt, callLeader, callNearest, sessionWrite, unary } from './routing/calls.js';
import type { Method } from './routing/connection.js';
import type { ClientContext } from './routing/context.js';
import type { KvTxn } from './store/types.js';

/** `quorum` is linearizable, `leader` relies on the leader's lease, and `local` asks the nearest node and may be stale. */
export type ReadConsistency = 'quorum' | 'leader' | 'local';

/** Selects the keys to list. */
export interface KvListOptions {
  readonly prefix?: string;
  /** 0: the node's limit. */
  readonly limit?: number;
  /** List only keys after this one. */
  readonly after?: string | Uint8Array;
  /** Default: the current one. */
  readonly revision?: number | undefined;
  readonly consistency?: ReadConsistency;
}

/** The options of `KvClient.put`. */
export interface KvPutOptions {
  /** Omit the previous value (`prev`) from the response, which is faster. */
  readonly omitPrev?: boolean;
  /** Delete the key after this time. */
  readonly ttlSeconds?: number | undefined;
}

/** The basic calls to the key-value store. `Client.store` has the others. */
export class KvClient {
  constructor(private readonly context: ClientContext) {}

  /** `pair` is absent if the key does not exist. */
  get(key: string, consistency: ReadConsistency = 'quorum'): Promise<kv.GetResponse> {
    return read(this.context, Kv.get, { key }, consistency);
  }

  /** Sets a key unconditionally. */
  put(key: string, value: string | Uint8Array, { omitPrev, ttlSeconds }: KvPutOptions = {}): Promise<kv.PutResponse> {
    return proposeOnce(this.context, Kv.put, { key, ...valueFields(value), omitPrev, ttlSeconds });
  }

  /** Deletes a key if it exists. */
  delete(key: string): Promise<kv.DeleteResponse> {
    return proposeOnce(this.context, Kv.delete, { key });
  }

  /** Sets a key if it matches `expect`. A mismatch is not an error: `swapped` is false. */
  compareAndSet(
    key: string,
    expect: kv.KvExpectation,
    value: string | Uint8Array,
    ttlSeconds?: number,
  ): Promise<kv.CompareAndSetResponse> {
    return proposeOnce(this.context, Kv.compareAndSet, { key, expect, ...valueFields(value), ttlSeconds });
  }

  /** Returns one page, in key order. */
  list(options: KvListOptions = {}): Promise<kv.ListResponse> {
    const { prefix = '', limit = 0, after = '', revision, consistency = 'quorum' } = options;
    const cursor: Pick<kv.ListRequest, 'after' | 'rawAfter'> =
      typeof after === 'string' ? { after } : { after: '', rawAfter: after };
    return read(this.context, Kv.list, { prefix, limit, revision, ...cursor }, consistency);
  }
}

function valueFields(value: string | Uint8Array) {
  return typeof value === 'string' ? { value } : { value: '', rawValue: value };
}

/** The replicated register: a single byte string. */
export class RegisterClient {
  constructor(private readonly context: ClientContext) {}

  /** The version is 0 if the register was never written. */
  read(consistency: ReadConsistency = 'quorum'): Promise<register.ReadResponse> {
    return read(this.context, Register.read, {}, consistency);
  }

  /** Replaces the value unconditionally. */
  write(value: Uint8Array): Promise<register.WriteResponse> {
    return proposeOnce(this.context, Register.write, { value });
  }

  /** Replaces the value if it matches `expect`. A mismatch is not an error: `swapped` is false. */
  compareAndWrite(expect: register.RegisterExpectation, value: Uint8Array): Promise<register.CompareAndWriteResponse> {
    return proposeOnce(this.context, Register.compareAndWrite, { expect, value });
  }
}

/**
 * Sends a write with a session, so that the cluster applies it at most once despite retries. `duplicate` is set only if
 * no attempt of this call can have applied it.
 */
export async function proposeOnce<Fields, Response extends { duplicate: boolean }>(
  context: ClientContext,
  method: Method<NoInfer<Fields> & { session: Session | undefined }, Response>,
  fields: Fields,
): Promise<Response> {
  const { sessions } = context;
  const open = () =>
    sessions.open(() =>
      Buffer.concat([Buffer.from(method.path), method.requestSerialize({ session: undefined, ...fields })]),
    );
  let session = open();
  /** Attempts that are in flight, or whose outcome is unknown. */
  let openAttempts = 0;
  const attempt: Attempt<Response> = async (node, deadlineMs, signal) => {
    openAttempts++;
    try {
      const response = await node.unary(method, { session, ...fields }, deadlineMs, signal);
      response.duplicate &&= openAttempts === 1;
      return response;
    } catch (thrown) {
      const isRenewed = codeOf(thrown) === 'E_SESSION_EXPIRED' && sessions.onExpired(session);
      if (isRenewed && openAttempts === 1) {
        openAttempts--;
        session = open();
        return attempt(node, deadlineMs, signal);
      }
      if (thrown instanceof RaftctlError && thrown.changed === 'no') openAttempts--;
      throw thrown;
    }
  };
  let response: Response | undefined;
  try {
    response = await callLeader(context, attempt, sessionWrite(context, sessions));
    return response;
  } finally {
    sessions.done(session, response !== undefined);
  }
}

const wireConsistency = { quorum: Consistency.LINEARIZABLE, leader: Consistency.LEASE, local: Consistency.LOCAL };

/** Sends a `local` read to the nearest node, and other reads to the leader. */
export function read<Fields, Response>(
  context: ClientContext,
  method: Method<NoInfer<Fields> & { consistency: Consistency }, Response>,
  fields: Fields,
  consistency: ReadConsistency,
): Promise<Response> {
  const attempt = unary(method, { consistency: wireConsistency[consistency], ...fields });
  return consistency === 'local' ? callNearest(context, attempt) : callLeader(context, attempt);
}

/** Whether a transaction has a write in either branch. It does not throw for an invalid one. */
export function hasWrites(txn: KvTxn | undefined): boolean {
  return [txn?.success ?? [], txn?.failure ?? []].flat().some((operation) => operation?.op !== 'get');
}
