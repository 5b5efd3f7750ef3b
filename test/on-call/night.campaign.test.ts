/** A scripted night on real servers. With REWRITE=1, their logs replace those in `test/logs/recorded`. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { startConsul } from '../clusters/consul/cluster.js';
import { describeWith } from '../clusters/describe-with.js';
import { type EtcdCluster, startEtcd } from '../clusters/etcd/cluster.js';
import { poll, type Servers } from '../clusters/hashicorp/servers.js';
import { startNomad } from '../clusters/nomad/cluster.js';
import { startVault } from '../clusters/vault/cluster.js';
import { checkout } from '../harness/environment.js';
import { expectNight, type LogHistory, type Script } from './night.js';

const timeout = 300_000;

/** Kills the leader, pauses the next one, does the chores, and kills a majority. */
async function night(
  cluster: EtcdCluster | Servers,
  name: string,
  noticeMs: number,
  chores: (note: Note) => Promise<void>,
) {
  const script: Script = { events: [], outages: [], noticeMs };
  const note: Note = (type, node) => script.events.push({ type, ...(node && { node }), atMs: Date.now() });
  const names = [await cluster.leader(), ...(await cluster.followers())].sort();
  // The harness begins a new log at each start.
  const keepLog = (member: string) =>
    appendFileSync(join(cluster.home, `${member}.all.log`), readFileSync(`${cluster.member(member).dataDir}.log`));
  const kill = async (member: string) => {
    note('crash', member);
    await cluster.kill(member);
    keepLog(member);
  };
  const start = (member: string) => {
    note('start', member);
    return cluster.restart(member);
  };
  const endOutage = async (fromMs: number, since: ReadonlyMap<string, number>) => {
    await poll(() => names.some((member) => electionsOf(member) > (since.get(member) ?? 0)));
    script.outages.push({ fromMs, toMs: Date.now() });
  };
  const electionsOf = (member: string) =>
    readFileSync(`${cluster.member(member).dataDir}.log`, 'utf8').match(/became leader at|entering leader state/g)
      ?.length ?? 0;
  const counts = () => new Map(names.map((member) => [member, electionsOf(member)]));

  const watch = cluster.startRaftctl(['watch', ...('endpoints' in cluster ? ['-e', cluster.endpoints] : [])]);
  const [watched, complaints] = [text(watch.stdout!), text(watch.stderr!)];
  await sleep(3000);
  const first = await cluster.leader();
  let [fromMs, before] = [Date.now(), counts()];
  await kill(first);
  await endOutage(fromMs, before);
  await sleep(2000);
  await start(first);
  await sleep(6000);

  const second = await cluster.leader();
  [fromMs, before] = [Date.now(), counts()];
  note('unreachable', second);
  cluster.freeze(second);
  await endOutage(fromMs, before);
  await sleep(7000);
  cluster.thaw(second);
  await sleep(7000);
  await chores(note);

  const lost = await cluster.followers();
  [fromMs, before] = [Date.now(), counts()];
  for (const member of lost) {
    await kill(member);
    before.set(member, 0);
    await sleep(200);
  }
  await sleep(noticeMs + 3000);
  const starts = [start(lost[0]!), sleep(300).then(() => start(lost[1]!))];
  await sleep(400);
  await Promise.all([...starts, endOutage(fromMs, before)]);
  await sleep(5000);
  const earlyEnd = watch.exitCode ?? watch.signalCode;
  watch.kill();
  expect(earlyEnd, `watch has ended by itself: ${await complaints}`).toBeNull();
  names.forEach(keepLog);

  const history = async (...files: string[]) => {
    const { stdout } = await cluster.raftctl(['history', '--json', '--limit', '1000', '--logs', ...files]);
    return JSON.parse(stdout).data as LogHistory;
  };
  if (process.env['REWRITE'] === '1') {
    const folder = join(checkout, 'test/logs/recorded', name);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'script.json'), `${JSON.stringify(script)}\n`);
    writeFileSync(join(folder, 'watch.txt'), await watched);
    for (const member of names) {
      const log = readFileSync(join(cluster.home, `${member}.all.log`), 'utf8').replaceAll(cluster.home, '/var/lib');
      // Stack traces and the list of variables are those of this machine.
      const clean = log.replaceAll(/,"stacktrace":".*"|Environment Variables: .*/g, '');
      writeFileSync(join(folder, `${member}.log.gz`), gzipSync(clean, { level: 9 }));
    }
  }
  expectNight(await history(...names.map((member) => `${member}.all.log`)), script);
  writeFileSync(join(cluster.home, 'watch.txt'), await watched);
  const { events, summary } = await history('watch.txt');
  expect(events, await watched).toContainEqual(expect.objectContaining({ type: 'unreachable', node: first }));
  expect(summary.withoutLeaderMs, await watched).toBeGreaterThan(2000);
}

type Note = (type: string, node?: string) => unknown;

describeWith('etcd', 'etcd', () => {
  test('a night', { timeout }, async () => {
    const etcd = await startEtcd();
    const [version] = /\d+\.\d+/.exec((await etcd.shell('etcd --version')).stdout) ?? [];
    await night(etcd, `etcd-${version}`, 7000, async (note) => {
      note('defrag');
      await etcd.etcdctl(['defrag']);
      note('member');
      const added = await etcd.etcdctl([
        'member',
        'add',
        'infra4',
        '--learner',
        '--peer-urls',
        (await etcd.reserve('infra4')).peerUrl,
      ]);
      await sleep(1000);
      note('member');
      await etcd.etcdctl(['member', 'remove', /Member +(\w+)/.exec(added)![1]!]);
    });
  });
});

for (const [program, start] of [
  ['vault', startVault],
  ['nomad', startNomad],
  ['consul', startConsul],
] as const) {
  describeWith(program, program, () => {
    test('a night', { timeout }, async () => night(await start(), program, 9000, async () => {}));
  });
}
