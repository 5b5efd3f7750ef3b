import { expect, test, vi } from 'vitest';
import ClusterMaintain from '../../commands/cluster/maintain.js';
import { orError, RaftctlError } from '../../src/base/errors.js';
import { toObservation } from '../../src/clusters/raftctl/diagnosis/observation.js';
import { defragmentationPays } from '../../src/clusters/upkeep.js';
import type { Observation } from '../../src/model/observation.js';
import { planCompaction, planMaintenance } from '../../src/operations/maintenance/plan.js';
import { runMaintenance } from '../../src/operations/maintenance/run.js';
import { afterThisTest } from '../clean-up.js';
import { startTrio } from '../client/fake-node.js';
import { runCommand } from './run-command.js';
import { steady } from './views.js';

const mebibyte = 1024 ** 2;

/** The sizes of a database in MiB. */
function sized(db: number, inUse: number, quota: number | null = 2048) {
  return { figures: { dbBytes: db * mebibyte, dbInUseBytes: inUse * mebibyte, quotaBytes: quota && quota * mebibyte } };
}

/** Three voters with these databases, of which the first leads, and a learner. */
function observed(...databases: ReturnType<typeof sized>[]): Observation {
  const seen = toObservation(steady());
  return { ...seen, members: seen.members.map((member, at) => ({ ...member, ...databases[at] })) };
}

const [tight, sparse] = [sized(500, 490), sized(500, 100)];
const usual = { compaction: {}, isFull: false, defragmentsAll: false, hasStaleSizes: false };
const compacting = { ...usual, compaction: { revision: 9n } };

/** Runs a compaction that leaves these databases, and returns the calls that change something. */
async function compactTo(after: Observation, dies = false) {
  const calls: string[] = [];
  let seen = observed(tight, tight, tight);
  const done = runMaintenance(planMaintenance(seen, compacting), {
    claim: { confirm: async () => {}, cover: <Result>(work: () => Promise<Result>) => work() },
    cluster: {
      observe: async () => seen,
      leadership: { transfer: vi.fn().mockImplementation(async (id) => calls.push(`transfer to ${id}`)) },
    },
    space: {
      compact: vi.fn(),
      clearAlarms: vi.fn(),
      async refreshSizes() {
        seen = after;
      },
      defragment: async (id) => void calls.push(`defragment ${id}`),
      async awaitServing(id) {
        if (dies && calls.includes(`defragment ${id}`)) throw new RaftctlError('E_CONN_REFUSED', 'it is down');
      },
    },
    timeoutMs: 1000,
    progress: () => {},
  });
  return { result: await orError(done), calls };
}

test("cluster maintain has nothing to do on raftctl's own nodes, and does not ask", async () => {
  const nodes = await startTrio();
  afterThisTest(() => Promise.all(nodes.map((node) => node.stop())));
  const run = await runCommand(ClusterMaintain, 'cluster:maintain', ['-e', nodes[0].address]);
  expect(run).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('nothing to do') });
});

test('cluster maintain defragments no further member after one has died', async () => {
  const { result, calls } = await compactTo(observed(sparse, sparse, sparse), true);
  expect(result).toMatchObject({ code: 'E_CONN_REFUSED', facts: [expect.stringContaining('step 2 of 4')] });
  expect(calls).toEqual(['defragment 2']);
});

test('cluster maintain decides after the compaction, and moves only a leader that it defragments', async () => {
  expect((await compactTo(observed(tight, tight, tight))).calls).toEqual([]);
  expect((await compactTo(observed(tight, tight, sparse))).calls).toEqual(['defragment 3']);
  expect((await compactTo(observed(sparse, tight, tight))).calls).toEqual(['transfer to 2', 'defragment 1']);
});

test.each([
  ['more than half is free', true, sized(500, 249)],
  ['less than half is free', false, sized(500, 251)],
  ['most of a small file is free', false, sized(90, 1)],
  ['that is a quarter of the quota', true, sized(90, 1, 256)],
  ['1% of the quota is free, close to it', true, sized(1700, 1679)],
  ['less is free, close to the quota', false, sized(1700, 1690)],
  ['the quota is unknown, and the default is close', true, sized(1700, 1600, null)],
  ['the quota is unknown, and the default is far', false, sized(500, 400, null)],
  ['the member tells no size in use', true, sized(500, 0)],
])('if %s, a defragmentation pays: %s', (_, pays, member) => expect(defragmentationPays(member)).toBe(pays));

test('cluster maintain defragments all voters on request, under NOSPACE, and if one has no room', () => {
  const count = (seen: Observation, request: Partial<typeof usual>) =>
    planMaintenance(seen, { ...usual, ...request }).steps.filter((step) => 'id' in step && !step.onlyIfItPays).length;
  const seen = observed(tight, tight, tight);
  expect(count(seen, {})).toBe(0);
  expect(count(seen, { defragmentsAll: true })).toBe(3);
  expect(count(seen, { ...compacting, isFull: true })).toBe(3);
  expect(count(observed(tight, tight, sized(2047, 2047)), {})).toBe(3);
});

test.each([true, undefined])(
  'a history that may be of Kubernetes (%s) needs a flag or NOSPACE',
  (hasKubernetesKeys) => {
    const facts = { revision: 50n, isFull: false, hasKubernetesKeys };
    const { revision, note, warning } = planCompaction(facts, undefined);
    expect(revision).toBeUndefined();
    expect(hasKubernetesKeys ? note : warning).toContain('--keep-revisions');
    expect(planCompaction(facts, 0).revision).toBe(50n);
    expect(planCompaction({ ...facts, isFull: true }, undefined).revision).toBe(50n);
    expect(planCompaction({ ...facts, isFull: true }, 10).revision).toBe(40n);
    expect(planCompaction({ ...facts, isFull: true }, 'all').revision).toBeUndefined();
  },
);

test('cluster maintain does not count on a voter that is cut off, but still names its leader', () => {
  const view = steady();
  expect(planMaintenance(toObservation(view), compacting).refusal).toBeUndefined();
  view.nodes[2]!.status!.applyStalled = true;
  expect(planMaintenance(toObservation(view), compacting).refusal?.message).toMatchSnapshot();
});

test('cluster maintain says what stays in the free pages of Kubernetes, unless it clears them all', () => {
  const notes = (defragmentsAll: boolean) =>
    planMaintenance(observed(tight, sparse, sparse), {
      ...usual,
      hasKubernetesKeys: true,
      defragmentsAll,
    }).notes.join();
  expect(notes(false)).toMatch(/Free pages keep Secrets.*--defragment-all/);
  expect(notes(true)).toBe('');
});

test('cluster maintain says that it does not clear NOSPACE without knowing the quota', () => {
  const { warnings } = planMaintenance(toObservation(steady()), { ...usual, isFull: true });
  expect(warnings).toContainEqual(expect.stringContaining('only --force clears NOSPACE'));
});
