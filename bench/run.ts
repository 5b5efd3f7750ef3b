import { runCommand, UsageError } from '../test/command-line/options.js';

/** All benchmarks with their descriptions. Each is in `NAME/run.ts` and has its own options. */
const benchmarks: Readonly<Record<string, string>> = {
  compare: 'throughput, latency and processor time beside etcd, by load; also by size of values and of the cluster',
  failover: 'how long writes stand still when the leader is killed',
  'database-size': 'restart, memory and throughput by the number of keys and entries',
  snapshot: 'a node that takes the whole state while writes go on: rate, memory, what the writers notice',
  soak: 'full load for ten minutes: throughput and memory over time',
  'start-up': 'how long commands take, and a node until it serves',
  idle: 'what a cluster costs that nobody uses',
  membership: 'how long writes stand still while the members change',
  copies: 'how often a node copies what is written, and makes room for it',
  core: 'the consensus core alone, in memory',
  all: 'everything in a row, with the tables of README.md',
};

await runCommand(async () => {
  const [name = ''] = process.argv.splice(2, 1);
  if (!Object.hasOwn(benchmarks, name)) {
    const lines = Object.entries(benchmarks).map(([known, tells]) => `  ${known.padEnd(15)}${tells}`);
    throw new UsageError(`npm run bench -- NAME [--help | OPTIONS]\n\n${lines.join('\n')}`);
  }
  await import(`./${name}/run.js`);
});
