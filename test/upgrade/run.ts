import { AssertionError } from 'node:assert';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { seededRandom } from '../../src/base/random.js';
import { readOptions, runCommand, text, wholeNumber } from '../command-line/options.js';
import { checkout } from '../harness/environment.js';
import { historyLine } from '../linearizability/history.js';
import { buildRelease } from '../release/build.js';
import { lastRelease } from '../release/releases.js';
import { loadBuild } from './builds.js';
import { Load } from './load.js';
import { MixedCluster } from './mixed-cluster.js';
import { Scenario } from './scenario.js';

const USAGE = `npm run upgrade -- [--seed S]

Builds release ${lastRelease.version}, and rolls three of its nodes to this checkout and back, under load.
Then it checks that no acknowledged write is lost, and that the history is linearizable.
The seed determines the steps and the requests, but not process scheduling.
`;

async function main(): Promise<void> {
  const values = readOptions(USAGE, { seed: text });
  const seed = wholeNumber('seed', values.seed ?? String(Date.now() % 1_000_000), 0, 2 ** 31);
  const builds = { old: await loadBuild(buildRelease(lastRelease)), new: await loadBuild(checkout) };
  const folder = mkdtempSync(join(tmpdir(), 'raftctl-upgrade-'));
  const say = (line: string) => {
    process.stdout.write(`${line}\n`);
    appendFileSync(join(folder, 'steps.log'), `${new Date().toISOString()} ${Math.round(performance.now())} ${line}\n`);
  };
  say(`seed ${seed}: old is release ${lastRelease.version}, and new is this checkout`);

  const cluster = await MixedCluster.reserve(builds, folder);
  const load = new Load(cluster, seed);
  const failure = await firstFailure(cluster, new Scenario(cluster, load, seededRandom(seed), say).play());
  if (failure !== undefined) {
    writeFileSync(join(folder, 'history.jsonl'), load.history.map(historyLine).join(''));
    writeFileSync(join(folder, 'refusals.log'), load.refusals.join(''));
  }
  load.close();
  await cluster.close();
  if (failure === undefined) {
    say(`seed ${seed} passed`);
    rmSync(folder, { recursive: true });
  } else {
    say(`${failure}\n\nseed ${seed} failed; data, logs, steps and history: ${folder}`);
    say(`again: npm run upgrade -- --seed ${seed}`);
  }
  // After a failure, a step may still be waiting.
  process.exit(failure === undefined ? 0 : 1);
}

/** Waits until the scenario ends, a node fails, or the run is interrupted. Returns undefined if the scenario passes. */
async function firstFailure({ broken }: MixedCluster, played: Promise<void>): Promise<string | undefined> {
  const interrupts = ['SIGINT', 'SIGTERM'].map((signal) => once(process, signal).then(() => `stopped by ${signal}`));
  const ended = played.then(
    () => undefined,
    (thrown: unknown) => (thrown instanceof AssertionError ? String(thrown.stack) : inspect(thrown)),
  );
  const failure = await Promise.race([ended, once(broken, 'abort').then(() => undefined), ...interrupts]);
  // A node that has failed is the cause of any other error.
  return broken.aborted ? inspect(broken.reason) : failure;
}

await runCommand(main);
