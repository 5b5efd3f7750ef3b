import type { Session } from '../gen/raftctl/v1/proposal.js';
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
} from '../gen/raftctl/v1/register.js';
import type { NodeApi } from '../node/api.js';
import { decode, encode } from '../wire/index.js';
import type { CallRunner } from './call-runner.js';
import { machineCalls } from './machine-calls.js';
import { badField } from './request-checks.js';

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
        checkExpectation(expect);
        const { index, term, duplicate, result } = await command({ value, expect }, session);
        return { index, term, swapped: result.applied, version: result.version, prev: result.prev, duplicate };
      },
    ),
  } satisfies RegisterServiceServer;
}

function checkExpectation(expect: RegisterExpectation | undefined): void {
  if (expect?.condition === undefined) throw badField('expect', 'must say version or value');
}
