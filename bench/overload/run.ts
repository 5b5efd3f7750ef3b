import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Client } from '../../src/client/index.js';
import { findLeader } from '../../src/client/leadership.js';
import type { NodeStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { readOptions, runCommand, text, UsageError, wholeNumber } from '../../test/command-line/options.js';
import { freePorts } from '../../test/harness/ports.js';
import { startCluster } from '../clusters/raftctl-cluster.js';
import { OrderProcess } from '../order-process.js';
import { Administrator, type AdministratorReport } from './administrator.js';
import type { FloodReport } from './flood.js';
import type { OverloadOrder } from './generator.js';
import { NodeGauges } from './node-gauges.js';
import { type Scenario, scenarios } from './scenarios.js';

const USAGE = `npm run overload -- [--minutes 1] [--port BASE] [--out FILE] [--only TEXT]

Runs thirteen kinds of overload and attacks against three real nodes, and again until the time is over.
Fails if the term changes, a call ends without an answer or a refusal, or an administrator gets no answer.
During an attack, the administrator must be answered within a second.
`;

/** Metrics of node N are at the base port plus this plus N. */
const metricsOffset = 50;
const MIB = 1024 ** 2;

/** An administrator is answered within this time during an attack, in milliseconds. */
const answerMsMax = 1000;

interface Run extends FloodReport {
  readonly name: string;
  readonly isAttack: boolean;
  readonly termBefore: number;
  readonly termAfter: number;
  /** The leader's maximum event loop lag and memory during the scenario. */
  readonly lagMaxMs: number;
  readonly memoryMaxBytes: number;
  /** From the end of the load until one write was acknowledged that came after it. */
  readonly recoveryMs: number;
  readonly administrator: AdministratorReport;
}

async function play(
  scenario: Scenario,
  adapter: Client,
  load: OrderProcess<OverloadOrder>,
  portBase: number,
): Promise<Run> {
  const { leader, status: before } = await findLeader(adapter.context);
  const gauges = await NodeGauges.watch(`127.0.0.1:${portBase + metricsOffset + leader.id}`);
  try {
    const { address } = leader;
    const administrator = new Administrator(address);
    if (scenario.crowd !== undefined) await load.ask({ kind: 'crowd', address, ...scenario.crowd });
    if (scenario.attack !== undefined) await load.ask({ kind: 'attack', address, doing: scenario.attack });
    const report = await load.ask<FloodReport>({ kind: 'flood', address, ...scenario.flood });
    const endedAt = performance.now();
    await adapter.kv.put('after', '1');
    const recoveryMs = performance.now() - endedAt;
    await load.ask({ kind: 'leave' });
    const { status: after } = await findLeader(adapter.context);
    const terms = { termBefore: termOf(before), termAfter: termOf(after) };
    const found = { administrator: await administrator.leave(), ...(await gauges.most()) };
    return { ...report, ...terms, ...found, name: scenario.name, isAttack: scenario.attack !== undefined, recoveryMs };
  } finally {
    gauges.stop();
  }
}

const termOf = ({ hardState }: NodeStatus) => hardState?.term ?? 0;

function isUnhurt({ termBefore, termAfter, isAttack, administrator, outcomes }: Run): boolean {
  const { ok = 0, E_OVERLOADED, ...others } = outcomes;
  const isServed = termBefore === termAfter && ok > 0 && Object.keys(others).length === 0;
  const isAnswered = administrator.unanswered.length === 0 && !(isAttack && administrator.slowestMs > answerMsMax);
  return isServed && isAnswered;
}

function row(run: Run): string {
  const { outcomes, served, refused, elapsedMs, lagMaxMs, memoryMaxBytes, recoveryMs, termBefore, termAfter } = run;
  const { ok = 0, E_OVERLOADED: over = 0, ...others } = outcomes;
  const figures = [
    ok,
    over,
    ((ok * 1000) / elapsedMs).toFixed(0),
    served.p50.toFixed(0),
    served.p99.toFixed(0),
    refused.p99.toFixed(0),
    lagMaxMs.toFixed(0),
    (memoryMaxBytes / MIB).toFixed(0),
    recoveryMs.toFixed(0),
    run.administrator.slowestMs.toFixed(0),
    `${termBefore}-${termAfter}`,
  ];
  const troubles = [...Object.entries(others).map(String), ...new Set(run.administrator.unanswered)];
  const strange = troubles.length === 0 ? '' : `  ${troubles.join('; ')}`;
  const verdict = isUnhurt(run) ? '' : '  FAILED';
  return `${run.name.padEnd(76)}${figures.map((figure) => String(figure).padStart(9)).join('')}${verdict}${strange}\n`;
}

const titles = ['ok', 'refused', 'ok/s', 'p50 ms', 'p99 ms', 'no p99', 'lag ms', 'MiB', 'back ms', 'admin ms', 'term'];

await runCommand(main);

async function main(): Promise<void> {
  const options = { minutes: text, port: text, out: text, only: text };
  const { minutes = '1', port, out, only = '' } = readOptions(USAGE, options);
  const chosen = scenarios.filter(({ name }) => name.includes(only));
  if (chosen.length === 0) throw new UsageError(`no scenario has "${only}" in its name`);
  const durationMs = wholeNumber('minutes', minutes) * 60_000;
  const [portBase = 0] =
    port === undefined ? await freePorts(metricsOffset + 4) : [wholeNumber('port', port, 1024, 65_000)];
  const runs = await playAll(chosen, durationMs, portBase);
  if (out !== undefined) writeFileSync(out, `${JSON.stringify({ node: process.version, runs }, null, 2)}\n`);
  const hurt = runs.filter((run) => !isUnhurt(run));
  process.stdout.write(
    `${runs.length} runs, ${hurt.length} with an election, a call without an answer or a refusal, or an administrator who waited\n`,
  );
  process.exitCode = hurt.length === 0 ? 0 : 1;
}

async function playAll(chosen: readonly Scenario[], durationMs: number, portBase: number): Promise<readonly Run[]> {
  const runs: Run[] = [];
  const until = performance.now() + durationMs;
  process.stdout.write(`${' '.repeat(76)}${titles.map((title) => title.padStart(9)).join('')}\n`);
  const cluster = await startCluster({
    ...{ nodes: 3, portBase },
    flags: (id) => ['--metrics', `127.0.0.1:${portBase + metricsOffset + id}`],
  });
  const load = new OrderProcess<OverloadOrder>(fileURLToPath(new URL('generator.js', import.meta.url)));
  try {
    do {
      for (const scenario of chosen) {
        const run = await play(scenario, cluster.adapter, load, portBase);
        runs.push(run);
        process.stdout.write(row(run));
      }
    } while (performance.now() < until);
  } finally {
    await load.stop();
    await cluster.stop();
  }
  return runs;
}
