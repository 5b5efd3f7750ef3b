import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { Calls } from './node/calls.js';
import type { KvRequest } from './node/lin-kv.js';
import { type Body, Code } from './node/protocol.js';
import { RequestHandler } from './node/request-handler.js';

const write: KvRequest = { client: 'c1', body: { type: 'write', key: 'a', value: 1, msg_id: 7 } };

/** A node that makes no change: another is the leader, or nobody. */
function handler(leader: number | undefined, calls: Calls): RequestHandler {
  const details = leader === undefined ? {} : { leaderHint: { id: leader, address: `n${leader}`, term: 2 } };
  const refuse = () => Promise.reject(new RaftctlError('E_NOT_LEADER', 'this node is not the leader', details));
  return new RequestHandler({ propose: refuse, query: refuse }, calls, (id) => `n${id}`);
}

/** Calls to a node that answers so. */
function answeredWith(answer: (forwarded: Body) => Promise<Body>): Calls {
  const calls = new Calls(0, (dest, body) => {
    void answer(body).then((reply) => calls.onAnswer(dest, { ...reply, in_reply_to: body.msg_id ?? 0 }));
  });
  return calls;
}

const nobody = answeredWith(() => Promise.reject(new Error('nobody is asked')));

test('a node that cannot pass a change on says for sure that nothing was done', async () => {
  expect(await handler(undefined, nobody).answer(write)).toMatchObject({ code: Code.temporarilyUnavailable });
});

test('a change that was passed on and refused is open: the network may bring it again, to a node that leads by then', async () => {
  const deposed = handler(undefined, nobody);
  const calls = answeredWith(() => deposed.answerForwarded(write));
  expect(await handler(2, calls).answer(write)).toMatchObject({ type: 'error', code: Code.crash });
});

test('a change that was passed on and did not find its value has that answer for good', async () => {
  const answer = { type: 'error', code: Code.preconditionFailed, text: 'the key a has 2, not 1', version: 3 };
  const calls = answeredWith(() => Promise.resolve(answer));
  expect(await handler(2, calls).answer(write)).toEqual(answer);
});
