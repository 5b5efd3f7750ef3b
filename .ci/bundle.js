#!/usr/bin/env node
// Bundles the program with its packages, because a few files load much faster than hundreds.
// Each command is an entry in dist/bundle. The library in dist/src is not bundled.
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));

const commands = readdirSync('commands', { recursive: true })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => `commands/${file}`);
const loadedByName = ['program', 'help'].map((name) => `src/cli/${name}.ts`);

const bundle = await rolldown({
  input: Object.fromEntries([...commands, ...loadedByName].map((file) => [file.replace(/\.ts$/, ''), file])),
  platform: 'node',
  // These packages need files next to their code, or are optional imports of oclif.
  external: [/^lmdb$/, /^@grpc\/(proto-loader|reflection)$/, /^(typescript|ts-node)$/],
});
await bundle.write({
  dir: 'dist/bundle',
  // CommonJS loads synchronously, and faster than ES modules.
  format: 'cjs',
  exports: 'named',
  entryFileNames: '[name].cjs',
  chunkFileNames: 'shared/[name].cjs',
  sourcemap: true,
  cleanDir: true,
});
