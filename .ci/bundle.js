#!/usr/bin/env node
// Bundles the program with the packages that it uses: each command, and what oclif loads by name, is a file of its own in dist/bundle, and
// what they share stands beside them. The library in dist/src is left as it is.
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import { inAscii } from './ascii.js';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));

const commands = readdirSync('commands', { recursive: true })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => `commands/${file}`);
const loadedByName = ['program', 'help'].map((name) => `src/cli/${name}.ts`);

/** What packages do at each start, and what comes to the same and costs nothing. Node needs 10 ms and more for each the first time. */
const cheaper = [
  // The rules of a language, for ids in ASCII.
  [/\ba\.id\.localeCompare\(b\.id\)/g, '(a.id < b.id ? -1 : 1)'],
  // A regular expression of a page, for what has no colon most of the time.
  [/\(0, net_1\.isIPv6\)\(([\w.[\]]+)\)/g, '($1?.includes(":") && $&)'],
];
const cheaperStart = {
  name: 'cheaper-start',
  renderChunk: (code) =>
    changed(
      code,
      cheaper.reduce((text, [dear, cheap]) => text.replaceAll(dear, cheap), code),
    ),
};

/** Files give each other what they export by getters, and V8 calls one at each use: a twentieth of a node's work. What never changes is a plain property. */
const plainExports = {
  name: 'plain-exports',
  generateBundle(_, files) {
    const getter =
      /^Object\.defineProperty\(exports, "(\w+)", \{\s+enumerable: true,\s+get: function\(\) \{\s+return ([\w$]+);\s+\}\s+\}\);/gm;
    for (const file of Object.values(files)) {
      if (file.type !== 'chunk') continue;
      const { code } = file;
      const isAssigned = (name) =>
        new RegExp(`(?<!\\b(?:const|let|var) |[\\w$.])${name.replaceAll('$', '\\$')} \\S{0,2}= `).test(code);
      // They stand behind all other code, so that the source map stays true.
      file.code = code.replaceAll(getter, (all, name, value) =>
        isAssigned(value) ? all : `exports.${name} = ${value};`,
      );
    }
  },
};

/** Last of all: rolldown writes its own text of a chunk behind `renderChunk`. */
const ascii = {
  name: 'ascii',
  generateBundle(_, files) {
    for (const file of Object.values(files)) if (file.type === 'chunk') file.code = inAscii(file.code);
  },
};

/** Every line stays where it is, and so does the source map. */
function changed(before, after) {
  return after === before ? null : { code: after, map: null };
}

const bundle = await rolldown({
  input: Object.fromEntries([...commands, ...loadedByName].map((file) => [file.replace(/\.ts$/, ''), file])),
  platform: 'node',
  plugins: [cheaperStart, plainExports, ascii],
  // oclif would compare the version of Node with what a package.json beside its own code says; in a bundle there is none.
  transform: {
    define: { 'process.env.OCLIF_DISABLE_ENGINE_WARNING': '"true"' },
    // The global ones are getters as well.
    inject: { Buffer: ['node:buffer', 'Buffer'], performance: ['node:perf_hooks', 'performance'] },
  },
  // Packages with files of their own beside their code, and what oclif looks for in the checkouts of others.
  external: [/^lmdb$/, /^@grpc\/(proto-loader|reflection)$/, /^(typescript|ts-node)$/],
});
await bundle.write({
  dir: 'dist/bundle',
  // In this format a file needs no round through the event loop to be loaded.
  format: 'cjs',
  exports: 'named',
  entryFileNames: '[name].cjs',
  chunkFileNames: 'shared/[name].cjs',
  sourcemap: true,
  cleanDir: true,
});
