#!/usr/bin/env node
// Packs a built checkout, and uses the package outside it: the program, a node, the library and its types.
// By default it needs no network, and links the checkout's dependencies. With `--install tarball` or
// `--install git`, npm installs the tarball or the last commit: globally, and as a dependency.
// `--install executable` makes the single executable instead, and uses it with no Node on the path.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';

const { install } = parseArgs({ options: { install: { type: 'string' } } }).values;
assert.ok([undefined, 'tarball', 'git', 'executable'].includes(install), '--install takes tarball, git or executable');
const checkout = dirname(import.meta.dirname);
const { version, exports, dependencies, files } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'));
const work = realpathSync(mkdtempSync(join(tmpdir(), 'raftctl-package-')));
const installed = join(work, 'node_modules/raftctl');
/** The user's contexts and variables must not select a real cluster. */
const isolated = { PATH: process.env.PATH, HOME: work };
const quiet = ['--no-audit', '--no-fund', '--prefer-offline'];

try {
  await (install === 'executable' ? checkExecutable() : checkPackage());
} finally {
  remove('.');
}

async function checkPackage() {
  const [packed] = JSON.parse(run('npm', ['pack', checkout, '--json', '--ignore-scripts']));
  const paths = packed.files.map(({ path }) => path);
  checkContent(paths);
  writeFileSync(join(work, 'package.json'), '{"type":"module"}');
  const tarball = join(work, packed.filename);
  if (install === 'git') {
    await checkInstalled(`git+${pathToFileURL(checkout)}`, paths);
  } else if (install === 'tarball') {
    assert.equal(run('npx', [...quiet, '--yes', `file:${tarball}`, 'version', '-q']).trim(), version);
    await checkInstalled(tarball, paths);
  } else {
    await checkProgram(unpack(tarball));
    checkLibrary(paths);
  }
  process.stdout.write(
    `${packed.filename} works on Node ${process.version}: ${paths.length} files, ${packed.size} bytes\n`,
  );
}

async function checkExecutable() {
  const built = join(checkout, run('npm', ['--prefix', checkout, 'run', '-s', 'binary']).trim());
  execFileSync('sha256sum', ['--check', `${built}.sha256`], { cwd: dirname(built) });
  const program = join(work, 'raftctl');
  copyFileSync(built, program);
  // No other program is on the path, and there is no temporary folder.
  Object.assign(isolated, { PATH: work, TMPDIR: join(work, 'missing') });
  const raftctl = (line, env) => run('raftctl', line.split(' '), { ...isolated, ...env });
  assert.match(raftctl('playground --port 17400'), /healthy/);
  assert.match(raftctl('version --licenses'), /^==== Node\.js.*^==== LMDB.*^==== lmdb .*^==== raftctl .*^==== yaml /ms);
  await checkProgram(program, (address) => {
    assert.match(run(program, ['__complete', 'bash', `raftctl -e ${address} leader transfer `], isolated), /\bn?1\b/);
    raftctl(`snapshot save backup.snap -e ${address}`);
    assert.match(raftctl('snapshot drill backup.snap', { TMPDIR: tmpdir() }), /^restored and compared/);
  });
  writeFileSync(
    join(work, 'machine.js'),
    "export default { name: 'echo', apply: (txn, command) => command, read() {} };",
  );
  const started = spawn(
    program,
    'node start --id 1 --data-dir data --listen 127.0.0.1:0 --log-level error --state-machine machine.js'.split(' '),
    { cwd: work, env: isolated, stdio: ['ignore', 'pipe', 'inherit'] },
  );
  const exited = once(started, 'exit');
  await Promise.race([once(started.stdout, 'data'), exited]);
  started.kill();
  assert.deepEqual(await exited, [0, null]);
  process.stdout.write(`${basename(built)} works without Node: ${statSync(built).size} bytes\n`);
}

function run(command, args, env = process.env) {
  return execFileSync(command, args, { cwd: work, env, encoding: 'utf8', stdio: 'pipe', timeout: 240_000 });
}

function checkContent(paths) {
  const needed = [
    ...files.filter((name) => !name.includes('*')),
    'LICENSE',
    'dist/bundle/LICENSES.txt',
    'man/raftctl.1',
  ];
  const missing = needed.filter((name) => !paths.some((path) => `${path}/`.startsWith(`${name}/`)));
  const surplus = paths.filter((path) => /\.(map|pem|tgz)$/.test(path));
  assert.deepEqual({ missing, surplus }, { missing: [], surplus: [] });
}

/** Installs globally and as a dependency, with the commands of the README, and uses both. */
async function checkInstalled(source, paths) {
  for (const name of ['global', 'node_modules', 'package-lock.json']) remove(name);
  writeFileSync(join(work, 'package.json'), '{"type":"module"}');
  const links = source.startsWith('git+') ? ['--install-links'] : [];
  run('npm', ['install', ...quiet, '--global', '--prefix', join(work, 'global'), ...links, source]);
  run('npm', ['install', ...quiet, source]);
  for (const program of ['global/bin/raftctl', 'node_modules/.bin/raftctl']) {
    await checkProgram(join(work, program));
    assert.match(run(join(work, program), ['playground', '--reset', '--port', '17400'], isolated), /healthy/);
  }
  checkLibrary(paths);
}

function remove(name) {
  rmSync(join(work, name), { recursive: true, force: true });
}

/** Links only the declared dependencies, so that an undeclared one fails. Returns the path of the program. */
function unpack(tarball) {
  mkdirSync(installed, { recursive: true });
  run('tar', ['-xzf', tarball, '-C', installed, '--strip-components=1']);
  for (const name of [...Object.keys(dependencies), '@types/node']) {
    const link = join(work, 'node_modules', name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(checkout, 'node_modules', name), link);
  }
  return join(installed, 'bin/raftctl.js');
}

async function checkProgram(program, whileItRuns) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${server.address().port}`;
  await once(server.close(), 'close');

  const raftctl = (line) => run(program, line.split(' '), isolated);
  const args = ['node', 'start', '--id', '1', '--data-dir', 'data', '--listen', address, '--log-level', 'error'];
  const node = spawn(program, args, { cwd: work, env: isolated, stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(node, 'exit');
  try {
    assert.match(raftctl('--help'), /snapshot/);
    raftctl('completion bash');
    raftctl(`cluster bootstrap --peer 1=${address} --timeout 60s`);
    raftctl(`kv put colour green -e ${address} --timeout 60s`);
    assert.equal(raftctl(`kv get colour -e ${address} --timeout 60s`).trim(), 'green');
    whileItRuns?.(address);
  } finally {
    node.kill();
    await exited;
  }
  raftctl('offline fsck --data-dir data');
  remove('data');
}

/** Imports every export. The compiler must find each declaration that it needs, and need each one that is packed. */
function checkLibrary(paths) {
  const entries = Object.keys(exports).filter((entry) => exports[entry].types);
  const source = entries.map((entry, at) => `export * as entry${at} from '${join('raftctl', entry)}';\n`).join('');
  run(process.execPath, ['--input-type=module', '--eval', source]);
  writeFileSync(join(work, 'user.ts'), source);
  const options = ['--noEmit', '--strict', '--module', 'nodenext', '--skipDefaultLibCheck', '--listFiles'];
  const read = run(join(checkout, 'node_modules/.bin/tsc'), [...options, 'user.ts']).split('\n');
  const unreached = paths.filter((path) => path.endsWith('.d.ts') && !read.includes(join(installed, path)));
  assert.deepEqual({ unreached }, { unreached: [] });
}
