import { registerHooks } from 'node:module';
import { loadMutated } from '../simulation/cluster/module-hooks.js';
import { plantedBugs, plantedBugVariable } from './planted-bugs.js';

/* Preloaded into a node with `--import`, to plant a bug as the modules load. The product needs no switch for this. */
const name = process.env[plantedBugVariable];
const mutant = plantedBugs.find((one) => one.name === name);
if (mutant === undefined) throw new Error(`there is no bug ${name}: ${plantedBugs.map((one) => one.name).join(' ')}`);
registerHooks({ load: loadMutated(mutant) });

/** The bundle has no separate modules, so a node with a planted bug runs from the unbundled files. */
const unbundled = `
import { fileURLToPath } from 'node:url';
import NodeStart from '../dist/commands/node/start.js';
await NodeStart.run(process.argv.slice(4), fileURLToPath(new URL('..', import.meta.url)));
process.exit();
`;
registerHooks({
  load: (url, context, next) =>
    url.endsWith('/bin/raftctl.js') ? { format: 'module', source: unbundled, shortCircuit: true } : next(url, context),
});
