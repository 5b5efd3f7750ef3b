import * as Flags from '@oclif/core/flags';
import { clusterVariables } from '../../clusters/access/variables.js';

/**
 * `--all-contexts`. It excludes the flags that name one cluster, or whose credentials would go to all.
 * @param others the command's own flags that it excludes
 */
export function allContextsFlag(...others: string[]) {
  return Flags.boolean({
    description: 'one line for each saved cluster; exit by the worst',
    exclusive: [...Object.keys(clusterVariables), 'kind', 'insecure', ...others],
  });
}
