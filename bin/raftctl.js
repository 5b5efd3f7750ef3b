#!/usr/bin/env node
// Starts the bundled program. This file is CommonJS (see bin/package.json), because that starts faster.
const { existsSync, mkdirSync, realpathSync, statSync } = require('node:fs');
const { enableCompileCache } = require('node:module');
const { userInfo } = require('node:os');
const { basename, dirname, join } = require('node:path');

// npm only warns about the version. On an older Node, one packet from a stranger can abort a node.
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 26 || (major === 26 && minor < 10)) {
  process.stderr.write(
    `error: raftctl needs Node 26.10 or newer; this is Node ${process.versions.node}\n` +
      `hint: install the latest Node 26, and put it before ${process.execPath} in PATH\n`,
  );
  process.exit(1);
}
// Node would call its reader of zip files experimental, on the operator's terminal.
const printWarning = process.listeners('warning');
process.removeAllListeners('warning').on('warning', (warning) => {
  if (warning.name !== 'ExperimentalWarning') for (const print of printWarning) print(warning);
});
// Without a listener, this signal opens Node's debugger to every user of the machine.
process.on('SIGUSR1', () => {});
// PID 1, as in a container, gets these signals only if it handles them. Any other handler takes precedence.
if (process.pid === 1) {
  for (const [signal, code] of Object.entries({ SIGHUP: 129, SIGINT: 130, SIGTERM: 143 })) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(code);
    });
  }
}
// Some packages crash on load if the user has no passwd entry, as in many containers, and these are unset.
if (process.env.HOME === undefined || process.env.SHELL === undefined) {
  try {
    userInfo();
  } catch {
    process.env.HOME ??= '/';
    process.env.SHELL ??= '/bin/sh';
  }
}
const root = join(__dirname, '..');
if (!existsSync(join(root, 'dist/bundle/src/cli/program.cjs'))) {
  const isInstalled = basename(dirname(root)) === 'node_modules';
  const hint = isInstalled ? 'install it again with --ignore-scripts=false' : `run "npm run build" in ${root}`;
  process.stderr.write(`error: raftctl is not built yet\nhint: ${hint}\n`);
  process.exit(1);
}
keepCompiledCode();
void require('../dist/bundle/src/cli/program.cjs').runProgram(root);

/**
 * Caches compiled code between runs. The cache is in the home from the passwd entry, because under sudo HOME may
 * belong to another user. If there is no safe folder, the program runs without a cache.
 */
function keepCompiledCode() {
  try {
    let folder = userInfo().homedir;
    for (const name of ['.cache', 'raftctl', 'compiled']) {
      folder = join(folder, name);
      if (!existsSync(folder)) mkdirSync(folder, 0o700);
    }
    if (isPrivate(realpathSync(folder))) enableCompileCache(folder);
  } catch {}
}

/**
 * Whether only this user and root can modify or replace a folder. The cached code in it gets executed.
 * @param stickyBit set for parent folders, which may be shared if they are sticky
 */
function isPrivate(folder, stickyBit = 0) {
  const { uid, mode } = statSync(folder);
  if (uid !== 0 && uid !== process.getuid?.()) return false;
  if ((mode & 0o022) !== 0 && (mode & stickyBit) === 0) return false;
  return dirname(folder) === folder || isPrivate(dirname(folder), 0o1000);
}
