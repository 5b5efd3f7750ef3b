import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { temporaryFolder } from '../harness/binary.js';
import { hasPrograms } from '../harness/environment.js';
import { freePorts, listen } from '../harness/ports.js';

/** Smoke tests of the benchmarks that cover most of the shared code. They are too short to measure anything. */

const program = fileURLToPath(new URL('../../dist/bench/run.js', import.meta.url));
const run = promisify(execFile);
let folder: ReturnType<typeof temporaryFolder>;
beforeAll(() => {
  folder = temporaryFolder();
});
afterAll(() => folder.remove());

test.each([{ name: 'start-up', options: ['--rounds', '1'], lines: 8 }])(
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

// The timeout leaves time for the first build of the Go driver.
describe.runIf(hasPrograms('go', 'etcd', 'etcdctl'))('wide', { timeout: 600_000 }, () => {
  const wide = (port: number, only: string, ...more: string[]) => {
    const tiny = ['--keys', '1000', '--rounds', '1', '--seconds', '1', '--warm-up', '0.5', '--port', String(port)];
    return run(process.execPath, [
      program,
      'wide',
      '--etcd',
      'etcd',
      '--only',
      only,
      '--dir',
      folder.path,
      ...tiny,
      ...more,
    ]);
  };

  test('measures a row of the Go driver and one of the client beside etcd, and removes its data', async () => {
    const [first = 0] = await freePorts(16);
    const out = join(folder.path, 'wide.json');
    const { stdout } = await wide(first, 'count all|^client: get, 1 ', '--out', out);
    expect(stdout).toMatch(/The worst of them: [\d.]+ \(read: count all keys\)/);
    const measured = { samples: [{ figure: expect.toSatisfy((figure) => figure > 0), failedCalls: 0 }] };
    expect(JSON.parse(readFileSync(out, 'utf8')).rows).toMatchObject([
      { name: 'read: count all keys', ours: measured, theirs: measured },
      { name: 'client: get, 1 in flight', ours: measured, theirs: measured },
    ]);
    expect(readdirSync(folder.path).filter((name) => name.startsWith('wide-'))).toEqual([]);
  });

  test('shows a row as failed if a port is taken', async () => {
    const [first = 0] = await freePorts(16);
    const listeners = [await listen(first), await listen(first + 8)];
    const failed = wide(first, 'count all').finally(() => Promise.all(listeners.map(({ close }) => close())));
    await expect(failed).rejects.toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/count all keys \| +FAILED \| +FAILED .*address already in use/s),
    });
  });
});
