import { describe, expect, test } from 'vitest';
import { type Answering, checkOldMembers, checkQuorumLost } from '../../src/cli/recovery/old-members.js';
import { checkSuperseded } from '../../src/cli/recovery/reset.js';
import { certificatesCommand } from '../../src/cli/recovery/restore.js';
import { planRestore, type SnapshotFacts } from '../../src/planning/recovery/index.js';

const oldId = '0123456789abcdef0123456789abcdef';
const newId = 'fedcba9876543210fedcba9876543210';
const confState = { voters: [1, 2], votersOutgoing: [], learners: [3], learnersNext: [], autoLeave: false };
const facts: SnapshotFacts = {
  ...{ sha256: 'ab'.repeat(32), bytes: 4096, index: 500, term: 7, createdAt: '2026-01-01T00:00:00.000Z' },
  ...{ clusterId: oldId, clusterName: 'prod', incarnation: 1, stateMachine: 'kv' },
  configuration: { index: 1, confState },
  members: [1, 2, 3].map((id) => ({ id, name: `n${id}`, address: `10.0.0.${id}:7400` })),
};
const wish = { by: 'op@host', reason: '', createdAt: '2026-02-01T00:00:00.000Z' };
const replacing = planRestore(facts, wish);
const copying = planRestore(facts, { ...wish, newCluster: { id: newId } });

const answer = (id: number, rest: Partial<Answering> = {}): Answering => {
  return {
    address: `10.0.0.${id}:7400`,
    node: id,
    clusterId: oldId,
    incarnation: 1,
    leader: null,
    reason: null,
    ...rest,
  };
};

test('a recovery gives up a running node only if that risk is accepted', () => {
  const lost = [{ id: 2, name: 'n2', address: '10.0.0.2:7400' }];
  const plan = { clusterId: oldId, clusterName: 'prod', incarnation: { before: 1, after: 7 }, lost };
  expect(() => checkQuorumLost(plan, [answer(2)], [])).toThrow(
    expect.objectContaining({ code: 'E_REFUSED', facts: ['node 2 runs at 10.0.0.2:7400'] }),
  );
  expect(checkQuorumLost(plan, [answer(2)], ['running-node'])).toMatchObject([{ code: 'W_STILL_RUNNING' }]);
  expect(checkQuorumLost(plan, [answer(2, { clusterId: newId })], [])).toEqual([]);
});

describe('a restore that replaces a cluster', () => {
  test('is refused while a node of it knows a leader', () => {
    const check = () => checkOldMembers(replacing, [answer(1), answer(2, { leader: 2 })]);
    expect(check).toThrow(
      expect.objectContaining({ code: 'E_REFUSED', message: 'cluster prod runs: node 2 leads it' }),
    );
  });

  test('is refused if a program at an old address does not identify itself', () => {
    const silent = answer(3, { node: null, clusterId: null, reason: '10.0.0.3:7400 wants a certificate' });
    expect(() => checkOldMembers(replacing, [silent])).toThrow(
      expect.objectContaining({ exitCode: 9, hint: expect.stringContaining('--cacert, --cert and --key') }),
    );
  });

  test('warns about nodes without a leader, and about unidentified programs if that risk is accepted', () => {
    expect(checkOldMembers(replacing, [])).toEqual([]);
    const silent = answer(3, { node: null, clusterId: null, reason: '10.0.0.3:7400 wants a certificate' });
    const warnings = checkOldMembers(
      replacing,
      [answer(1), silent, answer(2, { clusterId: newId, leader: 2 })],
      ['unidentified-node'],
    );
    expect(warnings.map(({ nodes }) => nodes)).toEqual([[1], undefined]);
    expect(warnings[0]?.message).toMatchSnapshot();
    expect(warnings[1]?.message).toContain('a program at 10.0.0.3:7400');
  });

  test('needs certificates only for nodes on other hosts', () => {
    expect(certificatesCommand(replacing, facts.members)).toBeNull();
    const voters = [
      { id: 1, address: '10.0.0.1:7500' },
      { id: 2, address: '[fd00::2]:7400' },
    ];
    expect(certificatesCommand(planRestore(facts, { ...wish, voters }), facts.members)).toBe(
      `raftctl certs create --dir certs-01234567 --cluster-id ${oldId} --node 2=fd00::2`,
    );
  });
});

describe('a restore that makes a copy', () => {
  test('gets one warning for all addresses that are in use', () => {
    const elsewhere = answer(1, { address: '10.0.5.1:7400', leader: 1 });
    expect(checkOldMembers(copying, [elsewhere])).toEqual([]);
    const [warning, ...others] = checkOldMembers(copying, [answer(1, { leader: 1 }), answer(3, { clusterId: null })]);
    expect(others).toEqual([]);
    expect(warning).toEqual({
      code: 'W_ADDRESS_TAKEN',
      message: `addresses of this plan are in use, by node 1 of cluster ${oldId} at 10.0.0.1:7400, a program at 10.0.0.3:7400; a copy needs free ones: --peer 1=HOST:PORT --peer 2=HOST:PORT --learner 3=HOST:PORT`,
      nodes: [1, 3],
    });
  });

  test('needs certificates for all nodes, and for a client', () => {
    expect(certificatesCommand(copying, facts.members)).toBe(
      `raftctl certs create --dir certs-fedcba98 --cluster-id ${newId} --node 1=10.0.0.1 --node 2=10.0.0.2 --node 3=10.0.0.3 --client admin:ops`,
    );
  });
});

test('a node stays fenced off while a node of the later incarnation runs at the address of a member', () => {
  const fenced = { nodeId: 1, clusterId: oldId, clusterName: 'prod', incarnation: 1, supersededBy: 7, members: [] };
  expect(() => checkSuperseded(fenced, [answer(2), answer(3, { clusterId: newId, incarnation: 7 })])).not.toThrow();
  expect(() => checkSuperseded(fenced, [answer(2), answer(3, { incarnation: 7 })])).toThrow(
    expect.objectContaining({ code: 'E_REFUSED', facts: ['node 3 at 10.0.0.3:7400 has incarnation 7'] }),
  );
});
