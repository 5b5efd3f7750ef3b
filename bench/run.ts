import { runCommand, UsageError } from '../test/command-line/options.js';

/** All benchmarks with their descriptions. Each is in `NAME/run.ts` and has its own options. */
const benchmarks: Readonly<Record<string, string>> = {
  wide: 'every feature of the store, in turns with etcd or with another build',
  files: "reading etcd's snapshot files, in turns with etcdutl: time and memory",
  'start-up': 'the start-up time of commands and of a node',
  core: 'the consensus core alone, in memory',
};

await runCommand(async () => {
  const [name = ''] = process.argv.splice(2, 1);
  if (!Object.hasOwn(benchmarks, name)) {
    const lines = Object.entries(benchmarks).map(([known, tells]) => `  ${known.padEnd(15)}${tells}`);
    throw new UsageError(`npm run bench -- NAME [--help | OPTIONS]\n\n${lines.join('\n')}`);
  }
  await import(`./${name}/run.js`);
});
