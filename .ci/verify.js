#!/usr/bin/env node
// Runs all checks except the tests, on a built checkout. Changes nothing; `npm run fix` does.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { lastRelease } from '../dist/test/release/releases.js';

process.chdir(`${import.meta.dirname}/..`);

const tool = (name, ...args) => run(join('node_modules', '.bin', name), args);
const node = (...args) => run(process.execPath, args);

const checks = {
  'protos are clean': () => tool('buf', 'lint'),
  'protos are formatted': () => tool('buf', 'format', '--diff', '--exit-code'),
  [`protos keep the protocol of ${lastRelease.version}`]: breakingChanges,
  'sources are formatted and clean': () => tool('biome', 'check', '--error-on-warnings', '.'),
  ...(run('go', ['version']) === '' && { 'the Go code of the benchmarks is formatted and clean': lintGo }),
  'nothing is unused': () => tool('knip'),
  'man pages say what the commands say': () => node('man/generate.js', '--check'),
  'public types are exported and documented': () => node('.ci/api-pages.js', '--check'),
  'transcripts agree': () => node('dist/test/transcripts/run.js'),
  'the package is complete, and works': () => node('.ci/check-package.js'),
};

const failed = [];
for (const [name, check] of Object.entries(checks)) {
  const start = performance.now();
  const problem = check();
  const seconds = ((performance.now() - start) / 1000).toFixed(1);
  process.stdout.write(`${problem === '' ? 'ok  ' : 'FAIL'}  ${name} (${seconds} s)\n`);
  if (problem === '') continue;
  failed.push(name);
  process.stdout.write(`${problem.trimEnd().replace(/^/gm, '      ')}\n`);
}
if (failed.length > 0) {
  process.stdout.write(`${failed.length} of ${Object.keys(checks).length} checks failed\n`);
  process.exitCode = 1;
}

function breakingChanges() {
  const pipeline = 'git archive "$0" buf.yaml proto | node_modules/.bin/buf breaking --against "-#format=tar"';
  return run('bash', ['-o', 'pipefail', '-c', pipeline, lastRelease.commit]);
}

function lintGo() {
  const folder = 'bench/wide/driver';
  return run('gofmt', ['-d', folder]) || run('go', ['-C', folder, 'vet', '.']);
}

/** The output of a command if it fails; otherwise empty. */
function run(command, args) {
  const { status, stdout, stderr, signal, error } = spawnSync(command, args, { encoding: 'utf8', timeout: 300_000 });
  if (status === 0) return '';
  return [stdout, stderr, error?.message, signal].filter(Boolean).join('\n') || `exit ${status}`;
}
