import { mkdirSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { EventType } from '../../src/gen/raftctl/v1/history.js';
import { KvMachine, readRevisions } from '../../src/kv/machine/index.js';
import { applyWholeLog } from '../../src/node/loop/applier.js';
import { eventsAfter } from '../../src/node/state/history-records.js';
import { KeyspacePrefix, scopedView } from '../../src/node/state/keyspace.js';
import { readMembers, readTombstones } from '../../src/node/state/member-records.js';
import { readRevision } from '../../src/node/state/revision.js';
import { applyRestore, offlineHash, type RestoreStep } from '../../src/offline/index.js';
import { readRestorable, restoredSha256 } from '../../src/offline/restored-snapshot.js';
import { planRestore, type RestorePlan, type RestoreResult } from '../../src/planning/recovery/index.js';
import { Environment } from '../../src/storage/database/environment.js';
import { openStore } from '../../src/storage/index.js';
import { LmdbStore } from '../../src/storage/lmdb-store.js';
import { crashed, put, stoppedNode, temporaryFolder } from './offline-fixture.js';

const planId = 'c0ffee'.padEnd(64, '0');
const wish = { by: 'op@host', reason: 'bad deploy', createdAt: new Date().toISOString() };
const members = { voters: [1, 2, 6].map((id) => ({ id, address: `10.0.1.${id}:7400` })) };

interface Prepared {
  readonly file: string;
  readonly plan: RestorePlan & RestoreResult;
}

const openAs = (dataDir: string, nodeId: number) =>
  openStore({ dataDir, nodeId, stateMachine: 'kv', logger: silentLogger });

/** A snapshot of a cluster of five with keys 2 to 4, and a plan to restore it on nodes 1, 2 and 6. */
async function prepared(): Promise<Prepared> {
  const dataDir = await stoppedNode(1, { terms: [1, 1, 1], commit: 4, term: 1 });
  const store = await openAs(dataDir, 1);
  await applyWholeLog(store, new KvMachine(), silentLogger);
  const { index, term } = await store.snapshots.create();
  await store.close();
  const file = join(dataDir, 'snapshots', `${index}-${term}.snap`);
  const plan = planRestore(await readRestorable(file), { ...wish, ...members, acceptedRisks: ['wrong-clock'] });
  return { file, plan: { ...plan, resultSha256: await restoredSha256(file, plan) } };
}

/** The content that a node finds when it starts on a directory. */
async function inside(dataDir: string, nodeId: number) {
  const store = await openAs(dataDir, nodeId);
  try {
    const view = store.view();
    const { clusterId, incarnation, supersededBy } = store.identity;
    return {
      identity: { clusterId, incarnation, supersededBy },
      log: [store.firstIndex(), store.lastIndex()],
      hardState: store.initialState().hardState,
      applied: store.applied,
      settings: store.settings,
      snapshots: store.snapshots.list().map((snapshot) => [snapshot.index, snapshot.term]),
      members: readMembers(view).map(({ id, address, instance }) => [id, address, instance]),
      tombstones: readTombstones(view).map(({ member }) => member?.id),
      events: [...eventsAfter(view, 0, [EventType.RECOVERY])].map(({ seq, cause, by, reason }) => [
        seq,
        cause,
        by,
        reason,
      ]),
      revision: readRevision(view),
      kv: readRevisions(scopedView(view, KeyspacePrefix.machine)),
    };
  } finally {
    await store.close();
  }
}

const restore = ({ plan, file }: Prepared, dataDir: string, nodeId?: number, onStep?: (step: RestoreStep) => void) =>
  applyRestore(plan, { dataDir, file, planId, nodeId, backupDir: undefined, ...(onStep && { onStep }) });

describe('a restore', () => {
  test('sets the zones of its plan, and a later restore keeps them', async () => {
    const [{ file }, dataDir] = [await prepared(), temporaryFolder()];
    const facts = await readRestorable(file);
    const planWith = (zone: string) => planRestore(facts, { ...wish, voters: [{ id: 6, address: 'n6:7400', zone }] });
    expect(() => planWith('a\nb')).toThrow('control characters');
    const plan = planWith('paris');
    await restore({ file, plan: { ...plan, resultSha256: await restoredSha256(file, plan) } }, dataDir, 6);

    const store = await openAs(dataDir, 6);
    const { index, term } = await store.snapshots.create().finally(() => store.close());
    const restored = await readRestorable(join(dataDir, 'snapshots', `${index}-${term}.snap`));
    expect(planRestore(restored, { ...wish, ...members }).members.at(-1)).toMatchObject({ id: 6, zone: 'paris' });
  });

  test('installs a whole database, even if the last transactions of the new one fail', async () => {
    const [given, dataDir] = [await prepared(), join(await temporaryFolder(), 'data')];
    const { close } = LmdbStore.prototype;
    const failing = vi.spyOn(LmdbStore.prototype, 'close').mockImplementationOnce(function (this: LmdbStore) {
      const write = vi.spyOn(Environment.prototype, 'write').mockRejectedValue(new Error('EIO'));
      return close.call(this).finally(() => write.mockRestore());
    });
    await restore(given, dataDir, 1).finally(() => failing.mockRestore());
    expect((await inside(dataDir, 1)).applied.index).toBe(given.plan.start.index);
  });

  test('gives all nodes the same state, in empty and in used directories', async () => {
    const given = await prepared();
    const { plan } = given;
    // Node 2 kept running long after the snapshot, and was drained.
    const old = await stoppedNode(2, { terms: Array(40).fill(9), commit: 30, term: 12 });
    const before = await openAs(old, 2);
    await before.saveSettings({ drained: true, electionsPaused: true });
    await before.close();
    const fresh = join(temporaryFolder(), 'not', 'there yet');

    const { index } = plan.start;
    expect(await restore(given, old)).toMatchObject({ id: 2, role: 'voter', already: false, index, term: 2 });
    expect(await restore(given, fresh, 6)).toMatchObject({ id: 6, already: false, backup: null });
    const [two, six] = [await inside(old, 2), await inside(fresh, 6)];
    expect(six).toEqual(two);
    expect(two).toMatchObject({
      identity: { clusterId: plan.clusterId, incarnation: plan.incarnation.after, supersededBy: undefined },
      log: [index + 1, index],
      hardState: { term: 2, vote: 0, commit: index },
      applied: { index, term: 2, configIndex: index, confState: { voters: [1, 2, 6], learners: [] } },
      settings: { drained: false, electionsPaused: false },
      snapshots: [],
      members: [1, 2, 6].map((id) => [id, `10.0.1.${id}:7400`, undefined]),
      tombstones: [3, 4, 5],
      events: [[index, 'restored', 'op@host (not verified)', 'bad deploy']],
      revision: index,
      kv: expect.objectContaining({ revision: index, compacted: index }),
    });
    expect((await offlineHash(old)).state).toEqual((await offlineHash(fresh)).state);
  });

  test('leaves a backup, and changes nothing when repeated', async () => {
    const given = await prepared();
    const old = await stoppedNode(2, { terms: [1, 1], commit: 3, term: 4 });
    const hashBefore = (await offlineHash(old)).state;
    const { backup } = await restore(given, old);
    expect((await offlineHash(backup ?? '')).state).toEqual(hashBefore);
    const identity = await readFile(join(old, 'identity.json'), 'utf8');
    expect(await restore(given, old)).toMatchObject({ already: true, backup });
    expect(await readFile(join(old, 'identity.json'), 'utf8')).toBe(identity);
  });

  test.each([
    ['an empty directory', true],
    ['a directory of before', false],
  ])('of %s that is interrupted leaves it unchanged, or can be finished by the same command', async (_, isEmpty) => {
    const given = await prepared();
    const dataDir = isEmpty ? temporaryFolder() : await stoppedNode(2, { terms: [1, 1], commit: 3, term: 4 });
    const nodeId = isEmpty ? 6 : 2;
    const torn = new Map<RestoreStep, string>();
    await restore(given, dataDir, nodeId, (step) => torn.set(step, crashed(dataDir)));
    const whole = await inside(dataDir, nodeId);
    const steps: RestoreStep[] = ['check', 'build', ...(isEmpty ? [] : (['copy'] as const)), 'begin', 'install', 'end'];
    expect([...torn.keys()]).toEqual(steps);
    for (const [step, left] of torn) {
      if (step === 'install' || step === 'end') {
        await expect(openAs(left, nodeId)).rejects.toMatchObject({
          code: 'E_REFUSED',
          hint: expect.stringContaining('snapshot restore apply'),
        });
      } else if (!isEmpty) {
        expect((await inside(left, nodeId)).identity.incarnation).toBe(1);
      }
      await restore(given, left, nodeId);
      expect(await inside(left, nodeId)).toEqual(whole);
    }
  });

  test('that is interrupted after any file of its last step is finished by the same command', async () => {
    const given = await prepared();
    const dataDir = await stoppedNode(2, { terms: [1, 1], commit: 3, term: 4 });
    let left = '';
    await restore(given, dataDir, 2, (step) => {
      if (step === 'install') left = crashed(dataDir);
    });
    const whole = await inside(dataDir, 2);
    const moves: ((folder: string) => Promise<void>)[] = [
      (folder) => rm(join(folder, 'snapshots'), { recursive: true, force: true }),
      async (folder) => writeFile(join(folder, 'data.mdb'), await readFile(join(dataDir, 'data.mdb'))),
      async (folder) => writeFile(join(folder, 'identity.json'), await readFile(join(dataDir, 'identity.json'))),
    ];
    for (let done = 1; done <= moves.length; done++) {
      const folder = crashed(left);
      for (const move of moves.slice(0, done)) await move(folder);
      await restore(given, folder, 2);
      expect(await inside(folder, 2)).toEqual(whole);
    }
  });
});

describe('nothing is changed if', () => {
  const refusal = async (given: Prepared, dataDir: string, nodeId?: number) => {
    // A lock that was released leaves its name.
    const namesNow = async () => (await readdir(dataDir)).filter((name) => !name.startsWith('LOCK')).sort();
    const names = await namesNow();
    const error = await restore(given, dataDir, nodeId).then(
      () => undefined,
      (thrown) => thrown,
    );
    expect(await namesNow()).toEqual(names);
    return `${error?.code} ${error?.message}`;
  };

  test('the file is the wrong one, or damaged', async () => {
    const given = await prepared();
    const other = await prepared();
    const empty = temporaryFolder();
    expect(await refusal({ ...given, file: other.file }, empty, 6)).toContain('is not the snapshot of this plan');
    const bytes = await readFile(given.file);
    for (const [damage, code] of [
      [bytes.subarray(0, -1), 'E_CORRUPT'],
      [Buffer.alloc(0), 'E_CORRUPT'],
    ] as const) {
      await writeFile(given.file, damage);
      expect(await refusal(given, empty, 6)).toContain(code);
    }
  });

  test('the directory has foreign files, belongs to another node or cluster, or needs an id', async () => {
    const given = await prepared();
    const letters = temporaryFolder();
    await writeFile(join(letters, 'letter.txt'), 'dear reader');
    expect(await refusal(given, letters, 6)).toContain('it has letter.txt');
    expect(await refusal(given, temporaryFolder())).toContain('is empty, so it needs a node id');
    const fresh = join(temporaryFolder(), 'new');
    await expect(restore(given, fresh)).rejects.toThrow('is empty, so it needs a node id');
    await expect(readdir(fresh)).rejects.toMatchObject({ code: 'ENOENT' });
    expect(await refusal(given, temporaryFolder(), 9)).toContain('the plan is for nodes 1, 2, 6, not for node 9');
    const one = await stoppedNode(1, { terms: [1], commit: 2, term: 1 });
    expect(await refusal(given, one, 2)).toContain('is the directory of node 1, not of node 2');
    const stranger = { ...given, plan: { ...given.plan, clusterId: 'f'.repeat(32) } };
    expect(await refusal(stranger, one)).toContain('E_REFUSED');
  });

  test('the node has a later incarnation than the plan knows, or is running', async () => {
    const given = await prepared();
    const one = await stoppedNode(1, { terms: [1], commit: 2, term: 1 });
    await restore(given, one);
    const running = await openAs(one, 1);
    await running.write({
      entries: [put(given.plan.start.index + 1, 3)],
      hardState: { term: 3, vote: 1, commit: given.plan.start.index },
    });
    await running.close();
    for (const laterMs of [-10_000, 10_000]) {
      const createdAt = new Date(Date.parse(wish.createdAt) + laterMs).toISOString();
      const other = planRestore(await readRestorable(given.file), {
        ...wish,
        ...members,
        createdAt,
        acceptedRisks: ['wrong-clock'],
      });
      const options = { dataDir: one, file: given.file, planId: 'other', nodeId: undefined, backupDir: undefined };
      await expect(applyRestore({ ...other, resultSha256: '' }, options)).rejects.toMatchObject({
        code: 'E_REFUSED',
        hint: expect.stringContaining(`--latest-incarnation ${given.plan.incarnation.after}`),
      });
    }
    expect(await restore(given, one)).toMatchObject({ already: true });
    const store = await openAs(one, 1);
    expect(store.lastIndex()).toBe(given.plan.start.index + 1);
    await expect(restore(given, one)).rejects.toMatchObject({ code: 'E_DATA_DIR_LOCKED', exitCode: 10 });
    await store.close();
  });

  test('this version restores a different state than the plan expects', async () => {
    const given = await prepared();
    const plan = { ...given.plan, resultSha256: '0'.repeat(64) };
    expect(await refusal({ ...given, plan }, temporaryFolder(), 6)).toContain('restores a different state');
  });

  test('the id was retired there', async () => {
    const given = await prepared();
    const folder = temporaryFolder();
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, 'retired-ids.json'), '{"ids": [6]}');
    expect(await refusal(given, folder, 6)).toContain('E_IDENTITY');
  });
});

test('a restore admits changes if its note cannot be written at the end', async () => {
  const dataDir = temporaryFolder();
  const onStep = (step: string) => step === 'end' && mkdirSync(join(dataDir, 'recovery.json.tmp'));
  const restored = restore(await prepared(), dataDir, 6, onStep);
  await expect(restored).rejects.toMatchObject({ code: 'E_DISK', changed: 'unknown' });
});
