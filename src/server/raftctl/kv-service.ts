import { setImmediate } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import { keyPartProblem, keyProblem } from '../../base/kv-limits.js';
import { TxnRequest, TxnResponse } from '../../gen/etcdserverpb/etcd.js';
import {
  GetRequest,
  GetResponse,
  type KvExpectation,
  type KvListQuery,
  KvServiceService,
  PutRequest,
  PutResponse,
  type TransactRequest,
  type TransactResponse,
} from '../../gen/raftctl/v1/kv.js';
import { CommandKind, Consistency, type Session } from '../../gen/raftctl/v1/proposal.js';
import {
  RegisterCommand,
  RegisterResult,
  type RegisterServiceService,
  RegisterValue,
} from '../../gen/raftctl/v1/register.js';
import { KvError } from '../../kv/machine/index.js';
import { KvStore, type Route } from '../../kv/store.js';
import type { NodeApi } from '../../node/api.js';
import { encode, type MessageCodec, type MessageDecoder, type MessageInput } from '../../wire/index.js';
import { compareAndSetKey, deleteKey, putKey } from '../../wire/key-writes.js';
import type { Call } from '../calls/call.js';
import { type Handlers, unary } from '../calls/handler.js';
import { badField, checkSession, decodeRequest, readConsistency } from '../calls/request-checks.js';

/** Get and Put use the codecs of src/wire. The generated ones allocate a new buffer for each message. */
export const kvDefinition: KvServiceService = {
  ...KvServiceService,
  get: { ...KvServiceService.get, ...serverCodecs(GetRequest, GetResponse) },
  put: { ...KvServiceService.put, ...serverCodecs(PutRequest, PutResponse) },
};

/** The server's half of a method definition, with the codecs of src/wire. */
export function serverCodecs<In, Out>(request: MessageDecoder<In>, response: MessageCodec<Out>) {
  return {
    requestDeserialize: (input: MessageInput) => request.decode(input),
    responseSerialize: (message: Out) => {
      const bytes = encode(response, message);
      return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    },
  };
}

/** raftctl's own service for the key-value store. Its callers find the leader, and bring their own sessions. */
export function kvService(node: NodeApi): Handlers<KvServiceService> {
  const store = new KvStore(node, directRoute(node, 'kv'));
  return {
    get: unary('reads', async ({ key, further, consistency }, call) => {
      check('key', keyProblem(key));
      const { index, answer } = await store.query({ $case: 'get', value: { key, further } }, consistency, call);
      return { pair: answer.pairs[0], index, further: answer.further };
    }),
    put: unary('changes', (request, call) => {
      check('key', keyProblem(request.key));
      checkValue(request);
      return store.writeKey(putKey, request, call);
    }),
    delete: unary('changes', (request, call) => {
      check('key', keyProblem(request.key));
      return store.writeKey(deleteKey, request, call);
    }),
    compareAndSet: unary('changes', (request, call) => {
      check('key', keyProblem(request.key));
      checkValue(request);
      checkExpectation(request.expect);
      return store.writeKey(compareAndSetKey, request, call);
    }),
    list: unary('reads', async ({ consistency, ...list }, call) => {
      check('prefix', keyPartProblem(list.prefix));
      check('after', keyPartProblem(list.after));
      const { index, answer } = await listPage(store, list, consistency, call);
      return { pairs: answer.pairs, more: answer.more, index, revision: answer.revision };
    }),
    transact: unary('changes', (request, call) => transact(store, request, call)),
  };
}

/** Skips keys that did not exist at the revision in many turns, until a page has a pair or is the last. */
async function listPage(store: KvStore, list: KvListQuery, consistency: Consistency, call: Call) {
  let page = await store.query({ $case: 'list', value: list }, consistency, call);
  while (page.answer.skippedTo !== undefined) {
    await setImmediate();
    if (call.signal.aborted) throw new RaftctlError('E_CONN_TIMEOUT', 'the call ended before its page was read');
    page = await store.query(
      { $case: 'list', value: { ...list, rawAfter: page.answer.skippedTo } },
      Consistency.LOCAL,
      call,
    );
  }
  return page;
}

/** Below the client's limit for a message. Its own error could not say that the transaction was applied. */
const txnResponseBytesMax = 15 * 1024 * 1024;

async function transact(store: KvStore, { request, session }: TransactRequest, call: Call): Promise<TransactResponse> {
  const txn = decodeRequest((input) => TxnRequest.decode(input), Buffer.from(request));
  const { answer, duplicate } = await store.txnOnce(txn, session, call).catch(rethrowAsFinal);
  const response = encode(TxnResponse, answer);
  if (response.length <= txnResponseBytesMax) return { response, duplicate };
  const branch = answer.succeeded ? 'success' : 'failure';
  const message = `the transaction ran its ${branch} branch, but its response of ${response.length} bytes is too large`;
  const changed = hasWritten(answer) ? 'yes' : 'no';
  throw new RaftctlError('E_TOO_LARGE', message, { changed, hint: 'read fewer keys in a transaction' });
}

function hasWritten({ responses }: TxnResponse): boolean {
  return responses.some(({ response }) => {
    if (response?.$case === 'responseTxn') return hasWritten(response.value);
    return response?.$case === 'responseDeleteRange' ? response.value.deleted > 0 : response?.$case === 'responsePut';
  });
}

/** The client retries for a lost response. That is useless if the store itself cannot build the response. */
function rethrowAsFinal(thrown: unknown): never {
  if (!(thrown instanceof RaftctlError && thrown.cause instanceof KvError)) throw thrown;
  const hint = 'read the keys with a separate request';
  throw new RaftctlError(thrown.cause.code, thrown.message, { changed: thrown.changed, hint });
}

function check(field: string, problem: string | undefined): void {
  if (problem !== undefined) throw badField(field, problem);
}

function checkValue({ value, rawValue }: Pick<PutRequest, 'value' | 'rawValue'>): void {
  if (value !== '' && rawValue !== undefined) throw badField('raw_value', 'must not be given together with value');
}

function checkExpectation(expect: KvExpectation | undefined): void {
  const condition = expect?.condition;
  if (condition === undefined) throw badField('expect', 'must say absent, version or value');
  if (condition.$case === 'absent' && !condition.value) throw badField('expect.absent', 'must be true');
}

/** The register has only one query. */
const readQuery = new Uint8Array(0);

/** The service of the register state machine. */
export function registerService(node: NodeApi): Handlers<RegisterServiceService> {
  const route = directRoute(node, 'register');
  const command = async (wanted: RegisterCommand, session: Session | undefined) => {
    const { index, term, result, duplicate } = await route.propose(encode(RegisterCommand, wanted), undefined, session);
    return { index, term, duplicate, result: RegisterResult.decode(result) };
  };

  return {
    read: unary('reads', async ({ consistency }, call) => {
      const { index, result } = await route.query(readQuery, consistency, call);
      return { value: RegisterValue.decode(result), index };
    }),
    write: unary('changes', async ({ value, session }) => {
      const { index, term, duplicate, result } = await command({ value, expect: undefined }, session);
      return { index, term, version: result.version, prev: result.prev, duplicate };
    }),
    compareAndWrite: unary('changes', async ({ expect, value, session }) => {
      if (expect?.condition === undefined) throw badField('expect', 'must say version or value');
      const { index, term, duplicate, result } = await command({ value, expect }, session);
      return { index, term, swapped: result.applied, version: result.version, prev: result.prev, duplicate };
    }),
  };
}

/** Proposes and queries on this node, if it runs the machine. Only the leader takes proposals. */
function directRoute(node: NodeApi, machine: string): Route {
  return {
    propose(payload, _call, session) {
      requireMachine(node, machine);
      checkSession(session);
      return node.propose({ kind: CommandKind.MACHINE, payload, session });
    },
    query(query, consistency, call) {
      requireMachine(node, machine);
      return node.query(query, readConsistency(consistency), call);
    },
  };
}

function requireMachine(node: NodeApi, wanted: string): void {
  if (node.stateMachine === wanted) return;
  throw new RaftctlError(
    'E_WRONG_STATE_MACHINE',
    `the call is for the state machine ${wanted}, and this cluster runs ${node.stateMachine}`,
  );
}
