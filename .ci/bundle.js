#!/usr/bin/env node
// Bundles the program with its packages, because a few files load much faster than hundreds.
// Each command is an entry in dist/bundle. The library in dist/src is not bundled.
import { readdirSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));

const commands = readdirSync('commands', { recursive: true })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => `commands/${file}`);
const loadedByName = ['program', 'help/help'].map((name) => `src/cli/${name}.ts`);

// A node gets its own copy of the code that it uses. Calls into a shared file go through a getter, which is slow.
const nodeStart = 'commands/node/start.ts';

rmSync('dist/bundle', { recursive: true, force: true });
// Minified commands start a tenth faster. A node is not minified, so that its stack traces and profiles are readable.
await bundle([...commands.filter((file) => file !== nodeStart), ...loadedByName], {
  chunkFileNames: 'shared/[name].cjs',
  minify: { compress: true, mangle: { keepNames: true }, codegen: { removeWhitespace: true, asciiOnly: true } },
});
await bundle([nodeStart], { chunkFileNames: 'node/[name].cjs' });

function bundle(entries, output) {
  return build({
    input: Object.fromEntries(entries.map((file) => [file.replace(/\.ts$/, ''), file])),
    platform: 'node',
    // These packages need files next to their code, or are optional imports of oclif.
    external: [/^lmdb$/, /^@grpc\/(proto-loader|reflection)$/, /^(typescript|ts-node)$/],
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
