import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { afterThisTest } from '../../clean-up.js';
import { ending, killAtExit } from '../../harness/binary.js';
import { checkout } from '../../harness/environment.js';
import { freePorts } from '../../harness/ports.js';
import { raftctl } from '../../harness/raftctl.js';
import { temporaryFolder } from '../../storage/store-fixture.js';

const programOf = (name: string) => join(checkout, `dist/docs/examples/node/${name}.js`);
const sourceOf = (name: string) => readFileSync(join(checkout, `docs/examples/node/${name}.ts`), 'utf8');

test('the program of the page keeps its state, prints nothing else, and exits by itself', async () => {
  expect(readFileSync(join(checkout, 'docs/library/embed-a-node.md'), 'utf8')).toContain(sourceOf('counter'));
  const cwd = temporaryFolder();
  for (const [stdout, ...flags] of [['run 1\n', '--init'], ['run 2\n']]) {
    expect(await promisify(execFile)(process.execPath, [programOf('counter'), ...flags], { cwd })).toEqual({
      stdout,
      stderr: '',
    });
  }
});

test('the lock service loses no lock and repeats no token if its leader is killed', async () => {
  const { call, throughKill } = await threeProcesses<{ token: number }>('lock-service');
  const acquire = (at: number, owner = 'ann', ttlMs = 600_000) => ({ op: 'acquire', name: `${at}`, owner, ttlMs });
  const locks = await throughKill(acquire);
  expect(new Set(locks.map(({ token }) => token)).size).toBe(locks.length);
  for (const id of [1, 2, 3]) expect(await call(id)).toEqual({ ...locks });

  expect(await call(1, acquire(0, 'bob'))).toBeNull();
  await call(2, { op: 'release', name: '0', token: locks[0]?.token });
  const expired = await call(3, acquire(0, 'bob', 0));
  expect((await call(1, acquire(0, 'eve'))).token).toBeGreaterThan(expired.token);
});

test('the job queue has each job once if its leader is killed', async () => {
  const { call, throughKill } = await threeProcesses<{ id: number; token: number }>('job-queue');
  const jobs = (await throughKill((at) => ({ op: 'add', task: `${at}` }))).toSorted((a, b) => a.id - b.id);
  for (const id of [1, 2, 3]) expect(await call(id)).toEqual(jobs);

  const taken = await Promise.all(jobs.map((_, at) => call(1 + (at % 3), { op: 'take' })));
  expect(new Set(taken.map(({ token }) => token)).size).toBe(jobs.length);
  await Promise.all(taken.map((job) => call(2, { op: 'finish', ...job })));
  expect(await call(3)).toEqual([]);
});

async function threeProcesses<Result>(name: string) {
  expect(sourceOf(name).split('\n').length).toBeLessThan(60);
  const [cwd, ports] = [temporaryFolder(), await freePorts(6)];
  const address = (id: number) => `127.0.0.1:${ports[id - 1]}`;
  const start = async (id: number) => {
    const args = [programOf(name), `${id}`, address(id), `${ports[id + 2]}`, id === 1 ? '--init' : address(1)];
    const child = spawn(process.execPath, args, { cwd, stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = ending(child);
    const kill = () => child.kill('SIGKILL') && ended;
    killAtExit(child);
    afterThisTest(kill);
    await once(child.stdout, 'data');
    return kill;
  };
  const call = async (id: number, command?: object) => {
    const post = command && { method: 'POST', body: JSON.stringify(command) };
    const response = await fetch(`http://127.0.0.1:${ports[id + 2]}`, { ...post, headers: { connection: 'close' } });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Result;
  };
  const run = async (line: string) => {
    const { exitCode, stderr } = await raftctl([...line.split(' '), '--endpoints', address(1)], cwd);
    expect(exitCode, stderr).toBe(0);
  };
  const [killFirst] = await Promise.all([start(1), start(2), start(3)]);
  await run(`member change --voters 1,2,3 --peer 2=${address(2)} --peer 3=${address(3)} --yes`);

  /** Sends 200 commands to the followers. Kills the leader among them, and starts it again afterwards. */
  const throughKill = async (commandOf: (at: number) => object) => {
    const results: Result[] = [];
    const work = async (worker: number) => {
      for (let at = worker; at < 200; at += 20) {
        results[at] = await call(2 + (worker % 2), commandOf(at));
        if (at === 60) await killFirst();
      }
    };
    await Promise.all(Array.from({ length: 20 }, (_, worker) => work(worker)));
    await start(1);
    await call(1);
    await run('cluster verify');
    return results;
  };
  return { call, throughKill };
}
