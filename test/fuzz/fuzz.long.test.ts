import { status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { ErrorDetail } from '../../src/gen/raftctl/v1/errors.js';
import { seed } from '../harness/environment.js';
import { classify } from './classify.js';
import { replayOf } from './command.js';
import { Budget, FuzzFailure } from './fuzzing.js';
import { targets } from './targets.js';
import type { WireEnd } from './wire-client.js';

const detailOf = (code: string) => ErrorDetail.fromPartial({ code });

/** The inputs of each target, about a second of work. A limit of time would give a fast machine other inputs. */
const inputs: Readonly<Record<string, number>> = {
  arguments: 50,
  control: 100,
  directory: 5,
  documents: 400,
  frames: 20,
  peer: 400,
};

test.each(Object.entries(targets))(
  'the target %s survives hostile input and returns only known errors',
  async (name, target) => {
    const report = await target(seed, new Budget(Number.POSITIVE_INFINITY, inputs[name] ?? 20)).catch(
      (thrown: unknown) => {
        if (thrown instanceof FuzzFailure) throw new Error(`${thrown.message}\nagain: ${replayOf(name, thrown)}`);
        throw thrown;
      },
    );
    expect(report.inputs).toBeGreaterThan(0);
  },
);

test.each<[string, Partial<WireEnd>, RegExp]>([
  ['a call that the server has not ended', { hung: true }, /never ended/],
  [
    'an error without a raftctl code',
    { grpcStatus: status.UNKNOWN, grpcMessage: 'x is not a function' },
    /without a code/,
  ],
  ['a defect', { grpcStatus: status.INTERNAL, detail: detailOf('E_INTERNAL') }, /a defect/],
  ['an unknown code', { grpcStatus: status.INTERNAL, detail: detailOf('E_NEW') }, /there is no code/],
  ['a code with the wrong gRPC status', { grpcStatus: status.OK + 1, detail: detailOf('E_USAGE') }, /E_USAGE as/],
])('%s is a failure', (_, end, reason) => {
  const ended = {
    httpStatus: 200,
    grpcStatus: undefined,
    grpcMessage: '',
    detail: undefined,
    answerBytes: 0,
    hung: false,
  };
  const outcome = classify('/raftctl.v1.KvService/Get', { ...ended, ...end });
  expect(outcome).toMatch(/^BAD /);
  expect(outcome).toMatch(reason);
});

test('every input comes from a seed of its own', () => {
  expect([...new Budget(60, 3).seeds(7)]).toEqual([7, 8, 9]);
  expect([...new Budget(0).seeds(7)]).toEqual([7]);
});

test('a failure gives the command that replays it', () => {
  expect(replayOf('control', new FuzzFailure('', 7, 2))).toBe('npm run fuzz -- --target control --seed 7 --inputs 2');
});
