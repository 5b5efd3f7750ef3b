import { promisify } from 'node:util';
import { credentials } from '@grpc/grpc-js';
import { poll } from '../../src/base/poll.js';
import {
  KVClient,
  TxnRequest,
  WatchClient,
  WatchRequest,
  type WatchResponse,
} from '../../src/gen/etcdserverpb/etcd.js';
import { readOptions, runCommand, text, wholeNumber } from '../../test/command-line/options.js';
import { startCluster } from '../clusters/raftctl-cluster.js';
import { markdownTable, short } from '../figures/markdown-table.js';
import { memoryOf, processorMs } from '../figures/process-usage.js';
import { writeResults } from '../figures/write-results.js';

const USAGE = `npm run bench -- watches [--keys 100000] [--watches 10000] [--streams 100]
                         [--port BASE] [--out FILE]

Memory and processor time of the leader of three nodes, which has all watches.
Each step writes all keys, with values of 256 bytes, 50 in a transaction. Each
watch has its own prefix. A step ends when all its events have arrived.
`;

const value = Buffer.alloc(256, 'x');
const keysPerTxn = 50;
const writers = 8;
const MIB = 1024 ** 2;

type Size = Record<'keys' | 'watches' | 'streams', number>;

async function writeAll(client: KVClient, { keys, watches }: Size): Promise<void> {
  const txn = promisify<TxnRequest, unknown>(client.txn.bind(client));
  let next = 0;
  const nextPut = () => ({
    request: { $case: 'requestPut' as const, value: { key: Buffer.from(`used/${next % watches}/${next++}`), value } },
  });
  const write = async () => {
    while (next < keys)
      await txn(TxnRequest.create({ success: Array.from({ length: Math.min(keysPerTxn, keys - next) }, nextPut) }));
  };
  await Promise.all(Array.from({ length: writers }, write));
}

/** Resolves when all watches are created. */
async function watchAll(client: WatchClient, folder: string, size: Size) {
  const seen = { created: 0, events: 0 };
  let failure: Error | undefined;
  const streams = Array.from({ length: size.streams }, () =>
    client
      .watch()
      .on('data', ({ created, events, canceled, cancelReason }: WatchResponse) => {
        if (canceled) failure = new Error(`a watch has ended: ${cancelReason}`);
        seen.created += Number(created);
        seen.events += events.length;
      })
      .on('error', (error) => {
        failure = error;
      }),
  );
  for (let at = 0; at < size.watches; at++) {
    const range = { key: Buffer.from(`${folder}/${at}/`), rangeEnd: Buffer.from(`${folder}/${at}0`) };
    streams[at % size.streams]?.write(WatchRequest.create({ requestUnion: { $case: 'createRequest', value: range } }));
  }
  const until = async (what: keyof typeof seen, count: number) => {
    await poll(() => seen[what] >= count || failure !== undefined, { intervalMs: 10 });
    if (failure !== undefined) throw failure;
  };
  const close = () => {
    for (const stream of streams) stream.cancel();
  };
  await until('created', size.watches);
  return { until, close };
}

async function measure(step: string, processId: number, keys: number, work: () => Promise<unknown>) {
  const [startedMs, beforeMs] = [performance.now(), processorMs(processId)];
  const samples = [memoryOf(processId).ownBytes];
  const sampler = setInterval(() => samples.push(memoryOf(processId).ownBytes), 50);
  await work().finally(() => clearInterval(sampler));
  return {
    step,
    keysPerSecond: (keys * 1000) / (performance.now() - startedMs),
    processorMicroseconds: ((processorMs(processId) - beforeMs) * 1000) / keys,
    ownMiB: Math.max(...samples) / MIB,
  };
}

await runCommand(async () => {
  const values = readOptions(USAGE, { keys: text, watches: text, streams: text, port: text, out: text });
  const size = {
    keys: wholeNumber('keys', values.keys ?? '100000', 1),
    watches: wholeNumber('watches', values.watches ?? '10000', 1),
    streams: wholeNumber('streams', values.streams ?? '100', 1),
  };
  const cluster = await startCluster({ nodes: 3, portBase: wholeNumber('port', values.port ?? '7900', 1024, 65_000) });
  try {
    const leader = await cluster.leader();
    const processId = cluster.nodes().find(({ address }) => address === leader)?.processId ?? 0;
    const kv = new KVClient(leader, credentials.createInsecure());
    const watcher = new WatchClient(leader, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 });
    const step = (name: string, after?: () => Promise<void>) =>
      measure(name, processId, size.keys, () => writeAll(kv, size).then(after));
    const figures = [await step('new keys'), await step('no watches')];
    const idle = await watchAll(watcher, 'idle', size);
    figures.push(await step('watches of other keys'));
    idle.close();
    const busy = await watchAll(watcher, 'used', size);
    figures.push(await step('each key is watched', () => busy.until('events', size.keys)));
    busy.close();
    const rows = figures.map((one) => [
      one.step,
      ...[one.keysPerSecond, one.processorMicroseconds, one.ownMiB].map((figure) => short(figure)),
    ]);
    process.stdout.write(markdownTable(['step', 'keys/s', 'µs per key', 'peak RssAnon, MiB'], rows));
    writeResults(values.out, { ...size, figures });
  } finally {
    await cluster.stop();
  }
});
