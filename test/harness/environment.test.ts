import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { homedir, tmpdir } from 'node:os';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { afterThisTest } from '../clean-up.js';
import { seed } from './environment.js';
import { raftctl } from './raftctl.js';

test("a test has its own home folder, none of a product's variables, and a fixed seed", () => {
  expect(homedir().startsWith(tmpdir())).toBe(true);
  expect(Object.keys(process.env).filter((name) => /^(RAFTCTL|ETCDCTL|VAULT|NOMAD|CONSUL|XDG)_/.test(name))).toEqual([
    'RAFTCTL_WINDOW',
    'RAFTCTL_HOST_ROOT',
  ]);
  expect(fc.readConfigureGlobal().seed).toBe(seed);
});

test('a process of a test cannot connect to a server outside the ports of the tests', async () => {
  let connections = 0;
  const server = createServer((socket) => socket.destroy()).on('connection', () => connections++);
  afterThisTest(() => server.close());
  await once(server.listen(9999, '127.0.0.1'), 'listening');
  const refusal = expect.stringContaining('127.0.0.1 port 9999, which is not one of its servers');

  // The command gets a new environment, and the script inherits the test's own.
  expect((await raftctl(['status', '-e', '127.0.0.1:9999'], tmpdir())).stderr).toEqual(refusal);
  const script = promisify(execFile)(process.execPath, ['--eval', "fetch('http://127.0.0.1:9999')"]);
  await expect(script).rejects.toMatchObject({ stderr: refusal });
  expect(connections).toBe(0);
});
