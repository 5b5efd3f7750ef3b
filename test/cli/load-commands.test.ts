import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import BenchCompare from '../../commands/bench/compare.js';
import BenchRun from '../../commands/bench/run.js';
import CheckPerf from '../../commands/check/perf.js';
import { RaftctlError } from '../../src/base/errors.js';
import type { BenchData } from '../../src/cli/measure/bench.js';
import { judgeLoad } from '../../src/cli/measure/perf-check.js';
import { StorageStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { DeleteResponse, GetResponse, PutResponse } from '../../src/gen/raftctl/v1/kv.js';
import { parseShare } from '../../src/input/values.js';
import { MeasuredWindow, pause } from '../../src/operations/load/index.js';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { temporaryFolder } from '../offline/offline-fixture.js';
import { documentOf, runCommand } from './run-command.js';

afterEach(() => vi.unstubAllEnvs());

describe('load on a cluster', () => {
  let nodes: [FakeNode, FakeNode, FakeNode];
  let at: string[];
  /** The keys on the leader. */
  const stored = new Set<string>();
  beforeEach(async () => {
    nodes = await startTrio();
    at = ['-e', nodes[0].address, '--duration', '100ms'];
    stored.clear();
    const [leader] = nodes;
    leader.on('put', ({ key }: { key: string }) => {
      stored.add(key);
      return PutResponse.create();
    });
    leader.on('get', () => GetResponse.create());
    leader.on('delete', ({ key }: { key: string }) => DeleteResponse.fromPartial({ deleted: stored.delete(key) }));
  });
  afterEach(() => {
    for (const node of nodes) node.stop();
  });

  test('is measured and saved, and its keys are removed', async () => {
    const out = join(temporaryFolder(), 'run.json');
    const flags = ['--clients', '4', '--read-ratio', '50%', '--size', '64B', '--out', out];
    const run = await runCommand(BenchRun, 'bench run', [...at, ...flags, '--json']);
    const { kind, data } = documentOf(run);
    const settings = { clients: 4, valueBytes: 64, rate: null, readRatio: 0.5 };
    expect({ kind, data }).toMatchObject({ kind: 'Bench', data: { settings, errors: {}, late: 0 } });
    expect((data as BenchData).histogram.micros.length).toBeGreaterThan(0);
    expect(JSON.parse(readFileSync(out, 'utf8'))).toEqual({ apiVersion: 'raftctl/v1', kind: 'Bench', data });
    const values = nodes[0].requests<{ value: string }>('put').map(({ value }) => value.length);
    expect(new Set(values)).toEqual(new Set([64]));
    expect(nodes[0].requests('get').length).toBeGreaterThan(0);
    expect(stored).toEqual(new Set());
  });

  test('does not start if the result cannot be saved, or without a key-value store', async () => {
    const nowhere = await runCommand(BenchRun, 'bench run', [...at, '--out', '/nowhere/run.json']);
    expect([nowhere.exitCode, nowhere.stderr]).toEqual([2, expect.stringContaining('/nowhere/run.json cannot be')]);
    const plan = join(temporaryFolder(), 'restore.json');
    writeFileSync(plan, 'a plan');
    const taken = await runCommand(BenchRun, 'bench run', [...at, '--out', plan]);
    expect([taken.exitCode, taken.stderr]).toEqual([10, expect.stringContaining('already exists\nhint: add --over')]);
    expect(readFileSync(plan, 'utf8')).toBe('a plan');
    expect(nodes[0].requests('put')).toEqual([]);
    nodes[0].on('put', () => new RaftctlError('E_WRONG_STATE_MACHINE', 'the cluster runs register, not kv'));
    const register = await runCommand(BenchRun, 'bench run', at);
    expect([register.exitCode, register.stderr]).toEqual([9, expect.stringContaining('runs register')]);
    expect(nodes[0].requests('delete')).toEqual([]);
  });

  test('at a fixed rate is announced and judged', async () => {
    const run = await runCommand(CheckPerf, 'check perf', at);
    expect(run.stderr).toContain('writing 150 values of 1 KiB per second for 100ms; Ctrl-C');
    expect(run.stdout).toMatch(/^CHECK +MEASURED +LIMIT +RESULT\ncluster +well +- +ok\nthroughput +\d+\/s +>= 135\/s /);
    expect(stored).toEqual(new Set());
  });

  test('leaves its keys with --keep, and names their prefix', async () => {
    const run = await runCommand(CheckPerf, 'check perf', [...at, '--keep', '--json']);
    const { leftBehind } = documentOf(run).data as { leftBehind: string };
    expect([...stored].every((key) => key.startsWith(leftBehind))).toBe(true);
    expect(stored.size).toBe(50);
  });

  test('that fails reports the error codes and a hint', async () => {
    const window = new MeasuredWindow({ warmUpMs: 0, measureMs: 1 });
    window.failed(new RaftctlError('E_NO_SPACE', 'the disk is full'));
    const errors = judgeLoad(await window.report(), 150, null).at(-1);
    expect(errors).toMatchObject({ pass: false, advice: 'requests failed with E_NO_SPACE: raftctl doctor' });
  });

  test('in which no request succeeds is not a result', async () => {
    nodes[0].on('get', () => new RaftctlError('E_PERMISSION', 'no reads'));
    const run = await runCommand(BenchRun, 'bench run', [...at, '--read-ratio', '100%']);
    expect([run.exitCode, run.stdout]).toEqual([5, '']);
    expect(run.stderr).toContain('no request was answered');
  });

  test('that ends before its first answer reports the latency, and does not blame the cluster', async () => {
    nodes[0].on('get', () => pause(1200).then(() => GetResponse.create()));
    const run = await runCommand(BenchRun, 'bench run', [...at, '--read-ratio', '100%']);
    expect([run.exitCode, run.stdout]).toEqual([0, expect.stringMatching(/^THROUGHPUT +0\/s\nLATENCY +p50 [1-9]/m)]);
    expect(run.stderr).toContain('give a longer --duration');
  });

  test('is refused if its values would fill a disk', async () => {
    nodes[1].status.storage = StorageStatus.create({ diskFreeBytes: 4 * 1024 ** 3 });
    const run = await runCommand(CheckPerf, 'check perf', ['-e', nodes[0].address, '--load', 'l', '--duration', '1h']);
    expect([run.exitCode, run.stderr]).toEqual([9, expect.stringContaining('n2 has 4.0 GiB to spare')]);
    expect(nodes[0].requests('put')).toEqual([]);
  });

  test('is refused on an unhealthy cluster', async () => {
    nodes[2].stop();
    const run = await runCommand(CheckPerf, 'check perf', at);
    expect([run.exitCode, run.stdout]).toEqual([9, '']);
    expect(run.stderr).toContain('refusing to load an unhealthy cluster: n3 is unreachable');
    expect(nodes[0].requests('put')).toEqual([]);
  });

  test('stops when the cluster becomes unhealthy', async () => {
    let puts = 0;
    nodes[0].on('put', ({ key }: { key: string }) => {
      puts += 1;
      stored.add(key);
      // All keys exist by now, so the load has started.
      if (puts === 60) nodes[2].stop();
      return PutResponse.create();
    });
    const run = await runCommand(CheckPerf, 'check perf', ['-e', nodes[0].address, '--duration', '1h', '--json']);
    expect(run.exitCode).toBe(5);
    expect(documentOf(run)).toMatchObject({ data: { stopped: expect.stringContaining('n3 is unreachable') } });
    expect(stored).toEqual(new Set());
  });
});

describe('two runs', () => {
  const settings = { clients: 16, valueBytes: 256, rate: null, readRatio: 0 };
  const latency = { meanMs: 5, p50Ms: 4, p90Ms: 8, p99Ms: 10, p999Ms: 20, maxMs: 30 };
  const fast = { settings, measuredMs: 1000, throughput: 1000, latency, errors: {} };

  function compare(before: object, after: object, ...more: string[]) {
    const folder = temporaryFolder();
    const files = Object.entries({ before, after }).map(([name, data]) => {
      const file = join(folder, `${name}.json`);
      writeFileSync(file, JSON.stringify({ kind: 'Bench', data }));
      return file;
    });
    return runCommand(BenchCompare, 'bench compare', [...files, ...more]);
  }

  test('are compared, and a regression exits with 5', async () => {
    expect((await compare(fast, fast)).exitCode).toBe(0);
    const slower = { ...fast, throughput: 850, latency: { ...latency, p99Ms: 10.5, maxMs: 900 } };
    const run = await compare(fast, slower);
    expect(run.exitCode).toBe(5);
    expect(run.stderr).toContain('error: worse by more than 10%: throughput\n  throughput: 1000/s -> 850/s\n');
    expect(run.stdout).toMatch(/^throughput +1000\/s +850\/s +0\.85 +WORSE$/m);
    expect(run.stdout).toMatch(/^p99 +10ms +11ms +1\.05 +ok$/m);
    expect(run.stdout).toMatch(/^max +30ms +900ms +30\.00 +-$/m);
    expect((await compare(fast, slower, '--fail-over', '20%')).exitCode).toBe(0);
  });

  test('count new errors as a regression', async () => {
    const failing = { ...fast, errors: { E_OVERLOADED: 10 } };
    expect((await compare(fast, failing)).stderr).toContain('errors: 0.00% -> 0.99%');
    expect((await compare(failing, fast)).exitCode).toBe(0);
  });

  test('that measured different things are compared with a warning', async () => {
    const run = await compare(fast, { ...fast, settings: { ...settings, clients: 64 } });
    expect(run.stderr).toContain('warning: the runs measured different things: 16 clients');
  });

  test('are refused if a file is not a result', async () => {
    for (const data of [{}, { ...fast, latency: {} }, { ...fast, errors: null }]) {
      const run = await compare(fast, data);
      expect([run.exitCode, run.stderr]).toEqual([2, expect.stringContaining('after.json is not a result of')]);
      // The hint must not overwrite the file that was named by mistake.
      expect(run.stderr).toContain('hint: to write one: raftctl bench run --out FILE');
    }
    expect((await runCommand(BenchCompare, 'bench compare', ['/nowhere', '/nowhere'])).exitCode).toBe(2);
  });
});

test('parses a share as a fraction or a percentage', () => {
  expect(['0', '1', '0.25', '10%', '100%', '12.5%'].map(parseShare)).toEqual([0, 1, 0.25, 0.1, 1, 0.125]);
  for (const text of ['', '%', '90', '101%', '-1%', '1e-1', ' 1', '.5'])
    expect(() => parseShare(text)).toThrow('share');
});
