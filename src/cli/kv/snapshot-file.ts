/** The `kv` commands that read a snapshot file instead of a cluster. They load this file on demand. */
import type { RaftctlError } from '../../base/errors.js';
import { checkKey } from '../../base/kv-limits.js';
import { shellWord } from '../../base/shell-word.js';
import type { KvPair } from '../../client/index.js';
import { lastDeletion, readerOf } from '../../clusters/keys/file-reader.js';
import type { KeyReader } from '../../clusters/keys/keys.js';
import type { AgeIdentity } from '../../input/age.js';
import { inputName } from '../../input/read-input.js';
import { openSnapshot, type SnapshotInput } from '../../input/snapshot-input.js';
import { placeOf } from '../../kubernetes/keys.js';
import { progressBar } from '../../output/progress-bar.js';
import type { KeyFile } from '../../snapshots/key-file.js';
import { openKeyFile } from '../../snapshots/readers.js';
import { noSuchKey } from './kv.js';

/** Verifies a file, and runs work on it with a progress bar. @throws RaftctlError E_USAGE, E_CORRUPT */
export async function withKeyFile<Result>(
  path: string,
  identity: AgeIdentity | undefined,
  work: (file: KeyFile) => Promise<Result>,
  open: (path: string, identity?: AgeIdentity) => Promise<SnapshotInput> = openSnapshot,
): Promise<Result> {
  using bar = progressBar(`reading ${inputName(path)}`, 'bytes');
  await using file = await openKeyFile(await open(path, identity), bar.update);
  return await work(file);
}

export function withFileReader<Result>(
  path: string,
  identity: AgeIdentity | undefined,
  work: (keys: KeyReader) => Promise<Result>,
): Promise<Result> {
  return withKeyFile(path, identity, (file) => work(readerOf(file)));
}

/**
 * The pair, or the error for a missing key. That names the revision which still has it.
 * @param kept the flags that the command of that hint needs too
 */
export function getFromFile(
  path: string,
  identity: AgeIdentity | undefined,
  key: string,
  revision: number | undefined,
  kept: readonly string[],
): Promise<KvPair | RaftctlError> {
  if (key === '') checkKey(key);
  return withKeyFile(path, identity, async (file) => {
    const pair = await readerOf(file).get(key, { revision });
    if (pair !== undefined) return pair;
    const missing = noSuchKey(key, revision);
    const source = [path, ...(identity ? ['--identity', identity.path] : [])].map(shellWord).join(' ');
    const deleted = await lastDeletion(file, key);
    if (deleted === undefined) return missing.with({ hint: `raftctl kv list --snapshot ${source}` });
    const fact = `it was deleted at revision ${deleted}`;
    const last = deleted > file.compactedRevision ? await lastUsefulRevision(file, key, deleted - 1) : undefined;
    if (last === undefined) {
      return missing.with({ facts: [`${fact}, and its history is compacted`], hint: 'try an older snapshot' });
    }
    const rest = [...kept, ...(key.startsWith('-') ? ['--'] : []), key].map(shellWord).join(' ');
    const has = last === deleted - 1 ? 'its last value' : `it with all its objects, at revision ${last}`;
    const hint = `raftctl kv get --snapshot ${source} --rev ${last} ${rest}`;
    return missing.with({ facts: [`${fact}, and the file still has ${has}`], hint });
  });
}

async function lastUsefulRevision(file: KeyFile, key: string, revision: number): Promise<number | undefined> {
  if (placeOf(key)?.resource !== 'namespaces') return revision;
  return (await import('../../clusters/keys/namespaces.js')).lastWholeRevision(readerOf(file), key, revision);
}
