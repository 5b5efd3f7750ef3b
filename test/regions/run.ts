import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { markdownTable, short } from '../../bench/figures/markdown-table.js';
import { median } from '../../bench/figures/median.js';
import type { System } from '../../bench/generator/calls.js';
import { flag, oneOf, readOptions, runCommand, text, UsageError, wholeNumber } from '../command-line/options.js';
import { clientScenarios } from './client-scenarios.js';
import { network, networkScript, RegionCluster, type Scenario } from './cluster.js';
import { writeScenarios } from './write-scenarios.js';

const scenarios = Object.entries({ ...writeScenarios, ...clientScenarios });
const bothSystems = ['raftctl', 'etcd'] as const;

/** The scenarios in which a figure of raftctl was outside its limits. */
const failed = new Set<Scenario>();

const USAGE = `npm run regions -- [SCENARIO] [--runs 5] [--only raftctl|etcd]
                   [--congestion NAME] [--no-warm-up]

Measures raftctl and the etcd on the path in three simulated regions, in turns,
and prints medians and ranges. Needs root, iproute2, nftables and
vde-wirefilter. TCP uses the congestion control of this machine, unless you
name another one, such as cubic.

Fails if raftctl fails a call, has an election under load, or sends a local
read to a distant node. With --no-warm-up the verdict comes sooner, but the
rates are lower.

${scenarios.map(([name, { summary }]) => `  ${name.padEnd(16)}${summary}`).join('\n')}
`;

await runCommand(async () => {
  const args = process.argv.slice(2);
  const wanted = args[0]?.startsWith('-') ? undefined : args.shift();
  const values = readOptions(USAGE, { runs: text, only: text, congestion: text, 'no-warm-up': flag }, args);
  const runs = wholeNumber('runs', values.runs ?? '5', 1);
  const systems = values.only === undefined ? bothSystems : [oneOf('only', values.only, bothSystems)];
  const congestion = values.congestion === undefined ? undefined : availableCongestionControl(values.congestion);
  const chosen = scenarios.filter(([name, { runsOnlyIfNamed }]) =>
    wanted === undefined ? !runsOnlyIfNamed : name === wanted,
  );
  if (chosen.length === 0) throw new UsageError(`there is no scenario "${wanted}"\n${USAGE}`);
  if (systems.includes('etcd') && spawnSync('etcd', ['--version']).status !== 0) {
    throw new UsageError('there is no etcd on the path: install it, or add --only raftctl');
  }
  if (!existsSync('/run/netns/router-b')) {
    process.exitCode = restartInNetwork();
    return;
  }
  if (congestion !== undefined) network('congestion', congestion);
  for (const [name, scenario] of chosen) {
    const columns = await measure(scenario, systems, runs, values['no-warm-up'] !== true);
    const titles = new Set(columns.flatMap((column) => [...column.keys()]));
    const rows = [...titles].map((title) => [title, ...columns.map((column) => summarize(column.get(title)))]);
    process.stdout.write(`${markdownTable([name, ...systems], rows)}\n`);
  }
  process.stdout.write(`${chosen.length - failed.size} passed, ${failed.size} failed\n`);
  if (failed.size > 0) process.exitCode = 1;
});

/** @throws UsageError if the kernel does not offer it */
function availableCongestionControl(name: string): string {
  const available = readFileSync('/proc/sys/net/ipv4/tcp_available_congestion_control', 'utf8');
  return oneOf('congestion', name, available.trim().split(' '));
}

/** Runs this script again, in region b. Returns its exit code. */
function restartInNetwork(): number {
  const env = { ...process.env, TMPDIR: mkdtempSync(join(tmpdir(), 'raftctl-regions-')) };
  // Ctrl-C also reaches the child. This process stays to remove the data.
  process.on('SIGINT', () => {});
  const args = ['run', networkScript, 'in', 'b', ...process.argv];
  const { status, error } = spawnSync(networkScript, args, { stdio: 'inherit', env });
  if (status !== 1) rmSync(env.TMPDIR, { recursive: true, maxRetries: 3 });
  if (error) throw error;
  return status ?? 1;
}

/** The figures of all runs of one system, by title. */
type Column = Map<string, number[]>;

/**
 * Measures a new cluster of each system. They take turns in a changing order, because the speed of a shared machine
 * changes within minutes. After a failure, their folders are kept.
 */
async function measure(
  scenario: Scenario,
  systems: readonly System[],
  runs: number,
  warmsUp: boolean,
): Promise<Column[]> {
  const sides = systems.map((system) => ({
    cluster: new RegionCluster(system, mkdtempSync(join(tmpdir(), `${system}-`))),
    column: new Map<string, number[]>(),
  }));
  try {
    for (const { cluster } of sides) {
      await cluster.start().catch(failureOf(cluster));
      await scenario.prepare(cluster).catch(failureOf(cluster));
      if (warmsUp) await scenario.warmUp?.(cluster).catch(failureOf(cluster));
    }
    for (let run = 1; run <= runs; run++) {
      for (const { cluster, column } of run % 2 === 1 ? sides : sides.toReversed()) {
        const figures = await scenario.measure(cluster).catch(failureOf(cluster));
        for (const [title, figure] of Object.entries(figures))
          column.set(title, [...(column.get(title) ?? []), figure]);
        process.stderr.write(`${cluster.system}, run ${run}: ${Object.values(figures).map(rounded).join('  ')}\n`);
        if (cluster.system === 'raftctl') checkLimits(scenario, figures, cluster.dir);
      }
    }
  } finally {
    for (const { cluster } of sides) await cluster.stop();
    network('heal');
  }
  if (!failed.has(scenario)) for (const { cluster } of sides) rmSync(cluster.dir, { recursive: true });
  return sides.map(({ column }) => column);
}

function checkLimits(scenario: Scenario, figures: Readonly<Record<string, number>>, dir: string): void {
  for (const [title, { min = 0, max = Infinity }] of Object.entries(scenario.limits ?? {})) {
    const figure = figures[title] ?? Number.NaN;
    if (figure >= min && figure <= max) continue;
    process.stdout.write(`FAILED: "${title}" is ${figure}, not from ${min} to ${max}; the logs are in ${dir}\n`);
    failed.add(scenario);
  }
}

function failureOf({ system, dir }: RegionCluster): (cause: unknown) => never {
  return (cause) => {
    throw new Error(`${system} has failed; its logs are in ${dir}`, { cause });
  };
}

function summarize(figures: readonly number[] | undefined): string {
  if (figures === undefined) return '-';
  const [least, most] = [rounded(Math.min(...figures)), rounded(Math.max(...figures))];
  return least === most ? least : `${rounded(median(figures))} (${least}-${most})`;
}

function rounded(figure: number): string {
  return short(figure).replace(/\.0+$/, '');
}
