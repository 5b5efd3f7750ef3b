import { keyOf, valueText } from '../../bench/generator/calls.js';
import { closedLoop } from '../../src/load/index.js';
import { network, type RegionCluster, type Scenario } from './cluster.js';

const writers = 64;

export const writeScenarios: Record<string, Scenario> = {
  replication: {
    summary: '64 writers beside the leader; the quorum is 240 ms away',
    prepare: needDistantVoter,
    measure: (cluster) => measureWrites(cluster, 3, [100, 16_000, 64_000], 5000),
  },
  'slow-line': {
    summary: 'the same on a line of 10 Mbit/s',
    async prepare(cluster) {
      await needDistantVoter(cluster);
      network('limit', 'b', 'c', '10mbit');
    },
    measure: (cluster) => measureWrites(cluster, 3, [64_000], 15_000),
  },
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

/** Without region a, the leader in b needs the voter in c for every write. */
async function needDistantVoter(cluster: RegionCluster): Promise<void> {
  await cluster.moveLeader(3);
  await cluster.kill(1, 2);
}

async function measureWrites(cluster: RegionCluster, leader: number, sizes: readonly number[], measureMs: number) {
  await cluster.moveLeader(leader);
  const before = await cluster.status(leader);
  const rates: Record<string, number> = {};
  let failed = 0;
  for (const bytes of sizes) {
    const value = valueText(bytes);
    const write = (writer: number) => cluster.call(leader, 'write', keyOf(writer), value);
    const report = await closedLoop(write, { inFlight: writers, warmUpMs: 3000, measureMs });
    rates[`writes/s of ${bytes.toLocaleString('en-US')} bytes`] = report.perSecond;
    for (const count of Object.values(report.errors)) failed += count;
  }
  return { ...rates, 'failed writes': failed, elections: (await cluster.status(leader)).term - before.term };
}
