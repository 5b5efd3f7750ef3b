import { once } from 'node:events';
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { binary, ending, startBinary, temporaryFolder } from '../harness/binary.js';
import { runShell } from '../harness/shell.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());

const shell = (script: string) => runShell(script, folder.path);

const deadEndpoint = '-e 127.0.0.1:1 --timeout 1s';
const noStack = /\n {4}at |E_INTERNAL|Error:/;

describe('bad input: standard input', () => {
  test.each([
    ['that is closed', `raftctl kv put key - ${deadEndpoint} <&-`, 2],
    ['that is a directory', `raftctl kv put key - ${deadEndpoint} </`, 2],
    ['that is empty', `raftctl propose - ${deadEndpoint} </dev/null`, 2],
    // A batch is read as it is sent. Without the kind, the probe would meet the dead endpoint first.
    [
      'of a gigabyte without a line end',
      `head -c 1100M /dev/zero | raftctl propose --batch - --kind raftctl ${deadEndpoint}`,
      2,
    ],
    ['that never ends', `raftctl kv put key - ${deadEndpoint} </dev/zero`, 2],
    ['that is not UTF-8', `printf '"\\xff"' | raftctl kv txn ${deadEndpoint}`, 2],
    ['with a NUL', `printf '"\\0"' | raftctl kv put key - ${deadEndpoint}`, 3],
    [
      'with a byte order mark and the line ends of Windows',
      `printf '\\xef\\xbb\\xbf"v"\\r\\n' | raftctl kv put key - ${deadEndpoint}`,
      3,
    ],
  ])('%s', async (_, script, exitCode) => {
    const run = await shell(
      `set -o pipefail; ${script.replace('| raftctl', '2>/dev/null | raftctl')}; exit \${PIPESTATUS[-1]}`,
    );
    expect(run.stderr).toMatch(/^error: /);
    expect(run.stderr).not.toMatch(noStack);
    expect(run).toMatchObject({ exitCode, stdout: '' });
  });

  test('a token can be read from a pipe', async () => {
    const run = await shell(`raftctl status ${deadEndpoint} --insecure --token-file <(echo a-token)`);
    expect(run.stderr).toContain('code: E_CONN_REFUSED (exit 3)');
  });
});

describe('bad input: standard output and signals', () => {
  test('a broken pipe, and stdout or stderr that is closed or full', async () => {
    const runs = await Promise.all([
      shell('set -o pipefail; raftctl help options | head -1'),
      shell('raftctl version >&-'),
      shell('raftctl version >/dev/full'),
      shell(`raftctl status ${deadEndpoint} 2>/dev/full`),
      shell(`raftctl status ${deadEndpoint} 2>&-`),
    ]);
    expect(runs.map(({ exitCode }) => exitCode)).toEqual([0, 0, 1, 3, 3]);
    for (const { stderr } of runs) expect(stderr).not.toMatch(noStack);
    expect(runs[2]?.stderr).toContain('no space is left on the disk');
  });

  test('a user without a name, home or shell, as in containers', async () => {
    // Imitates Node for a user without a passwd entry.
    const stub = `const os = require('os');
      os.homedir = () => { if (!process.env.HOME) throw Error(); return process.env.HOME; };
      os.userInfo = () => { throw Error(); };`;
    writeFileSync(join(folder.path, 'nobody.cjs'), stub);
    const run = await shell('unset HOME SHELL; NODE_OPTIONS="--require ./nobody.cjs" raftctl version -q');
    expect(run).toMatchObject({ exitCode: 0, stderr: '' });
  });

  test('there is no colour without a terminal or with TERM=dumb', async () => {
    const run = await shell(`unset NO_COLOR; TERM=dumb raftctl status ${deadEndpoint} --json`);
    expect(run.stdout + run.stderr).not.toContain('\u001b');
    expect(JSON.parse(run.stdout)).toMatchObject({ ok: false, exitCode: 3 });
  });

  test('Ctrl-C, once or twice, ends a wait with exit 130', async () => {
    for (const times of [1, 2]) {
      const child = startBinary(['wait', 'leader', '-e', '127.0.0.1:1', '--timeout', '60s', '-v'], folder.path);
      const ended = ending(child);
      await new Promise((resolve) => child.stderr?.once('data', resolve));
      for (let i = 0; i < times; i++) child.kill('SIGINT');
      const { exitCode, signal } = await ended;
      expect(exitCode === 130 || signal === 'SIGINT', `${exitCode} ${signal}`).toBe(true);
    }
  });
});

describe('Ctrl-C before the response', () => {
  let nodes: FakeNode[] = [];
  afterEach(() => {
    for (const node of nodes) node.stop();
  });

  /** Interrupts a command after its request has reached a leader that never responds. Returns its output. */
  async function interrupted(call: 'get' | 'put', ...args: string[]): Promise<string> {
    const [leader, ...others] = await startTrio();
    nodes = [leader, ...others];
    const child = startBinary(['kv', call, ...args, '-e', leader.address], folder.path);
    leader.on(call, () => new Promise(() => child.kill('SIGINT')));
    let said = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (text) => {
        said += text;
      });
    }
    expect(await ending(child)).toEqual({ exitCode: null, signal: 'SIGINT' });
    return said;
  }

  test('a write reports an unknown outcome, and how to retry', async () => {
    const said = await interrupted('put', 'key', '1', '--request-id', 'job-1');
    expect(said).toContain('it may or may not be applied\nhint: re-run the same command with --request-id job-1');
  });

  test('a read prints nothing', async () => {
    expect(await interrupted('get', 'key')).toBe('');
  });
});

describe('bad input: a machine in a bad state', () => {
  test.each([
    ['no home', `env -u HOME -u XDG_CONFIG_HOME '${process.execPath}' '${binary}' status ${deadEndpoint}`, 3],
    ['a home that is not there', `HOME=/nowhere XDG_CONFIG_HOME=/nowhere raftctl status ${deadEndpoint}`, 3],
    ['a home that is a file', `HOME=/etc/passwd XDG_CONFIG_HOME=/etc/passwd raftctl status`, 2],
    ['a folder that was removed', 'mkdir gone; cd gone; rmdir ../gone; raftctl status', 2],
    ['a folder for temporary files that is not there', `TMPDIR=/nowhere raftctl status ${deadEndpoint}`, 3],
  ])('%s', async (_, script, exitCode) => {
    const run = await shell(script);
    expect(run.stderr).toContain('code: E_');
    expect(run.exitCode).toBe(exitCode);
    expect(run.stderr).not.toMatch(/\n {4}at |E_INTERNAL/);
  });

  test('a low limit on open files makes the command fail without output', async () => {
    const run = await shell(`ulimit -n 20; raftctl status ${deadEndpoint}`);
    expect(run.exitCode).not.toBe(0);
    expect(run.stdout).toBe('');
  });

  test.each(['000', '777'])('keys and data are private to their owner under umask %s', async (umask) => {
    mkdirSync(join(folder.path, umask));
    const made = await shell(`cd ${umask}; umask ${umask}; raftctl certs create --dir certs --client admin:ops -q`);
    expect(made.exitCode).toBe(0);
    const modes = (name: string) => statSync(join(folder.path, umask, name)).mode & 0o777;
    expect(['certs', 'certs/ca-key.pem', 'certs/ops-key.pem', 'certs/ops.pem'].map(modes)).toEqual([
      0o700, 0o600, 0o600, 0o644,
    ]);
    const data = join(folder.path, umask, 'data');
    const args = ['node', 'start', '--id', '1', '--data-dir', data, '--listen', '127.0.0.1:0'];
    const node = startBinary(args, folder.path, '', `umask ${umask}`);
    const ended = ending(node);
    await new Promise((resolve) => node.stdout?.once('data', resolve));
    node.kill('SIGTERM');
    expect(await ended).toEqual({ exitCode: 0, signal: null });
    // The lock socket holds no data. Every user with access to the directory must be able to connect to it.
    const names = readdirSync(data, { recursive: true, encoding: 'utf8' }).filter((name) => !name.startsWith('LOCK'));
    for (const name of names) expect(modes(`data/${name}`) & 0o077, name).toBe(0);
    expect(names).toContain('data.mdb');
  });
});

describe('bad input: an invalid data directory', () => {
  test('is refused, but a path with spaces, newlines and emoji is accepted', async () => {
    writeFileSync(join(folder.path, 'a-file'), '');
    const started = (dataDir: string) => {
      const child = startBinary(
        ['node', 'start', '--id', '1', '--data-dir', dataDir, '--listen', '127.0.0.1:0'],
        folder.path,
      );
      return { child, ended: ending(child) };
    };
    for (const dataDir of ['a-file', 'a-file/below', '']) {
      expect((await started(dataDir).ended).exitCode, dataDir).toBe(2);
    }
    const odd = started('a b\n😀.d');
    await new Promise((resolve) => odd.child.stdout?.once('data', resolve));
    odd.child.kill('SIGTERM');
    expect(await odd.ended).toEqual({ exitCode: 0, signal: null });
  });
});

test('names that get no answer from DNS do not keep a command from the other endpoints', async () => {
  const nodes = await startTrio();
  const endpoints = ['lost1:7400', 'lost2:7400', 'lost3:7400', nodes[0].address.replace('127.0.0.1', 'localhost')];
  // glibc opens this file for names that /etc/hosts lacks. Opening a pipe without a writer never ends.
  const hangingDns = 'mkfifo aliases; export HOSTALIASES=aliases';
  const command = startBinary(['status', '--json', '-e', endpoints.join()], folder.path, '', hangingDns);
  onTestFinished(() => {
    command.kill('SIGKILL');
    for (const node of nodes) node.stop();
  });
  const [output] = await once(command.stdout!, 'data');
  expect(String(output)).toContain(nodes[0].address);
});
