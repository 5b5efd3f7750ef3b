import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ending, startBinary, temporaryFolder } from '../harness/binary.js';

const home = temporaryFolder();
afterAll(() => home.remove());

/** A script that lists the loaded files and built-in modules when the process exits. */
const listing = join(home.path, 'list-loaded.mjs');
const list = join(home.path, 'loaded.json');
writeFileSync(
  listing,
  `import { writeFileSync } from 'node:fs';
   import { createRequire } from 'node:module';
   const { cache } = createRequire(import.meta.url);
   process.on('exit', () => {
     writeFileSync(${JSON.stringify(list)}, JSON.stringify([...Object.keys(cache), ...process.moduleLoadList]));
   });`,
);

/** Returns which of HTTP/2, TLS and LMDB a command loads. */
async function heavyParts(...args: readonly string[]): Promise<string[]> {
  await ending(startBinary(args, home.path, '', `export NODE_OPTIONS='--import=${listing}'`));
  const loaded: string[] = JSON.parse(readFileSync(list, 'utf8'));
  expect(loaded).toContainEqual(expect.stringMatching(/dist\/bundle\/src\/cli\/program\.cjs$/));
  const heavy = {
    'HTTP/2': /^NativeModule http2$/,
    TLS: /^NativeModule (_tls_wrap|internal\/tls\/wrap)$/,
    LMDB: /node_modules\/lmdb\//,
  };
  return Object.entries(heavy).flatMap(([name, pattern]) => (loaded.some((one) => pattern.test(one)) ? [name] : []));
}

test.each(['version', '--version', 'help', 'status --help', 'completion bash'])(
  'raftctl %s loads neither network modules nor LMDB',
  async (line) => {
    expect(await heavyParts(...line.split(' '))).toEqual([]);
  },
);

test.each(['raftctl member remove --accept-risk ', 'raftctl --context ', 'raftctl wait ', 'raftctl node start --'])(
  'the completion of "%s" loads neither network modules nor LMDB',
  async (line) => {
    expect(await heavyParts('__complete', 'fish', line)).toEqual([]);
  },
);

test('a cluster command loads the network modules, and an offline command loads LMDB', async () => {
  expect(await heavyParts('status', '-e', '127.0.0.1:1', '--timeout', '100ms')).toEqual(['HTTP/2', 'TLS']);
  expect(await heavyParts('offline', 'info', '--data-dir', home.path)).toContain('LMDB');
});
