import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import KvGet from '../../commands/kv/get.js';
import MemberChange from '../../commands/member/change.js';
import NodeShow from '../../commands/node/show.js';
import Wait from '../../commands/wait.js';
import WhatIf from '../../commands/what-if.js';
import { ChangePhase, ListMembersResponse } from '../../src/gen/raftctl/v1/member.js';
import { resolveNode } from '../../src/input/member-names.js';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { event, plan, telling } from './change-fixture.js';
import { runCommand } from './run-command.js';

describe('a word for a node', () => {
  const all = ['db', 'n1', '', 'twin', 'twin', '1', 'db', 'gone'].map((name, at) => ({ id: at + 1, name }));
  const known = { members: all.slice(0, 6), others: all.slice(6) };

  test.each(Object.entries({ db: 1, n1: 2, n3: 3, 1: 1, gone: 8, n9: 9 }))('%s is node %i', (word, id) => {
    expect(resolveNode(word, known)).toBe(id);
  });

  test.each([
    ['twin', 'nodes 4, 5 have the same name'],
    ['n2', 'there is no node named "n2"'],
    ['1e0', 'is not a node id'],
  ])('%s is refused', (word, message) => {
    expect(() => resolveNode(word, known)).toThrow(message);
  });
});

describe('commands take names', () => {
  let nodes: [FakeNode, FakeNode, FakeNode];
  const run = (command: Parameters<typeof runCommand>[0], line: string) =>
    runCommand(command, 'command', [...line.split(' '), '-e', nodes[2].address]);

  beforeEach(async () => {
    nodes = await startTrio();
    const members = nodes.map(({ address }, at) => ({ id: at + 1, name: `db${at + 1}`, address, addedIndex: 1 }));
    for (const node of nodes) {
      Object.assign(node.status, { members });
      node.on('listMembers', () => ListMembersResponse.create({ members }));
    }
  });
  afterEach(() => {
    for (const node of nodes) node.stop();
    vi.unstubAllEnvs();
  });

  test('in lists and addresses, mixed with ids', async () => {
    nodes[0].onStream('changeMembers', () => telling(event(ChangePhase.PLANNED, 'planned', { plan, unchanged: true })));
    await run(MemberChange, '--voters db3,1 --learners n4 --peer n4=127.0.0.1:4 --dry-run');
    const request = { voters: { ids: [1, 3] }, learners: { ids: [4] }, peers: [{ id: 4 }] };
    expect(nodes[0].requests('planChange')).toMatchObject([{ change: request }]);
  });

  test('in --node and in conditions', async () => {
    nodes[1].on('get', () => ({ pair: { key: 'k', value: '2', version: 1, modifiedIndex: 5 }, index: 5 }));
    expect((await run(KvGet, 'k --node db2 --consistency local')).stdout).toBe('2\n');
    expect((await run(Wait, 'node=db1:ready --timeout 0')).exitCode).toBe(0);
    expect((await run(Wait, 'node=db9:ready --timeout 0')).stdout).toContain('there is no node named "db9"');
  });

  test('without a quorum', async () => {
    for (const node of nodes.slice(0, 2)) node.stop();
    expect((await run(NodeShow, 'db3 -q')).stdout).toBe('3\n');
  });

  test('but not one node under two words', async () => {
    expect((await run(WhatIf, '--down db2,2')).stderr).toContain('names 2 twice');
    expect((await run(WhatIf, '--partition db1,db2/2')).stderr).toMatchSnapshot();
  });

  test('and list the names if one is unknown', async () => {
    const stderr = expect.stringContaining('--down: there is no node named "db9"\n  1  db1\n  2  db2\n');
    expect(await run(WhatIf, '--down db9')).toMatchObject({ exitCode: 1, stderr });
  });

  test('and ask for no names if only ids are given', async () => {
    expect((await run(NodeShow, '3 -q')).stdout).toBe('3\n');
    expect(nodes.flatMap((node) => node.requests('listMembers'))).toEqual([]);
  });
});
