import { registerHooks } from 'node:module';
import { oneOf, runCommand } from '../../command-line/options.js';
import { loadMutated, resolveSimulated } from './module-hooks.js';
import { MUTANTS } from './mutants.js';

/*
 * Entry point of `npm run sim`. See `--help`.
 *
 * The node's modules are imported after the hooks are registered, so that they get simulated disks and the mutant.
 */

await runCommand(async () => {
  const at = process.argv.indexOf('--mutant');
  const names = MUTANTS.map(({ name }) => name);
  const wanted = at < 0 ? undefined : oneOf('mutant', process.argv[at + 1] ?? '', names);
  const mutant = MUTANTS.find(({ name }) => name === wanted);
  registerHooks({ resolve: resolveSimulated, load: loadMutated(mutant) });
  const { main } = await import('./command.js');
  await main(process.argv.slice(2));
});
