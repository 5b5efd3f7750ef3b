import type { VerifyData } from '../../src/cli/health/verify.js';
import type { CommandResult } from '../harness/raftctl.js';

/** No new attempt starts after this time. */
const attemptsMs = 45_000;

/**
 * Runs `cluster verify`, and returns an error message unless all `nodeCount` nodes have the same hash. Retries if a node
 * could not be compared, for example because a snapshot skipped the index.
 * @param run runs a command on the cluster, with `--json`
 */
export async function compareStates(
  run: (args: readonly string[]) => Promise<CommandResult<VerifyData>>,
  nodeCount: number,
): Promise<string | undefined> {
  for (const until = performance.now() + attemptsMs; ;) {
    const { json, exitCode } = await run(['cluster', 'verify', '--wait-timeout', '20s']);
    const hashes = (json.data?.nodes ?? []).flatMap(({ hash }) => (hash === null ? [] : [hash]));
    if (exitCode === 0 && hashes.length === nodeCount && new Set(hashes).size === 1) return undefined;
    const isOver = performance.now() > until || new Set(hashes).size > 1;
    if (isOver) return `the states of the nodes are not the same: ${JSON.stringify(json, null, 1)}`;
  }
}
