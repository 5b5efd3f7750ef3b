/** `doctor` names the true cause of slowness first, and no other. These tests need a machine that is otherwise quiet. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { startConsul } from '../clusters/consul/cluster.js';
import { describeWith } from '../clusters/describe-with.js';
import { startNomad } from '../clusters/nomad/cluster.js';
import { startVault } from '../clusters/vault/cluster.js';
import { repeatedly, slowDisks, starve } from './faults.js';
import { etcdSubject, nodesSubject, type StoreSubject, type Subject, serversSubject, slownessIn } from './subjects.js';

const timeout = 600_000;
const doctor = (subject: Subject) => subject.run('doctor', '--window', '4s');
const writer = (subject: Subject) => repeatedly(() => Promise.all([subject.write(), sleep(50)]));

/** Asks `doctor` until it agrees, and fails if that takes too long. */
async function within(ms: number, subject: Subject, agrees: (data: Awaited<ReturnType<typeof doctor>>) => boolean) {
  for (const endMs = performance.now() + ms; ;) {
    const data = await doctor(subject);
    expect(performance.now(), JSON.stringify([data.findings, data.vitals, data.notChecked], null, 1)).toBeLessThan(
      endMs,
    );
    if (agrees(data)) return data;
  }
}

async function expectCause(
  subject: Subject,
  fault: AsyncDisposable,
  id: string,
  names: readonly string[],
  withinMs = 15_000,
) {
  const startMs = performance.now();
  const { findings } = await within(withinMs, subject, (data) => {
    const [first] = slownessIn(data);
    return data.findings[0]?.id === id && first?.names.toSorted().join() === names.toSorted().join();
  });
  const after = `after ${Math.round(performance.now() - startMs)} ms`;
  process.stdout.write(`${[after, findings[0]?.what, ...(findings[0]?.evidence ?? [])].join('\n  ')}\n`);
  await fault[Symbol.asyncDispose]();
  await within(30_000, subject, (data) => slownessIn(data).length === 0);
}

function ofStore(start: () => Promise<StoreSubject>): void {
  test('raises no false alarm, and names each fault', { timeout }, async () => {
    const subject = await start();
    const { leader, followers, pidOf } = subject;
    const quietRuns = async () => {
      const runs = Array.from({ length: 20 }, (_, at) => sleep(at * 1000).then(() => doctor(subject)));
      expect((await Promise.all(runs)).flatMap(slownessIn)).toEqual([]);
    };
    await quietRuns();
    {
      await using _moderate = repeatedly(() => Promise.all([subject.write(), sleep(20)]), 4);
      await quietRuns();
    }
    await using _writer = writer(subject);
    await expectCause(subject, await slowDisks([pidOf(followers[0]!)], 400, subject.syncFiles), 'slow-disk', [
      followers[0]!,
    ]);
    await expectCause(subject, await slowDisks(followers.map(pidOf), 400, subject.syncFiles), 'slow-disk', followers);
    await expectCause(subject, subject.links.slowDown(150), 'slow-network', followers);
    await expectCause(subject, starve(pidOf(followers[1]!)), 'slow-processor', [followers[1]!]);
    await subject.fill();
    await expectCause(subject, repeatedly(subject.readAll, 3), 'heavy-load', [leader]);
  });
}

describe('raftctl’s nodes', () => ofStore(nodesSubject));
describeWith('etcd', 'etcd', () => ofStore(etcdSubject));

for (const [program, start] of [
  ['vault', startVault],
  ['nomad', startNomad],
  ['consul', startConsul],
] as const) {
  describeWith(program, program, () => {
    // The metrics cover the last finished interval of 10 s, so the first whole one ends up to 20 s after the start.
    test('names a slow disk', { timeout }, async () => {
      const subject = await serversSubject(await start());
      await using _writer = writer(subject);
      const [name = ''] = subject.followers;
      await expectCause(subject, await slowDisks([subject.pidOf(name)], 200), 'slow-disk', [name], 26_000);
    });
  });
}
