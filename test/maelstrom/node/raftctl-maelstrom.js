#!/usr/bin/env node
// The executable to pass to Maelstrom as `--bin`. Run `npm run build` first.
void import('../../../dist/test/maelstrom/node/index.js').then(async ({ runMaelstrom }) => {
  const exitCode = await runMaelstrom(process.argv.slice(2));
  if (process.stdout.writable) await new Promise((written) => process.stdout.write('', written));
  process.exit(exitCode);
});
