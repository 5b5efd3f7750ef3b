import { describe, expect, it } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { PromoteWhen } from '../../../src/gen/raftctl/v1/member.js';
import { type PlanningFacts, planChange } from '../../../src/planning/members/index.js';
import { healthy, plan, request, type Wanted } from './facts.js';

const manual = { when: PromoteWhen.MANUAL, voterDownMs: 0 };
const cluster = healthy({ voters: [3, 1, 2], learners: [4] });
const targetOf = (wanted: Wanted, facts: PlanningFacts = cluster) => {
  const { voters, learners } = plan(facts, wanted).target;
  return `${voters.join()} / ${learners.join()}`;
};

describe('the target of a change', () => {
  it.each<[string, Wanted, string]>([
    ['a set that is given is the whole target: omitted members leave', { voters: [1, 3] }, '1,3 / 4'],
    ['both sets', { voters: [1, 3], learners: [4, 5], peers: [5] }, '1,3 / 4,5'],
    ['a set left out stays, less the ids that the voters take', { voters: [1, 2, 3, 4] }, '1,2,3,4 / '],
    ['a set left out stays, less the ids that the learners take', { learners: [3] }, '1,2 / 3'],
    ['no learners at all', { learners: [] }, '1,2,3 / '],
    ['only an address', { peers: [4] }, '1,2,3 / 4'],
    ['in any order', { voters: [3, 2, 1], learners: [4] }, '1,2,3 / 4'],
  ])('%s', (_, wanted, sets) => {
    expect(targetOf(wanted)).toBe(sets);
  });

  it.each<[string, Wanted, string]>([
    ['nothing asked for', {}, 'names neither voters nor learners nor peers'],
    ['one node in both sets', { voters: [1, 2], learners: [2] }, 'node 2 is named as a voter and as a learner'],
    ['no voters', { voters: [] }, 'no voter would be left'],
    ['all voters made learners', { learners: [1, 2, 3] }, 'no voter would be left'],
    ['a node without an address', { voters: [1, 3, 9] }, 'node 9 has no known address'],
    ['several nodes without an address', { voters: [1, 8, 9] }, 'nodes 8, 9 have no known address'],
    ['an id twice', { voters: [1, 3, 3] }, 'node 3 is named twice among the voters'],
    ['id 0', { learners: [0] }, '0 is not a node id'],
    [
      'an address for nobody',
      { voters: [1], peers: [8] },
      'node 8 is given the address 10.0.0.8:7400, but is in neither set',
    ],
    ['an address given twice', { learners: [5], peers: [5, 5] }, 'node 5 is given two addresses'],
    ['a promotion without a new voter', { voters: [1, 2], promotion: manual }, 'makes no new voter'],
    ['a spare that is to vote', { voters: [1, 2, 3, 5], peers: [5], keepSpare: true }, 'node 5 would become a voter'],
    ['a spare without a new learner', { learners: [], keepSpare: true }, 'there is no spare to keep'],
    [
      'very many nodes',
      { learners: Array.from({ length: 1000 }, (_, at) => at + 10) },
      '1003 nodes are more than the 64',
    ],
  ])('is invalid: %s', (_, wanted, why) => {
    const attempt = () => plan(cluster, wanted);
    expect(attempt).toThrow(RaftctlError);
    expect(attempt).toThrow(why);
    expect(attempt).toThrow(expect.objectContaining({ code: 'E_USAGE' }));
  });

  it('uses the address that a node has announced', () => {
    const announced = [{ id: 5, name: 'new', address: 'elsewhere:1', addedIndex: 0 }];
    const planned = plan(healthy({ voters: [1] }, { announced }), { learners: [5] });
    expect(planned.target.members).toEqual([{ id: 5, name: 'new', address: 'elsewhere:1', addedIndex: 0 }]);
  });

  it('takes the address of a removed voter from its record', () => {
    const member = { id: 9, name: 'db9', address: 'old:7400', addedIndex: 1 };
    const { target } = plan({ ...cluster, removed: [{ member, removedIndex: 5, removedMs: 0 }] }, { learners: [9] });
    expect(target.members).toMatchObject([{ id: 9, name: 'db9', address: 'old:7400' }]);
  });

  it('refuses the same address for two nodes', () => {
    const peers = [{ id: 5, name: '', address: '10.0.0.2:7400', addedIndex: 0 }];
    const wanted = { ...request({ learners: [4, 5] }), peers };
    expect(() => planChange(cluster, wanted)).toThrow('nodes 2 and 5 have the same address, 10.0.0.2:7400');
  });

  it('names the stopped one of two members that share an address', () => {
    const members = cluster.members.map((one) => (one.id === 4 ? { ...one, address: '10.0.0.2:7400' } : one));
    const facts = { ...cluster, members, live: new Set([1, 2, 3]) };
    expect(() => planChange(facts, request({ voters: [1, 2] }))).toThrow(
      expect.objectContaining({ hint: expect.stringContaining('raftctl member remove 4') }),
    );
  });

  it('corrects the address of a learner, but does not move a voter', () => {
    const moving = (id: number) => ({ ...request({}), peers: [{ id, name: '', address: 'new:1', addedIndex: 0 }] });
    expect(planChange(cluster, moving(4)).target.members).toMatchObject([{ id: 4, address: 'new:1' }]);
    expect(() => planChange(cluster, moving(2))).toThrow('node 2 has the address 10.0.0.2:7400');
  });

  it('refuses the name of a member that stays', () => {
    const peers = [{ id: 5, name: 'n4', address: 'new:1', addedIndex: 0 }];
    expect(() => planChange(cluster, { ...request({ learners: [4, 5] }), peers })).toThrow('node 4 has the name n4');
    expect(planChange(cluster, { ...request({ learners: [5] }), peers }).target.members).toMatchObject(peers);
  });

  it('lets two members swap their names', () => {
    const peers = [1, 2].map((id) => ({ id, name: `n${3 - id}`, address: '', addedIndex: 0 }));
    const { members } = planChange(cluster, { ...request({ learners: [4] }), peers }).target;
    expect(members.map(({ name }) => name)).toEqual(['n2', 'n1']);
  });

  it('refuses two new nodes with the same name, but not two without a name', () => {
    const twins = (name: string) => ({
      ...request({ learners: [4, 5, 6] }),
      peers: [5, 6].map((id) => ({ id, name, address: `new:${id}`, addedIndex: 0 })),
    });
    expect(() => planChange(cluster, twins('db'))).toThrow('node 5 has the name db');
    expect(planChange(cluster, twins('')).target.members).toHaveLength(2);
  });
});
