/** A system on which LMDB's addon cannot be loaded. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, expect, test } from 'vitest';
import { addonError } from '../../src/base/addon-error.js';
import { ending, startBinary, temporaryFolder } from '../harness/binary.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());

test.each(['node start --id 1 --data-dir data --listen 127.0.0.1:0', 'offline info --data-dir data'])(
  '%s says so plainly',
  async (line) => {
    // lmdb takes its addon from the folder in this variable.
    writeFileSync(join(folder.path, 'junk'), 'not a library');
    const setup = 'mkdir -p build/Release; cp junk build/Release/lmdb.node; export LMDB_PREBUILD=$PWD';
    const command = startBinary(line.split(' '), folder.path, '', setup);
    const [stderr, { exitCode }] = await Promise.all([text(command.stderr!), ending(command)]);
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining('LMDB cannot be loaded')]);
  },
);

test('the error names the glibc that the loader asks for, and other errors stay', () => {
  const reason = "/lib/x86_64-linux-gnu/libc.so.6: version `GLIBC_2.34' not found (required by /proc/self/fd/20)";
  const error = addonError(Object.assign(new Error(reason), { code: 'ERR_DLOPEN_FAILED' }));
  expect(error?.message).toBe('LMDB cannot be loaded: it needs glibc 2.34 or newer');
  expect(addonError(new Error("Cannot find module './machine.js'"))).toBeUndefined();
});
