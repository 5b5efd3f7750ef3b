import { beforeEach, expect, test } from 'vitest';
import { createClient } from '../../src/client/index.js';
import { ListMembersResponse } from '../../src/gen/raftctl/v1/member.js';
import { afterThisTest } from '../clean-up.js';
import { FakeNode, startTrio } from './fake-node.js';

// Node 1 leads the voters 1, 2 and 3, and node 4 is new. The authority OLD is being replaced by NEW.

let nodes: FakeNode[];
beforeEach(async () => {
  nodes = [...(await startTrio()), await FakeNode.start(4)];
  for (const node of nodes) afterThisTest(() => node.stop());
  const { clusterId, members } = nodes[0]!.status;
  for (const node of nodes) node.on('listMembers', () => ListMembersResponse.create({ clusterId, members }));
});

/** Checks node 4. Each node is described as `ISSUER trusts AUTHORITY,…`. */
function checkWith(...files: string[]) {
  for (const [at, text] of files.entries()) {
    const [issuer = '', trusted = ''] = text.split(' trusts ');
    nodes[at]!.status.credentials = { issuers: [issuer], authorities: trusted.split(','), tokens: '' };
  }
  const client = createClient({ endpoints: [nodes[0]!.address] });
  afterThisTest(() => client.close());
  return client.checkJoiners([{ id: 4, address: nodes[3]!.address }]);
}

const [waiting, renewed] = ['OLD trusts NEW,OLD', 'NEW trusts NEW,OLD'];

test('a new node that trusts both authorities may join', async () => {
  expect(await checkWith(waiting, renewed, renewed, waiting)).toEqual([]);
});

test('a new node that could connect only to the leader is refused', async () => {
  await expect(checkWith(waiting, renewed, renewed, 'OLD trusts OLD')).rejects.toMatchObject({
    code: 'E_REFUSED',
    message: 'node 4 and n2, n3 do not trust each other’s authority',
  });
});

test('a member that has missed the new authority does not block its own replacement', async () => {
  expect(await checkWith(renewed, renewed, 'OLD trusts OLD', renewed)).toEqual([]);
});
