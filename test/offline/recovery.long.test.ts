import { mkdirSync } from 'node:fs';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { EventType } from '../../src/gen/raftctl/v1/history.js';
import { KvAnswer, KvQuery, KvResult } from '../../src/gen/raftctl/v1/kv.js';
import { Command } from '../../src/gen/raftctl/v1/proposal.js';
import { KvMachine } from '../../src/kv/machine/index.js';
import { controlProposal } from '../../src/node/state/control-commands.js';
import { eventsAfter } from '../../src/node/state/history-records.js';
import { readMembers, readTombstones } from '../../src/node/state/member-records.js';
import { ReplicatedState } from '../../src/node/state/replicated-state.js';
import { SESSIONS_MAX } from '../../src/node/state/sessions.js';
import { applyRecovery, collectNode, offlineCopy, type RecoveryStep } from '../../src/offline/index.js';
import { planRecovery, type RecoveryPlan } from '../../src/planning/recovery/index.js';
import { openStore } from '../../src/storage/index.js';
import { applyWhole } from '../node/whole-entry.js';
import { crashed, put, removeNode, stoppedNode, temporaryFolder } from './offline-fixture.js';

const planId = 'c0ffee'.padEnd(64, '0');
const now = new Date('2026-01-01T00:00:00.000Z');

const wish = { lost: [3, 4, 5], by: 'op@host', reason: 'fire', createdAt: now.toISOString() };

/** Nodes 1 and 2 of five survive. Each has entries that the other lacks. */
async function survivors(): Promise<{ base: string; other: string; plan: RecoveryPlan }> {
  const base = await stoppedNode(1, { terms: [1, 1, 2, 2, 2, 2], commit: 4, term: 5 });
  const other = await stoppedNode(2, { terms: [1, 1, 1], commit: 3, term: 6 });
  const collected = await Promise.all([base, other].map((dataDir) => collectNode(dataDir, now)));
  return { base, other, plan: planRecovery(collected, wish) };
}

/** Opens a directory like a node, and returns its content. */
async function inside(dataDir: string, nodeId: number) {
  const store = await openStore({ dataDir, nodeId, stateMachine: 'kv', logger: silentLogger });
  try {
    const view = store.view();
    const state = new ReplicatedState(new KvMachine(), SESSIONS_MAX);
    const list = KvQuery.encode({ op: { $case: 'list', value: { prefix: '', after: '', limit: 100 } } }).finish();
    const { pairs } = KvAnswer.decode(state.read(view, list));
    return {
      incarnation: store.identity.incarnation,
      settings: store.settings,
      supersededBy: store.identity.supersededBy,
      log: [store.firstIndex(), store.lastIndex(), store.term(store.lastIndex())],
      hardState: store.initialState().hardState,
      applied: store.applied,
      snapshots: store.snapshots.list().map(({ index, term }) => [index, term]),
      members: readMembers(view).map(({ id }) => id),
      tombstones: readTombstones(view).map(({ member, removedIndex }) => [member?.id, removedIndex, member?.instance]),
      events: [...eventsAfter(view, 0, [EventType.RECOVERY])],
      keys: pairs.map(({ key, value }) => `${key} ${value}`),
    };
  } finally {
    await store.close();
  }
}

describe('a plan that is applied to both survivors', () => {
  test('leaves them at the same index and term, with the same state, in the next incarnation', async () => {
    const { base, other, plan } = await survivors();
    const { after } = plan.incarnation;
    const { index } = plan.start;
    const first = await applyRecovery(plan, { dataDir: base, planId });
    expect(first).toMatchObject({ id: 1, isBase: true, already: false, incarnation: after, index, term: 7 });
    const second = await applyRecovery(plan, { dataDir: other, planId, snapshot: first.snapshot });
    expect(second).toMatchObject({ id: 2, isBase: false, already: false, incarnation: after, index, term: 7 });

    const [one, two] = [await inside(base, 1), await inside(other, 2)];
    expect(two).toEqual(one);
    const confState = { voters: [1, 2], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
    expect(one).toMatchObject({
      incarnation: after,
      log: [index + 1, index, 7],
      hardState: { term: 7, vote: 0, commit: index },
      applied: { index, term: 7, configIndex: index, confState },
      snapshots: [],
      members: [1, 2],
      // Without their data directories, so that these ids cannot be added again.
      tombstones: [
        [3, index, undefined],
        [4, index, undefined],
        [5, index, undefined],
      ],
    });
    expect(one.events).toMatchObject([
      { seq: index, cause: 'recovered', by: 'op@host (not verified)', reason: 'fire', confState },
    ]);
    // All entries of the base, committed or not, and none that only the other node had.
    expect(one.keys).toEqual(
      [2, 3].map((i) => `key-${i} "${i} of 1"`).concat([4, 5, 6, 7].map((i) => `key-${i} "${i} of 2"`)),
    );
  });

  test('applies no retry of a client twice, and reuses no number', async () => {
    const { base, plan } = await survivors();
    await applyRecovery(plan, { dataDir: base, planId });
    const store = await openStore({ dataDir: base, nodeId: 1, stateMachine: 'kv', logger: silentLogger });
    const state = new ReplicatedState(new KvMachine(), SESSIONS_MAX);
    const [txn, at] = [store.beginApply(), { ...store.applied, index: store.applied.index + 1, term: 8 }];
    expect(applyWhole(state, txn, at, put(7, 2).data).outcomes[0]).toMatchObject({
      index: 7,
      term: 2,
      duplicate: true,
    });
    const next = applyWhole(state, txn, at, put(8, 2).data).outcomes[0];
    expect(KvResult.decode(next && 'result' in next ? next.result : new Uint8Array())).toMatchObject({
      version: plan.start.index + 1,
    });
    await store.close();
  });

  test('lists the zones of the survivors', async () => {
    const { plan } = await survivors();
    expect(plan.survivors.map(({ zone }) => zone)).toEqual([undefined, 'ohio']);
  });

  test('keeps a preferred zone that the base had not applied yet', async () => {
    const data = Command.encode(controlProposal({ $case: 'setPreferredZone', value: { zone: 'paris' } })).finish();
    const dataDir = await stoppedNode(1, { terms: [], commit: 1, term: 1, more: [{ ...put(2, 1), data }] });
    const plan = planRecovery([await collectNode(dataDir, now)], { ...wish, lost: [2, 3, 4, 5] });
    expect(plan.preference).toBeUndefined();
    await applyRecovery(plan, { dataDir, planId });
    expect(await collectNode(dataDir, now)).toMatchObject({ preferredZone: 'paris' });
  });

  test('does not begin with the wrong state machine', async () => {
    const { base, plan } = await survivors();
    const before = await inside(base, 1);
    const wrong = applyRecovery(plan, { dataDir: base, planId, stateMachine: 'register' });
    await expect(wrong).rejects.toMatchObject({ code: 'E_WRONG_STATE_MACHINE' });
    expect(await inside(base, 1)).toEqual(before);
  });

  test('refuses the snapshot of a rehearsal, which has the same entry but other records', async () => {
    const { base, other, plan } = await survivors();
    const rehearsal = { ...plan, createdAt: new Date(Date.parse(plan.createdAt) - 60_000).toISOString() };
    const { snapshot } = await applyRecovery(rehearsal, { dataDir: base, planId });
    await expect(applyRecovery(plan, { dataDir: other, planId, snapshot })).rejects.toThrow('is not the snapshot');
  });

  test('is applied only once, and leaves a backup', async () => {
    const { base, plan } = await survivors();
    const before = await collectNode(base, now);
    const { backup } = await applyRecovery(plan, { dataDir: base, planId });
    expect(await collectNode(backup, now)).toEqual({ ...before, dataDir: backup });
    const after = await collectNode(base, now);
    expect(await applyRecovery(plan, { dataDir: base, planId })).toMatchObject({ already: true, backup });
    expect(await collectNode(base, now)).toEqual(after);
  });

  test('lets a node start on a copy, which has promised nothing in the new incarnation', async () => {
    const { base, plan } = await survivors();
    const dataDir = join(temporaryFolder(), 'copy');
    await offlineCopy(base, dataDir, false);
    const start = () => openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger });
    await expect(start()).rejects.toMatchObject({ code: 'E_REFUSED' });
    await applyRecovery(plan, { dataDir, planId });
    const store = await start();
    expect(store.identity.incarnation).toBe(plan.incarnation.after);
    await store.close();
  });

  test('gives each survivor its own backup, if their directories have the same name', async () => {
    const { base, other, plan } = await survivors();
    const [backupDir, namesake] = [temporaryFolder(), join(temporaryFolder(), basename(base))];
    await rename(other, namesake);
    const first = await applyRecovery(plan, { dataDir: base, planId, backupDir });
    const second = await applyRecovery(plan, { dataDir: namesake, planId, backupDir, snapshot: first.snapshot });
    expect(await collectNode(first.backup, now)).toMatchObject({ nodeId: 1 });
    expect(await collectNode(second.backup, now)).toMatchObject({ nodeId: 2 });
  });

  test('names the same snapshot file if it is repeated without the folder for backups', async () => {
    const { base, plan } = await survivors();
    const { snapshot } = await applyRecovery(plan, { dataDir: base, planId, backupDir: temporaryFolder() });
    expect(await applyRecovery(plan, { dataDir: base, planId })).toMatchObject({ snapshot });
  });

  test('needs none of their own snapshot files', async () => {
    const { base } = await survivors();
    await writeFile(join(base, 'snapshots', '3-1.snap'), 'cut short');
    expect(await collectNode(base, now)).toMatchObject({ nodeId: 1 });
  });

  test('accepts a survivor that was started too early and fenced off', async () => {
    const { base, other, plan } = await survivors();
    const { after } = plan.incarnation;
    const { snapshot } = await applyRecovery(plan, { dataDir: base, planId });
    const store = await openStore({ dataDir: other, nodeId: 2, stateMachine: 'kv', logger: silentLogger });
    await store.noteFindings({ supersededBy: after });
    await store.close();
    await applyRecovery(plan, { dataDir: other, planId, snapshot });
    expect(await inside(other, 2)).toMatchObject({ incarnation: after, supersededBy: undefined });
  });

  test('lifts and reports settings that keep a survivor from leading', async () => {
    const { base, other, plan } = await survivors();
    for (const [dataDir, nodeId, settings] of [
      [base, 1, { drained: true, electionsPaused: false }],
      [other, 2, { drained: true, electionsPaused: true }],
    ] as const) {
      const store = await openStore({ dataDir, nodeId, stateMachine: 'kv', logger: silentLogger });
      await store.saveSettings(settings);
      await store.close();
    }
    const first = await applyRecovery(plan, { dataDir: base, planId });
    const second = await applyRecovery(plan, { dataDir: other, planId, snapshot: first.snapshot });
    expect([first.lifted, second.lifted]).toEqual([['drained'], ['drained', 'electionsPaused']]);
    for (const [dataDir, nodeId] of [
      [base, 1],
      [other, 2],
    ] as const) {
      expect((await inside(dataDir, nodeId)).settings).toEqual({ drained: false, electionsPaused: false });
    }
    expect((await applyRecovery(plan, { dataDir: base, planId })).lifted).toEqual([]);
  });

  test('puts a survivor that has lost entries back into service', async () => {
    const { base, other } = await survivors();
    const store = await openStore({ dataDir: base, nodeId: 1, stateMachine: 'kv', logger: silentLogger });
    await store.noteFindings({ lost: { first: 8, last: 9, byOthers: false } });
    await store.close();
    const collected = await Promise.all([base, other].map((dataDir) => collectNode(dataDir, now)));
    const plan = planRecovery(collected, wish);
    expect(plan).toMatchObject({ base: 1, quorums: [{ surviving: 1 }] });
    await applyRecovery(plan, { dataDir: base, planId });
    expect(await collectNode(base, now)).not.toHaveProperty('hasLostEntries');
  });

  test('restores the record of a surviving member that the base was removing', async () => {
    const base = await stoppedNode(1, { terms: [1], commit: 2, term: 2, more: [removeNode(3, 2, 3)] });
    const other = await stoppedNode(3, { terms: [1], commit: 2, term: 1 });
    const collected = await Promise.all([base, other].map((dataDir) => collectNode(dataDir, now)));
    const plan = planRecovery(collected, { ...wish, lost: [2, 4, 5] });
    expect(plan.start.confState).toMatchObject({ voters: [1], learners: [3] });
    const { snapshot } = await applyRecovery(plan, { dataDir: base, planId });
    await applyRecovery(plan, { dataDir: other, planId, snapshot });
    const whole = await inside(other, 3);
    expect(whole.members).toEqual([1, 3]);
    expect(whole.tombstones.map(([id]) => id)).toEqual([2, 4, 5]);
  });
});

describe('an interrupted recovery', () => {
  /** Applies the plan, and copies the directory before each step. */
  async function copiesAtEachStep(plan: RecoveryPlan, dataDir: string, snapshot?: string) {
    const copies: [RecoveryStep, string][] = [];
    await applyRecovery(plan, { dataDir, planId, snapshot, onStep: (step) => copies.push([step, crashed(dataDir)]) });
    return copies;
  }

  const steps = {
    base: ['check', 'copy', 'begin', 'apply', 'snapshot', 'install', 'identity', 'end'],
    other: ['check', 'copy', 'begin', 'install', 'identity', 'end'],
  };

  test('before any step is finished by the same command, on the base', async () => {
    const { base, plan } = await survivors();
    const copies = await copiesAtEachStep(plan, base);
    const whole = await inside(base, 1);
    expect(copies.map(([step]) => step)).toEqual(steps.base);
    for (const [step, copy] of copies) {
      await applyRecovery(plan, { dataDir: copy, planId });
      expect([step, await inside(copy, 1)]).toEqual([step, whole]);
    }
  });

  test('and on the others', async () => {
    const { base, other, plan } = await survivors();
    const { snapshot } = await applyRecovery(plan, { dataDir: base, planId });
    const copies = await copiesAtEachStep(plan, other, snapshot);
    const whole = await inside(other, 2);
    expect(copies.map(([step]) => step)).toEqual(steps.other);
    for (const [step, copy] of copies) {
      await applyRecovery(plan, { dataDir: copy, planId, snapshot });
      expect([step, await inside(copy, 2)]).toEqual([step, whole]);
    }
  });

  test('can be finished after the process fails between two steps', async () => {
    const { base, plan } = await survivors();
    for (const failing of steps.base) {
      const onStep = (step: string) => {
        if (step === failing) throw new Error(`failed at ${step}`);
      };
      await expect(applyRecovery(plan, { dataDir: base, planId, onStep })).rejects.toThrow(`failed at ${failing}`);
    }
    expect(await applyRecovery(plan, { dataDir: base, planId })).toMatchObject({ already: false });
    expect(await inside(base, 1)).toMatchObject({
      incarnation: plan.incarnation.after,
      log: [plan.start.index + 1, plan.start.index, 7],
    });
  });

  test.each(['identity.json', 'recovery.json'])('admits changes if %s cannot be written at the end', async (name) => {
    const { base, plan } = await survivors();
    const onStep = (step: string) => step === 'identity' && mkdirSync(join(base, `${name}.tmp`));
    const applied = applyRecovery(plan, { dataDir: base, planId, onStep });
    await expect(applied).rejects.toMatchObject({ code: 'E_DISK', changed: 'unknown' });
  });

  test('blocks the start of the node, and any other plan', async () => {
    const { base, plan } = await survivors();
    const onStep = (step: string) => {
      if (step === 'identity') throw new Error('power cut');
    };
    await expect(applyRecovery(plan, { dataDir: base, planId, onStep })).rejects.toThrow('power cut');
    await expect(inside(base, 1)).rejects.toMatchObject({ code: 'E_REFUSED', exitCode: 9 });
    const otherId = 'd1ce'.padEnd(64, '0');
    await expect(applyRecovery(plan, { dataDir: base, planId: otherId })).rejects.toThrow('by another plan');
  });
});

describe('refusals that change nothing', () => {
  test('a directory that has changed since it was collected', async () => {
    const { base, other, plan } = await survivors();
    for (const [dataDir, nodeId] of [
      [base, 1],
      [other, 2],
    ] as const) {
      const { snapshot } = await applyRecovery(plan, { dataDir: crashed(base), planId }).catch(() => ({
        snapshot: '',
      }));
      const store = await openStore({ dataDir, nodeId, stateMachine: 'kv', logger: silentLogger });
      const last = store.lastIndex();
      await store.write({ entries: [put(last + 1, store.term(last))] });
      await store.close();
      const before = await collectNode(dataDir, now);
      await expect(applyRecovery(plan, { dataDir, planId, snapshot })).rejects.toThrow('not as it was collected');
      expect(await collectNode(dataDir, now)).toEqual(before);
    }
  });

  test('a node that another recovery has fenced off, both in planning and in applying', async () => {
    const { base, other, plan } = await survivors();
    const { snapshot } = await applyRecovery(plan, { dataDir: crashed(base), planId });
    for (const [dataDir, nodeId] of [
      [base, 1],
      [other, 2],
    ] as const) {
      const store = await openStore({ dataDir, nodeId, stateMachine: 'kv', logger: silentLogger });
      await store.noteFindings({ supersededBy: plan.incarnation.after + 1 });
      await store.close();
      const before = await collectNode(dataDir, now);
      expect(before.supersededBy).toBe(plan.incarnation.after + 1);
      expect(() => planRecovery([before], { ...wish, lost: [1, 2, 3, 4, 5].filter((id) => id !== nodeId) })).toThrow(
        `the cluster was recovered without node ${nodeId}`,
      );
      await expect(applyRecovery(plan, { dataDir, planId, snapshot })).rejects.toThrow(
        `the cluster was recovered without node ${nodeId}`,
      );
      expect(await collectNode(dataDir, now)).toEqual(before);
    }
  });

  test('damaged settings', async () => {
    const { base, plan } = await survivors();
    await writeFile(join(base, 'settings.json'), '{"drained": ');
    const before = await collectNode(base, now);
    await expect(applyRecovery(plan, { dataDir: base, planId })).rejects.toMatchObject({ code: 'E_CORRUPT' });
    expect(await collectNode(base, now)).toEqual(before);
    await expect(inside(base, 1)).rejects.toMatchObject({ code: 'E_CORRUPT' });
  });

  test('a damaged directory', async () => {
    const { base, plan } = await survivors();
    const path = join(base, 'data.mdb');
    const bytes = await readFile(path);
    for (let at = bytes.indexOf('6 of 2'); at !== -1; at = bytes.indexOf('6 of 2', at + 1)) bytes[at] = 0x37;
    await writeFile(path, bytes);
    await expect(applyRecovery(plan, { dataDir: base, planId })).rejects.toMatchObject({
      code: 'E_CORRUPT',
      exitCode: 14,
    });
    await expect(applyRecovery(plan, { dataDir: base, planId })).rejects.toThrow('entry 6 of the log is damaged');
  });

  test('a node that the plan does not name', async () => {
    const { plan } = await survivors();
    const third = await stoppedNode(3, { terms: [1], commit: 1, term: 1 });
    await expect(applyRecovery(plan, { dataDir: third, planId })).rejects.toThrow('the plan is for nodes 1, 2');
  });

  test('a missing snapshot, an invalid one, or that of another plan', async () => {
    const { base, other, plan } = await survivors();
    const rebuild = (snapshot?: string) => applyRecovery(plan, { dataDir: other, planId, snapshot });
    await expect(rebuild()).rejects.toMatchObject({ code: 'E_USAGE', exitCode: 2 });
    const letter = join(temporaryFolder(), 'letter.txt');
    await writeFile(letter, 'dear reader');
    await expect(rebuild(letter)).rejects.toThrow('is text, and not a snapshot');
    const elsewhere = { ...plan, start: { ...plan.start, term: plan.start.term + 1 } };
    const { snapshot } = await applyRecovery(elsewhere, { dataDir: base, planId });
    await expect(rebuild(snapshot)).rejects.toMatchObject({ code: 'E_REFUSED' });
  });
});
