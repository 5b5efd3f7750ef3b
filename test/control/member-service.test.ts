import { Metadata } from '@grpc/grpc-js';
import { afterEach, expect, test } from 'vitest';
import { Callers, TokenTable } from '../../src/control/index.js';
import { newToken, tokenLine } from '../../src/credentials/index.js';
import { ChangeMembersRequest, MemberServiceClient } from '../../src/gen/raftctl/v1/member.js';
import { ControlServer } from './control-server.js';
import { FakeNode } from './fake-node.js';

let control: ControlServer;
afterEach(() => control.stop());

/** The author that the node is given for a request that claims `root@vm`. */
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

test('the author of a change is the owner of the token, whatever the request claims', async () => {
  const token = newToken();
  const book = TokenTable.parse(tokenLine('admin', 'ops', token), 'tokens');
  const metadata = new Metadata();
  metadata.set('authorization', `Bearer ${token}`);
  expect(await askedBy(new Callers({ wallClock: Date.now, tokens: () => book }), metadata)).toBe('ops');
});

test('without credentials, the author of a change comes from the request', async () => {
  expect(await askedBy(new Callers({ wallClock: Date.now }))).toBe('root@vm (not verified)');
});
