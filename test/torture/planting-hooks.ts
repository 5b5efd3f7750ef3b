import { load as loadMutated } from '../simulation/cluster/module-hooks.js';

/*
 * Loader hooks that patch modules and leave imports unchanged. The bundle has no separate modules, so a node with a
 * planted bug runs from the unbundled files.
 */
export { initialize } from '../simulation/cluster/module-hooks.js';

const unbundled = `
import { fileURLToPath } from 'node:url';
import NodeStart from '../dist/commands/node/start.js';
await NodeStart.run(process.argv.slice(4), fileURLToPath(new URL('..', import.meta.url)));
process.exit();
`;

export async function load(...[url, context, next]: Parameters<typeof loadMutated>): ReturnType<typeof loadMutated> {
  if (url.endsWith('/bin/raftctl.js')) return { format: 'module', source: unbundled, shortCircuit: true };
  return loadMutated(url, context, next);
}
