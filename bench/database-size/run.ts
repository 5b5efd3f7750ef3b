import { readOptions, runCommand, text, wholeNumber, wholeNumbers } from '../../test/command-line/options.js';
import { fillKeys } from '../clusters/fill.js';
import { type RaftctlCluster, startCluster } from '../clusters/raftctl-cluster.js';
import { measureLoad } from '../compare/measure-load.js';
import { markdownTable, short } from '../figures/markdown-table.js';
import { median } from '../figures/median.js';
import { MemoryWatch } from '../figures/memory-watch.js';
import { memoryOf } from '../figures/process-usage.js';
import { writeResults } from '../figures/write-results.js';
import { Generators } from '../generator/generators.js';

const USAGE = `npm run bench -- database-size [--keys 10000,100000,1000000] [--rounds 5] [--seconds 3] [--in-flight 256] [--bytes 256]
                                 [--dir DIR] [--port BASE] [--out FILE]

One cluster for each number of keys, with as many entries in its log, filled once. Then in turns: start a node and take the time until it serves
and its memory, start the others, write once all have looked through their data, stop all.
`;

/** Disables snapshots by entry count and by size. */
const keepAll = ['--snapshot-entries', '1000000000', '--snapshot-log-size', '1000GiB'];
const MIB = 1024 ** 2;

interface Figures {
  readonly startMs: number;
  /** The memory of one node: after its start, and the peak under load. */
  readonly startedBytes: number;
  readonly loadedBytes: number;
  readonly loadedOwnBytes: number;
  readonly perSecond: number;
}

await runCommand(main);

async function main(): Promise<void> {
  const values = readOptions(USAGE, {
    ...{ keys: text, rounds: text, seconds: text, 'in-flight': text, bytes: text, dir: text, port: text, out: text },
  });
  const sizes = wholeNumbers('keys', values.keys ?? '10000,100000,1000000', 1);
  const rounds = wholeNumber('rounds', values.rounds ?? '5', 1);
  const portBase = wholeNumber('port', values.port ?? '7900', 1024, 65_000);
  const valueBytes = wholeNumber('bytes', values.bytes ?? '256', 1);
  const load = {
    kind: 'write' as const,
    inFlight: wholeNumber('in-flight', values['in-flight'] ?? '256', 1),
    valueBytes,
    warmUpMs: 2000,
    measureMs: wholeNumber('seconds', values.seconds ?? '3', 1) * 1000,
  };

  const generators = new Generators(1);
  const filled: { readonly keys: number; readonly cluster: RaftctlCluster; readonly figures: Figures[] }[] = [];
  try {
    for (const [at, keys] of sizes.entries()) {
      const ports = { nodes: 3, portBase: portBase + 10 * at };
      const cluster = await startCluster({ ...ports, flags: () => keepAll, dir: values.dir });
      filled.push({ keys, cluster, figures: [] });
      await fillKeys(cluster.adapter, keys, valueBytes, true);
      await cluster.rest();
      process.stderr.write(`filled ${keys} keys\n`);
    }
    for (let round = 1; round <= rounds; round++) {
      for (const { keys, cluster, figures } of filled) {
        figures.push(await takeTurn(cluster, (running) => measureLoad(running, generators, { ...load, keys })));
      }
      process.stderr.write(`round ${round} of ${rounds}\n`);
    }
  } finally {
    await generators.stop();
    for (const { cluster } of filled) await cluster.stop();
  }

  const middle = (figures: readonly Figures[], pick: (one: Figures) => number) => median(figures.map(pick));
  const firstRate = middle(filled[0]?.figures ?? [], ({ perSecond }) => perSecond);
  const rows = filled.map(({ keys, figures }) => [
    keys.toLocaleString('en-US'),
    short(middle(figures, ({ startMs }) => startMs)),
    short(middle(figures, ({ startedBytes }) => startedBytes / MIB)),
    short(middle(figures, ({ loadedOwnBytes }) => loadedOwnBytes / MIB)),
    short(middle(figures, ({ loadedBytes }) => loadedBytes / MIB)),
    short(middle(figures, ({ perSecond }) => perSecond)),
    (middle(figures, ({ perSecond }) => perSecond) / firstRate).toFixed(2),
  ]);
  const memory = ['MiB after start', 'own MiB loaded', 'resident MiB loaded'];
  const titles = ['keys and entries', 'serves after ms', ...memory, 'writes/s', 'of the first'];
  process.stdout.write(markdownTable(titles, rows));
  writeResults(values.out, { rounds, ...load, sizes: filled.map(({ keys, figures }) => ({ keys, figures })) });
}

/** Starts the first node by itself, then the others, and puts the load on them. */
async function takeTurn(
  cluster: RaftctlCluster,
  measure: (cluster: RaftctlCluster) => Promise<{ readonly perSecond: number }>,
): Promise<Figures> {
  const beganMs = performance.now();
  await cluster.start([1]);
  const startMs = performance.now() - beganMs;
  const startedBytes = Math.max(...cluster.nodes().map(({ processId }) => memoryOf(processId).residentBytes));
  await cluster.start([2, 3]);
  await cluster.untilVerified();
  const memory = new MemoryWatch(cluster.nodes());
  try {
    const { perSecond } = await measure(cluster);
    const { residentBytes, ownBytes } = memory.most();
    return { startMs, startedBytes, loadedBytes: residentBytes, loadedOwnBytes: ownBytes, perSecond };
  } finally {
    memory.stop();
    await cluster.rest();
  }
}
