/** `snapshot drill`: verifies a backup, restores it into a private copy, and compares that copy with the file. */
import { orError, RaftctlError, usageError } from '../../base/errors.js';
import type { CopyOptions } from '../../clusters/copy.js';
import { copyStarters } from '../../clusters/copy-starters.js';
import { ownSnapshot } from '../../input/formats.js';
import { discard, inspectHint, openSnapshot, refuseStream } from '../../input/snapshot-input.js';
import type { NotChecked } from '../../model/observation.js';
import { progressBar, withProgressBar } from '../../output/progress-bar.js';
import { openKeyFile, verifySnapshot } from '../../snapshots/readers.js';
import { type Comparison, compareAsRestored, comparisonError } from '../backup/compare.js';
import type { Evidence } from '../backup/proof.js';
import { privateFolder } from './private-folder.js';

export interface Drill {
  readonly path: string;
  readonly format: string;
  /** The program that has served the copy, with its version. */
  readonly server: string;
  /** From the beginning of the restore until the copy has served. */
  readonly restoreMs: number;
  readonly comparison: Comparison | null;
  readonly notChecked: readonly NotChecked[];
}

/**
 * @returns evidence with a fault if the copy has started, but lacks the data
 * @throws RaftctlError E_CORRUPT; E_UNHEALTHY if the copy does not start; E_USAGE
 */
export async function runDrill(
  path: string,
  options: Omit<CopyOptions, 'folder' | 'signal'>,
): Promise<{ drill: Drill; evidence: Evidence }> {
  await refuseStream(path);
  const input = await openSnapshot(path, options.identity);
  const load = input.format === ownSnapshot ? () => import('./own-copy.js') : copyStarters.get(input.format);
  if (load === undefined) {
    await discard(input);
    throw usageError(`${path} is ${input.format.name}, which a drill cannot restore`, inspectHint(input));
  }
  options.onStep(`verifying ${path}`);
  const { format, details } = await withProgressBar('verifying', (update) => verifySnapshot(input, update));
  if (details.keys === 0) {
    throw new RaftctlError('E_UNHEALTHY', `${path} has no keys`, {
      hint: 'the cluster was empty; look for an older backup',
    });
  }
  const { startCopy } = await load();
  await using folder = await privateFolder();
  const startMs = performance.now();
  await using copy = await startCopy(path, { ...options, folder: folder.path, signal: folder.signal });
  const facts = { path, format, server: copy.server, restoreMs: Math.round(performance.now() - startMs) };
  const without = (reason: string) => {
    const gaps = [{ check: 'the keys and the revision', reason }];
    return { drill: { ...facts, comparison: null, notChecked: gaps }, evidence: { subject: path, gaps } };
  };
  const { keys } = copy;
  if (keys === undefined) return without('its state machine has no keys');

  options.onStep('comparing the keys');
  await using file = await openKeyFile(await openSnapshot(path, options.identity));
  using bar = progressBar('comparing', 'keys');
  const comparison = await orError(compareAsRestored(keys, file, copy.keepsRevisions, bar.update));
  if (comparison instanceof RaftctlError) {
    if (comparison.code !== 'E_PERMISSION' || options.login !== undefined) throw comparison;
    return without('the copy demands a login; add --user and --password-file');
  }
  const drill: Drill = { ...facts, comparison, notChecked: [] };
  return { drill, evidence: { subject: path, fault: comparisonError(comparison, 'the restored copy', path) } };
}
