import {
  type CompareAndSetResponse,
  type DeleteResponse,
  type GetResponse,
  KvServiceService as Kv,
  type KvExpectation,
  type ListResponse,
  type PutResponse,
} from '../gen/raftctl/v1/kv.js';
import { Consistency, type Session } from '../gen/raftctl/v1/proposal.js';
import {
  type CompareAndWriteResponse,
  type ReadResponse,
  RegisterServiceService as Register,
  type RegisterExpectation,
  type WriteResponse,
} from '../gen/raftctl/v1/register.js';
import { type Attempt, callAny, callLeader } from './calls.js';
import type { Method } from './connection.js';
import type { Sessions } from './sessions.js';
import type { ClientContext } from './survey.js';

/** Which part of the keys to list. */
export interface KvListOptions {
  readonly prefix?: string;
  /** 0: the node's limit. */
  readonly limit?: number;
  /** Keys after this one. */
  readonly after?: string;
  readonly consistency?: ReadConsistency;
}

/** What a caller can do without. */
export interface KvPutOptions {
  /** The answer does not say what the key held before (`prev`), which makes it cheaper. */
  readonly omitPrev?: boolean;
}

/** The replicated hash table: string keys, values that are JSON text. */
export class KvClient {
  constructor(
    private readonly context: ClientContext,
    private readonly sessions: Sessions,
  ) {}

  /** `pair` is absent where there is no such key. */
  get(key: string, consistency: ReadConsistency = 'quorum'): Promise<GetResponse> {
    const request = { key, consistency: wireConsistency[consistency] };
    return readAt(this.context, consistency, (node, deadlineMs) => node.unary(Kv.get, request, deadlineMs));
  }

  /**
   * Puts a value under a key, whatever was there.
   * @param value JSON text
   */
  put(key: string, value: string, { omitPrev }: KvPutOptions = {}): Promise<PutResponse> {
    return proposeOnce(this.context, this.sessions, Kv.put, (session) => ({ key, value, session, omitPrev }));
  }

  /** Takes a key away, if it is there. */
  delete(key: string): Promise<DeleteResponse> {
    return proposeOnce(this.context, this.sessions, Kv.delete, (session) => ({ key, session }));
  }

  /** Writes where the key is as expected. Another state is an answer (`swapped` is false), not an error. */
  compareAndSet(key: string, expect: KvExpectation, value: string): Promise<CompareAndSetResponse> {
    return proposeOnce(this.context, this.sessions, Kv.compareAndSet, (session) => ({ key, expect, value, session }));
  }

  /** One page in the order of the keys. */
  list({ prefix = '', limit = 0, after = '', consistency = 'quorum' }: KvListOptions = {}): Promise<ListResponse> {
    const request = { prefix, limit, after, consistency: wireConsistency[consistency] };
    return readAt(this.context, consistency, (node, deadlineMs) => node.unary(Kv.list, request, deadlineMs));
  }
}

/** The one replicated buffer. */
export class RegisterClient {
  constructor(
    private readonly context: ClientContext,
    private readonly sessions: Sessions,
  ) {}

  /** Version 0 says that it was never written. */
  read(consistency: ReadConsistency = 'quorum'): Promise<ReadResponse> {
    const request = { consistency: wireConsistency[consistency] };
    return readAt(this.context, consistency, (node, deadlineMs) => node.unary(Register.read, request, deadlineMs));
  }

  /** Replaces the value, whatever it was. */
  write(value: Uint8Array): Promise<WriteResponse> {
    return proposeOnce(this.context, this.sessions, Register.write, (session) => ({ value, session }));
  }

  /** Writes where the register is as expected. Another state is an answer (`swapped` is false), not an error. */
  compareAndWrite(expect: RegisterExpectation, value: Uint8Array): Promise<CompareAndWriteResponse> {
    return proposeOnce(this.context, this.sessions, Register.compareAndWrite, (session) => ({
      expect,
      value,
      session,
    }));
  }
}

/** Makes a change with a session of its own, so that however often it is sent it is applied once. */
export async function proposeOnce<Request, Response>(
  context: ClientContext,
  sessions: Sessions,
  method: Method<Request, Response>,
  toRequest: (session: Session | undefined) => Request,
): Promise<Response> {
  const session = sessions.open(() =>
    Buffer.concat([Buffer.from(method.path), method.requestSerialize(toRequest(undefined))]),
  );
  const request = toRequest(session);
  let applied = false;
  try {
    const response = await callLeader(context, {
      effect: 'recognised',
      requestId: sessions.clientId,
      attempt: (connection, deadlineMs) => connection.unary(method, request, deadlineMs),
    });
    applied = true;
    return response;
  } finally {
    sessions.done(session, applied);
  }
}

/** How fresh a read must be: confirmed by a quorum, trusted to the leader's lease, or whatever the asked node has. */
export type ReadConsistency = 'quorum' | 'leader' | 'local';

/** The same on the wire. */
export const wireConsistency: Record<ReadConsistency, Consistency> = {
  quorum: Consistency.LINEARIZABLE,
  leader: Consistency.LEASE,
  local: Consistency.LOCAL,
};

/** Reads where the consistency can be had: on the leader, or for `local` on any node that answers. */
export function readAt<Result>(
  context: ClientContext,
  consistency: ReadConsistency,
  attempt: Attempt<Result>,
): Promise<Result> {
  return consistency === 'local' ? callAny(context, attempt) : callLeader(context, { effect: 'read', attempt });
}
