import { RaftctlError } from '../../base/errors.js';
import { keyPartProblem, keyProblem } from '../../base/kv-limits.js';
import { TxnRequest, TxnResponse } from '../../gen/etcdserverpb/etcd.js';
import {
  GetRequest,
  GetResponse,
  KvAnswer,
  KvCommand,
  type KvExpectation,
  KvQuery,
  KvResult,
  KvServiceService,
  PutRequest,
  PutResponse,
  type TransactRequest,
  type TransactResponse,
} from '../../gen/raftctl/v1/kv.js';
import { CommandKind, type Consistency, type Session } from '../../gen/raftctl/v1/proposal.js';
import {
  RegisterCommand,
  RegisterResult,
  type RegisterServiceService,
  RegisterValue,
} from '../../gen/raftctl/v1/register.js';
import { KvError } from '../../kv/machine/index.js';
import { KvStore } from '../../kv/store.js';
import type { NodeApi } from '../../node/api.js';
import { decode, encode, type MessageCodec, type MessageInput } from '../../wire/index.js';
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
export function serverCodecs<In, Out>(request: Parameters<typeof decode<In>>[0], response: MessageCodec<Out>) {
  return {
    requestDeserialize: (input: MessageInput) => decode(request, input),
    responseSerialize: (message: Out) => {
      const bytes = encode(response, message);
      return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    },
  };
}

/** The service of the key-value state machine. */
export function kvService(node: NodeApi): Handlers<KvServiceService> {
  const command = async (op: KvCommand['op'], session: Session | undefined) => {
    const { index, term, result, duplicate } = await propose(node, 'kv', encode(KvCommand, { op }), session);
    return { index, term, duplicate, result: decode(KvResult, result) };
  };
  const query = async (op: KvQuery['op'], consistency: Consistency, call: Call) => {
    const { index, result } = await queryMachine(node, 'kv', encode(KvQuery, { op }), consistency, call);
    return { index, answer: decode(KvAnswer, result) };
  };

  return {
    get: unary('reads', async ({ key, consistency }, call) => {
      check('key', keyProblem(key));
      const { index, answer } = await query({ $case: 'get', value: { key } }, consistency, call);
      return { pair: answer.pairs[0], index };
    }),
    put: unary('changes', async ({ key, value, rawValue, session, omitPrev, ttlSeconds }) => {
      check('key', keyProblem(key));
      checkValue(value, rawValue);
      const put = { key, value, rawValue, omitPrev, ttlSeconds };
      const { index, term, duplicate, result } = await command({ $case: 'put', value: put }, session);
      return { index, term, version: result.version, prev: result.prev, duplicate };
    }),
    delete: unary('changes', async ({ key, session }) => {
      check('key', keyProblem(key));
      const { index, term, duplicate, result } = await command({ $case: 'delete', value: { key } }, session);
      return { index, term, deleted: result.prev !== undefined, prev: result.prev, duplicate };
    }),
    compareAndSet: unary('changes', async ({ key, expect, value, rawValue, session, ttlSeconds }) => {
      check('key', keyProblem(key));
      checkValue(value, rawValue);
      checkExpectation(expect);
      const op = { $case: 'compareAndSet' as const, value: { key, expect, value, rawValue, ttlSeconds } };
      const { index, term, duplicate, result } = await command(op, session);
      return { index, term, swapped: result.applied, version: result.version, prev: result.prev, duplicate };
    }),
    list: unary('reads', async ({ prefix, limit, after, rawAfter, revision, consistency }, call) => {
      check('prefix', keyPartProblem(prefix));
      check('after', keyPartProblem(after));
      const { index, answer } = await query(
        { $case: 'list', value: { prefix, limit, after, rawAfter, revision } },
        consistency,
        call,
      );
      return { pairs: answer.pairs, more: answer.more, index, revision: answer.revision };
    }),
    transact: unary('changes', (request, call) => transact(node, request, call)),
  };
}

/** Below the client's limit for a message. Its own error could not say that the transaction was applied. */
const txnResponseBytesMax = 15 * 1024 * 1024;

async function transact(node: NodeApi, { request, session }: TransactRequest, call: Call): Promise<TransactResponse> {
  let duplicate = false;
  const store = new KvStore(node, {
    async propose(payload) {
      const result = await propose(node, 'kv', payload, session);
      duplicate = result.duplicate;
      return result;
    },
    // A read does not enter the log, so it would not open the caller's session.
    query: () => Promise.reject(badField('request', 'must have a put or a deletion')),
  });
  const txn = decodeRequest((input) => decode(TxnRequest, input), Buffer.from(request));
  const answer = await store.txn(txn, call).catch(rethrowAsFinal);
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

function checkValue(value: string, rawValue: Uint8Array | undefined): void {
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
  const command = async (wanted: RegisterCommand, session: Session | undefined) => {
    const { index, term, result, duplicate } = await propose(
      node,
      'register',
      encode(RegisterCommand, wanted),
      session,
    );
    return { index, term, duplicate, result: decode(RegisterResult, result) };
  };

  return {
    read: unary('reads', async ({ consistency }, call) => {
      const { index, result } = await queryMachine(node, 'register', readQuery, consistency, call);
      return { value: decode(RegisterValue, result), index };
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

function propose(node: NodeApi, machine: string, payload: Uint8Array, session: Session | undefined) {
  requireMachine(node, machine);
  checkSession(session);
  return node.propose({ kind: CommandKind.MACHINE, payload, session });
}

function queryMachine(node: NodeApi, machine: string, query: Uint8Array, consistency: Consistency, call: Call) {
  requireMachine(node, machine);
  return node.query(query, readConsistency(consistency), call);
}

function requireMachine(node: NodeApi, wanted: string): void {
  if (node.stateMachine === wanted) return;
  throw new RaftctlError(
    'E_WRONG_STATE_MACHINE',
    `the call is for the state machine ${wanted}, and this cluster runs ${node.stateMachine}`,
  );
}
