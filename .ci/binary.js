#!/usr/bin/env node
// Makes the single executable of a built checkout, with its checksum: dist/binary/raftctl-VERSION-PLATFORM-ARCH.
// It is Node with the package's files in a virtual file system, so the program is the same as that of the package.
// Usage: .ci/binary.js [--node FILE --arch ARCH]      another build of this version of Node, such as that for arm64
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, globSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { createZipArchiveSync, ZipEntry } from 'node:zlib';
import { licenceOf } from './licences.js';

assert(process.versions.node.localeCompare('26.15', 'en', { numeric: true }) >= 0, 'this needs Node 26.15 or newer');

const options = {
  node: { type: 'string', default: process.execPath },
  arch: { type: 'string', default: process.arch },
};
const { node: given, arch } = parseArgs({ options }).values;
const node = realpathSync(resolve(process.env.INIT_CWD ?? '.', given));
process.chdir(`${import.meta.dirname}/..`);

const manifestOf = (folder) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
const { version } = manifestOf('.');
const platform = `${process.platform}-${arch}`;
const [work, output] = ['dist/binary/parts', `dist/binary/raftctl-${version}-${platform}`];
rmSync(work, { recursive: true, force: true });
mkdirSync(work, { recursive: true });

// The bundle has all other packages. Node loads lmdb's addon from memory, so it needs no writable folder.
const packages = [...withDependencies('lmdb')].map((name) => `node_modules/${name}`);
const addon = `node_modules/@lmdb/lmdb-${platform}`;
const addonSource = existsSync(addon)
  ? addon
  : download(`@lmdb/lmdb-${platform}@${manifestOf('node_modules/lmdb').version}`);
const addonFile = join(addonSource, globSync('node.napi.{glibc.,}node', { cwd: addonSource })[0]);
checkGlibc(addonFile);
const files = [
  ...['package.json', 'oclif.manifest.json', 'bin/package.json', 'bin/raftctl.js'],
  ...globSync('dist/bundle/**/*.{cjs,json,binpb}'),
  ...packages.flatMap((folder) =>
    globSync([`${folder}/{package.json,*.js,lib/*.js}`, `${folder}/dist/{index,node}.cjs`]),
  ),
];
const assets = {
  ...Object.fromEntries(files.map((file) => [file, file])),
  // lmdb looks here first. Otherwise it would also look beside the executable, which may be in a shared folder.
  'node_modules/lmdb/build/Release/lmdb.node': addonFile,
  'dist/bundle/LICENSES.txt': write('LICENSES.txt', licences()),
};

const main = write('raftctl.cjs', "require('./bin/raftctl.js');\n");
const settings = {
  main,
  output,
  executable: node,
  vfsArchive: write('files.zip', archiveOf(assets)),
  execArgv: ['--no-global-search-paths'],
  useVfs: true,
  disableExperimentalSEAWarning: true,
};
execFileSync(process.execPath, ['--build-sea', write('settings.json', JSON.stringify(settings))], {
  stdio: ['ignore', 'ignore', 2],
});
writeFileSync(`${output}.sha256`, `${hash('sha256', readFileSync(output))}  ${basename(output)}\n`);
rmSync(work, { recursive: true });
process.stdout.write(`${output}\n`);

/** A new release of lmdb may need a newer glibc. The addon's table of symbols names the versions that it uses. */
function checkGlibc(file) {
  const newest = (versions) => versions?.sort((a, b) => a.localeCompare(b, 'en', { numeric: true })).at(-1);
  const needed = newest(readFileSync(file, 'latin1').match(/(?<=\0GLIBC_)[\d.]+(?=\0)/g));
  if (needed === undefined) return;
  const named = newest(readFileSync('docs/install.md', 'utf8').match(/(?<=glibc\s)\d+\.\d+/g)) ?? '0';
  assert(newest([needed, named]) === named, `a node needs glibc ${needed}, but docs/install.md says ${named}`);
}

/** Workers get the files only from an archive. It is not compressed, because that would slow each start. */
function archiveOf(sources) {
  const entries = Object.entries(sources)
    .sort()
    .map(([name, file]) => ZipEntry.createSync(name, readFileSync(file), { method: 'store', modified: new Date(0) }));
  return Buffer.concat([...createZipArchiveSync(entries)]);
}

function write(name, text) {
  writeFileSync(join(work, name), text);
  return join(work, name);
}

/** node-addon-api has only headers, for a build from source. */
function withDependencies(name, found = new Set()) {
  if (name !== 'node-addon-api') found.add(name);
  for (const other of Object.keys(manifestOf(`node_modules/${name}`).dependencies ?? {}))
    withDependencies(other, found);
  return found;
}

/** npm installs only the addon of this machine. */
function download(name) {
  const tarball = execFileSync('npm', ['pack', '--silent', name], { cwd: work, encoding: 'utf8' }).trim();
  execFileSync('tar', ['-xzf', tarball], { cwd: work });
  return join(work, 'package');
}

function licences() {
  const prefix = dirname(dirname(node));
  const places = [join(prefix, 'LICENSE'), join(prefix, 'share/doc/node/LICENSE'), '/usr/share/doc/nodejs/LICENSE'];
  const ofNode = places.find(
    (file) => existsSync(file) && readFileSync(file, 'utf8').startsWith('Node.js is licensed'),
  );
  if (ofNode === undefined) throw new Error(`Node's licence must go with it. Put its file LICENSE in ${prefix}`);
  const inAddon = { LMDB: 'lmdb/libraries/liblmdb/LICENSE', LZ4: 'lz4/LICENSE' };
  return [
    `==== Node.js ${process.version}\n\n${readFileSync(ofNode, 'utf8')}`,
    ...Object.entries(inAddon).map(
      ([name, file]) => `==== ${name}\n\n${readFileSync(`node_modules/lmdb/dependencies/${file}`, 'utf8')}`,
    ),
    ...[...packages, 'node_modules/node-addon-api'].map((folder) => licenceOf(folder)),
    readFileSync('dist/bundle/LICENSES.txt', 'utf8'),
  ].join('\n');
}
