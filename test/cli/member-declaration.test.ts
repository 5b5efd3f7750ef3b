/** Member files on a cluster that chooses its own ids. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import type { StepMembership } from '../../src/clusters/membership.js';
import { readDeclaration } from '../../src/operations/members/declaration.js';
import { specText } from '../../src/operations/members/member-file.js';
import { declaredRequest } from '../../src/operations/members/single-steps/declared.js';
import { goalOf } from '../../src/planning/members/single-steps/goal.js';
import { planSteps } from '../../src/planning/members/single-steps/plan.js';
import type { Roster, RosterMember } from '../../src/planning/members/single-steps/roster.js';
import { temporaryFolder } from '../harness/binary.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());

const unused = () => expect.unreachable();
const membership: StepMembership = {
  ...{ engine: 'steps', lacks: {}, roster: unused, remove: unused, handOver: unused, start: unused },
  learners: { add: unused, promote: unused },
};

const memberOf = (id: string, name: string, more: Partial<RosterMember> = {}): RosterMember => ({
  ...{ id, name, peerUrls: [`http://${name}:2380`], clientUrls: [], role: 'voter', liveness: 'live' },
  ...{ follows: true, isStalled: false, answers: true, ...more },
});
const trio = [memberOf('12e4', 'a'), memberOf('9174365267f7af9', 'b'), memberOf('1234567890123456', 'c')];
const exported = await specText({
  clusterId: 'dc86',
  voters: trio.map(({ id, name, peerUrls: [address] }) => ({
    id,
    name,
    address,
    zone: undefined,
    priority: undefined,
  })),
  learners: [],
});
const head = exported.slice(0, exported.indexOf('voters:'));
const fileOf = (...names: string[]) =>
  `${head}voters: [${names.map((name) => `{name: ${name}, address: "http://${name}:2380"}`)}]\nlearners: []\n`;

async function planOf(text: string, members = trio) {
  const roster: Roster = {
    ...{ clusterId: 'dc86', leader: '12e4', hasDiverged: false, members },
    rules: {
      ...{ joinsItself: false, rejoins: false, removesDead: false, successorBy: 'command', learnersMax: 1 },
      ...{ risks: {}, addressName: 'peer URL', usualPeerPort: 2380 },
    },
  };
  const path = join(folder.path, 'members.yaml');
  writeFileSync(path, text);
  const warnings: string[] = [];
  const declaration = await readDeclaration(path, ({ message }) => warnings.push(message));
  const { steps, checks } = planSteps(goalOf(declaredRequest(declaration, roster, membership), roster, unused), roster);
  return { steps: steps.map(({ action, member }) => `${action} ${member.name}`).join(', '), checks, warnings };
}

describe('a member file', () => {
  test.each([
    ['as exported', exported],
    ['without quotes', exported.replaceAll('"', '')],
    ['without ids', fileOf('a', 'b', 'c')],
    ['without names', exported.replace(/ +name: .*\n/g, '').replace('9174365267f7af9', '09174365267F7AF9')],
    ['with capitals in hosts and the cluster id', exported.replace('//a', '//A').replace('dc86', 'DC86')],
    ['with an id that a tool took for a number', exported.replace('"12e4"', '120000.0')],
    ['without learners', exported.replace('learners: []\n', '')],
  ])('%s has nothing to change', async (_, text) => {
    expect(await planOf(text)).toEqual({ steps: '', checks: [], warnings: [] });
  });

  test('has one order for several additions and removals, and names the members that leave', async () => {
    expect(await planOf(fileOf('a', 'd', 'e'))).toMatchObject({
      steps: 'add d, promote d, add e, promote e, remove b, remove c',
      warnings: [expect.stringMatching(/to be removed: (b, c|c, b)$/)],
    });
  });

  test('recognises a new member that has not started, and one that has', async () => {
    const unstarted = memberOf('d1', 'd', { name: '', role: 'learner', liveness: 'down', follows: false });
    const file = fileOf('a', 'b', 'd');
    expect((await planOf(file, [...trio, unstarted])).steps).toBe('promote d, remove c');
    expect((await planOf(file, [...trio, memberOf('d1', 'd')])).steps).toBe('remove c');
  });

  test('does not let a live voter leave while the new voter of an interrupted run is down', async () => {
    const dead = memberOf('d1', 'd', { liveness: 'down', follows: false });
    const { checks } = await planOf(fileOf('a', 'b', 'd'), [...trio, dead]);
    expect(checks).toContainEqual(expect.objectContaining({ id: 'successor-live', status: 'fail' }));
  });

  test.each([
    ['another cluster', exported.replace('dc86', 'ffff'), 'E_WRONG_CLUSTER', 'described ffff'],
    ['no cluster', fileOf('a', 'b').replace(/clusterId.*\n/, ''), 'E_REFUSED', 'add "clusterId: dc86"'],
    ['no learners', fileOf('a', 'b').replace('learners: []', ''), 'E_REFUSED', 'may be truncated'],
    ['a removed id', fileOf('a', 'b', 'd').replace('{name: d', '{id: d1, name: d'), 'E_REFUSED', 'may be outdated'],
    ['a kept id', exported.replace('name: c', 'name: d').replace('//c', '//d'), 'E_REFUSED', 'delete its id'],
    ['a name in capitals', fileOf('a', 'b', 'C'), 'E_USAGE', 'only in letter case'],
    ['another name', exported.replace('name: c', 'name: d'), 'E_REFUSED', 'add it again as d'],
    ['nothing', '', 'E_USAGE', 'it is empty'],
  ])('with %s is refused', async (_, text, code, cause) => {
    const error = await planOf(text).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code });
    expect(error instanceof RaftctlError && [error.message, ...error.facts].join('\n')).toContain(cause);
  });

  test('that is cut off anywhere has no step', async () => {
    const isHarmless = (length: number) =>
      planOf(exported.slice(0, length)).then(
        ({ steps }) => steps === '',
        (thrown: unknown) => thrown instanceof RaftctlError,
      );
    const lengths = Array.from({ length: exported.length }, (_, length) => length);
    for (const length of lengths) expect(await isHarmless(length), exported.slice(0, length)).toBe(true);
  });
});
