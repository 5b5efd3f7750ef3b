import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { CheckNetData } from '../../src/cli/measure/net-check.js';
import { ending, startBinary } from '../harness/binary.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { onTerminal } from './terminal.js';

interface Judged {
  readonly results: readonly { readonly name: string; readonly pass: boolean }[];
}

describe('the check commands', () => {
  let cluster: InProcessCluster;
  let dir: string;
  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
    await cluster.succeed(['wait', 'healthy', '--timeout', '30s']);
    dir = join(cluster.folder, 'disk');
    mkdirSync(dir);
  });
  afterAll(() => cluster.close());

  const keys = async () => (await cluster.succeed<{ pairs: readonly unknown[] }>(['kv', 'list'])).pairs.length;

  test('exit with a code that matches their results', async () => {
    // The results depend on the machine. Only their agreement with the exit code is tested.
    for (const command of [
      ['check', 'disk', '--dir', dir, '--duration', '300ms'],
      ['check', 'net', '--duration', '300ms'],
      ['check', 'perf', '--duration', '300ms'],
    ]) {
      const args = command[1] === 'disk' ? command : [...command, '--endpoints', cluster.endpoints([1])];
      const child = startBinary([...args, '--json'], cluster.folder);
      let stdout = '';
      child.stdout?.setEncoding('utf8').on('data', (text: string) => {
        stdout += text;
      });
      const { exitCode } = await ending(child);
      const { data } = JSON.parse(stdout) as { data: Judged };
      expect(exitCode, stdout).toBe(data.results.every(({ pass }) => pass) ? 0 : 5);
    }
    expect([readdirSync(dir), await keys()]).toEqual([[], 0]);
  });

  test('fit a terminal of 80 columns', async () => {
    const at = ['-e', cluster.address(1)];
    for (const args of [
      ['check', 'disk', '--dir', 'disk', '--duration', '100ms'],
      ['check', 'net', '--duration', '0', ...at],
      ['doctor', ...at],
      ['bench', 'run', '--duration', '100ms', ...at],
    ]) {
      const shown = await onTerminal(args, cluster.folder);
      expect(Math.max(...shown.split('\n').map(({ length }) => length)), shown).toBeLessThanOrEqual(80);
    }
  });

  test('clean up after Ctrl-C', async () => {
    const disk = startBinary(['check', 'disk', '--dir', dir, '--duration', '1h'], cluster.folder);
    await cluster.until(
      'writing',
      async () => readdirSync(dir),
      (files) => files.length > 0,
    );
    disk.kill('SIGINT');
    expect(await ending(disk)).toEqual({ exitCode: 130, signal: null });
    expect(readdirSync(dir)).toEqual([]);

    const at = ['--endpoints', cluster.endpoints([1])];
    const load = startBinary(['bench', 'run', '--duration', '1h', ...at], cluster.folder);
    await cluster.until('under load', keys, (count) => count > 0);
    load.kill('SIGINT');
    expect(await ending(load)).toEqual({ exitCode: 130, signal: null });
    expect(await keys()).toBe(0);
  });

  test('print the key prefix after Ctrl-C if --keep is given', async () => {
    const at = ['--endpoints', cluster.endpoints([1])];
    const load = startBinary(['check', 'perf', '--keep', '--duration', '1h', ...at], cluster.folder);
    let said = '';
    load.stderr?.setEncoding('utf8').on('data', (text: string) => {
      said += text;
    });
    await cluster.until('under load', keys, (count) => count > 0);
    load.kill('SIGINT');
    expect(await ending(load)).toEqual({ exitCode: 130, signal: null });
    const [, prefix] = /^interrupted: the test data is still in (raftctl-load\/\w+\/)$/m.exec(said) ?? [];
    expect(prefix, said).toBeDefined();
    const { pairs } = await cluster.succeed<{ pairs: readonly unknown[] }>(['kv', 'list', '--prefix', prefix ?? '']);
    expect(pairs).not.toEqual([]);
  });

  test('report a node that is down and its links, and put no load on a degraded cluster', async () => {
    await cluster.stop(3);
    await cluster.until(
      'missed by both',
      async () => (await cluster.run<CheckNetData>(['check', 'net', '--duration', '0'], [1])).json,
      ({ data, exitCode }) => exitCode === 5 && data?.links.filter(({ connected }) => connected === false).length === 3,
    );
    const doctor = await cluster.runText(['doctor'], [1]);
    expect([doctor.exitCode, doctor.stdout]).toEqual([5, expect.stringContaining('start n3')]);
    const perf = await cluster.run(['check', 'perf'], [1]);
    expect([perf.exitCode, perf.json.errors[0]?.message]).toEqual([9, expect.stringContaining('n3 is unreachable')]);
  });
});
