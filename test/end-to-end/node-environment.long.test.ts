import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { parseAddress } from '../../src/base/address.js';
import { binary, ending, startBinary, temporaryFolder } from '../harness/binary.js';
import { seededPart } from '../harness/environment.js';
import { freePorts } from '../harness/ports.js';
import { raftctl } from '../harness/raftctl.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());

const pollOptions = { timeout: 45_000 };

/** Command line of a node on a port of its own. */
async function newNode(dataDir: string): Promise<{ address: string; args: string[] }> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  return { address, args: ['node', 'start', '--id', '1', '--data-dir', dataDir, '--listen', address] };
}

function accepts(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(parseAddress(address) ?? { port: 0 });
    const answer = (isThere: boolean) => {
      socket.destroy();
      resolve(isThere);
    };
    socket.once('connect', () => answer(true)).once('error', () => answer(false));
  });
}

/** Bootstraps the node and writes a key. */
async function expectToServe(address: string): Promise<void> {
  await expect.poll(() => accepts(address), pollOptions).toBe(true);
  for (const line of [`cluster bootstrap --peer 1=${address}`, 'wait leader', 'kv put key 1']) {
    const { exitCode, stderr } = await raftctl([...line.split(' '), '-e', address], folder.path);
    expect(exitCode, stderr).toBe(0);
  }
}

/** Each script opens a pipe as descriptor 9. The node holds the read end of the first pipe, and never reads it. */
const fullPipe = 'mkfifo full; exec 9<>full; dd if=/dev/zero of=full bs=4096 oflag=nonblock 2>/dev/null';
const closedPipe = 'mkfifo closed; exec 8<>closed 9>closed 8>&-';

const outputs = [
  ['a full disk', 'exec 9>/dev/full'],
  ['a pipe that is full', fullPipe],
  ['a pipe that is closed', closedPipe],
] as const;

test.each(seededPart(outputs, 3))(
  'a node whose log and output go to %s serves, and stops cleanly',
  async (name, setup) => {
    const { address, args } = await newNode(name);
    const node = startBinary(args, folder.path, '', `${setup}; exec >&9 2>&9`);
    onTestFinished(() => void node.kill('SIGKILL'));
    const ended = ending(node);
    await expectToServe(address);
    node.kill('SIGTERM');
    expect(await ended).toEqual({ exitCode: 0, signal: null });
  },
);

test('a node that has lost its terminal serves, and stops cleanly', async () => {
  const { address, args } = await newNode('terminal');
  const result = join(folder.path, 'exit-code');
  const command = [process.execPath, binary, ...args].map((word) => `'${word}'`).join(' ');
  // The shell outlives its terminal, so that it can record the node's exit code.
  const shell = `trap '' HUP; ${command} & echo $! >pid; wait $!; echo $? >'${result}'`;
  const terminal = spawn('script', ['-qec', shell, '/dev/null'], { cwd: folder.path, stdio: 'ignore' });
  await expect.poll(() => accepts(address), pollOptions).toBe(true);
  const pid = Number(readFileSync(join(folder.path, 'pid'), 'utf8'));
  onTestFinished(() => {
    if (!existsSync(result)) process.kill(pid, 'SIGKILL');
  });
  terminal.kill('SIGKILL');
  await ending(terminal);
  await expectToServe(address);
  process.kill(pid, 'SIGTERM');
  await expect.poll(() => existsSync(result) && readFileSync(result, 'utf8'), pollOptions).toBe('0\n');
});

test('a node accepts a Kubernetes volume that it can access only through fsGroup', async ({ skip }) => {
  // A user and a group without a name, as in a pod.
  const user = 'setpriv --reuid 12345 --regid 12345 --groups 23456';
  const isPossible = spawnSync('sh', ['-c', `${user} test -r '${binary}'`]).status === 0;
  if (!isPossible) skip('this takes root, and a checkout that all users can read');
  chmodSync(folder.path, 0o755);
  const volume = join(folder.path, 'volume');
  mkdirSync(join(volume, 'lost+found'), { recursive: true });
  const { args } = await newNode(volume);
  for (const start of ['first start', 'restart']) {
    // The kubelet does this at each mount.
    execFileSync('chown', ['-R', ':23456', volume]);
    execFileSync('chmod', ['-R', 'ug+rwX', volume]);
    chmodSync(volume, 0o2775);
    const node = startBinary(args, folder.path, '', `HOME=/nonexistent; set -- ${user} "$@"`);
    onTestFinished(() => void node.kill('SIGKILL'));
    const ended = ending(node);
    await logged(node, 'serving');
    node.kill('SIGTERM');
    expect(await ended, start).toEqual({ exitCode: 0, signal: null });
  }
});

/** Resolves when the node's log contains the text. */
async function logged(node: ChildProcess, wanted: string): Promise<void> {
  let log = '';
  for await (const text of node.stderr ?? []) {
    log += text;
    if (log.includes(wanted)) return;
  }
  throw new Error(`the log ended without "${wanted}":\n${log}`);
}

test('SIGUSR1, SIGUSR2, SIGPIPE and SIGHUP leave a node running, and open no debugger', async () => {
  const { address, args } = await newNode('signals');
  const node = startBinary(args, folder.path);
  const ended = ending(node);
  let log = '';
  node.stderr?.on('data', (text) => {
    log += text;
  });
  await expectToServe(address);
  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGPIPE', 'SIGHUP'] as const) node.kill(signal);
  await expect.poll(() => log, pollOptions).toContain('SIGHUP: credentials are read again');
  node.kill('SIGTERM');
  expect(await ended).toEqual({ exitCode: 0, signal: null });
  expect(log).not.toContain('Debugger');
});

test('SIGTERM during startup stops a node cleanly', async () => {
  const { args } = await newNode('starting');
  const node = startBinary(args, folder.path);
  const ended = ending(node);
  await logged(node, 'the log is verified');
  node.kill('SIGTERM');
  expect(await ended).toEqual({ exitCode: 0, signal: null });
});

test.each([
  ['a bad variable', { RAFTCTL_NODE_TICK: 'soon' }, 'E_USAGE', 'RAFTCTL_NODE_TICK'],
  ['a failed start', { RAFTCTL_NODE_DATA_DIR: '/dev/null/data' }, 'E_USAGE', 'data directory'],
  ['a crash', { RAFTCTL_NODE_STATE_MACHINE: './crash.mjs' }, 'E_INTERNAL', 'planted'],
])('a JSON log stays JSON after %s', (_, variables, code, text) => {
  const crash = 'await new Promise(() => setImmediate(() => { throw new Error("planted"); }));';
  writeFileSync(join(folder.path, 'crash.mjs'), crash);
  writeFileSync(join(folder.path, 'json.yaml'), '{id: 1, data-dir: json, listen: "127.0.0.1:0", log-format: json}');
  const env = { RAFTCTL_NODE_CONFIG: 'json.yaml', ...variables };
  const { status, stderr } = spawnSync(process.execPath, [binary, 'node', 'start'], { cwd: folder.path, env });
  const lines = String(stderr).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line))).toContainEqual(
    expect.objectContaining({ level: 'error', code, exitCode: status, msg: expect.stringContaining(text) }),
  );
});
