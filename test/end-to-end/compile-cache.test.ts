import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { binary, temporaryFolder } from '../harness/binary.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());

/**
 * Runs a command as a user with this home. Stubs the compile cache, to see its folder.
 * @returns the folder that the cache was enabled with; undefined if it was not enabled
 */
function cacheFolder(home: string): string | undefined {
  const stub = join(folder.path, 'stub.cjs');
  writeFileSync(
    stub,
    `const os = require('node:os');
     const info = { ...os.userInfo(), homedir: ${JSON.stringify(home)} };
     os.userInfo = () => info;
     require('node:module').enableCompileCache = (path) => process.stderr.write(path);`,
  );
  const env = { PATH: process.env['PATH'], HOME: '/nowhere', NODE_OPTIONS: `--require=${stub}` };
  const { status, stdout, stderr } = spawnSync(process.execPath, [binary, 'version'], { env, encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 0, stdout: expect.stringMatching(/^raftctl \d/) });
  return stderr === '' ? undefined : stderr;
}

function makeHome(name: string): string {
  const home = join(folder.path, name);
  mkdirSync(home);
  return home;
}

test('the build leaves no compiled code, which another version of Node could not run', () => {
  const files = readdirSync(join(dirname(binary), '../dist/bundle'), { recursive: true, encoding: 'utf8' });
  expect(files.filter((file) => /\.\w+$/.test(file) && !/\.cjs(\.map)?$/.test(file))).toEqual([
    'LICENSES.txt',
    'completion.json',
    'schema.binpb',
  ]);
});

test('Node keeps compiled code in a folder of the user', () => {
  const home = makeHome('alice');
  const cache = cacheFolder(home);
  expect(cache).toBe(join(home, '.cache/raftctl/compiled'));
  expect(statSync(cache ?? '').mode & 0o777).toBe(0o700);
});

test('a folder that others can write to, or replace, is not used', () => {
  const home = makeHome('bob');
  const cache = cacheFolder(home) ?? '';
  for (const open of [cache, dirname(cache)]) {
    chmodSync(open, 0o777);
    expect(cacheFolder(home), open).toBeUndefined();
    chmodSync(open, 0o700);
  }
  expect(cacheFolder(home)).toBe(cache);

  const linked = makeHome('carol');
  chmodSync(home, 0o777);
  symlinkSync(join(home, '.cache'), join(linked, '.cache'));
  expect(cacheFolder(linked)).toBeUndefined();
});

test('a command works if the user has no home', () => {
  expect(cacheFolder('/proc/nowhere')).toBeUndefined();
});
