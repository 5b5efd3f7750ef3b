import { RaftctlError } from '../../base/errors.js';
import { jsonProblem, keyPartProblem, keyProblem } from '../../base/kv-limits.js';
import {
  type CompareAndSetRequest,
  type CompareAndSetResponse,
  type DeleteRequest,
  type DeleteResponse,
  type GetRequest,
  type GetResponse,
  KvAnswer,
  KvCommand,
  type KvExpectation,
  KvQuery,
  KvResult,
  type KvServiceServer,
  type ListRequest,
  type ListResponse,
  type PutRequest,
  type PutResponse,
} from '../../gen/raftctl/v1/kv.js';
import { CommandKind, type Consistency, type Session } from '../../gen/raftctl/v1/proposal.js';
import {
  type CompareAndWriteRequest,
  type CompareAndWriteResponse,
  type ReadRequest,
  type ReadResponse,
  RegisterCommand,
  type RegisterExpectation,
  RegisterResult,
  type RegisterServiceServer,
  RegisterValue,
  type WriteRequest,
  type WriteResponse,
} from '../../gen/raftctl/v1/register.js';
import type { NodeApi, ProposalResult, QueryResult } from '../../node/api.js';
import { decode, encode } from '../../wire/index.js';
import type { CallContext, CallRunner } from '../call-runner.js';
import { badField, checkSession, readConsistency } from '../request-checks.js';

/** The key-value machine over gRPC: encodes commands and queries, decodes what the machine answers. */
export function kvService(node: NodeApi, runner: CallRunner) {
  const machine = machineCalls(node, 'kv');

  const command = async (op: KvCommand['op'], session: Session | undefined) => {
    const { index, term, result, duplicate } = await machine.propose(encode(KvCommand, { op }), session);
    return { index, term, duplicate, result: decode(KvResult, result) };
  };
  const query = async (op: KvQuery['op'], consistency: Consistency, context: CallContext) => {
    const { index, result } = await machine.query(encode(KvQuery, { op }), consistency, context);
    return { index, answer: decode(KvAnswer, result) };
  };

  return {
    get: runner.unary('reads', async ({ key, consistency }: GetRequest, context): Promise<GetResponse> => {
      check('key', keyProblem(key));
      const { index, answer } = await query({ $case: 'get', value: { key } }, consistency, context);
      return { pair: answer.pairs[0], index };
    }),
    put: runner.unary('changes', async ({ key, value, session, omitPrev }: PutRequest): Promise<PutResponse> => {
      check('key', keyProblem(key));
      check('value', jsonProblem(value));
      // A session keeps the result, and all replicas must keep the same one: also those that do not know the flag yet.
      const put = session === undefined ? { key, value, omitPrev } : { key, value };
      const { index, term, duplicate, result } = await command({ $case: 'put', value: put }, session);
      return { index, term, version: result.version, prev: omitPrev ? undefined : result.prev, duplicate };
    }),
    delete: runner.unary('changes', async ({ key, session }: DeleteRequest): Promise<DeleteResponse> => {
      check('key', keyProblem(key));
      const { index, term, duplicate, result } = await command({ $case: 'delete', value: { key } }, session);
      return { index, term, deleted: result.prev !== undefined, prev: result.prev, duplicate };
    }),
    compareAndSet: runner.unary(
      'changes',
      async ({ key, expect, value, session }: CompareAndSetRequest): Promise<CompareAndSetResponse> => {
        check('key', keyProblem(key));
        check('value', jsonProblem(value));
        checkExpectation(expect);
        const op = { $case: 'compareAndSet' as const, value: { key, expect, value } };
        const { index, term, duplicate, result } = await command(op, session);
        return { index, term, swapped: result.applied, version: result.version, prev: result.prev, duplicate };
      },
    ),
    list: runner.unary('reads', async (request: ListRequest, context): Promise<ListResponse> => {
      const { prefix, limit, after, consistency } = request;
      check('prefix', keyPartProblem(prefix));
      check('after', keyPartProblem(after));
      const { index, answer } = await query({ $case: 'list', value: { prefix, limit, after } }, consistency, context);
      return { pairs: answer.pairs, more: answer.more, index };
    }),
  } satisfies KvServiceServer;
}

function check(field: string, problem: string | undefined): void {
  if (problem !== undefined) throw badField(field, problem);
}

function checkExpectation(expect: KvExpectation | undefined): void {
  const condition = expect?.condition;
  if (condition === undefined) throw badField('expect', 'must say absent, version or value');
  if (condition.$case === 'absent' && !condition.value) throw badField('expect.absent', 'must be true');
  if (condition.$case === 'value') check('expect.value', jsonProblem(condition.value));
}

/** The machine has one thing to ask for. */
const readQuery = new Uint8Array(0);

/** The register machine over gRPC: encodes commands, decodes what the machine answers. */
export function registerService(node: NodeApi, runner: CallRunner) {
  const machine = machineCalls(node, 'register');

  const command = async (wanted: RegisterCommand, session: Session | undefined) => {
    const { index, term, result, duplicate } = await machine.propose(encode(RegisterCommand, wanted), session);
    return { index, term, duplicate, result: decode(RegisterResult, result) };
  };

  return {
    read: runner.unary('reads', async ({ consistency }: ReadRequest, context): Promise<ReadResponse> => {
      const { index, result } = await machine.query(readQuery, consistency, context);
      return { value: decode(RegisterValue, result), index };
    }),
    write: runner.unary('changes', async ({ value, session }: WriteRequest): Promise<WriteResponse> => {
      const { index, term, duplicate, result } = await command({ value, expect: undefined }, session);
      return { index, term, version: result.version, prev: result.prev, duplicate };
    }),
    compareAndWrite: runner.unary(
      'changes',
      async ({ expect, value, session }: CompareAndWriteRequest): Promise<CompareAndWriteResponse> => {
        checkRegisterExpectation(expect);
        const { index, term, duplicate, result } = await command({ value, expect }, session);
        return { index, term, swapped: result.applied, version: result.version, prev: result.prev, duplicate };
      },
    ),
  } satisfies RegisterServiceServer;
}

function checkRegisterExpectation(expect: RegisterExpectation | undefined): void {
  if (expect?.condition === undefined) throw badField('expect', 'must say version or value');
}

/** Refuses a call that is meant for another state machine than the one that the node runs. */
function requireMachine(node: NodeApi, wanted: string): void {
  if (node.stateMachine === wanted) return;
  throw new RaftctlError(
    'E_WRONG_STATE_MACHINE',
    `the call is for the state machine ${wanted}, and this cluster runs ${node.stateMachine}`,
  );
}

/** Commands and queries of one state machine's own service. */
export interface MachineCalls {
  propose(payload: Uint8Array, session: Session | undefined): Promise<ProposalResult>;
  query(query: Uint8Array, consistency: Consistency, context: CallContext): Promise<QueryResult>;
}

/** The calls of the service of `machine`; each is refused with E_WRONG_STATE_MACHINE on a node that runs another one. */
export function machineCalls(node: NodeApi, machine: string): MachineCalls {
  return {
    async propose(payload, session) {
      requireMachine(node, machine);
      checkSession(session);
      return node.propose({ kind: CommandKind.MACHINE, payload, session });
    },
    async query(query, consistency, context) {
      requireMachine(node, machine);
      return node.query(query, readConsistency(consistency), context);
    },
  };
}
