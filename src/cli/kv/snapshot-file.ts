/** The `kv` commands that read a snapshot file instead of a cluster. They load this file on demand. */
import type { RaftctlError } from '../../base/errors.js';
import { checkKey } from '../../base/kv-limits.js';
import { shellWord } from '../../base/shell-word.js';
import type { KvPair } from '../../client/index.js';
import { lastDeletion, readerOf } from '../../clusters/keys/file-reader.js';
import type { KeyReader } from '../../clusters/keys/keys.js';
import { inputName } from '../../input/read-input.js';
import { openSnapshot } from '../../input/snapshot-input.js';
import { progressBar } from '../../output/progress-bar.js';
import type { KeyFile } from '../../snapshots/key-file.js';
import { openKeyFile } from '../../snapshots/readers.js';
import { noSuchKey } from './kv.js';

/** Verifies a file, and runs work on it with a progress bar. @throws RaftctlError E_USAGE, E_CORRUPT */
export async function withKeyFile<Result>(path: string, work: (file: KeyFile) => Promise<Result>): Promise<Result> {
  using bar = progressBar(`reading ${inputName(path)}`, 'bytes');
  await using file = await openKeyFile(await openSnapshot(path), bar.update);
  return await work(file);
}

export function withFileReader<Result>(path: string, work: (keys: KeyReader) => Promise<Result>): Promise<Result> {
  return withKeyFile(path, (file) => work(readerOf(file)));
}

/** The pair, or the error for a missing key. That names the revision which still has it. */
export function getFromFile(path: string, key: string, revision?: number): Promise<KvPair | RaftctlError> {
  if (key === '') checkKey(key);
  return withKeyFile(path, async (file) => {
    const pair = await readerOf(file).get(key, { revision });
    if (pair !== undefined) return pair;
    const missing = noSuchKey(key, revision);
    const source = `--snapshot ${shellWord(path)}`;
    const deleted = await lastDeletion(file, key);
    if (deleted === undefined) return missing.with({ hint: `raftctl kv list ${source}` });
    const fact = `it was deleted at revision ${deleted}`;
    if (deleted <= file.compactedRevision) {
      return missing.with({ facts: [`${fact}, and its history is compacted`], hint: 'try an older snapshot' });
    }
    const read = `raftctl kv get ${source} --rev ${deleted - 1}${key.startsWith('-') ? ' --' : ''} ${shellWord(key)}`;
    return missing.with({ facts: [`${fact}, and the file still has its last value`], hint: read });
  });
}
