import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { topScreen } from '../../src/cli/top/screen.js';
import { emptyState, seeCluster } from '../../src/cli/top/state.js';
import { assess, diagnose } from '../../src/diagnosis/assess.js';
import { toHealthData } from '../../src/diagnosis/health.js';
import { probedVitals, vitalsBetween } from '../../src/diagnosis/vitals.js';
import type { Counters, Vitals } from '../../src/model/vitals.js';
import { plainStyle } from '../../src/output/style.js';
import { advice, cluster, idOf } from './neutral-cluster.js';

const well: Vitals = { spanMs: 4000, flushMs: 2, flushes: 80, stallMs: 1, cpuShare: 0.1, cores: 2, callsPerSecond: 20 };
type Changes = Partial<Record<'a' | 'b' | 'c', Partial<Vitals>>>;

function assessed(changes: Changes, term = 2) {
  const members = (['a', 'b', 'c'] as const).map((name) => [name, { vitals: { ...well, ...changes[name] } }]);
  return assess(cluster(Object.fromEntries(members), { leader: { id: idOf('a'), term } }), advice);
}

const found = (changes: Changes, term?: number) =>
  diagnose(assessed(changes, term)).findings.map(({ severity, what }) => `${severity}: ${what}`);

describe('the cause of slowness', () => {
  const disk = { flushMs: 400, flushes: 9 };
  const far = { rttMs: 300, usualRttMs: 1 };

  test.each<[string, Changes, string[]]>([
    ['is none on a cluster that is well', {}, []],
    ['is not one slow flush', { b: { flushMs: 120, flushes: 1 } }, []],
    [
      'is the disk of a follower',
      { b: disk },
      [
        'warning: the disk of b is slow: a flush takes 400ms; the quorum does not need it, so only its own clients feel it',
      ],
    ],
    [
      'is the disk of the leader',
      { a: disk },
      ['warning: the disk of a is slow: a flush takes 400ms; it leads, so all clients feel it'],
    ],
    [
      'is the disks of a majority, and not the round trips that they delay',
      { b: { ...disk, ...far }, c: { ...disk, ...far } },
      ['warning: the disks of b and c are slow: a flush takes 400ms; the quorum needs them, so all clients feel it'],
    ],
    [
      'is critical from one second on',
      { b: { flushMs: 1500, flushes: 2 } },
      [expect.stringMatching(/^acts-now: the disk of b/)],
    ],
    ['is the disk of the database', { c: { commitMs: 600 } }, [expect.stringContaining('a commit takes 600ms')]],
    [
      'is the network',
      { b: far, c: far },
      [
        'warning: the network is slow between b and c and the leader a: a round trip takes 300ms; the quorum needs them, so all clients feel it',
      ],
    ],
    [
      'is not a member that has always been distant',
      { c: { rttMs: 300, usualRttMs: 280 } },
      [expect.stringMatching(/^note: there is a long distance/)],
    ],
    [
      'is the processor, and not the disk and the link of a starved member',
      { c: { stallMs: 200, flushMs: 300, flushes: 10, ...far } },
      [expect.stringMatching(/^warning: c is short of processor time: a request waits 200ms/)],
    ],
    [
      'is heavy readers',
      { a: { sentBytesPerSecond: 20 * 2 ** 20 } },
      [expect.stringMatching(/^warning: a is under heavy load: clients read 20(\.0)? MiB\/s/)],
    ],
    [
      'is the load that keeps a process busy',
      { a: { stallMs: 90, cpuShare: 1.9, callsPerSecond: 9000 } },
      ['warning: a is under heavy load: clients send 9000 calls/s; it leads, so all clients feel it'],
    ],
  ])('%s', (_, changes, wanted) => expect(found(changes)).toEqual(wanted));

  test('has its figures and its flag in top', () => {
    const screen = topScreen(seeCluster(emptyState, assessed({ b: disk })), new Date(), {
      width: 100,
      height: 24,
      style: plainStyle,
      unicode: false,
    });
    expect(screen.join('\n')).toMatch(/FSYNC +CPU +WAIT +CALLS[\s\S]* 400ms +10% +1\.0ms +20\/s +SLOW-DISK/);
  });
});

describe('restarts and elections', () => {
  const up = (uptimeMs: number, count = 0) => ({ uptimeMs, elections: { count, withinMs: uptimeMs } });
  const old = up(86_400_000, 40);

  test('of long ago are no finding', () => expect(found({ a: old, b: old, c: old }, 50)).toEqual([]));

  test('of a rolling restart are notes, and fail no check', () => {
    const restarted = { a: up(40_000), b: up(120_000, 1), c: up(80_000, 1) };
    expect(found(restarted, 9)).toEqual([
      'note: the leader has changed once in the last 2m00s',
      'note: b, c and a started in the last 2m00s',
    ]);
    expect(assessed(restarted, 9).health).toBe('healthy');
    expect(
      toHealthData(assessed(restarted, 9)).checks.filter(({ status }) => status === 'fail' || status === 'warn'),
    ).toEqual([]);
  });

  test('are warnings after three elections, or if a majority has started together', () => {
    expect(found({ a: old, b: up(50_000, 3), c: up(50_300, 3) }, 50)).toEqual([
      'warning: the leader has changed 3 times in the last 50.0s',
      'warning: c and b started together 50.3s ago: while they were down, there was no quorum',
    ]);
  });

  test('are no changes of the leader if a member may have found the same one again', () => {
    const lost = (withinMs: number, count: number, changesMax = count) => ({
      elections: { count, withinMs, changesMax },
    });
    const what = 'b has lost its leader 3 times in the last 50.0s';
    expect(found({ b: lost(50_000, 3, 0) })).toEqual([`note: ${what}`]);
    expect(found({ a: lost(86_400_000, 0), b: lost(50_000, 3) })).toEqual([`note: ${what}`]);
    expect(found({ a: lost(86_400_000, 9), b: lost(50_000, 3), c: lost(9000, 0) })).toEqual([`warning: ${what}`]);
  });

  test('of a new cluster are a note', () => {
    expect(found({ a: up(9000), b: up(9000), c: up(9000) })).toEqual(['note: a, b and c started in the last 9.0s']);
  });
});

describe('the figures of a window', () => {
  const counters = fc.record({ count: fc.nat(1e9), ms: fc.nat(1e9), cpuMs: fc.nat(1e9) });
  const at = (atMs: number, { count, ms, cpuMs }: { count: number; ms: number; cpuMs: number }): Counters => ({
    atMs,
    flush: { count, ms },
    cpuMs,
    calls: { Put: count },
  });

  test('do not depend on what was counted before it, and are unknown without a sample', async () => {
    await fc.assert(
      fc.property(counters, counters, (before, grown) => {
        const after = {
          count: before.count + grown.count,
          ms: before.ms + grown.ms,
          cpuMs: before.cpuMs + grown.cpuMs,
        };
        const vitals = vitalsBetween(at(0, before), at(4000, after));
        expect(vitals).toEqual(vitalsBetween(at(0, { count: 0, ms: 0, cpuMs: 0 }), at(4000, grown)));
        expect(vitals.flushMs).toBe(grown.count === 0 ? undefined : grown.ms / grown.count);
      }),
    );
  });

  test('are unknown if a counter has fallen', async () => {
    await fc.assert(
      fc.property(counters, counters, (before, after) => {
        fc.pre(after.count < before.count || after.ms < before.ms || after.cpuMs < before.cpuMs);
        expect(vitalsBetween(at(0, before), at(4000, after))).toEqual({ spanMs: 0 });
      }),
    );
  });

  test('leave out one late ping, and the waits that all members share', () => {
    const probes = (pingsMs: number[], readMs: number) => ({
      pingsMs,
      fastestMs: 10,
      quorumReadsMs: [readMs, 2 * readMs],
    });
    const of = probedVitals(
      new Map([
        ['a', probes([90, 90, 900], 20)],
        ['b', probes([290, 290, 290], 320)],
      ]),
      'a',
    );
    expect([of('a'), of('b')]).toEqual([{ stallMs: 0 }, { stallMs: 200, rttMs: 300 }]);
  });
});
