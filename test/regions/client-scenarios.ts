import { setTimeout as pause } from 'node:timers/promises';
import { median } from '../../bench/figures/median.js';
import { keyOf, valueText } from '../../bench/generator/calls.js';
import { MaintenanceService } from '../../src/gen/etcdserverpb/etcd.js';
import { network, type RegionCluster, type Scenario } from './cluster.js';

const largeValue = valueText(680_000);
const writeIntervalMs = 50;

export const clientScenarios: Record<string, Scenario> = {
  reads: {
    summary: 'a large read from 240 ms away, and local reads',
    // A local read must go to a near member. An answer of the leader would take 240 ms.
    limits: { 'local read, ms': { max: 200 } },
    async prepare(cluster) {
      await cluster.moveLeader(1);
      await cluster.call(1, 'write', 'large', largeValue);
      await cluster.moveLeader(5);
    },
    async measure(cluster) {
      const client = cluster.system === 'etcd' ? undefined : cluster.client();
      const large = await medianMs(() => client?.kv.get('large') ?? cluster.call(5, 'read', 'large'));
      const local = await medianMs(
        () => client?.kv.get('leader', { consistency: 'local' }) ?? cluster.call(3, 'read-local', 'leader'),
      );
      return { 'read of 680,000 bytes, ms': large, 'local read, ms': local };
    },
  },
  backup: {
    summary: 'a snapshot of 100 MB, saved from 240 ms away',
    limits: { MB: { min: 99 } },
    async prepare(cluster) {
      await cluster.moveLeader(1);
      for (let key = 0; key < 147; key++) await cluster.call(1, 'write', keyOf(key), largeValue);
      await cluster.moveLeader(5);
    },
    async measure(cluster) {
      const beganMs = performance.now();
      const bytes = await download(cluster);
      return { MB: bytes / 1e6, 'MB/s': bytes / 1000 / (performance.now() - beganMs) };
    },
  },
  'lost-region': lostRegion('both', 'the region of the leader is cut off'),
  'deaf-region': lostRegion('in', 'it can send, but not receive'),
  'mute-region': lostRegion('out', 'it can receive, but not send'),
  'busy-region': lostRegion('both', 'it is cut off under the load of 64 writers of 64000 bytes', 64),
  'busy-deaf': lostRegion('in', 'it cannot receive, under that load', 64),
  'busy-mute': lostRegion('out', 'it cannot send, under that load', 64),
};

/** The median of five calls in a row. The first one opens the connection. */
async function medianMs(call: () => Promise<unknown>): Promise<number> {
  const times: number[] = [];
  while (times.length < 5) {
    const beganMs = performance.now();
    await call();
    times.push(performance.now() - beganMs);
  }
  return median(times);
}

/** Returns the size of the snapshot. The download opens a new connection. raftctl first finds the leader. */
async function download(cluster: RegionCluster): Promise<number> {
  let bytes = 0;
  if (cluster.system === 'etcd') {
    for await (const { blob } of cluster.channel(5).stream(MaintenanceService.snapshot, {})) bytes += blob.length;
  } else {
    for await (const chunk of cluster.client([5]).saveSnapshot()) bytes += chunk.length;
  }
  return bytes;
}

function lostRegion(direction: string, summary: string, loadWriters = 0): Scenario {
  return {
    summary,
    prepare: async () => {},
    async measure(cluster) {
      await cluster.moveLeader(1);
      const writers = Object.entries(writersOf(cluster));
      await Promise.all(writers.map(([, write]) => write()));
      const stopLoad = startLoad(cluster, loadWriters);
      // The nodes need time to connect again after the previous run.
      await pause(3000);
      const { memberId: oldLeader } = await cluster.status(1);
      const requireNewLeader = async () => {
        if (['0', oldLeader].includes((await cluster.status(3)).leaderId)) throw new Error('there is no new leader');
      };
      network('cut', 'a', direction);
      const cutMs = performance.now();
      const loadEnded = stopLoad();
      const timed = (work: Promise<unknown>) => work.then(() => performance.now() - cutMs);
      const elected = timed(firstSuccess(requireNewLeader));
      const delays = await Promise.all(
        writers.map(async ([name, write]) => [`then ${name}, ms`, (await timed(write())) - (await elected)]),
      );
      network('heal');
      await loadEnded;
      return { 'new leader known in b, ms': await elected, ...Object.fromEntries(delays) };
    },
  };
}

/** Writes large values at node 1. The returned function stops that, and waits for the calls in flight. */
function startLoad(cluster: RegionCluster, writers: number): () => Promise<unknown> {
  const value = valueText(64_000);
  let isRunning = true;
  const loops = Array.from({ length: writers }, async (_, writer) => {
    while (isRunning) await cluster.call(1, 'write', keyOf(writer), value).catch(() => pause(writeIntervalMs));
  });
  return () => {
    isRunning = false;
    return Promise.all(loops);
  };
}

/** Each raftctl writer makes one call. etcd gets 20 new calls a second at a node in b, and the first answer counts. */
function writersOf(cluster: RegionCluster): Record<string, () => Promise<unknown>> {
  if (cluster.system === 'etcd') return { 'a write': () => firstSuccess(() => cluster.call(3, 'write', 'key', '1')) };
  const [plain, streaming] = [cluster.client(), cluster.client()];
  return {
    'a write': () => plain.kv.put('key', '1'),
    'a write of a new client': () => cluster.client().kv.put('key', '1'),
    async 'a streamed write'() {
      for await (const outcome of streaming.proposeStream([Buffer.of(1)], { raw: true })) {
        if (!outcome.ok) throw outcome.error;
      }
    },
  };
}

/** Starts attempts at a fixed interval, without waiting for earlier ones. */
async function firstSuccess(attempt: () => Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  await new Promise((resolve, reject) => {
    const untilMs = performance.now() + 60_000;
    const onFailure = (thrown: unknown) => performance.now() > untilMs && reject(thrown);
    timer = setInterval(() => attempt().then(resolve, onFailure), writeIntervalMs);
  }).finally(() => clearInterval(timer));
}
