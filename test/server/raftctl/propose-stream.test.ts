import { type ClientDuplexStream, type ServiceError, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { Changed, ErrorDetail } from '../../../src/gen/raftctl/v1/errors.js';
import {
  type Command,
  CommandKind,
  ProposalServiceClient,
  type ProposeStreamRequest,
  type ProposeStreamResponse,
  type Session,
} from '../../../src/gen/raftctl/v1/proposal.js';
import type { Proposal, ProposalResult } from '../../../src/node/api.js';
import { defaultCallLimits } from '../../../src/server/calls/dispatcher.js';
import { errorDetailKey } from '../../../src/server/calls/error-status.js';
import { outstandingMax, unreadBytesMax } from '../../../src/server/raftctl/propose-stream.js';
import { ControlServer, unloaded } from '../control-server.js';
import { FakeNode } from '../fake-node.js';

type Stream = ClientDuplexStream<ProposeStreamRequest, ProposeStreamResponse>;

/** A proposal that the node was given. */
interface Asked {
  readonly proposal: Proposal;
  answer(outcome: ProposalResult | RaftctlError): void;
}

let node: FakeNode;
let control: ControlServer;
let stream: Stream;
/** The proposals that the node got, in order. Tests settle them. */
let asked: Asked[];
/** How many proposals the node was given each time. */
let handed: number[];
let answers: ProposeStreamResponse[];

beforeEach(async () => {
  node = new FakeNode();
  asked = [];
  handed = [];
  answers = [];
  node.proposeMany = (commands, onOutcome) => {
    handed.push(commands.length);
    for (const [position, proposal] of commands.entries()) {
      asked.push({ proposal, answer: (outcome) => onOutcome(outcome, position) });
    }
  };
  control = await ControlServer.start(node);
  stream = openStream();
});
afterEach(() => control.stop());

function openStream(): Stream {
  const opened = control.client(ProposalServiceClient).proposeStream();
  opened.on('error', () => {});
  return opened;
}

const command = (payload: number, session?: Session): Command => ({
  kind: CommandKind.RAW,
  payload: Buffer.of(payload),
  session,
});
const applied = (index: number): ProposalResult => ({ index, term: 1, result: new Uint8Array(), duplicate: false });
const until = (condition: () => boolean) => vi.waitUntil(condition, { interval: 2, timeout: 20_000 });
const ended = () =>
  new Promise<number>((resolve) => {
    stream.on('end', () => resolve(status.OK));
    stream.on('error', (error) => resolve('code' in error ? Number(error.code) : -1));
  });

test('the proposals of a message are handed over together, and answered by tag as they end', async () => {
  stream.on('data', (answer) => answers.push(answer));
  const end = ended();
  const session = { clientId: 'a', sequence: 1, lowestPending: 1 };
  const commands = [command(1), command(2, session), command(3), command(4)];
  stream.write({ firstTag: 7, commands });
  await until(() => asked.length === 4);
  expect(handed).toEqual([4]);
  expect(asked.map(({ proposal }) => proposal)).toEqual(commands);
  asked[2]?.answer(applied(12));
  asked[3]?.answer(applied(13));
  await until(() => answers.length === 1);
  expect(answers[0]).toEqual({
    applied: [{ firstTag: 9, firstIndex: 12, term: 1, results: [Buffer.of(), Buffer.of()], duplicate: false }],
    failed: [],
  });
  const leaderHint = { id: 2, address: 'b:1', term: 3 };
  const lost = new RaftctlError('E_OUTCOME_UNKNOWN', 'n1 lost the lead', { changed: 'unknown', leaderHint });
  asked[0]?.answer(lost);
  asked[1]?.answer(lost);
  stream.end();
  expect(await end).toBe(status.OK);
  expect(answers[1]).toMatchObject({
    applied: [],
    failed: [
      {
        firstTag: 7,
        count: 2,
        error: { code: 'E_OUTCOME_UNKNOWN', message: lost.message, changed: Changed.UNKNOWN, leaderHint },
      },
    ],
  });
});

test('a proposal of the wrong shape fails alone', async () => {
  stream.on('data', (answer) => answers.push(answer));
  const nobody = { clientId: '', sequence: 1, lowestPending: 1 };
  const control = { kind: CommandKind.CONTROL, payload: new Uint8Array(), session: undefined };
  stream.write({ firstTag: 1, commands: [command(1), control, command(3), command(4, nobody)] });
  await until(() => asked.length === 2 && answers.length === 1);
  expect(answers[0]?.failed.map(({ firstTag, error }) => [firstTag, error?.code, error?.message])).toEqual([
    [2, 'E_USAGE', 'kind: must be RAW or MACHINE'],
    [4, 'E_USAGE', 'session.client_id: must be 1 to 64 bytes, and is 0'],
  ]);
  asked[0]?.answer(applied(4));
  asked[1]?.answer(applied(5));
  await until(() => answers.length === 2);
  expect(answers[1]?.applied.map(({ firstTag, results }) => [firstTag, results.length])).toEqual([
    [1, 1],
    [3, 1],
  ]);
  stream.end();
});

test.each([
  { ordered: true, taken: 2 },
  { ordered: false, taken: 3 },
])('a proposal overtakes a retry only if it is not ordered: %o', async ({ ordered, taken }) => {
  stream.on('data', (answer) => answers.push(answer));
  const answerNext = async (firstTag: number, outcome: RaftctlError) => {
    stream.write({ firstTag, commands: [command(firstTag)], ordered });
    await until(() => asked.length > firstTag || answers.length > firstTag);
    asked[firstTag]?.answer(outcome);
    await until(() => answers.length > firstTag);
  };
  await answerNext(0, new RaftctlError('E_TOO_LARGE', 'it is not retried'));
  for (const tag of [1, 2]) await answerNext(tag, new RaftctlError('E_OVERLOADED', 'busy', { retryable: true }));
  expect(asked).toHaveLength(taken);
  expect(answers[2]?.failed).toMatchObject([{ firstTag: 2, error: { code: 'E_OVERLOADED', changed: Changed.NO } }]);
  stream.end();
});

test('refusals with the same reason share a run', async () => {
  stream.on('data', (answer) => answers.push(answer));
  const commands = Array.from({ length: 50 }, () => ({ ...command(1), kind: CommandKind.CONTROL }));
  stream.write({ firstTag: 1, commands });
  await until(() => answers.length > 0);
  expect(answers[0]?.failed).toMatchObject([{ firstTag: 1, count: 50, error: { code: 'E_USAGE' } }]);
  stream.end();
});

test('reading pauses at the limit of proposals in flight, and all are answered in the end', async () => {
  const size = outstandingMax / 8;
  const messages = 24;
  stream.on('data', (answer) => answers.push(answer));
  const end = ended();
  const commands = Array.from({ length: size }, () => command(1));
  for (let at = 0; at < messages; at++) stream.write({ firstTag: at * size, commands });
  stream.end();
  await until(() => asked.length >= outstandingMax);
  let answered = 0;
  let most = 0;
  while (answered < messages * size) {
    await until(() => asked.length > answered);
    most = Math.max(most, asked.length - answered);
    for (const { answer } of asked.slice(answered, answered + size)) answer(applied(++answered));
  }
  expect(await end).toBe(status.OK);
  // One more message may have been in flight when reading stopped.
  expect(most).toBeLessThanOrEqual(outstandingMax + size);
  const tags = answers.flatMap((answer) =>
    answer.applied.flatMap(({ firstTag, results }) => results.map((_, at) => firstTag + at)),
  );
  expect(tags).toEqual(Array.from({ length: messages * size }, (_, at) => at));
});

test('reading pauses if the caller reads no responses', async () => {
  const result = new Uint8Array(64 * 1024);
  let proposed = 0;
  node.proposeMany = (commands, onOutcome) => {
    for (const position of commands.keys()) onOutcome({ ...applied(++proposed), result }, position);
  };
  const end = ended();
  // A grpc-js client that has never read takes everything; one that has read once stops the other side.
  stream.once('data', () => stream.pause());
  const count = 20_000;
  for (let tag = 1; tag <= count; tag++) stream.write({ firstTag: tag, commands: [command(1)] });
  let before = -1;
  await vi.waitUntil(
    () => {
      const still = proposed > 0 && proposed === before;
      before = proposed;
      return still;
    },
    { interval: 200, timeout: 20_000 },
  );
  expect(proposed).toBeLessThan(1500);
  stream.cancel();
  expect(await end).toBe(status.CANCELLED);
});

test('unread results over the limit are dropped', async () => {
  const result = new Uint8Array(1024 * 1024);
  const count = (3 * unreadBytesMax) / result.length;
  stream.write({ firstTag: 1, commands: Array.from({ length: count }, () => command(1)) });
  await until(() => asked.length === count);
  for (const [at, { answer }] of asked.entries()) answer({ ...applied(at + 1), result });
  const end = ended();
  stream.on('data', (answer) => answers.push(answer));
  stream.end();
  expect(await end).toBe(status.OK);
  const given = answers.flatMap((answer) => answer.applied.flatMap(({ results }) => results));
  const failures = answers.flatMap((answer) => answer.failed);
  expect(given.length * result.length).toBeLessThanOrEqual(unreadBytesMax);
  expect(failures).toMatchObject([{ count: count - given.length, error: { code: 'E_OUTCOME_UNKNOWN' } }]);
});

test('the stream ends after a result that fills a message by itself', async () => {
  stream.on('data', (answer) => answers.push(answer));
  const end = ended();
  stream.write({ firstTag: 1, commands: [command(1)] });
  stream.end();
  await until(() => asked.length === 1);
  // The node has seen the end of the requests by then.
  await new Promise(setImmediate);
  asked[0]?.answer({ ...applied(1), result: new Uint8Array(300 * 1024) });
  expect(await end).toBe(status.OK);
  expect(answers).toHaveLength(1);
});

test('a proposal that times out is answered once, with E_OUTCOME_UNKNOWN', async () => {
  control.stop();
  control = await ControlServer.start(node, { limits: { ...defaultCallLimits, unaryDefaultMs: 10, unaryMaxMs: 10 } });
  stream = openStream();
  const end = ended();
  stream.on('data', (answer) => answers.push(answer));
  stream.write({ firstTag: 1, commands: [command(1), command(2)] });
  await until(() => asked.length === 2);
  asked[0]?.answer(applied(1));
  await until(() => answers.length === 2);
  expect(answers[1]).toMatchObject({
    applied: [],
    failed: [{ firstTag: 2, count: 1, error: { code: 'E_OUTCOME_UNKNOWN' } }],
  });
  asked[1]?.answer(applied(2));
  stream.end();
  expect(await end).toBe(status.OK);
  expect(answers.length).toBe(2);
});

test('a malformed message ends the stream, because its tags are unknown', async () => {
  const end = ended();
  const client = control.client(ProposalServiceClient);
  const raw = client.makeBidiStreamRequest(
    '/raftctl.v1.ProposalService/ProposeStream',
    (bytes: Buffer) => bytes,
    (bytes: Buffer) => bytes,
  );
  const error = new Promise<{ code: number }>((resolve) => raw.on('error', resolve as () => void));
  raw.write(Buffer.from([0xff, 0xff]));
  expect((await error).code).toBe(status.INVALID_ARGUMENT);
  stream.resume();
  stream.end();
  expect(await end).toBe(status.OK);
});

test('an overloaded node refuses the proposals of an open stream, as it does single calls', async () => {
  stream.on('data', (answer) => answers.push(answer));
  stream.write({ firstTag: 0, commands: [command(1)] });
  await until(() => asked.length === 1);
  const isRefusing = vi.spyOn(unloaded.pacer, 'isRefusing', 'get').mockReturnValue(true);
  stream.write({ firstTag: 1, commands: [command(2), command(3)] });
  await until(() => answers.length === 1).finally(() => isRefusing.mockRestore());
  expect(answers[0]?.failed).toMatchObject([
    { firstTag: 1, count: 2, error: { code: 'E_OVERLOADED', changed: Changed.NO, retryable: true } },
  ]);
  stream.write({ firstTag: 3, commands: [command(4)] });
  await until(() => asked.length === 2);
});

test('a stream that the node ends with proposals in flight does not say that nothing changed', async () => {
  const failure = new Promise<ServiceError>((resolve) => stream.on('error', resolve).resume());
  stream.write({ firstTag: 0, commands: [command(1)] });
  await until(() => asked.length === 1);
  control.services.endStreams();
  const [detail] = (await failure).metadata.get(errorDetailKey);
  expect(ErrorDetail.decode(detail as Buffer)).toMatchObject({ code: 'E_STOPPED', changed: Changed.UNKNOWN });
});
