import { hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

// There is no retry: a test that fails only sometimes has found a race, in the code or in itself.
const shared = {
  // Timeouts only end a test that hangs. They must be long enough for a busy machine.
  testTimeout: 120_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 45_000 } },
  disableConsoleIntercept: true,
  pool: 'forks' as const,
  // As in src/daemon/fast-calls.ts, which has the reason.
  execArgv: ['--no-turbo-fast-api-calls'],
  // Many tests wait for timers or the disk, so it takes three workers to keep two cores busy.
  maxWorkers: 3,
  // Test files share a process. Loading the imports again for each file would take as long as the tests.
  isolate: false,
  tags: ['etcd', 'vault', 'nomad', 'consul'].map((name) => ({ name })),
  setupFiles: ['test/setup.ts'],
};

/** In a shared process, a fake clock would also run the timers that earlier files have left, such as grpc-js's. */
const withFakeClock = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .map((file) => `test/${file}`)
  .filter((file) => file.endsWith('.test.ts') && readFileSync(file, 'utf8').includes('useFakeTimers'));

/** Files that fake the clock, mock modules, or fill the memory. Each needs its own process. */
const alone = [
  ...withFakeClock,
  'test/daemon/run-daemon.test.ts',
  'test/simulation/cluster/cluster.test.ts',
  'test/storage/simulated-disk.test.ts',
  'test/tidy.test.ts',
];

/**
 * The projects that `npm test` leaves out. A file is in the project that its name gives, as in `kill.long.test.ts`.
 * The gate runs `long`, and `.ci/campaigns` runs the others.
 */
const named = [
  // Faults, exhaustive searches, overload, many process starts, and each other product once.
  'long',
  // The other tests on real etcd, Vault, Nomad and Consul.
  'products',
  // The pages and the examples of the help, typed into a terminal, and each command run twice.
  'manual',
  // Tests that have a campaign of their own.
  'campaign',
];
const filesOf = (project: string) => `test/**/*.${project}.test.ts`;

/** Files that take minutes. If one of them started last, the other workers would be idle until it ends. */
const slow =
  /\.manual\.|transcripts\/nodes|changes[./]|change-survives|torture\.long|failed-calls\.|clusters\/.*(seeing|restart|contract)/;

/** Starts the slow files first. A hash of the names mixes the folders, and gives each run the same order. */
class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const keyOf = ({ project, moduleId }: TestSpecification) =>
      `${project.name} ${slow.test(moduleId) ? 0 : 1} ${hash('sha1', relative(this.ctx.config.root, moduleId))}`;
    return files.toSorted((left, right) => keyOf(left).localeCompare(keyOf(right)));
  }
}

export default defineConfig({
  test: {
    // Expected texts are written only on request, like transcripts. A missing one fails its test.
    update: process.env['REWRITE'] === '1' ? 'all' : 'none',
    sequence: { sequencer: SlowFirst },
    globalSetup: 'test/global-setup.ts',
    // The Raft core has no I/O, so its own tests and the transcripts can reach all of it.
    coverage: {
      provider: 'v8',
      include: ['src/raft/**'],
      reporter: ['text'],
      thresholds: { lines: 98, branches: 95 },
    },
    // Each project transforms and loads the sources again, so there are as few as possible.
    projects: [
      {
        // The examples import the package by name. Test them against the sources, not against the last build.
        resolve: { alias: { 'raftctl/raft': fileURLToPath(new URL('src/raft/index.ts', import.meta.url)) } },
        test: { ...shared, name: 'short', include: ['test/**/*.test.ts'], exclude: [...alone, ...named.map(filesOf)] },
      },
      { test: { ...shared, name: 'alone', include: alone, isolate: true } },
      // More workers or concurrent tests only make these slower: their servers then compete for the two cores.
      ...named.map((name, at) => ({
        test: { ...shared, name, include: [filesOf(name)], maxConcurrency: 2, sequence: { groupOrder: at + 1 } },
      })),
    ],
  },
});
