import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { orError, RaftctlError } from '../../src/base/errors.js';
import { consulUpgrades } from '../../src/clusters/consul/upgrades.js';
import { etcdUpgrades } from '../../src/clusters/etcd/upgrades.js';
import { agentUpgrades } from '../../src/clusters/hashicorp/upgrades.js';
import type { Cluster } from '../../src/clusters/model.js';
import type { Upgrades } from '../../src/clusters/upgrades.js';
import { isUpgrading, vaultUpgrades } from '../../src/clusters/vault/upgrades.js';
import type { Member, MemberId, Observation } from '../../src/model/observation.js';
import { hasRestarted } from '../../src/operations/restart/evidence.js';
import { parseExec, stepsOf } from '../../src/operations/restart/exec.js';
import { planRestart, type Rules } from '../../src/operations/restart/plan.js';
import { RestartRun } from '../../src/operations/restart/run.js';
import { judgeStep } from '../../src/operations/restart/versions.js';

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
  confirms = true;
  acceptsVersion = false;
  upgrades: Upgrades = {};
  leader: MemberId = 'a';
  readonly members: Map<string, Member>;
  readonly advice = {
    ...{ start: () => [], replace: () => [], recover: () => [], grow: () => [], renew: () => [] },
    handOver: () => '',
  };
  readonly leadership = {
    isFixed: (leader: Member, _: Observation) => leader.version === 'old',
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
    const rules = {
      cluster: this,
      acceptsVersion: this.acceptsVersion,
      requireTolerance: 0,
      acceptsOutage: false,
      mayRepair: !!only,
      ...demands,
    };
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
      claim: { confirm: async () => {}, cover: (work) => work() },
      warn: (message) => log(`warning: ${message}`),
      confirmLast: async (name) => {
        log(`asks for ${name}`);
        if (!this.confirms) throw new RaftctlError('E_NOT_CONFIRMED', 'not confirmed');
      },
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

  test.each<Partial<Member>>([
    down,
    sealed,
    { isStalled: true },
    { servingProblem: 'WHY' },
    { liveness: 'unknown' },
    { replicates: undefined },
  ])('refuses five voters if one is %j, unless --only names it', (state) => {
    const cluster = new Fake('abcde').set('d', state);
    for (const only of [undefined, 'b']) expect(cluster.plan(only).refusal?.message).toMatch(/^d is not in service/);
    expect(cluster.plan('bd')).toMatchObject({ steps: [{ id: 'd' }, { id: 'b' }], refusal: undefined });
    expect(cluster.set('e', down).plan('de').refusal).toBeDefined();
  });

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

describe('versions', () => {
  const rulesOf = {
    etcd: etcdUpgrades,
    vault: vaultUpgrades('Vault'),
    nomad: agentUpgrades({ name: 'Nomad', lastMinorOf1: 11 }),
    consul: consulUpgrades,
  };
  const running = (product: keyof typeof rulesOf, version: string) =>
    Object.assign(new Fake('abc', { version }), { upgrades: rulesOf[product] });
  const gets = (cluster: Fake, name: string, version: string): [string, () => unknown] => [
    `restart ${name}`,
    () => cluster.set(name, { ...restarted, version }),
  ];
  const then = (text: string): [string, () => unknown] => [text, () => {}];

  test.each<[keyof typeof rulesOf, string, string, string?]>([
    ['etcd', '3.6.4', '3.7.5', '3.6.11 or later'],
    ['etcd', '3.6.11', '3.7.0-rc.0'],
    ['etcd', '3.6.4', '3.6.11'],
    ['etcd', '3.5.16', '3.6.5', '3.5.32 or later'],
    ['etcd', '3.5.32', '3.7.5', 'one minor version'],
    ['etcd', '3.4.23', '3.5.16'],
    ['etcd', '3.7.5', '3.6.11'],
    ['vault', '1.13.0', '2.0.1'],
    ['vault', '2.0.1', '1.21.4', 'only together with a backup'],
    ['nomad', '1.9.7', '1.11.3'],
    ['nomad', '1.8.4', '1.11.3', 'at most 2 releases'],
    ['nomad', '1.10.5', '2.0.0'],
    ['nomad', '1.10.5', '2.1.0', 'at most 2 releases'],
    ['nomad', '2.0.7', '2.0.6', 'no rolling downgrade'],
    ['consul', '1.12.9', '1.15.0', 'at most 2 releases'],
    ['consul', '1.15.9+ent', '1.18.2+ent'],
    ['consul', '1.15.9', '1.18.2', 'at most 2 releases'],
    ['consul', '1.22.7', '2.1.0'],
    ['consul', '1.22.7', '1.22.6'],
    ['consul', '1.22.7', '1.21.7', 'no rolling downgrade'],
  ])('%s from %s to %s: %s', (product, from, to, reason) => {
    const cluster = running(product, from);
    const before = cluster.seen;
    const upgraded = cluster.set('b', { version: to }).seen;
    const facts = judgeStep('b', before, upgraded, { cluster })?.facts;
    expect(facts).toEqual(reason && [expect.stringContaining(reason)]);
    // The remedy is to put the old version back, so that must pass.
    expect(judgeStep('b', upgraded, before, { cluster })).toBeUndefined();
  });

  test('a forbidden step stops the run at once, and no later run spreads it unless the risk is accepted', async () => {
    const cluster = running('etcd', '3.6.4');
    const lagging = () => cluster.set('b', { ...restarted, version: '3.7.5', replicates: false });
    const failure = 'b now runs 3.7.5, which must not follow 3.6.4';
    expect(await cluster.run([['restart b', lagging]])).toMatchObject({ begun: 'b', failure });
    cluster.set('b', { version: '3.7.5' });
    for (const only of [undefined, 'c', 'bca'])
      expect(cluster.plan(only).refusal?.hint).toContain('--accept-risk version');
    expect(cluster.plan('b').refusal).toBeUndefined();
    cluster.acceptsVersion = true;
    expect(await cluster.run([gets(cluster, 'c', '3.7.5')], 'c')).toMatchObject({ failure: undefined });
  });

  test('members that refuse each other stop the run, even if the risk is accepted', async () => {
    const cluster = Object.assign(new Fake('abc', { version: '0.2.0' }), { acceptsVersion: true });
    cluster.upgrades = { conflictIn: (seen) => (isUpgrading(seen) ? { reason: 'WHY', hint: 'HOW' } : undefined) };
    expect(await cluster.run([gets(cluster, 'b', '0.3.0')])).toMatchObject({ begun: 'b', failure: 'b now runs 0.3.0' });
  });

  test('every old member must be fit for the new version', async () => {
    const cluster = running('etcd', '3.6.11').set('a', { version: '3.6.4' });
    const { failure } = await cluster.run([gets(cluster, 'b', '3.7.5')]);
    expect(failure).toContain('must not follow 3.6.4');
  });

  test.each([true, false])('the last member ends the way back, and is confirmed: %s', async (confirms) => {
    const cluster = Object.assign(running('etcd', '3.6.11'), { confirms });
    const result = await cluster.run([
      gets(cluster, 'b', '3.7.5'),
      then('3.6.11 -> 3.7.5'),
      then('warning: the upgrade of a to 3.7.5 ends the way back to 3.6.11'),
      gets(cluster, 'c', '3.7.5'),
      then('asks for a'),
      ...(confirms ? [then('a has handed over'), gets(cluster, 'a', '3.7.5')] : []),
    ]);
    expect(result).toMatchObject(confirms ? { remaining: '' } : { remaining: 'a', failure: 'not confirmed' });
    expect(cluster.plan('a').noRollback === undefined).toBe(confirms);
  });

  test('a patch ends no way back on etcd', async () => {
    const cluster = Object.assign(running('etcd', '3.6.4'), { confirms: false });
    const result = await cluster.run([...'bca'].map((name) => gets(cluster, name, '3.6.11')));
    expect(result).toMatchObject({ begun: 'bca', failure: undefined });
  });

  test.each([
    ['2.0.0', 'a has handed over'],
    ['2.0.1', 'a leads, and stops without a hand-over'],
  ])('the active server of Vault 2.0.0, after the standbys got %s: %s', async (version, line) => {
    const cluster = running('vault', '2.0.0');
    cluster.leadership.isFixed = (_, seen) => isUpgrading(seen);
    const [a, b, c] = [...'abc'].map((name) => gets(cluster, name, version));
    expect(await cluster.run([b!, c!, then(line), a!])).toMatchObject({ failure: undefined });
  });

  test('Vault never fails over to an older version', () => {
    const cluster = running('vault', '2.0.0').set('a', { version: '2.0.1' });
    expect(cluster.plan('a').refusal?.facts).toEqual([expect.stringContaining('must not fail over')]);
    expect(cluster.plan().refusal).toBeUndefined();
  });
});
