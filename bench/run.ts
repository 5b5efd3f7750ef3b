import { runCommand, UsageError } from '../test/command-line/options.js';

/** All benchmarks with their descriptions. Each is in `NAME/run.ts` and has its own options. */
const benchmarks: Readonly<Record<string, string>> = {
  compare:
    'throughput, latency and processor time compared with etcd, by load; also by size of values and of the cluster',
  failover: 'how long writes stall when the leader is killed',
  'database-size': 'restart, memory and throughput by the number of keys and entries',
  snapshot: 'installing a snapshot under write load: rate, memory, write latency',
  soak: 'full load for ten minutes: throughput and memory over time',
  'start-up': 'the start-up time of commands and of a node',
  idle: 'the CPU and memory use of an idle cluster',
  membership: 'how long writes stall while the members change',
  watches: 'memory and processor time with 100,000 keys and 10,000 watches',
  copies: 'copies and allocations per written value',
  core: 'the consensus core alone, in memory',
  all: 'all of these except watches, with their tables in one file',
};

await runCommand(async () => {
  const [name = ''] = process.argv.splice(2, 1);
  if (!Object.hasOwn(benchmarks, name)) {
    const lines = Object.entries(benchmarks).map(([known, tells]) => `  ${known.padEnd(15)}${tells}`);
    throw new UsageError(`npm run bench -- NAME [--help | OPTIONS]\n\n${lines.join('\n')}`);
  }
  await import(`./${name}/run.js`);
});
