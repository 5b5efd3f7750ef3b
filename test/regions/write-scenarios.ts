import { setTimeout as pause } from 'node:timers/promises';
import { watchProcessors } from '../../bench/figures/process-usage.js';
import { keyOf, valueText } from '../../bench/generator/calls.js';
import { closedLoop } from '../../src/operations/load/index.js';
import { network, type RegionCluster, type Scenario } from './cluster.js';

const writers = 64;
const leader = 3;

/** Entries must not delay the heartbeats, however full or slow the line is. */
const limits = { 'writes/s': { min: 1 }, 'failed writes': { max: 0 }, elections: { max: 0 } };

export const writeScenarios: Record<string, Scenario> = {
  'writes-100b': replication(100),
  'writes-16kb': replication(16_000),
  'writes-64kb': replication(64_000),
  'slow-line': {
    summary: 'the same on a line of 10 Mbit/s',
    limits,
    async prepare(cluster) {
      await needDistantVoter(cluster);
      network('limit', 'b', 'c', '10mbit');
    },
    measure: (cluster) => measureWrites(cluster, 64_000, 15_000),
  },
  slowdown: {
    summary: 'the same on a line that drops to 6 Mbit/s, with a long queue',
    limits,
    prepare: needDistantVoter,
    async measure(cluster) {
      // The run of the other system may have cost this cluster its leader.
      await cluster.moveLeader(leader);
      const slowdown = pause(10_000).then(() => network('limit', 'b', 'c', '6mbit', '20s'));
      const [figures] = await Promise.all([measureWrites(cluster, 64_000, 17_000), slowdown]);
      network('heal');
      return figures;
    },
  },
  'lossy-line': {
    summary: 'the same with 3 % loss; runs only if named, and needs bbr',
    limits,
    // With CUBIC, such a line carries so little that writes time out.
    runsOnlyIfNamed: true,
    async prepare(cluster) {
      // Each call of `loss` adds to the earlier ones.
      network('heal');
      await needDistantVoter(cluster);
      network('loss', '3');
    },
    measure: (cluster) => measureWrites(cluster, 64_000, 15_000),
  },
  detour: {
    summary: `${writers} writers of 16000 bytes; a route of 10 ms becomes 320 ms`,
    limits,
    async prepare(cluster) {
      await cluster.moveLeader(leader);
      await cluster.kill(2, 5);
    },
    async measure(cluster) {
      // Small values let the connections measure the short route without growing their windows.
      await measureWrites(cluster, 100, 1000);
      network('detour', 'a', 'b');
      const early = await measureWrites(cluster, 16_000, 22_000);
      const figures = await measureWrites(cluster, 16_000, 15_000);
      network('heal');
      return {
        'writes/s in the first 25 s': early['writes/s'],
        ...figures,
        'failed writes': early['failed writes'] + figures['failed writes'],
        elections: early.elections + figures.elections,
      };
    },
  },
  'many-writers': replication(64_000, 128),
  'distant-writer': {
    summary: 'one writer of large values, 240 ms from the leader',
    prepare: (cluster) => cluster.moveLeader(5),
    async measure(cluster) {
      const write = () => cluster.call(5, 'write', 'large', valueText(680_000));
      await write();
      const beganMs = performance.now();
      await write();
      return { 'write of 680,000 bytes, ms': performance.now() - beganMs };
    },
  },
};

function replication(valueBytes: number, inFlight = writers): Scenario {
  return {
    summary: `${inFlight} writers of ${valueBytes} bytes; the quorum is 240 ms away`,
    limits,
    prepare: needDistantVoter,
    // At these rates V8 needs half a minute to optimise the nodes, and this process too.
    warmUp: (cluster) => measureWrites(cluster, valueBytes, 30_000, inFlight),
    // The writers move in waves, one per round trip. In a run of 5 s, one wave more or less would be 5 %.
    measure: (cluster) => measureWrites(cluster, valueBytes, 20_000, inFlight),
  };
}

/** Without region a, the leader in b needs the voter in c for every write. */
async function needDistantVoter(cluster: RegionCluster): Promise<void> {
  await cluster.moveLeader(leader);
  await cluster.kill(1, 2);
}

async function measureWrites(cluster: RegionCluster, valueBytes: number, measureMs: number, inFlight = writers) {
  await cluster.moveLeader(leader);
  const before = await cluster.status(leader);
  const value = valueText(valueBytes);
  let writes = 0;
  const write = (writer: number) => cluster.call(leader, 'write', keyOf(writer), value).then(() => writes++);
  const processorMsBefore = cluster.processorMs;
  const processors = watchProcessors();
  const { perSecond, errors } = await closedLoop(write, { inFlight, warmUpMs: 3000, measureMs });
  const { idlePercent, stolenPercent } = processors();
  const failed = Object.values(errors).reduce((sum, count) => sum + count, 0);
  const after = await cluster.status(leader);
  return {
    'writes/s': perSecond,
    'failed writes': failed,
    // A leader that has stepped down keeps its term until the election succeeds.
    elections: Math.max(after.term - before.term, after.leads ? 0 : 1),
    'processor ms per write': (cluster.processorMs - processorMsBefore) / writes,
    'machine idle, %': idlePercent,
    'machine stolen, %': stolenPercent,
  };
}
