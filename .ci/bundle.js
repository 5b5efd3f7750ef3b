#!/usr/bin/env node
// Bundles the program with its packages, because a few files load much faster than hundreds.
// Each command is an entry in dist/bundle. The library in dist/src is not bundled.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { build } from 'rolldown';
import { tableOf } from '../dist/src/cli/completion/table.js';
import { licenceOf } from './licences.js';

process.chdir(`${import.meta.dirname}/..`);

const commands = readdirSync('commands', { recursive: true })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => `commands/${file}`);
const loadedByName = ['program', 'help/help'].map((name) => `src/cli/${name}.ts`);

// Each file costs time to find and to load. So each of these becomes one file, with the imports that no earlier one has.
const layers = [
  'src/cli/program.ts',
  'src/cli/command/base-command.ts',
  'src/clusters/choosing/contexts.ts',
  'src/cli/command/cluster-command.ts',
  'src/client/library/client.ts',
];

// A node gets its own copy of the code that it uses. Calls into a shared file go through a getter, which is slow.
const nodeStart = 'commands/node/start.ts';

rmSync('dist/bundle', { recursive: true, force: true });
// Minified commands start a tenth faster. A node is not minified, so that its stack traces and profiles are readable.
const program = await bundle([...commands.filter((file) => file !== nodeStart), ...loadedByName], {
  chunkFileNames: 'shared/[name].cjs',
  codeSplitting: { groups: layers.map((file) => ({ name: basename(file, '.ts'), test: (id) => id.endsWith(file) })) },
  minify: { compress: true, mangle: { keepNames: true }, codegen: { removeWhitespace: true, asciiOnly: true } },
});
const node = await bundle([nodeStart], { chunkFileNames: 'node/[name].cjs' });
// src/storage/scan/scan.ts reads the code of its thread from this file.
await bundle(['src/storage/scan/worker.ts']);

// The descriptor set of src/server/schema.ts. Clients of reflection bring the schema of reflection itself.
const flags = ['--as-file-descriptor-set', '--exclude-source-info', '--exclude-path=proto/grpc/reflection'];
execFileSync('node_modules/.bin/buf', ['build', ...flags, '--output=dist/bundle/schema.binpb']);

// The table of shell completion. src/cli/completion/answer.ts reads it.
const classes = commands.map(async (file) => {
  const name = file.slice('commands/'.length, -'.ts'.length);
  return [name.replaceAll('/', ':'), (await import(`../dist/commands/${name}.js`)).default];
});
const { topics } = JSON.parse(readFileSync('package.json', 'utf8')).oclif;
writeFileSync('dist/bundle/completion.json', JSON.stringify([...tableOf(new Map(await Promise.all(classes)), topics)]));

const modules = [...program.output, ...node.output].flatMap(({ moduleIds = [] }) => moduleIds);
const packages = new Set(modules.flatMap((id) => id.match(/^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/)?.[0] ?? []));
const licences = new Set([...packages].map((folder) => licenceOf(folder, modules)));
const own = licenceOf('.');
writeFileSync('dist/bundle/LICENSES.txt', [own, ...[...licences].sort()].join('\n'));

function bundle(entries, output) {
  return build({
    input: Object.fromEntries(entries.map((file) => [file.replace(/\.ts$/, ''), file])),
    platform: 'node',
    // lmdb needs files next to its code. The others are optional imports of grpc-js and oclif.
    external: [/^lmdb$/, /^@grpc\/proto-loader$/, /^(typescript|ts-node)$/],
    output: {
      dir: 'dist/bundle',
      // CommonJS loads synchronously, and faster than ES modules.
      format: 'cjs',
      exports: 'named',
      entryFileNames: '[name].cjs',
      sourcemap: true,
      ...output,
    },
  });
}
