import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { temporaryFolder } from './binary.js';
import { freePorts } from './ports.js';

/**
 * Smoke tests of the benchmarks that cover most of the shared code. They are too short to measure anything.
 * To try all benchmarks: npm run bench:all -- --quick --out DIR
 */

const program = fileURLToPath(new URL('../../dist/bench/run.js', import.meta.url));
const run = promisify(execFile);
let folder: ReturnType<typeof temporaryFolder>;
beforeAll(() => {
  folder = temporaryFolder();
});
afterAll(() => folder.remove());

const modes = 'write,read,read-lease,read-local,stream';
const comparison = [
  '--no-etcd',
  '--mode',
  modes,
  '--rounds',
  '1',
  '--seconds',
  '1',
  '--first-load',
  '1',
  '--in-flight',
  '8',
  '--keys',
  '10',
];

test.each([
  { name: 'compare', options: [...comparison, '--generators', '2'], lines: 5 },
  { name: 'start-up', options: ['--rounds', '1'], lines: 8 },
  { name: 'snapshot', options: ['--sizes', '1', '--writers', '2', '--rounds', '1'], lines: 1 },
])(
  '$name measures and prints a table',
  async ({ name, options, lines }) => {
    const [first = 0] = await freePorts(8);
    const out = join(folder.path, 'results.json');
    const args = [program, name, ...options, '--port', String(first), '--out', out];
    const { stdout } = await run(process.execPath, args, { env: { ...process.env, TMPDIR: folder.path } });
    expect(stdout.trimEnd().split('\n')).toHaveLength(2 + lines);
    expect(JSON.parse(readFileSync(out, 'utf8'))).toHaveProperty('machine.cores');
  },
  120_000,
);

test('a comparison without etcd suggests --no-etcd', async () => {
  const failed = run(process.execPath, [program, 'compare', '--etcd', 'no-such-program']);
  await expect(failed).rejects.toMatchObject({ code: 2, stderr: expect.stringContaining('--no-etcd') });
});
