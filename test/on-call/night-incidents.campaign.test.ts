/** Incidents on real servers, while a client writes. With REWRITE=1, the logs and notes replace those in `test/logs/witnessed`. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { startConsul } from '../clusters/consul/cluster.js';
import { describeWith } from '../clusters/describe-with.js';
import { poll } from '../clusters/hashicorp/servers.js';
import { startNomad } from '../clusters/nomad/cluster.js';
import { startVault } from '../clusters/vault/cluster.js';
import { checkout } from '../harness/environment.js';
import { contradictions, omissions } from '../logs/judge.js';
import { historyOf } from '../logs/recorded.js';
import { repeatedly } from './faults.js';
import type { Act, Notes } from './night-notes.js';
import { etcdNight, type NightSubject, serversNight } from './night-subjects.js';

const timeout = 600_000;
/** A full disk is a limit on the size of files. The log of a process must stay below it. */
const fileBytesMax = 200_000;

/** Writes through each member a few times a second, and asks it who leads. */
function startClient(subject: NightSubject, notes: Notes): AsyncDisposable[] {
  return subject.names.map((name) =>
    repeatedly(async () => {
      const fromMs = Date.now();
      const written = subject.write(name, 1).then(async () => {
        notes.writes.push([name, fromMs, Date.now()]);
        if (notes.words[(await subject.leaderOn(name)) ?? ''] === name) notes.leaders.push([name, Date.now()]);
      });
      await Promise.race([written.catch(() => {}), sleep(2000)]);
      await sleep(500);
    }),
  );
}

async function incidents(subject: NightSubject, recording: string): Promise<void> {
  const { cluster, names } = subject;
  const acts = names.map((node): Act => ({ did: 'start', node, fromMs: 0, toMs: Date.now() }));
  const notes: Notes = { acts, writes: [], leaders: [], words: Object.fromEntries(await subject.words()) };
  const logs = new Map(names.map((name) => [name, '']));
  // The harness begins a new log at each start.
  const keepLog = (name: string) => {
    const path = `${cluster.member(name).dataDir}.log`;
    logs.set(name, logs.get(name) + readFileSync(path, 'utf8'));
    writeFileSync(path, '');
  };
  const act = async (did: Act['did'], node: string, work: () => unknown) => {
    const fromMs = Date.now();
    await work();
    acts.push({ did, node, fromMs, toMs: Date.now() });
  };
  const start = (did: Act['did'], name: string, work: () => unknown = () => cluster.restart(name)) => {
    keepLog(name);
    return act(did, name, work);
  };
  const kill = (name: string) => act('kill', name, () => cluster.kill(name));
  const served = async (...through: readonly string[]) => {
    const sinceMs = Date.now();
    await poll(() => through.every((name) => notes.writes.some(([on, fromMs]) => on === name && fromMs > sinceMs)));
    await sleep(3000);
  };
  const others = (name: string) => names.filter((other) => other !== name);
  const client = startClient(subject, notes);
  await served(...names);

  const [stopped = ''] = await cluster.followers();
  await act('stop', stopped, async () => {
    const pid = cluster.pidOf(stopped);
    process.kill(pid, 'SIGTERM');
    await poll(() => !isRunning(pid));
  });
  await sleep(2000);
  await start('fail-start', stopped, () => subject.failToStart(stopped));
  await sleep(1000);
  await start('fail-start', stopped, () => cluster.shell(`${subject.command} --no-such-flag >${stopped}.log 2>&1`));
  await start('start', stopped);
  await served(...names);

  const killed = await cluster.leader();
  await kill(killed);
  await served(...others(killed));
  await start('start', killed);
  await served(...names);

  const paused = await cluster.leader();
  await act('pause', paused, async () => {
    cluster.freeze(paused);
    await served(...others(paused));
    await sleep(3000);
    cluster.thaw(paused);
  });
  await served(...names);

  const [removed = ''] = await cluster.followers();
  await act('remove', removed, () => subject.remove(removed));
  await sleep(8000);
  await kill(removed);
  await start('rejoin', removed, () => subject.rejoin(removed));
  await served(...names);
  Object.assign(notes.words, Object.fromEntries(await subject.words()));

  const { exceedQuota } = subject;
  if (exceedQuota !== undefined) {
    await act('exceed-quota', '', async () => {
      const disarm = await exceedQuota();
      await sleep(4000);
      await disarm();
    });
    await served(...names);
  }

  // This member never returns.
  const full = await cluster.leader();
  await act('fill-disk', full, async () => {
    execFileSync('prlimit', ['--pid', String(cluster.pidOf(full)), `--fsize=${fileBytesMax}:unlimited`]);
    for (let count = 0; count < 6; count++)
      await Promise.race([subject.write(full, 60_000).catch(() => {}), sleep(1000)]);
    await sleep(4000);
  });
  await kill(full);
  await served(...others(full));

  const survivor = await cluster.leader();
  await kill(others(full).find((name) => name !== survivor)!);
  await sleep(14_000);
  await kill(survivor);
  await start('recover', survivor, () => subject.recover(survivor));
  await served(survivor);
  for (const loop of client) await loop[Symbol.asyncDispose]();
  await kill(survivor);
  names.forEach(keepLog);

  // Stack traces and the list of variables are those of this machine.
  const ofMachine = /,"stacktrace":".*"|Environment Variables: .*|^\t\S+\.(?:go|s):\d+.*/gm;
  const files = [...logs].map(
    ([name, log]) => [name, log.replaceAll(cluster.home, '/var/lib').replaceAll(ofMachine, '')] as const,
  );
  if (process.env['REWRITE'] === '1') {
    const folder = join(checkout, 'test/logs/witnessed', recording);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'notes.json.gz'), gzipSync(JSON.stringify(notes), { level: 9 }));
    for (const [name, log] of files) writeFileSync(join(folder, `${name}.log.gz`), gzipSync(log, { level: 9 }));
  }
  const history = await historyOf(Object.fromEntries(files.map(([name, log]) => [name, log.split('\n')])));
  expect([...contradictions(history, notes), ...omissions(history, notes)]).toEqual([]);
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

describeWith('etcd', 'etcd', () => {
  test.for(['json', 'text'])('incidents, logged as %s', { timeout }, async (format, { skip }) => {
    const [version] = /\d+\.\d+/.exec(execFileSync('etcd', ['--version'], { encoding: 'utf8' })) ?? [];
    skip(version === '3.4' && format === 'json', 'its JSON lacks the line that the harness waits for');
    const flags = version !== '3.4' && format === 'text' ? ['--log-format=console'] : [];
    await incidents(await etcdNight(flags), `etcd-${version}-${format}`);
  });
});

for (const [program, start, asJson] of [
  ['vault', startVault, { log_format: 'json' }],
  ['nomad', startNomad, { log_json: true }],
  ['consul', startConsul, { log_json: true }],
] as const) {
  describeWith(program, program, () => {
    test.for(['json', 'text'])('incidents, logged as %s', { timeout }, async (format) => {
      const servers = await start({ settings: format === 'json' ? asJson : {} });
      await incidents(await serversNight(servers), `${program}-${format}`);
    });
  });
}
