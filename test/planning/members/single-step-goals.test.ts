import { describe, expect, it } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import type { StepMembership } from '../../../src/clusters/membership.js';
import { StepRun } from '../../../src/operations/members/single-steps/run.js';
import type { Joiner, MemberRequest, ReplaceRequest } from '../../../src/planning/members/request.js';
import { stepRefusal } from '../../../src/planning/members/single-steps/checks.js';
import { goalOf, progressOf } from '../../../src/planning/members/single-steps/goal.js';
import { planSteps, type StepPlan, successorOf } from '../../../src/planning/members/single-steps/plan.js';
import type { Roster, RosterMember, StepRules } from '../../../src/planning/members/single-steps/roster.js';

const byCommand: StepRules = {
  ...{ joinsItself: false, rejoins: false, removesDead: false, successorBy: 'command' },
  ...{ additionNeeds: 'all', learnersMax: 1, addressName: 'peer URL', usualPeerPort: 2380 },
  risks: { 'learner-limit': 'it runs with a higher --max-learners' },
};
const byAutopilot: StepRules = {
  ...{ joinsItself: true, rejoins: true, removesDead: true, successorBy: 'command' },
  ...{ risks: {}, addressName: 'RPC address', usualPeerPort: 4647 },
};

/**
 * Members are letters. `!` is dead, `~` is a learner, `*` is corrupt, `-` is out of reach, `?` has not started, and
 * of `%` nothing is known.
 */
function rosterOf(text: string, leader = '1a', rules = byCommand): Roster {
  const members = text.split(' ').map(
    (word): RosterMember => ({
      id: `1${word[0]}`,
      name: word.includes('?') ? '' : word[0]!,
      peerUrls: [`https://${word[0]}:2380`],
      clientUrls: [`https://${word[0]}:2379`],
      role: word.includes('~') ? 'learner' : 'voter',
      liveness: word.includes('%') ? 'unknown' : /[!?]/.test(word) ? 'down' : 'live',
      follows: !/[!?%]/.test(word),
      isStalled: false,
      answers: !/[!?%-]/.test(word),
      lag: /[!?%-]/.test(word) ? undefined : 0,
      dataProblem: word.includes('*') ? `the data of ${word[0]} is corrupt` : undefined,
    }),
  );
  return { clusterId: 'c1', leader, hasDiverged: text.includes('*'), members, rules };
}

const planFor = (request: MemberRequest, roster: Roster) =>
  planSteps(
    goalOf(request, roster, () => {}),
    roster,
  );
const planOf = (request: MemberRequest, members: string, rules = byCommand) =>
  planFor(request, rosterOf(members, '1a', rules));
const refusalOf = ({ checks }: StepPlan, accepted: string[] = []) => stepRefusal(checks, accepted, byCommand);
const joinerOf = (text: string): Joiner => ({ address: text.split('=').at(-1)!, word: text.split('=').at(-2) });
const replace = (old: string, joiner: string): ReplaceRequest => ({ verb: 'replace', old, joiner: joinerOf(joiner) });
const add = (joiner: string): MemberRequest => ({ verb: 'add', joiner: joinerOf(joiner), role: 'voter' });
const remove = (...members: string[]): MemberRequest => ({ verb: 'remove', members, ignoreMissing: false });
const change = (voters: string, ...joiners: string[]): MemberRequest => ({
  verb: 'change',
  voters: [...voters],
  learners: [],
  joiners: joiners.map(joinerOf),
});

/** Runs a change on a cluster that enters its next state with each call, and loses every answer. */
async function callsOf(request: MemberRequest, states: readonly Roster[]): Promise<string[]> {
  const calls: string[] = [];
  const call = (name: string) => async (argument: string) => {
    calls.push(`${name} ${argument}`);
    throw new RaftctlError('E_CONN_TIMEOUT', 'timed out', { changed: 'unknown' });
  };
  const cluster: StepMembership = {
    engine: 'steps',
    lacks: {},
    roster: async () => states[calls.length]!,
    learners: { add: call('add'), promote: call('promote') },
    remove: ({ id }) => call('remove')(id),
    handOver: ({ id }) => call('transfer')(id),
    start: () => ({}),
  };
  await new StepRun(cluster, planOf(request, 'a b c'), runOptions).finish();
  return calls;
}

const runOptions = { acceptRisks: [], maxLag: 1, reason: '', wait: true, waitTimeoutMs: 60_000, log: () => {} };

/** Runs a change until it would have to wait, on a cluster that stays as it is. */
async function attempt(request: MemberRequest, roster: Roster, acceptRisks: string[] = []) {
  const lines: string[] = [];
  const call = (name: string) => () => Promise.reject(new RaftctlError('E_PENDING', `called ${name}`));
  const cluster: StepMembership = {
    ...{ engine: 'steps', lacks: {}, roster: async () => roster, start: () => ({ configuration: ['x = 1'] }) },
    ...{ learners: { add: call('add'), promote: call('promote') }, remove: call('remove'), handOver: call('transfer') },
  };
  const options = { ...runOptions, acceptRisks, wait: false, log: (line: string) => lines.push(line) };
  const { error } = await new StepRun(cluster, planFor(request, roster), options).finish();
  return { end: error?.message, log: lines.join('\n') };
}

describe('a change in single steps', () => {
  it.each([replace('c', 'd=d:2380'), replace('1c', 'd=https://d:2380/'), change('abd', 'd=d:2380')])(
    'continues from every state: %j',
    (request) => {
      const left = (members: string) =>
        planOf(request, members)
          .steps.map(({ action }) => action)
          .join(' ');
      expect(['a b c', 'a b c d~?', 'a b c d'].map(left)).toEqual(['add promote remove', 'promote remove', 'remove']);
      expect(['a b c!', 'a b', 'a b d~', 'a b d'].map(left)).toEqual([
        'remove add promote',
        'add promote',
        'promote',
        '',
      ]);
    },
  );

  it('never removes a successor that has the name and the URL of the old member', () => {
    const left = (members: string) => planOf(replace('c', 'c=c:2380'), members).steps.length;
    expect(['a b c!', 'a b', 'a b c~?', 'a b c~!', 'a b c'].map(left)).toEqual([3, 2, 1, 1, 0]);
  });

  it.each([
    [replace('typo', 'd=d:2380'), 'there is no member typo'],
    [replace('c', 'd=b:2380'), 'taken by b'],
    [add('b=d:2380'), 'taken by b'],
    [add('d:2380'), 'needs a name'],
    [add('d,e=d:2380'), 'not a name'],
    [add('d=b:2379'), 'is a client URL'],
    [add('d=0.0.0.0:2380'), 'cannot connect'],
    [change('abd'), 'there is no member d'],
    [change('aba'), 'listed twice'],
    [change('ab', 'd=d:2380'), 'not in --voters'],
    [change(''), 'no voter would be left'],
  ])('refuses %j: %s', (request, message) => {
    expect(() => planOf(request, 'a b c')).toThrow(message);
  });

  it('keeps the old voter while its successor is down, and never accepts a lost quorum', () => {
    expect(refusalOf(planOf(replace('c', 'd=d:2380'), 'a b c d!'), [])?.message).toContain('successor-live');
    expect(refusalOf(planOf(change('ac'), 'a b c!'), ['quorum-live'])?.message).toContain('quorum-live');
  });

  it.each(['a b c d~ e~', 'a c d~', 'a b c'])('notices the change of another operator: %s', (members) => {
    const goal = planOf(replace('c', 'd=d:2380'), 'a b c d~').members;
    expect(() => progressOf(goal, rosterOf(members))).toThrow('the members have changed');
  });

  it('does not take a faulty member for its own successor', () => {
    expect(() => planOf(replace('c', 'c=c:2380'), 'a b c*')).toThrow('not taken to be the new member');
  });

  it('says which setting of etcd a risk needs, and names only learners that exist', () => {
    expect(
      refusalOf(planOf({ verb: 'add', joiner: joinerOf('e=e:2380'), role: 'learner' }, 'a b c d~'), []),
    ).toMatchObject({
      facts: [expect.stringMatching(/promote or remove d$/)],
      hint: expect.stringContaining('--max-learners'),
    });
  });

  it.each([
    ['leaves', replace('a', 'd=d:2380'), 'a b c', [true, false, false]],
    ['is corrupt', add('d=d:2380'), 'a* b c', [true, false]],
    ['leaves, and no other voter answers', replace('a', 'd=d:2380'), 'a b- c-', [false, false, true]],
    ['stays, and does not answer', add('d=d:2380'), 'a- b c', [false, false]],
    ['leaves, and is the only voter', replace('a', 'd=d:2380'), 'a', [false, false, true]],
    ['leaves, and is the only sound voter', replace('a', 'd=d:2380'), 'a b* c*', [false, false, true]],
  ])('lets a new member copy the best data if the leader %s', (_, request, members, moves) => {
    expect(planOf(request, members).steps.map(({ movesLeader }) => movesLeader)).toEqual(moves);
  });

  it('hands over to a voter that this client can reach', () => {
    const { members } = planOf(replace('a', 'd=d:2380'), 'a b- c');
    expect(successorOf(members, rosterOf('a b- c'))?.name).toBe('c');
  });

  it('does not repeat a step whose answer was lost', async () => {
    const states = ['a b c', 'a b c d~', 'a b c d', 'a b d'].map((members) => rosterOf(members));
    expect(await callsOf(replace('c', 'd=d:2380'), states)).toEqual(['add https://d:2380', 'promote 1d', 'remove 1c']);
  });

  it('moves the leadership again if it returns to the old member before the new one votes', async () => {
    const states = [
      ...['1a', '1b'].map((leader) => rosterOf('a b c', leader)),
      ...['1a', '1b'].map((leader) => rosterOf('a b c d~', leader)),
      ...['a b c d', 'b c d'].map((members) => rosterOf(members, '1b')),
    ];
    const calls = await callsOf(replace('a', 'd=d:2380'), states);
    expect(calls).toEqual(['transfer 1b', 'add https://d:2380', 'transfer 1b', 'promote 1d', 'remove 1a']);
  });
});

describe('what is not known, or not sound', () => {
  it('does not count a voter that is not known to replicate', () => {
    expect(refusalOf(planOf(remove('b'), 'a b c%'))?.facts).toEqual([expect.stringContaining('c may run')]);
  });

  it('does not promote a learner whose lag is not known, unless that is accepted', async () => {
    const promote: MemberRequest = { verb: 'promote', members: ['d'] };
    expect((await attempt(promote, rosterOf('a b c d~-'))).end).toContain('the lag of d is not known');
    expect((await attempt(promote, rosterOf('a b c d~-'), ['lag-unknown'])).end).toBe('called promote');
    expect((await attempt(promote, rosterOf('a b c d~*'))).end).toContain('is corrupt, so it is not promoted');
  });

  it('lets no wrong data fill a learner, or lead', () => {
    expect(refusalOf(planOf(add('d=d:2380'), 'a* b* c*'))?.message).toContain('leader-data');
    expect(refusalOf(planOf(remove('a'), 'a b* c*'))?.message).toContain('leader-data');
    expect(refusalOf(planOf(remove('b', 'c'), 'a* b c'))?.message).toContain('leader-data');
    expect(refusalOf(planOf(remove('a', 'b'), 'a b c*'))?.message).toContain('leader-data');
    expect(successorOf([], rosterOf('a b* c*'))).toBeUndefined();
    expect(refusalOf(planOf(remove('b'), 'a* b* c*'))).toBeUndefined();
  });

  it('names what keeps a new member from starting, and only if there is one', () => {
    const whole = rosterOf('a b c', '1a', { ...byCommand, joinObstacles: [{ id: 'downgrade', message: 'no' }] });
    const roster = { ...whole, members: whole.members.with(2, { ...whole.members[2]!, restartProblem: 'expired' }) };
    const idsOf = (request: MemberRequest) =>
      planFor(request, roster).checks.map(({ id, status }) => `${status} ${id}`);
    expect(idsOf(add('d=d:2380'))).toEqual(['fail downgrade', 'warn peer-reachable', 'warn even-voters']);
    expect(idsOf(remove('b'))).toEqual(['warn tolerance-loss', 'warn even-voters']);
  });
});

describe('a cluster with autopilot', () => {
  const stepsOf = (request: MemberRequest, members: string, rules = byAutopilot) =>
    planOf(request, members, rules).steps.map(
      ({ actor, action, movesLeader, tolerates }) => `${movesLeader ? 'move, ' : ''}${actor} ${action} ${tolerates}`,
    );
  const stateOf = (members: string) => rosterOf(members, '1a', byAutopilot);

  it('names the actor of each step, and counts the time in which a stopped member still votes', () => {
    const steps = ['operator add 1', 'cluster promote 1', 'operator stop 0', 'command remove 1'];
    expect(stepsOf(replace('c', 'd=d:2380'), 'a b c')).toEqual(steps);
    expect(stepsOf(replace('c', 'd=d:2380'), 'a b c!')).toEqual(['command remove 0', 'operator add 0', steps[1]]);
    expect(stepsOf(remove('c'), 'a b c%')).toEqual(['operator stop 0', 'command remove 0']);
    expect(stepsOf(remove('c'), 'a b c', { ...byAutopilot, rejoins: false })).toEqual(['command remove 0']);
  });

  it.each(['a b c!', 'a b', 'a b c d!'])('refuses the removal of b from %s', (members) => {
    expect(refusalOf(planOf(remove('b'), members, byAutopilot))?.facts[0]).toContain('while b is stopped and still');
  });

  it('moves the leadership before it tells the operator to stop the leader', async () => {
    expect(await attempt(remove('a'), stateOf('a b c'))).toEqual({
      end: 'called transfer',
      log: expect.not.stringContaining('stop a'),
    });
    const { checks, steps } = planOf(remove('a'), 'a b c', { ...byAutopilot, successorBy: 'nobody' });
    expect(steps.some(({ movesLeader }) => movesLeader)).toBe(false);
    expect(checks.map(({ id }) => id)).toContain('leader-election');
  });

  it.each([
    [remove('c'), 'a b c', 'c still runs'],
    [remove('c'), 'a b c%', 'c is not known to be down'],
    [remove('c'), 'a b c!', 'called remove'],
    [add('d=d:2380'), 'a b c', 'd has not joined'],
    [add('d=d:2380'), 'a b c d~', 'the cluster has not promoted d'],
  ])('takes only its own steps: %j on %s', async (request, members, end) => {
    expect((await attempt(request, stateOf(members))).end).toContain(end);
  });

  it('plans again if autopilot removes or promotes another member, but not if the new one leaves', () => {
    const goal = planOf(replace('c', 'd=d:2380'), 'a b c d~ e! f~', byAutopilot).members;
    const roles = progressOf(goal, stateOf('a b c d f')).map(({ after }) => after);
    expect(roles).toEqual(['voter', 'voter', null, 'voter', null, 'voter']);
    expect(() => progressOf(goal, stateOf('a b c e! f~'))).toThrow('the members have changed');
  });

  it('refuses what it cannot finish', () => {
    expect(refusalOf(planOf(remove('c'), 'a- b- c', byAutopilot))?.message).toContain('endpoint-stays');
    const learner: MemberRequest = { verb: 'add', joiner: joinerOf('d=d:2380'), role: 'learner' };
    expect(() => planOf(learner, 'a b c', byAutopilot)).toThrow('would not stay a learner');
    expect(() => planOf(replace('1c', '1c=d:2380'), 'a b c!', byAutopilot)).toThrow('the id of the old one');
  });
});

it('an unattended replacement in place needs the id of a dead voter, which may be the new one', () => {
  const unattended = (old: string): MemberRequest => ({ ...replace(old, 'c=c:2380'), isUnattended: true });
  const hint = 'if it is the old one: raftctl member replace 1c --with c=https://c:2380';
  expect(() => planOf(unattended('c'), 'a b c!')).toThrow(expect.objectContaining({ code: 'E_USAGE', hint }));
  expect(planOf(unattended('1c'), 'a b c!').steps).toHaveLength(3);
  expect(planOf(unattended('c'), 'a b c').steps).toEqual([]);
});
