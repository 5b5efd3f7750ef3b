import { Metadata } from '@grpc/grpc-js';
import { afterEach, expect, test } from 'vitest';
import { newToken, tokenLine } from '../../../src/credentials/index.js';
import { ChangeMembersRequest, MemberServiceClient } from '../../../src/gen/raftctl/v1/member.js';
import { Callers, TokenTable } from '../../../src/server/index.js';
import { ControlServer } from '../control-server.js';
import { FakeNode } from '../fake-node.js';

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

test('the plans of a viewer are dry runs, one at a time, and do not hold up an admin', async () => {
  const [viewer, admin] = [newToken(), newToken()];
  const book = TokenTable.parse(`${tokenLine('viewer', 'v', viewer)}\n${tokenLine('admin', 'a', admin)}`, 'tokens');
  const node = new FakeNode();
  const { changeMembers } = node;
  const [asked, planned] = [Promise.withResolvers<ChangeMembersRequest>(), Promise.withResolvers<void>()];
  node.changeMembers = async function* (request) {
    node.changeMembers = changeMembers;
    asked.resolve(request);
    await planned.promise;
    yield* changeMembers(request);
  };
  control = await ControlServer.start(node, { callers: new Callers({ wallClock: Date.now, tokens: () => book }) });
  const plan = (token: string, ids = [1, 2]) =>
    new Promise((resolve) => {
      const metadata = new Metadata();
      metadata.set('authorization', `Bearer ${token}`);
      const change = ChangeMembersRequest.fromPartial({ voters: { ids }, dryRun: false });
      control.client(MemberServiceClient).planChange({ change }, metadata, (error) => resolve(error?.details ?? 'ok'));
    });

  const first = plan(viewer);
  expect(await asked.promise).toMatchObject({ dryRun: true });
  expect(await plan(viewer)).toContain('busy with other plans');
  expect(await plan(admin)).toBe('ok');
  planned.resolve();
  expect(await first).toBe('ok');
  const crowd = Array.from({ length: 5000 }, (_, at) => at + 1);
  await expect.poll(() => plan(viewer, crowd)).toContain('at most 256');
});
