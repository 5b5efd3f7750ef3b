import { closedLoop } from '../../src/operations/load/index.js';
import { readOptions, runCommand, text, wholeNumber } from '../../test/command-line/options.js';
import { fillKeys } from '../clusters/fill.js';
import { startCluster } from '../clusters/raftctl-cluster.js';
import { markdownTable, short } from '../figures/markdown-table.js';
import { MemoryWatch } from '../figures/memory-watch.js';
import { writeResults } from '../figures/write-results.js';
import { keyOf, put, valueText } from '../generator/calls.js';
import { UnaryChannel } from '../generator/unary-channel.js';

const USAGE = `npm run bench -- soak [--seconds 600] [--slices 10] [--in-flight 256] [--bytes 256] [--keys 100000] [--port BASE] [--out FILE]

Writes each key once, and then as fast as writes are answered for a long time, in slices: the rate must not fall, and memory must
not grow, from the first slice to the last.
`;

const MIB = 1024 ** 2;
/** A node takes 128 calls at once on one connection. */
const callsPerConnection = 100;

await runCommand(async () => {
  const options = { seconds: text, slices: text, 'in-flight': text, bytes: text, keys: text, port: text, out: text };
  const values = readOptions(USAGE, options);
  const slices = wholeNumber('slices', values.slices ?? '10', 1);
  const load = {
    inFlight: wholeNumber('in-flight', values['in-flight'] ?? '256', 1),
    valueBytes: wholeNumber('bytes', values.bytes ?? '256', 1),
    keys: wholeNumber('keys', values.keys ?? '100000', 1),
    warmUpMs: 0,
    measureMs: (wholeNumber('seconds', values.seconds ?? '600', 1) * 1000) / slices,
  };
  const cluster = await startCluster({ nodes: 3, portBase: wholeNumber('port', values.port ?? '7900', 1024, 65_000) });
  let written = 0;
  const nextKey = () => keyOf(written++ % load.keys);
  const figures: object[] = [];
  const rows: string[][] = [];
  try {
    await fillKeys(cluster.adapter, load.keys, load.valueBytes);
    for (let slice = 1; slice <= slices; slice++) {
      const leader = await cluster.leader();
      const memory = new MemoryWatch(cluster.nodes());
      const { latencies, ...done } = await write(leader, load, nextKey).finally(() => memory.stop());
      const { residentBytes, ownBytes } = memory.most();
      const latenciesMs = latencies.summary();
      figures.push({ ...done, latenciesMs, residentBytes, ownBytes });
      const untilMs = slice * load.measureMs;
      const { p50, p99, max } = latenciesMs;
      const errors = Object.values(done.errors).reduce((sum, count) => sum + count, 0);
      const shown = [untilMs / 1000, done.perSecond, p50, p99, max, ownBytes / MIB, residentBytes / MIB].map(short);
      rows.push([...shown, String(errors)]);
      process.stderr.write(`slice ${slice} of ${slices}\n`);
    }
  } finally {
    await cluster.stop();
  }
  const titles = ['until s', 'writes/s', 'p50 ms', 'p99 ms', 'max ms', 'own MiB', 'resident MiB', 'errors'];
  process.stdout.write(markdownTable(titles, rows));
  writeResults(values.out, { ...load, figures });
});

/** Puts keys in a closed loop, with single calls. */
async function write(
  address: string,
  load: Parameters<typeof closedLoop>[1] & { valueBytes: number },
  nextKey: () => string,
) {
  const channels = Array.from(
    { length: Math.ceil(load.inFlight / callsPerConnection) },
    () => new UnaryChannel(address),
  );
  const value = valueText(load.valueBytes);
  try {
    return await closedLoop(
      async (caller) => channels[caller % channels.length]?.call(put.path, put.message(nextKey(), value)),
      load,
    );
  } finally {
    for (const channel of channels) channel.close();
  }
}
