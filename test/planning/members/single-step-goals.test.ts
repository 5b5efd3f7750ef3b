import { describe, expect, it } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { StepRun } from '../../../src/cli/member/single-steps/run.js';
import { goalOf, progressOf, type Roster, type StepRequest } from '../../../src/planning/members/single-steps/goal.js';
import { planSteps, stepRefusal, successorOf } from '../../../src/planning/members/single-steps/plan.js';

/** Members are letters. `!` is dead, `~` is a learner, `*` is corrupt, `-` is out of reach, and `?` has not started. */
function rosterOf(text: string, leader = '1a'): Roster {
  const members = text.split(' ').map((word) => ({
    id: `1${word[0]}`,
    name: word.includes('?') ? '' : word[0]!,
    peerUrls: [`https://${word[0]}:2380`],
    clientUrls: [`https://${word[0]}:2379`],
    role: word.includes('~') ? ('learner' as const) : ('voter' as const),
    isLive: !/[!?]/.test(word),
    answers: !/[!?-]/.test(word),
    lag: 0,
    isCorrupt: word.includes('*'),
  }));
  return { clusterId: 'c1', leader, additionNeeds: 'all', hasDiverged: text.includes('*'), members };
}

const planOf = (request: StepRequest, members: string) =>
  planSteps(
    goalOf(request, rosterOf(members), () => {}),
    rosterOf(members),
  );
const replace = (old: string, joiner: string): StepRequest => ({ verb: 'replace', old, joiner });
const add = (joiner: string): StepRequest => ({ verb: 'add', joiner, role: 'voter' });
const change = (voters: string, ...joiners: string[]): StepRequest => ({
  verb: 'change',
  voters: [...voters],
  learners: [],
  joiners,
});

/** Runs a change on a cluster that enters its next state with each call, and loses every answer. */
async function callsOf(request: StepRequest, states: readonly Roster[]): Promise<string[]> {
  const calls: string[] = [];
  const call = (name: string) => async (argument: string) => {
    calls.push(`${name} ${argument}`);
    throw new RaftctlError('E_CONN_TIMEOUT', 'timed out', { changed: 'unknown' });
  };
  const cluster = {
    roster: async () => states[calls.length]!,
    addLearner: call('add'),
    promote: call('promote'),
    remove: call('remove'),
    setPeerUrl: call('update'),
    moveLeader: call('transfer'),
    listensAt: async () => true,
    startFlags: () => ({}),
  };
  const options = { acceptRisks: [], maxLag: 1, reason: '', wait: true, waitTimeoutMs: 60_000, log: () => {} };
  await new StepRun(cluster, planOf(request, 'a b c'), options).finish();
  return calls;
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
    expect(stepRefusal(planOf(replace('c', 'd=d:2380'), 'a b c d!'), [])?.message).toContain('successor-live');
    expect(stepRefusal(planOf(change('ac'), 'a b c!'), ['quorum-live'])?.message).toContain('quorum-live');
  });

  it.each(['a b c d~ e~', 'a c d~', 'a b c'])('notices the change of another operator: %s', (members) => {
    const goal = planOf(replace('c', 'd=d:2380'), 'a b c d~').members;
    expect(() => progressOf(goal, rosterOf(members))).toThrow('the members have changed');
  });

  it('does not take a faulty member for its own successor', () => {
    expect(() => planOf(replace('c', 'c=c:2380'), 'a b c*')).toThrow('not taken to be the new member');
  });

  it('says which setting of etcd a risk needs, and names only learners that exist', () => {
    expect(stepRefusal(planOf({ verb: 'add', joiner: 'e=e:2380', role: 'learner' }, 'a b c d~'), [])).toMatchObject({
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

it('an unattended replacement in place needs the id of a dead voter, which may be the new one', () => {
  const unattended = (old: string): StepRequest => ({ verb: 'replace', old, joiner: 'c=c:2380', isUnattended: true });
  const hint = 'if it is the old one: raftctl member replace 1c --with c=https://c:2380';
  expect(() => planOf(unattended('c'), 'a b c!')).toThrow(expect.objectContaining({ code: 'E_USAGE', hint }));
  expect(planOf(unattended('1c'), 'a b c!').steps).toHaveLength(3);
  expect(planOf(unattended('c'), 'a b c').steps).toEqual([]);
});
