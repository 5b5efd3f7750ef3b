import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { Calls } from './node/calls.js';
import type { KvRequest } from './node/lin-kv.js';
import { type Body, Code } from './node/protocol.js';
import { RequestHandler } from './node/request-handler.js';

const write: KvRequest = { client: 'c1', body: { type: 'write', key: 'a', value: 1, msg_id: 7 } };

/** A handler on a node that is not the leader. */
function handler(leader: number | undefined, calls: Calls): RequestHandler {
  const details = leader === undefined ? {} : { leaderHint: { id: leader, address: `n${leader}`, term: 2 } };
  const refuse = () => Promise.reject(new RaftctlError('E_NOT_LEADER', 'this node is not the leader', details));
  return new RequestHandler({ propose: refuse, query: refuse }, calls, (id) => `n${id}`);
}

/** Calls to a fake node that responds with `answer`. */
function answeredWith(answer: (forwarded: Body) => Promise<Body>): Calls {
  const calls = new Calls(0, (dest, body) => {
    void answer(body).then((reply) => calls.onAnswer(dest, { ...reply, in_reply_to: body.msg_id ?? 0 }));
  });
  return calls;
}

const nobody = answeredWith(() => Promise.reject(new Error('nobody is asked')));

test('a write fails definitely if there is no leader to forward it to', async () => {
  expect(await handler(undefined, nobody).answer(write)).toMatchObject({ code: Code.temporarilyUnavailable });
});

test('a forwarded write that is refused is indefinite, because the network may deliver it again', async () => {
  const deposed = handler(undefined, nobody);
  const calls = answeredWith(() => deposed.answerForwarded(write));
  expect(await handler(2, calls).answer(write)).toMatchObject({ type: 'error', code: Code.crash });
});

test('a forwarded write whose condition fails is a definite failure', async () => {
  const answer = { type: 'error', code: Code.preconditionFailed, text: 'the key a has 2, not 1', version: 3 };
  const calls = answeredWith(() => Promise.resolve(answer));
  expect(await handler(2, calls).answer(write)).toEqual(answer);
});
