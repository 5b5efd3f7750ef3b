import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { flag, readOptions, runCommand, text, UsageError, wholeNumber } from '../../test/command-line/options.js';
import { etcdVersion } from '../clusters/etcd-cluster.js';

const USAGE = `npm run bench:all -- --out DIR [--etcd PATH] [--coaty DIR] [--dir DIR] [--port BASE] [--only TEXT,…] [--quick]

Runs all benchmarks, in about an hour, and writes DIR/figures.md with the tables and one JSON file for each. The machine must have nothing
else to do. --only takes those whose title has one of the texts in it; --quick measures as little as possible, to see that all of it works.
`;

/** One benchmark, with its normal and its shortest arguments. */
interface Step {
  readonly title: string;
  readonly command: readonly string[];
  readonly quick: readonly string[];
  /** The options that are passed on to it. */
  readonly takes: readonly ('etcd' | 'coaty' | 'dir' | 'port')[];
}

const cluster = ['dir', 'port'] as const;
const comparison = {
  quick: ['--rounds', '1', '--seconds', '1', '--first-load', '1'],
  takes: ['etcd', ...cluster],
} as const;
const steps: readonly Step[] = [
  { title: 'Writes by the calls under way', command: ['compare', '--rounds', '10', '--seconds', '2'], ...comparison },
  {
    title: 'Reads, and streamed writes',
    command: ['compare', '--mode', 'read,read-lease,read-local,stream', '--in-flight', '16,256'],
    ...comparison,
  },
  {
    title: 'Writes by the size of values',
    command: ['compare', '--bytes', '16,1024,8192,65536', '--in-flight', '64', '--seconds', '2'],
    ...comparison,
  },
  ...[5, 7].map((nodes) => ({
    title: `Writes with ${nodes} nodes`,
    command: ['compare', '--nodes', String(nodes), '--in-flight', '64', '--seconds', '2'],
    ...comparison,
  })),
  { title: 'Failover', command: ['failover'], quick: ['--kills', '1'], takes: ['port'] },
  {
    title: 'Restart, memory and throughput by the size of the database',
    command: ['database-size'],
    quick: ['--rounds', '1', '--seconds', '1', '--keys', '1000,2000'],
    takes: cluster,
  },
  { title: 'Installing a snapshot', command: ['snapshot'], quick: ['--sizes', '4', '--rounds', '1'], takes: cluster },
  {
    title: 'Ten minutes at full load',
    command: ['soak', '--keys', '1000000'],
    quick: ['--seconds', '2', '--slices', '2', '--keys', '1000'],
    takes: ['port'],
  },
  { title: 'Starting', command: ['start-up'], quick: ['--rounds', '1'], takes: ['port'] },
  { title: 'Idle nodes', command: ['idle'], quick: ['--seconds', '1'], takes: ['port'] },
  {
    title: 'A change of the members',
    command: ['membership'],
    quick: ['--rounds', '1'],
    takes: ['port'],
  },
  { title: 'Copies of a write', command: ['copies'], quick: ['--writes', '1'], takes: ['port'] },
  {
    title: 'Entries in memory',
    command: ['core', '--only', '256 bytes', '--rounds', '9'],
    quick: ['--rounds', '1', '--milliseconds', '1', '--warm-up', '0'],
    takes: ['coaty'],
  },
  {
    title: 'The core',
    command: ['core'],
    quick: ['--rounds', '1', '--milliseconds', '1', '--warm-up', '0', '--only', '256 bytes'],
    takes: [],
  },
];

const program = fileURLToPath(new URL('../run.js', import.meta.url));

await runCommand(() => {
  const values = readOptions(USAGE, {
    ...{ out: text, etcd: text, coaty: text, dir: text, port: text, only: text, quick: flag },
  });
  const { out, only } = values;
  if (out === undefined) throw new UsageError(`--out is missing\n${USAGE}`);
  wholeNumber('port', values.port ?? '7900', 1024, 65_000);
  const version = etcdVersion(values.etcd ?? 'etcd');
  const chosen = steps.filter(
    ({ title }) => only === undefined || only.split(',').some((part) => title.includes(part)),
  );
  if (chosen.length === 0) throw new UsageError(`--only: must be one of ${steps.map(({ title }) => title).join('; ')}`);
  mkdirSync(out, { recursive: true });

  const circumstances = `${new Date().toISOString().slice(0, 10)}, Node ${process.version}, ${version}`;
  const sections = new Map<string, string>();
  const failed: string[] = [];
  for (const { title, command, quick, takes } of chosen) {
    process.stderr.write(`${title}\n`);
    const file = join(out, `${title.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-')}.json`);
    const passed = takes.flatMap((name) => (values[name] === undefined ? [] : [`--${name}`, values[name]]));
    const args = [...command, ...(values.quick ? quick : []), ...passed, '--out', file];
    const { status, stdout } = spawnSync(process.execPath, [program, ...args], {
      stdio: ['ignore', 'pipe', 'inherit'],
      encoding: 'utf8',
    });
    const head = `### ${title}\n\n\`npm run bench -- ${command.join(' ')}\`, ${circumstances}\n\n`;
    if (status === 0) sections.set(title, `${head}${stdout}`);
    else failed.push(title);
    // Write after each benchmark, so that an interruption loses no results.
    writeFileSync(join(out, 'figures.md'), inOrder(sections));
  }
  process.stdout.write(inOrder(sections));
  if (failed.length > 0) {
    process.stderr.write(`failed: ${failed.join(', ')}\n`);
    process.exitCode = 1;
  }
});

/** All sections, in the order of the benchmarks. */
function inOrder(sections: ReadonlyMap<string, string>): string {
  return steps.flatMap(({ title }) => sections.get(title) ?? []).join('\n');
}
