import { register } from 'node:module';
import { plantedBugs, plantedBugVariable } from './planted-bugs.js';

/* Preloaded into a node with `--import`, to plant a bug as the modules load. The product needs no switch for this. */
const name = process.env[plantedBugVariable];
const mutant = plantedBugs.find((one) => one.name === name);
if (mutant === undefined) throw new Error(`there is no bug ${name}: ${plantedBugs.map((one) => one.name).join(' ')}`);
register('./planting-hooks.js', import.meta.url, { data: { mutant } });
