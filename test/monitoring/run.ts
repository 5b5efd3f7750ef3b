/** `npm run alerts -- [FAULT…]`: checks the alert rules and the dashboard on real nodes. See docs/monitoring.md. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../src/base/errors.js';
import { freePorts } from '../harness/ports.js';
import { type Fault, faults } from './faults.js';
import { dashboardQueries, Prometheus } from './prometheus.js';
import { ids, Site } from './site.js';

const waitMsMax = 90_000;
/** Longer than any rule waits. */
const healthyMs = 35_000;

const print = (text: string) => process.stdout.write(`${text}\n`);

const chosen = process.argv.slice(2);
const isInstalled = spawnSync('sh', ['-c', 'command -v prometheus && command -v strace']).status === 0;
if (!isInstalled || chosen.some((name) => !Object.hasOwn(faults, name))) {
  const usage = 'usage: npm run alerts -- [FAULT…]\nIt needs prometheus and strace on the path. The faults:';
  print([usage, ...Object.keys(faults)].join('\n  '));
  process.exit(2);
}

const [port, ...ports] = await freePorts(10);
const site = new Site(ports);
/** The alerts that have fired since the current step began. */
const seen = new Set<string>();

/** Polls until nothing is left to wait for. */
async function until(what: string, left: () => Promise<readonly string[]>): Promise<void> {
  const deadlineMs = performance.now() + waitMsMax;
  for (let rest = await left(); rest.length > 0; rest = await left()) {
    assert(performance.now() < deadlineMs, `${what}: ${rest.join(', ')}`);
    await pause(250);
  }
}

function refuseOthers(allowed: readonly string[]): void {
  const others = [...seen].filter((name) => !allowed.includes(name));
  assert(others.length === 0, `false alarms: ${others.join(', ')}`);
}

async function checkHealthy(prometheus: Prometheus): Promise<void> {
  await pause(healthyMs);
  refuseOthers([]);
  for (const query of dashboardQueries) {
    const samples = await prometheus.query(query);
    assert(
      samples.some(({ value }) => Number.isFinite(Number(value[1]))),
      `no data: ${query}`,
    );
  }
  print(`healthy: no alert, and all ${dashboardQueries.length} queries of the dashboard have data`);
}

async function checkFault(prometheus: Prometheus, name: string, { fires, mayFire = [], during }: Fault): Promise<void> {
  const untilQuiet = () => until('alerts without a fault', () => prometheus.alerts('firing|pending'));
  await site.type('leader transfer 1');
  await untilQuiet();
  refuseOthers([]);
  const startedMs = performance.now();
  const fired = async () => {
    await until('alerts that did not fire', async () => fires.filter((alert) => !seen.has(alert)));
    print(`${name}: ${[...seen].join(', ')} after ${Math.round((performance.now() - startedMs) / 1000)} s`);
  };
  await during(site, fired, prometheus);
  if (name !== Object.keys(faults).at(-1)) await untilQuiet();
  await collect(prometheus);
  refuseOthers([...fires, ...mayFire]);
  seen.clear();
}

let collected = Promise.resolve();

/** Adds the firing alerts to `seen`. Queries run in order, so that a late answer cannot reach the next step. */
function collect(prometheus: Prometheus): Promise<void> {
  collected = collected.then(async () => {
    for (const name of await prometheus.alerts('firing')) seen.add(name);
  });
  return collected;
}

let current = '';
try {
  await site.open();
  const prometheus = new Prometheus(
    `127.0.0.1:${port}`,
    site.folder,
    ids.map((id) => site.address(id, 'metrics')),
  );
  await until('Prometheus did not start', () =>
    prometheus.query('up').then(
      (targets) => (targets.length > 0 ? [] : ['it has no targets']),
      (error) => [messageOf(error)],
    ),
  );
  // Prometheus reads its first targets after five seconds. They count as minutes here, so NoTargets is right to fire.
  await until('alerts of the start', async () =>
    (await prometheus.alerts('firing|pending')).filter((name) => name === 'NoTargets'),
  );
  setInterval(() => collect(prometheus), 400);
  await checkHealthy(prometheus);
  for (const [name, fault] of Object.entries(faults)) {
    current = name;
    if (chosen.length === 0 || chosen.includes(name)) await checkFault(prometheus, name, fault);
  }
} catch (error) {
  print(`FAILED: ${messageOf(error)}\nreplay: npm run alerts -- ${current}`);
  process.exitCode = 1;
}
await site.close();
process.exit();
