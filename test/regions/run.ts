import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { System } from '../../bench/clusters/measured-cluster.js';
import { markdownTable, short } from '../../bench/figures/markdown-table.js';
import { median } from '../../bench/figures/median.js';
import { oneOf, readOptions, runCommand, text, UsageError, wholeNumber } from '../command-line/options.js';
import { clientScenarios } from './client-scenarios.js';
import { network, networkScript, RegionCluster, type Scenario } from './cluster.js';
import { writeScenarios } from './write-scenarios.js';

const scenarios = Object.entries({ ...writeScenarios, ...clientScenarios });
const bothSystems = ['raftctl', 'etcd'] as const;

const USAGE = `npm run regions -- [SCENARIO] [--runs 5] [--only raftctl|etcd]

Measures raftctl and the etcd on the path in three simulated regions, and prints
medians and ranges. Needs root, iproute2, nftables and vde-wirefilter.

${scenarios.map(([name, { summary }]) => `  ${name.padEnd(16)}${summary}`).join('\n')}
`;

await runCommand(async () => {
  const args = process.argv.slice(2);
  const wanted = args[0]?.startsWith('-') ? undefined : args.shift();
  const values = readOptions(USAGE, { runs: text, only: text }, args);
  const runs = wholeNumber('runs', values.runs ?? '5', 1);
  const systems = values.only === undefined ? bothSystems : [oneOf('only', values.only, bothSystems)];
  const chosen = scenarios.filter(([name]) => name === (wanted ?? name));
  if (chosen.length === 0) throw new UsageError(`there is no scenario "${wanted}"\n${USAGE}`);
  if (systems.includes('etcd') && spawnSync('etcd', ['--version']).status !== 0) {
    throw new UsageError('there is no etcd on the path: install it, or add --only raftctl');
  }
  if (!existsSync('/run/netns/router-b')) {
    process.exitCode = restartInNetwork();
    return;
  }
  for (const [name, scenario] of chosen) {
    const columns: Map<string, number[]>[] = [];
    for (const system of systems) columns.push(await measure(scenario, system, runs));
    const titles = new Set(columns.flatMap((column) => [...column.keys()]));
    const rows = [...titles].map((title) => [title, ...columns.map((column) => summarize(column.get(title)))]);
    process.stdout.write(`${markdownTable([name, ...systems], rows)}\n`);
  }
});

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

/** The figures of all runs on one new cluster, by title. After a failure, its folder is kept. */
async function measure(scenario: Scenario, system: System, runs: number): Promise<Map<string, number[]>> {
  const cluster = new RegionCluster(system, mkdtempSync(join(tmpdir(), `${system}-`)));
  const figures = new Map<string, number[]>();
  try {
    await cluster.start();
    await scenario.prepare(cluster);
    for (let run = 1; run <= runs; run++) {
      const measured = Object.entries(await scenario.measure(cluster));
      for (const [title, figure] of measured) figures.set(title, [...(figures.get(title) ?? []), figure]);
      process.stderr.write(`${system}, run ${run}: ${measured.map(([, figure]) => rounded(figure)).join('  ')}\n`);
    }
  } catch (cause) {
    throw new Error(`${system} has failed; its logs are in ${cluster.dir}`, { cause });
  } finally {
    await cluster.stop();
    network('heal');
  }
  rmSync(cluster.dir, { recursive: true });
  return figures;
}

function summarize(figures: readonly number[] | undefined): string {
  if (figures === undefined) return '-';
  const [least, most] = [rounded(Math.min(...figures)), rounded(Math.max(...figures))];
  return least === most ? least : `${rounded(median(figures))} (${least}-${most})`;
}

function rounded(figure: number): string {
  return short(figure).replace(/\.0+$/, '');
}
