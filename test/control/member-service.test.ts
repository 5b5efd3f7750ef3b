import { Metadata } from '@grpc/grpc-js';
import { afterEach, expect, test } from 'vitest';
import { Callers, TokenTable } from '../../src/control/index.js';
import { newToken, tokenLine } from '../../src/credentials/index.js';
import { ChangeMembersRequest, MemberServiceClient } from '../../src/gen/raftctl/v1/member.js';
import { ControlServer } from './control-server.js';
import { FakeNode } from './fake-node.js';

let control: ControlServer;
afterEach(() => control.stop());

/** Who asked for a change, as the node is told, where the request says `root@vm`. */
async function askedBy(callers: Callers, metadata = new Metadata()): Promise<string | undefined> {
  const node = new FakeNode();
  const { changeMembers } = node;
  let by: string | undefined;
  node.changeMembers = (request, options) => {
    by = request.by;
    return changeMembers(request, options);
  };
  control = await ControlServer.start(node, { callers });
  const request = ChangeMembersRequest.fromPartial({ voters: { ids: [1, 2] }, by: 'root@vm' });
  for await (const _ of control.client(MemberServiceClient).changeMembers(request, metadata));
  return by;
}

test('a change is asked for by whom the token names, whatever the request says', async () => {
  const token = newToken();
  const book = TokenTable.parse(tokenLine('admin', 'ops', token), 'tokens');
  const metadata = new Metadata();
  metadata.set('authorization', `Bearer ${token}`);
  expect(await askedBy(new Callers({ wallClock: Date.now, tokens: () => book }), metadata)).toBe('ops');
});

test('a change is asked for by whom the request says, where callers show nothing', async () => {
  expect(await askedBy(new Callers({ wallClock: Date.now }))).toBe('root@vm');
});
