#!/usr/bin/env node
// Installs packages, generates code, compiles, bundles, and writes the command manifest and the man pages.
// Skips every step that is up to date, so an edit to a test only compiles. Needs only Node and npm.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 26 || (major === 26 && minor < 10)) stop(`raftctl needs Node 26.10 or newer; this is ${process.version}`);

const lock = digest(readFileSync('package-lock.json'), process.version);
once('installing packages', 'node_modules/.raftctl-installed', lock, () => {
  // npm passes its flags on through the environment, such as those of `npm pack --dry-run` and `npm install -g`.
  run('npm', [
    'ci',
    '--no-dry-run',
    '--no-global',
    '--prefix=.',
    '--include=dev',
    '--no-audit',
    '--no-fund',
    '--ignore-scripts',
    '--loglevel=error',
  ]);
});

const protos = digestOfFiles(['buf.gen.yaml', ...filesBelow('proto')]);
once('generating code from proto/', 'src/gen/.stamp', protos, () => run(bin('buf'), ['generate']));

const folders = ['src', 'commands', 'test', 'bench', 'docs'];
const settings = ['tsconfig.json', 'package.json', 'package-lock.json'];
once('compiling', 'dist/.compiled', digestOfFiles([...sourcesBelow(folders), ...settings]), () => {
  run(bin('tsc'), ['-p', 'tsconfig.json']);
  removeOutputWithoutSource();
});

const product = [...sourcesBelow(['src', 'commands']), ...filesBelow('proto')];
const packers = ['.ci/bundle.js', '.ci/library-files.js', '.ci/licences.js', 'man/generate.js'];
once('bundling', 'dist/.bundled', digestOfFiles([...product, ...settings, ...packers]), () => {
  run(process.execPath, ['.ci/bundle.js']);
  run(process.execPath, ['.ci/library-files.js']);
  run(bin('oclif'), ['manifest']);
  run(process.execPath, ['man/generate.js']);
});

/** tsc does not remove the output of deleted files. */
function removeOutputWithoutSource() {
  for (const output of folders.flatMap((folder) => filesBelow(`dist/${folder}`))) {
    const name = output.match(/^dist\/(.*)\.(js|js\.map|d\.ts)$/)?.[1];
    if (name !== undefined && !existsSync(`${name}.ts`)) rmSync(output);
  }
}

/** Runs a step, unless the stamp in `file` shows that it already ran on this input. */
function once(what, file, input, work) {
  if (readIfThere(file) === input) return;
  process.stderr.write(`${what}\n`);
  // A step that fails halfway must run again, also if its input is changed back.
  rmSync(file, { force: true });
  work();
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, input);
}

function readIfThere(file) {
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}

function digest(...parts) {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part).update('\0');
  return hash.digest('hex');
}

function digestOfFiles(files) {
  return digest(...files, ...files.map((file) => readFileSync(file)));
}

function sourcesBelow(folders) {
  return folders.flatMap(filesBelow).filter((file) => file.endsWith('.ts'));
}

function filesBelow(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true })
    .map((file) => join(folder, file))
    .filter((file) => statSync(file).isFile())
    .sort();
}

function bin(name) {
  return join('node_modules', '.bin', name);
}

/** All output goes to stderr, so that stdout is left to the command that runs after the build. */
function run(command, args) {
  const env = { ...process.env, OCLIF_SKIP_NEW_VERSION_CHECK: 'true' };
  const { status, signal, error } = spawnSync(command, args, { env, stdio: ['ignore', 2, 2], timeout: 600_000 });
  if (status !== 0) stop(`${command} ${args.join(' ')} failed: ${error?.message ?? signal ?? `exit ${status}`}`);
}

function stop(message) {
  process.stderr.write(`build: ${message}\n`);
  process.exit(1);
}
