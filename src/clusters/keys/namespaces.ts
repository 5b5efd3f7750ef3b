/** Kubernetes marks a Namespace as terminating, deletes its objects one by one, and removes the Namespace last. */
import { Subcode } from '../../base/error-codes.js';
import { orError, RaftctlError } from '../../base/errors.js';
import type { KvPair } from '../../client/index.js';
import { placeOf } from '../../kubernetes/keys.js';
import { partOf, readObject } from '../../kubernetes/objects.js';
import type { KeyReader } from './keys.js';

export function isTerminating({ key, rawValue, value }: KvPair): boolean {
  if (placeOf(key)?.resource !== 'namespaces') return false;
  const read = readObject(key, rawValue ?? Buffer.from(value), new Map());
  return 'object' in read && 'deletionTimestamp' in partOf(read.object, 'metadata');
}

/** The last revision, up to `revision`, at which a namespace had all its objects. Undefined if that is compacted. */
export async function lastWholeRevision(reader: KeyReader, key: string, revision: number): Promise<number | undefined> {
  const pair = await orError(reader.get(key, { revision }));
  if (pair instanceof RaftctlError) {
    if (pair.subcode === Subcode.compacted) return undefined;
    throw pair;
  }
  return pair !== undefined && isTerminating(pair) ? lastWholeRevision(reader, key, pair.version - 1) : revision;
}
