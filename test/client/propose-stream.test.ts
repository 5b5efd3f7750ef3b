import { type ServerDuplexStream, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Client } from '../../src/client/index.js';
import { openClient } from '../../src/client/library/client.js';
import { nodeStatus } from '../../src/client/node-calls.js';
import { type BatchItem, type BatchOutcome, proposeStream } from '../../src/client/propose-stream.js';
import { Changed, ErrorDetail } from '../../src/gen/raftctl/v1/errors.js';
import {
  type Command,
  CommandKind,
  type ProposeStreamRequest,
  ProposeStreamResponse,
} from '../../src/gen/raftctl/v1/proposal.js';
import { type FakeNode, startTrio } from './fake-node.js';

type Call = ServerDuplexStream<ProposeStreamRequest, ProposeStreamResponse>;

let nodes: [FakeNode, FakeNode, FakeNode];
let adapter: Client;
/** The applied sequences in log order. A repeated one is a duplicate. */
let log: number[];

beforeEach(async () => {
  nodes = await startTrio();
  adapter = openClient({ endpoints: [nodes[0].address], timeoutMs: 20_000 });
  log = [];
});
afterEach(() => {
  adapter.close();
  for (const node of nodes) node.stop();
});

const items = (count: number): BatchItem[] =>
  Array.from({ length: count }, (_, at) => ({ kind: CommandKind.RAW, payload: Buffer.from(String(at)) }));

function apply({ session }: Command): { index: number; duplicate: boolean } {
  const sequence = session?.sequence ?? 0;
  const before = log.indexOf(sequence);
  if (before >= 0) return { index: before + 1, duplicate: true };
  return { index: log.push(sequence), duplicate: false };
}

/** Applies all proposals, and responds once per message. */
function answerAll(call: Call): void {
  call.on('data', ({ firstTag, commands }: ProposeStreamRequest) => {
    const [first, ...more] = commands.map(apply);
    if (first === undefined) return;
    const results = [first, ...more].map(() => Buffer.of());
    call.write({
      applied: [{ firstTag, firstIndex: first.index, term: 1, results, duplicate: first.duplicate }],
      failed: [],
    });
  });
  call.on('end', () => call.end());
}

async function all(outcomes: AsyncIterable<BatchOutcome>): Promise<BatchOutcome[]> {
  const seen: BatchOutcome[] = [];
  for await (const outcome of outcomes) seen.push(outcome);
  return seen;
}

const indexes = (outcomes: readonly BatchOutcome[]) =>
  outcomes.map((outcome) => [outcome.position, 'ok' in outcome ? outcome.ok.index : outcome.failed.code]);
const inOrder = (count: number) => Array.from({ length: count }, (_, at) => [at, at + 1]);

test('a proposal that the stream itself has resent is not a duplicate', async () => {
  nodes[0].onProposals = (call) => {
    nodes[0].onProposals = answerAll;
    call.on('data', ({ commands }: ProposeStreamRequest) => {
      for (const command of commands) apply(command);
      call.end();
    });
  };
  const fresh = [1, 2, 3].map((index) => ({ ok: { index, duplicate: false } }));
  expect(await all(proposeStream(adapter.context, items(3)))).toMatchObject(fresh);
});

test('many proposals go in few messages, and each has its outcome', async () => {
  let messages = 0;
  nodes[0].onProposals = (call) => {
    call.on('data', () => messages++);
    answerAll(call);
  };
  expect(indexes(await all(proposeStream(adapter.context, items(5000))))).toEqual(inOrder(5000));
  expect(messages).toBeLessThan(100);
});

test('unanswered proposals are resent to the next leader and applied once', async () => {
  nodes[0].onProposals = (call) => {
    call.on('data', ({ firstTag, commands }: ProposeStreamRequest) => {
      const applied = commands.map(apply);
      const results = applied.slice(0, 3).map(() => Buffer.of());
      call.write({ applied: [{ firstTag, firstIndex: 1, term: 1, results, duplicate: false }], failed: [] });
      nodes[0].stop();
      for (const node of nodes) node.status.leader = 2;
      nodes[1].status.role = nodes[0].status.role;
    });
  };
  nodes[1].onProposals = answerAll;
  adapter.close();
  adapter = openClient({ endpoints: nodes.map(({ address }) => address), timeoutMs: 20_000 });
  expect(indexes(await all(proposeStream(adapter.context, items(1500))))).toEqual(inOrder(1500));
  expect(new Set(log).size).toBe(1500);
});

test('a leader hint redirects the stream, and a permanent refusal becomes an outcome', async () => {
  const refusal = (code: string, retryable: boolean) =>
    ErrorDetail.fromPartial({ code, retryable, leaderHint: { id: 3, address: nodes[2].address, term: 2 } });
  nodes[0].onProposals = (call) => {
    call.on('data', ({ firstTag, commands }: ProposeStreamRequest) => {
      const error = refusal('E_NOT_LEADER', true);
      call.write({ applied: [], failed: [{ firstTag, count: commands.length, error }] });
    });
  };
  nodes[2].onProposals = (call) => {
    call.on('data', () => {
      const applied = [{ firstTag: 2, firstIndex: 8, term: 1, results: [Buffer.of()], duplicate: false }];
      // A dishonest count, larger than the number of proposals.
      const failed = [{ firstTag: 0, count: 2 ** 32 - 1, error: refusal('E_TOO_LARGE', false) }];
      call.write(ProposeStreamResponse.fromPartial({ applied, failed }));
    });
  };
  expect(indexes(await all(proposeStream(adapter.context, items(3))))).toEqual([
    [2, 8],
    [0, 'E_TOO_LARGE'],
    [1, 'E_TOO_LARGE'],
  ]);
});

const full = ErrorDetail.create({ code: 'E_NO_SPACE', message: 'full', retryable: true, changed: Changed.NO });

test('an error does not say that nothing changed while an earlier proposal is unanswered', async () => {
  nodes[0].onProposals = (call) => {
    call.on('data', () => {
      call.write({ applied: [], failed: [{ firstTag: 1, count: 2, error: full }] });
      call.emit('error', { code: status.PERMISSION_DENIED, details: 'the token was removed' });
    });
  };
  await expect(all(proposeStream(adapter.context, items(3)))).rejects.toMatchObject({
    code: 'E_OUTCOME_UNKNOWN',
    message: '1 proposal got no answer, and may or may not be applied',
    hint: expect.stringContaining(adapter.clientId),
  });
});

test('a batch that is refused in several responses has changed nothing', async () => {
  nodes[0].onProposals = (call) => {
    call.on('data', async () => {
      call.write({ applied: [], failed: [{ firstTag: 0, count: 1, error: full }] });
      await nodeStatus(adapter.context, 1);
      call.write({ applied: [], failed: [{ firstTag: 1, count: 2, error: full }] });
    });
  };
  await expect(all(proposeStream(adapter.context, items(3)))).rejects.toMatchObject({
    code: 'E_NO_SPACE',
    changed: 'no',
  });
});

test('the window moves although the leader takes only a part of it, and refuses the rest first', async () => {
  const error = ErrorDetail.create({ code: 'E_OVERLOADED', retryable: true, changed: Changed.NO });
  nodes[0].onProposals = (call) => {
    call.on('data', async ({ firstTag, commands }: ProposeStreamRequest) => {
      const taken = commands.slice(0, 2).map(apply);
      if (commands.length > 2) call.write({ applied: [], failed: [{ firstTag: firstTag + 2, count: 9, error }] });
      // A round trip lets the client see the refusal alone.
      await nodeStatus(adapter.context, 1);
      const results = taken.map(() => Buffer.of());
      call.write(ProposeStreamResponse.create({ applied: [{ firstTag, firstIndex: taken[0]!.index, results }] }));
    });
  };
  expect(indexes(await all(proposeStream(adapter.context, items(5))))).toEqual(inOrder(5));
});

test('outcomes do not wait for more input, and an input error comes after them', async () => {
  nodes[0].onProposals = answerAll;
  const next = Promise.withResolvers<void>();
  async function* slow() {
    yield* items(2);
    await next.promise;
    yield* items(1);
    throw new Error('the file ends in the middle of a line');
  }
  const outcomes = proposeStream(adapter.context, slow());
  const seen = [await outcomes.next(), await outcomes.next()];
  // Ctrl-C must show the request id now too.
  expect([...adapter.context.unanswered]).toMatchObject([{ hint: expect.stringContaining(adapter.clientId) }]);
  next.resolve();
  seen.push(await outcomes.next());
  expect(seen.map(({ value }) => value?.position)).toEqual([0, 1, 2]);
  await expect(outcomes.next()).rejects.toThrow('in the middle of a line');
});

test('a refusal does not say that nothing changed if the answer to an earlier attempt was lost', async () => {
  nodes[0].onProposals = (call) => {
    call.on('data', () => call.end());
    nodes[0].onProposals = (next) => {
      const error = ErrorDetail.create({ code: 'E_TOO_LARGE', message: 'too large' });
      next.on('data', () => next.write({ applied: [], failed: [{ firstTag: 0, count: 1, error }] }));
    };
  };
  expect(await all(proposeStream(adapter.context, items(1)))).toMatchObject([
    { failed: { code: 'E_TOO_LARGE', changed: 'unknown' } },
  ]);
});
