import { basename } from 'node:path';
import { orError, RaftctlError } from '../base/errors.js';
import type { AgeIdentity } from './age.js';
import { etcdSnapshot, ownSnapshot } from './formats.js';
import { inputChunks } from './read-input.js';
import { discard, openSnapshot, type SnapshotInput } from './snapshot-input.js';

/**
 * Opens what a cluster is restored from, for the plan and for the comparison afterwards. That is a snapshot, or the
 * database of an etcd member, which is called `db`.
 * @throws RaftctlError E_USAGE, E_CORRUPT
 */
export async function openRestoreSource(path: string, identity?: AgeIdentity): Promise<SnapshotInput> {
  if (basename(path) !== 'db') return openSnapshot(path, identity);
  const input = await orError(openSnapshot(path, identity));
  // A file is recognised by its first meta page. bbolt opens a member's database without that page too.
  if (input instanceof RaftctlError ? input.code === 'E_CORRUPT' : input.format === ownSnapshot) {
    if (!(input instanceof RaftctlError)) await discard(input);
    return { name: path, format: etcdSnapshot, chunks: inputChunks(path), path, file: path, isSurvivor: true };
  }
  if (input instanceof RaftctlError) throw input;
  return { ...input, isSurvivor: true };
}
