import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { orError, RaftctlError } from '../../src/base/errors.js';
import type { Cluster } from '../../src/clusters/model.js';
import type { Member, MemberId, Observation } from '../../src/model/observation.js';
import { hasRestarted } from '../../src/operations/restart/evidence.js';
import { parseExec, stepsOf } from '../../src/operations/restart/exec.js';
import { planRestart, type Rules } from '../../src/operations/restart/plan.js';
import { RestartRun } from '../../src/operations/restart/run.js';

const memberOf = (name: string, changes: Partial<Member> = {}): Member => ({
  id: name,
  name,
  role: 'voter',
  address: `http://${name}:1`,
  peerAddresses: [`${name}:2`],
  liveness: 'live',
  seenBy: 'itself',
  replicates: true,
  commit: 40,
  applied: 40,
  startedMs: 0,
  certificates: [],
  details: {},
  ...changes,
});
const down = { liveness: 'down', seenBy: 'port', replicates: false, startedMs: undefined } as const;
const sealed = { state: 'sealed', replicates: false, startedMs: undefined } as const;
const untold = { startedMs: undefined };
const restarted = { startedMs: 60_000 };

/** A cluster of no product, in which a leads. */
class Fake implements Cluster {
  readonly meter = { read: async () => new Map(), ping: async () => false };
  stayUpMs = 0;
  leader: MemberId = 'a';
  readonly members: Map<string, Member>;
  readonly advice = {
    ...{ start: () => [], replace: () => [], recover: () => [], grow: () => [], renew: () => [] },
    handOver: () => '',
  };
  readonly leadership = {
    isFixed: (leader: Member) => leader.version === 'old',
    transfer: async () => {
      const from = this.leader;
      this.leader = from === 'b' ? 'c' : 'b';
      return { from, to: this.leader, elapsedMs: 0, unchanged: false };
    },
  };

  constructor(names = 'abc', all: Partial<Member> = {}) {
    this.members = new Map([...names].map((name) => [name, memberOf(name, all)]));
  }

  set(name: string, changes: Partial<Member>): this {
    this.members.set(name, memberOf(name, changes));
    return this;
  }

  get seen(): Observation {
    const members = [...this.members.values()];
    return {
      ...{ cluster: { id: '', name: 'prod' }, leader: { id: this.leader }, quorum: 'proven', members },
      voterSets: [members.filter(({ role }) => role === 'voter').map(({ id }) => id)],
      ...{ certificates: [], findings: [], notChecked: [], details: {} },
    };
  }

  observe = async () => this.seen;
  listNames = async () => this.seen.members;
  [Symbol.dispose]() {}

  plan(only?: string, demands: Partial<Rules> = {}) {
    const { seen } = this;
    const rules = { cluster: this, requireTolerance: 0, acceptsOutage: false, mayRepair: !!only, ...demands };
    const chosen = only ? [...only].map((name) => this.members.get(name)!) : seen.members;
    return { rules, ...planRestart(stepsOf(': {name}', chosen, seen.members), seen, rules) };
  }

  /** Runs a restart. Each line of its log that has the text of the next event triggers that. */
  async run(events: [text: string, act: () => unknown][], only?: string, timeoutMs = 30_000) {
    const { steps, rules } = this.plan(only);
    const lines: string[] = [];
    const log = (line: string) => {
      lines.push(line);
      if (events[0] && line.includes(events[0][0])) events.shift()?.[1]();
    };
    const run = new RestartRun(steps, this.seen, {
      ...rules,
      timeoutMs,
      stayUpMs: this.stayUpMs,
      claim: { confirm: async () => {} },
      endpoints: [],
      log,
    });
    const failure = await orError(run.finish());
    expect(events, lines.join('\n')).toEqual([]);
    const begun = lines.flatMap((line) => /^step .*restart (\w)/.exec(line)?.[1] ?? []).join('');
    const remaining = run.remaining.map(({ id }) => id).join('');
    return { begun, remaining, failure: failure?.message, proven: run.restarted.map(({ proven }) => proven) };
  }
}

describe('the command of a member', () => {
  const commandOf = (exec: string, changes: Partial<Member>) => stepsOf(exec, [memberOf('a', changes)], [])[0]?.command;

  test.each([
    ['https://10.0.0.1:2380', '10.0.0.1'],
    ['[2001:db8::1]:7400', '2001:db8::1'],
    ['http://[::1]:2380/', '::1'],
    ['db-1.example.:8300', 'db-1.example.'],
  ])('{host} of %s is %s', (address, host) => {
    expect(commandOf('ssh {host}', { peerAddresses: [address] })).toBe(`ssh ${host}`);
  });

  test('other braces stay text', () => {
    const text = `$\{name} $\{HOME} {a,b} {hostname} {} '{print $1}' $&`;
    expect(commandOf(`${text} {name}.{id}`, { id: 7, name: 'x' })).toBe(`${text} x.7`);
  });

  test.each<[string, Partial<Member>]>([
    ...['-oX', 'a b', 'a;b', '$HOME', 'a\n', '', '{id}', 'é', '~'].map((name): [string, object] => [
      '{name}',
      { name },
    ]),
    ['{id}', { id: 'a/b' }],
    ...['[fe80::1%eth0]:1', 'unix://a:1', '_a:1', ''].map((at): [string, object] => [
      '{host}',
      { peerAddresses: [at] },
    ]),
  ])('%s of %j is refused, but only if it is used', (placeholder, changes) => {
    expect(() => commandOf(`ssh ${placeholder}`, changes)).toThrow(expect.objectContaining({ code: 'E_REFUSED' }));
    expect(commandOf('true', changes)).toBe('true');
  });

  test('each accepted name passes two shells as one word', async () => {
    const names = fc.string({ unit: fc.constantFrom(...`a1._:-*?$'" \\;~#%`), maxLength: 3 });
    const commandsOf = (name: string) => {
      try {
        return [{ name, command: commandOf(`sh -c "printf '<%s>' {name}"`, { name }) }];
      } catch (thrown) {
        if (thrown instanceof RaftctlError) return [];
        throw thrown;
      }
    };
    const accepted = (await fc.sample(names, { numRuns: 600 })).flatMap(commandsOf);
    expect(accepted.length).toBeGreaterThan(10);
    const printed = execFileSync('sh', ['-c', accepted.map(({ command }) => command).join('\n')], { encoding: 'utf8' });
    expect(printed).toBe(accepted.map(({ name }) => `<${name}>`).join(''));
  });

  test.each(['restart', 'ssh {host}', 'ssh {name}'])('%s is refused if it fits two members', (exec) => {
    const twins = ['a', 'b'].map((id) => memberOf('x', { id }));
    expect(() => stepsOf(exec, twins, twins)).toThrow('--exec is the same for a, b');
  });

  test.each([' ', 'a\nb'])('%j is not a command', (text) => {
    expect(() => parseExec(text)).toThrow(expect.objectContaining({ code: 'E_USAGE' }));
  });
});

describe('the evidence of a restart', () => {
  const at = (ms: number, changes: Partial<Member>) => {
    return { seen: new Fake().set('a', { ...untold, ...changes }).seen, beganMs: ms, endedMs: ms + 2000 };
  };

  test.each<[Partial<Member>, Partial<Member>, boolean | undefined]>([
    [{ uptimeMs: 90_000 }, { uptimeMs: 500 }, true],
    [{ uptimeMs: 100 }, { uptimeMs: 3000 }, true],
    // A young process, and slow looks.
    [{ uptimeMs: 100 }, { uptimeMs: 8100 }, false],
    [down, { uptimeMs: 3000 }, true],
    // The uptime of such a member depends on two clocks.
    [{ startedMs: 5000, uptimeMs: 9 }, { startedMs: 5000, uptimeMs: 0 }, false],
    [{ startedMs: 5000 }, { startedMs: 6000 }, false],
    [{ startedMs: 9000 }, { startedMs: 2000 }, true],
    [{}, { startedMs: 5000, uptimeMs: 0 }, undefined],
    [{ startedMs: 5000 }, {}, undefined],
  ])('%j, and 10 s later %j: %s', (before, after, verdict) => {
    expect(hasRestarted('a', at(0, before), at(10_000, after), false)).toBe(verdict);
  });
});

describe('the plan', () => {
  test('has the leader last, and otherwise the order of --only', () => {
    expect(new Fake().plan('acb')).toMatchObject({
      steps: [{ id: 'c' }, { id: 'b' }, { id: 'a', handsOver: true }],
      warnings: [],
      refusal: undefined,
    });
  });

  test.each<Partial<Member>>([down, sealed, { isStalled: true }, { liveness: 'unknown' }, { replicates: undefined }])(
    'refuses five voters if one is %j, unless --only names it',
    (state) => {
      const cluster = new Fake('abcde').set('d', state);
      for (const only of [undefined, 'b']) expect(cluster.plan(only).refusal?.message).toMatch(/^d is not in service/);
      expect(cluster.plan('bd')).toMatchObject({ steps: [{ id: 'd' }, { id: 'b' }], refusal: undefined });
      expect(cluster.set('e', down).plan('de').refusal).toBeDefined();
    },
  );

  test('judges every member before the first restart', () => {
    expect(new Fake().set('a', { restartProblem: 'WHY' }).plan().refusal?.message).toContain('WHY');
    expect(new Fake().set('a', { seenBy: 'leader' }).plan().refusal?.message).toContain('cannot ask a');
  });

  test('keeps the required tolerance', () => {
    expect(new Fake().plan('', { requireTolerance: 1 }).refusal?.message).toContain('1 required');
    expect(new Fake('abcde').plan('', { requireTolerance: 1 }).refusal).toBeUndefined();
  });

  test.each(['a', 'ab'])('stops the writes of the voters %s only if that is accepted', (names) => {
    const cluster = new Fake(names).set('z', { role: 'learner' });
    expect(cluster.plan().refusal?.hint).toContain('--accept-risk outage');
    expect(cluster.plan('z').refusal).toBeUndefined();
    expect(cluster.plan('', { acceptsOutage: true })).toMatchObject({ refusal: undefined, warnings: { length: 1 } });
  });

  test('warns of a leader that cannot hand over', () => {
    expect(new Fake().set('a', { version: 'old' }).plan()).toMatchObject({
      steps: { 2: { id: 'a', handsOver: false } },
      warnings: [expect.stringContaining('writes pause for an election')],
    });
  });
});

describe('the run', () => {
  test('follows a leadership that moves, and waits for a late restart and for the log', async () => {
    const cluster = new Fake();
    const result = await cluster.run([
      ['b has not restarted', () => cluster.set('b', { ...restarted, applied: 3 })],
      ['b has not caught up', () => Object.assign(cluster.set('b', restarted), { leader: 'c' })],
      ['restart a', () => cluster.set('a', { ...restarted, role: 'learner' })],
      ['a is not a voter yet', () => cluster.set('a', restarted)],
      ['c has handed over to b', () => {}],
      ['restart c', () => cluster.set('c', restarted)],
    ]);
    expect(result).toEqual({ begun: 'bac', remaining: '', failure: undefined, proven: [true, true, true] });
  });

  test('without a start time, waits for an outage, and then for the unseal', async () => {
    const cluster = new Fake('abc', untold);
    const result = await cluster.run(
      [
        ['b was not seen to stop', () => cluster.set('b', sealed)],
        ['it is sealed, and waits for', () => cluster.set('b', untold)],
      ],
      'b',
    );
    expect(result).toMatchObject({ failure: undefined, proven: [false] });
  });

  test.each<[string, Partial<Member>, Partial<Member>, string]>([
    ['nothing', {}, {}, 'b has not restarted'],
    ['nothing, and no start is told', untold, untold, 'b was not seen to stop'],
    ['a timeout', untold, { ...untold, liveness: 'unknown', seenBy: 'nobody' }, 'b is not back'],
    ['an unseal', sealed, untold, 'b was not seen to stop'],
    ['a stop', {}, down, 'b is not back'],
  ])('stops if the command causes %s', async (_, before, after, failure) => {
    const cluster = new Fake().set('b', before);
    const result = await cluster.run([['restart b', () => cluster.set('b', after)]], 'bc', 0);
    expect(result).toMatchObject({ begun: 'b', remaining: 'bc', failure: expect.stringContaining(failure) });
  });

  test.each([restarted, down])('stops at once if the command hits another member: %j', async (state) => {
    const cluster = new Fake();
    const result = await cluster.run([['restart b', () => cluster.set('b', restarted).set('c', state)]]);
    expect(result).toMatchObject({ begun: 'b', remaining: 'bca', failure: expect.stringMatching(/^c .* out of turn/) });
  });

  test('stops if a restarted member goes down again', async () => {
    const cluster = new Fake('abcde');
    const result = await cluster.run([
      ['restart b', () => cluster.set('b', restarted)],
      ['b is back', () => cluster.set('b', down)],
    ]);
    expect(result).toMatchObject({ begun: 'b', remaining: 'cdea', failure: 'b has stopped out of turn' });
  });

  test('never stops a leader to which the leadership returns', async () => {
    const cluster = new Fake();
    cluster.leadership.transfer = async () => ({ from: 'a', to: 'b', elapsedMs: 0, unchanged: false });
    expect(await cluster.run([], 'a')).toMatchObject({ begun: '', failure: 'the leadership keeps returning to a' });
  });
});
