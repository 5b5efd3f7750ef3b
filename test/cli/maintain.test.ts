import { expect, test, vi } from 'vitest';
import ClusterMaintain from '../../commands/cluster/maintain.js';
import { RaftctlError } from '../../src/base/errors.js';
import { planMaintenance, runMaintenance } from '../../src/cli/health/maintain.js';
import { toObservation } from '../../src/clusters/raftctl/diagnosis/observation.js';
import { afterThisTest } from '../clean-up.js';
import { startTrio } from '../client/fake-node.js';
import { runCommand } from './run-command.js';
import { steady } from './views.js';

test("cluster maintain has nothing to do on raftctl's own nodes, and does not ask", async () => {
  const nodes = await startTrio();
  afterThisTest(() => Promise.all(nodes.map((node) => node.stop())));
  const run = await runCommand(ClusterMaintain, 'cluster:maintain', ['-e', nodes[0].address]);
  expect(run).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('nothing to do') });
});

test('cluster maintain defragments no further member after one has died', async () => {
  const defragmented: unknown[] = [];
  const steps = [1, 2, 3].map((id) => ({ action: 'defragment', id, name: `n${id}`, handsOver: id === 3 }) as const);
  const run = runMaintenance(steps, {
    cluster: { observe: vi.fn().mockResolvedValue({ leader: { id: 3 } }) },
    space: {
      inspect: vi.fn(),
      compact: vi.fn(),
      clearAlarms: vi.fn(),
      defragment: async (id) => void defragmented.push(id),
      async awaitServing(id) {
        if (defragmented.includes(id)) throw new RaftctlError('E_CONN_REFUSED', 'it is down');
      },
    },
    timeoutMs: 1000,
    progress: () => {},
  });
  await expect(run).rejects.toMatchObject({ code: 'E_CONN_REFUSED', facts: [expect.stringContaining('step 1 of 3')] });
  expect(defragmented).toEqual([1]);
});

test('cluster maintain does not count on a voter that is cut off, but still names its leader', () => {
  const view = steady();
  expect(planMaintenance(toObservation(view), 1n, false).refusal).toBeUndefined();
  view.nodes[2]!.status!.applyStalled = true;
  expect(planMaintenance(toObservation(view), 1n, false).refusal?.message).toMatchSnapshot();
});

test('cluster maintain says so if it would clear NOSPACE without knowing the quota', () => {
  const { warnings } = planMaintenance(toObservation(steady()), 1n, true);
  expect(warnings).toContainEqual(expect.stringContaining('the room is not checked'));
});
