import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { viewCluster } from '../../src/client/cluster-view.js';
import { openClient } from '../../src/client/library/client.js';
import { triggerSnapshot } from '../../src/client/snapshot.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import type { Daemon } from '../../src/daemon/index.js';
import { applyRecovery, applyRestore, collectNode } from '../../src/offline/index.js';
import { readRestorable, restoredSha256 } from '../../src/offline/restored-snapshot.js';
import { planRecovery, planRestore } from '../../src/planning/recovery/index.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

/** Each test waits for several elections, and none depends on their result. */
const config = { tickMs: 20, electionTicks: 20 };

let daemons: InProcessCluster;
/** The latest process of each node, which may have stopped. */
let nodes: Map<number, Daemon>;

const node = (id: number) => nodes.get(id) as Daemon;
const dataDirOf = (id: number) => daemons.dataDir(id);
let plans = 0;
/** Each plan has its own second, as with the commands. */
const origin = () => ({ by: 'op', reason: '', createdAt: new Date(Date.now() + 1000 * plans++).toISOString() });
const stop = (...ids: number[]) => Promise.all(ids.map((id) => node(id).stop()));
const write = (key: string, ...ids: number[]) => daemons.writeOnLeader(ids.map(node), key);

async function start(...ids: number[]): Promise<void> {
  for (const id of ids) nodes.set(id, await daemons.startNode(id, { listen: nodes.get(id)?.address, config }));
}

function clientOf(id: number) {
  const client = openClient({ endpoints: [node(id).address] });
  afterThisTest(() => client.close());
  return client;
}

/** Applies a plan to a node. With `isLost`, the node has lost its disk, and its directory is set up anew. */
type Apply = (id: number, isLost?: boolean) => Promise<unknown>;

async function restore(ids: readonly number[], planId = 'restore'): Promise<Apply> {
  const file = join(daemons.folder, 'backup.snap');
  const voters = ids.map((id) => ({ id, address: node(id).address }));
  const draft = planRestore(await readRestorable(file), { ...origin(), voters });
  const plan = { ...draft, resultSha256: await restoredSha256(file, draft) };
  return async (nodeId, isLost) => {
    const dataDir = dataDirOf(nodeId);
    if (isLost) await rm(dataDir, { recursive: true });
    return applyRestore(plan, { dataDir, file, planId, nodeId, backupDir: undefined });
  };
}

async function recover(ids: readonly number[], lost: readonly number[], planId = 'recovery'): Promise<Apply> {
  const collected = await Promise.all(ids.map((id) => collectNode(dataDirOf(id), new Date())));
  const plan = planRecovery(collected, { ...origin(), lost, voters: ids });
  const base = await applyRecovery(plan, { dataDir: dataDirOf(plan.base), planId });
  return async (id, isLost) => {
    const options = { dataDir: dataDirOf(id), planId, snapshot: base.snapshot };
    const { backup } = await applyRecovery(plan, options);
    if (!isLost) return;
    await rm(options.dataDir, { recursive: true });
    await cp(backup, options.dataDir, { recursive: true, filter: (path) => !path.includes('LOCK') });
    await applyRecovery(plan, options);
  };
}

// Node 1 and the lost node 4 were the voters, and 2 and 3 were learners. All have stopped.
beforeEach(async () => {
  [daemons, nodes] = [new InProcessCluster(), new Map()];
  await start(1, 2, 3, 4);
  const placed = (ids: number[]) => ids.map((id) => ({ id, address: node(id).address }));
  await clientOf(1).bootstrap({ name: '', voters: placed([1, 4]), learners: placed([2, 3]) });
  await write('old', 1, 4);
  const { index, term } = (await triggerSnapshot(clientOf(1).context, 1, 0)).snapshot ?? {};
  await cp(join(dataDirOf(1), 'snapshots', `${index}-${term}.snap`), join(daemons.folder, 'backup.snap'));
  await stop(1, 2, 3, 4);
});
afterEach(() => daemons.close());

describe.each([
  ['a restore', () => restore([1, 2, 3])],
  ['a recovery', () => recover([1, 2, 3], [4])],
])('after %s', (_, plan) => {
  let apply: Apply;
  beforeEach(async () => {
    apply = await plan();
    for (const id of [1, 2, 3]) await apply(id);
  });

  async function startWithoutThird(): Promise<void> {
    await start(1, 2);
    for (const id of [1, 2]) await daemons.untilStatus(node(id), ({ awaitedVoters }) => awaitedVoters.join() === '3');
  }

  test('a majority waits for the last voter, and names it', async () => {
    await startWithoutThird();
    await expect(daemons.put(node(1), 'early')).rejects.toThrow('waits for n3');
    const view = await viewCluster(clientOf(1).context);
    expect(view.absence?.message).toContain('waits for n3');
    expect(assessNodes(view).findings[0]).toMatchObject({ id: 'first-election', nodes: [3] });
    await start(3);
    await write('new', 1, 2, 3);
    // Later elections need only a majority.
    await daemons.untilStatus(node(2), ({ members }) => members.every(({ instance }) => instance));
    await stop(1, 2, 3);
    await start(1, 2);
    await write('newer', 1, 2);
  });

  test('a node that is set up again is refused and cannot vote, and no write is lost', async () => {
    // Node 3 meets the others one at a time, and stops before there is a leader.
    for (const id of [1, 2]) {
      await start(id, 3);
      await daemons.untilStatus(node(id), ({ awaitedVoters }) => !awaitedVoters.includes(3));
      await stop(id, 3);
    }
    await start(1, 2);
    await write('paid', 1, 2);
    await stop(1, 2);

    await apply(2, true);
    await start(1, 2, 3);
    const isRefused = ({ id, error }: { id: number; error: string }) => id === 1 && error.includes('another data');
    const status = await daemons.untilStatus(node(2), ({ links }) => links.some(isRefused));
    expect(status.awaitedVoters).toContain(1);
    expect(await clientOf(1).kv.get('paid')).toMatchObject({ value: '1' });
  });

  test.each([
    ['restore', () => restore([1, 2], 'second')],
    ['recovery', () => recover([1, 2], [3], 'second')],
  ])('a new %s can leave out the missing voter', async (_, planAgain) => {
    await startWithoutThird();
    await stop(1, 2);
    const applyAgain = await planAgain();
    for (const id of [1, 2]) await applyAgain(id);
    await start(1, 2);
    await write('new', 1, 2);
  });
});
