import { describe, expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { incidentsMax } from '../../src/cli/top/incidents.js';
import { topScreen } from '../../src/cli/top/screen.js';
import { emptyState, seeCluster, type TopState } from '../../src/cli/top/state.js';
import { samplesMax, toWatchedData } from '../../src/cli/top/timeline.js';
import { assess } from '../../src/diagnosis/assess.js';
import type { Advice, Member, Observation } from '../../src/model/observation.js';
import { plainStyle } from '../../src/output/style.js';

const startMs = new Date(2026, 8, 15, 10, 0, 0).getTime();
const at = (second: number) => new Date(startMs + second * 1000);
const none = () => [];
const advice: Advice = { start: none, replace: none, recover: none, grow: none, renew: none, handOver: () => '' };
const refused = new RaftctlError('E_CONN_REFUSED', 'no member answers');
const down = { liveness: 'down', seenBy: 'port', commit: undefined, lag: undefined, replicates: false } as const;
const silent = { ...down, liveness: 'unknown', seenBy: 'nobody', replicates: undefined } as const;

type Changes = Partial<Observation> & Partial<Record<'a' | 'b' | 'c' | 'all', Partial<Member>>>;
/** The second of a look, the commit index that it found, and how it differs from a healthy cluster that `a` leads. */
type Look = readonly [second: number, commit: number, changes?: Changes | RaftctlError];

function observation(second: number, commit: number, changes: Changes): Observation {
  const members = (['a', 'b', 'c'] as const).map(
    (id): Member => ({
      ...{ id, name: id, role: 'voter', liveness: 'live', seenBy: 'itself', replicates: true },
      ...{ commit, commitMark: { atMs: second * 1000 }, lag: 0, peerAddresses: [], certificates: [], details: {} },
      ...changes.all,
      ...changes[id],
    }),
  );
  return {
    ...{ cluster: { id: '', name: 'prod' }, leader: { id: 'a', term: 2 }, quorum: 'proven', members },
    ...{ voterSets: [['a', 'b', 'c']], certificates: [], findings: [], notChecked: [], details: {} },
    latency: { of: 'quorum-read', ms: 4 },
    ...changes,
  };
}

function watch(looks: readonly Look[]): TopState {
  return looks.reduce((state, [second, commit, changes = {}]) => {
    const sight = changes instanceof RaftctlError ? changes : assess(observation(second, commit, changes), advice);
    return seeCluster(state, sight, at(second));
  }, emptyState);
}

const seconds = (from: number, to: number, look: (second: number) => Look) =>
  Array.from({ length: to - from }, (_, count) => look(from + count));
const rates = (...looks: Look[]) => watch(looks).timeline.samples.map(({ rate }) => rate);
const frame = (state: TopState, second: number, width = 80, height = 24) =>
  topScreen(state, at(second), { width, height, unicode: true, style: plainStyle });
const lost: Changes = { quorum: 'lost', leader: undefined, a: down, b: down, latency: { of: 'quorum-read' } };

describe('the write rate', () => {
  test('is the same for irregular looks', () => {
    expect(rates([0, 0], [0.25, 25], [1, 100], [8, 800], [9.5, 950])).toEqual([undefined, 100, 100, 100]);
  });

  test('has no spike after a look that waited for a silent member', () => {
    const late: Look = [4, 100, { all: { commitMark: { atMs: 1000 } } }];
    expect(rates([0, 0], late, [5, 500])).toEqual([undefined, 100, 100]);
  });

  test.each<[string, Changes]>([
    ['another leader', { leader: { id: 'b', term: 3 } }],
    ['another term', { leader: { id: 'a', term: 3 } }],
    ['another cluster', { cluster: { id: 'new', name: 'prod' } }],
    ['another incarnation', { cluster: { id: '', name: 'prod', incarnation: 2 } }],
    ['another member that tells the index', { a: { commit: undefined } }],
  ])('starts anew with %s', (_, changes) => {
    expect(rates([0, 0], [1, 9000, changes], [2, 9100, changes])).toEqual([undefined, undefined, 100]);
  });

  test.each<[string, Look]>([
    ['a restore to a higher index', [1, 9000, { all: { commitMark: { atMs: 1000, epoch: 1 } } }]],
    ['a restore to a lower index', [1, 3]],
    ['a restart', [1, 600, { all: { commitMark: { atMs: -5000 } } }]],
    ['a status that is only repeated', [1, 500, { all: { commitMark: { atMs: 0 } } }]],
    ['a suspended machine', [3600, 9000, { all: { commitMark: { atMs: 1000 } } }]],
    ['a lost quorum', [1, 500, lost]],
  ])('is not known after %s', (_, look) => {
    expect(rates([0, 500], look)).toEqual([undefined, undefined]);
  });
});

describe('the charts', () => {
  const row = (lines: readonly string[], name: string) => lines.find((line) => line.startsWith(`${name}  `));

  test('show a figure that the product does not tell as absent', () => {
    const mute: Changes = { all: { commit: undefined, lag: undefined }, latency: undefined };
    const state = watch(seconds(0, 20, (second) => [second, 0, mute]));
    for (const name of ['writes', 'latency', 'lag']) expect(row(frame(state, 20), name)).toMatch(/^\w+ +\? │$/);
    expect(toWatchedData(state.timeline)).toMatchObject({ entriesPerSecond: null, latency: { ms: null }, lag: null });
  });

  test('give each second the same width, and leave a time without looks blank', () => {
    const looks = [
      ...seconds(0, 15, (step) => [step / 5, step * 20]),
      ...[8, 20, 21, 23].map((s): Look => [s, s * 100]),
    ];
    const state = { ...watch(looks), minutes: 1 } as const;
    expect(row(frame(state, 23, 100), 'writes')).toMatch(/100\/s │ +█{8} {11}█{4} 0\.\.100$/);
  });

  test('keep a peak between two samples', () => {
    const { samples } = watch([
      [0, 0],
      [0.5, 0, { b: { lag: 70 }, latency: { of: 'quorum-read', ms: 90 } }],
      [1, 0],
    ]).timeline;
    expect([samples[1]?.latencyMs, samples[1]?.lags.get('b')]).toEqual([90, 70]);
  });

  test('have no present value while the cluster keeps this client waiting', () => {
    const lines = frame(watch(seconds(0, 5, (second) => [second, second])), 34);
    expect(lines[1]).toBe('! this screen is 30.0s old: waiting for an answer');
    expect(row(lines, 'writes')).toMatch(/\? │ +▂+ {4,}0\.\.10$/);
  });

  test.each([
    [80, 24],
    [120, 35],
  ])('show a failover and two outages at %i x %i', (width, height) => {
    const second: Changes = { leader: { id: 'b', term: 3 } };
    const state = watch([
      ...seconds(0, 100, (s) => [s, s * s]),
      ...seconds(100, 140, (s) => [s, s * 150, { ...second, a: down }]),
      ...seconds(140, 170, (s) => [s, 21_000, lost]),
      ...seconds(170, 220, (s) => [s, s * 130, { ...second, a: { lag: Math.max(0, 200 - s) * 40 } }]),
      ...seconds(220, 250, (s) => [s, 0, refused]),
      ...seconds(250, 280, (s) => [s, s * 130, second]),
    ]);
    expect(frame({ ...state, lacksEvents: true }, 280, width, height).join('\n')).toMatchSnapshot();
  });
});

describe('the incidents', () => {
  const types = (...looks: Look[]) => watch(looks).timeline.incidents.list.map(({ type }) => type);

  test.each<[string, Changes | RaftctlError, string[]]>([
    ['a majority is down', lost, ['down', 'down', 'no-quorum']],
    ['a majority has no leader', { quorum: 'unknown', leader: undefined }, ['no-quorum']],
    ['a majority is silent', { quorum: 'unknown', leader: undefined, a: silent, b: silent }, ['unknown']],
    ['no member answers', refused, ['unreachable']],
    ['this client is denied', new RaftctlError('E_PERMISSION', 'denied'), ['unknown']],
  ])('blame the cluster only with evidence: %s', (_, changes, expected) => {
    expect(types([0, 0], [1, 0, changes], [2, 0, changes], [3, 0])).toEqual(expected);
  });

  test('count a hand-over as an election, and not as an outage', () => {
    expect(types([0, 0], [1, 0, { quorum: 'unknown' }], [1.1, 0, { leader: { id: 'b', term: 3 } }])).toEqual([
      'election',
    ]);
  });

  test('join a loss of the quorum with the short doubts around it, but not with a long one', () => {
    const doubt: Changes = { quorum: 'unknown' };
    const { list } = watch([
      [0, 0],
      [1, 0, doubt],
      [2, 0, lost],
      [9, 0, doubt],
      [10, 0, lost],
      [12, 0, doubt],
      [13, 0],
    ]).timeline.incidents;
    expect(list.filter(({ type }) => type !== 'down')).toMatchObject([
      { type: 'no-quorum', fromMs: +at(1), toMs: +at(13) },
    ]);
    expect(types([0, 0, lost], [1, 0, doubt], [9, 0])).toEqual(['down', 'down', 'no-quorum', 'unknown']);
  });

  test('have no election if only the term is not told', () => {
    expect(types([0, 0], [1, 0, { leader: { id: 'a' } }], [2, 0])).toEqual([]);
  });

  test('have their times in JSON', () => {
    const { incidents } = toWatchedData(
      watch([
        [0, 0],
        [1, 0, refused],
        [5, 0],
        [6, 0, { c: down }],
      ]).timeline,
    );
    const [one, five, six] = [1, 5, 6].map((second) => at(second).toISOString());
    expect(incidents).toEqual([
      { type: 'unreachable', node: null, text: 'no member answers', from: one, to: five },
      { type: 'down', node: 'c', text: 'c down', from: six, to: null },
    ]);
  });
});

test('memory is bounded, and a lasting incident stays', () => {
  const { timeline } = watch(seconds(0, samplesMax + 50, (s) => [s, s, { leader: { id: 'a', term: s }, c: down }]));
  expect(timeline.samples).toHaveLength(samplesMax);
  expect(timeline.incidents.list).toHaveLength(incidentsMax + 1);
  expect(timeline.incidents.list[0]).toMatchObject({ type: 'down', fromMs: startMs });
});

test('a clock that is set back drops the samples of the future', () => {
  const { samples } = watch([...seconds(0, 10, (s) => [s, s]), [4.5, 11], [5.5, 12]]).timeline;
  expect(samples.map(({ toMs }) => (toMs - startMs) / 1000)).toEqual([0, 1, 2, 3, 4, 5.5]);
});
