import { RaftctlError } from './errors.js';

/** Maximum length of a key, in UTF-8 bytes. */
export const KV_KEY_BYTES_MAX = 1024;
/** The default limit of an encoded write, as in etcd. Only the node that proposes checks it, so nodes may differ. */
export const KV_REQUEST_BYTES_DEFAULT = 1.5 * 1024 * 1024;
/** Maximum number of pairs in one page of a listing. */
export const KV_LIST_LIMIT_MAX = 1000;
/** A page ends when its keys and values reach this size. It always has at least one pair. */
export const KV_LIST_BYTES_MAX = 1024 * 1024;
/** Maximum number of keys in one get. */
export const KV_GET_KEYS_MAX = 256;
/** A get answers further keys while its keys and values stay within this size. */
export const KV_GET_BYTES_MAX = 256 * 1024;
/** Keys that one command may compare or delete, and that one lease may have. Must be the same on all nodes. */
export const KV_COMMAND_KEYS_MAX = 1_000_000;
/** The same limit for an entry that is not of the kind LARGE_BATCH. */
export const KV_COMMAND_KEYS_BASIC_MAX = 100_000;
/** etcd's limit for each list of a transaction. A nested transaction gets what the longest list leaves. */
export const KV_TXN_OPS_MAX = 128;
/** Maximum size of the pairs in the response to a range or a transaction. */
export const KV_ANSWER_BYTES_MAX = 128 * 1024 * 1024;

/** Why a key is invalid; undefined if it is valid. */
export function keyProblem(key: string): string | undefined {
  if (key === '') return 'the key is empty';
  return keyPartProblem(key);
}

/** Like `keyProblem`, for a prefix or a list cursor, which may be empty. */
export function keyPartProblem(part: string): string | undefined {
  const length = Buffer.byteLength(part);
  if (length > KV_KEY_BYTES_MAX) return `the key has ${length} bytes, more than ${KV_KEY_BYTES_MAX}`;
  if (!part.isWellFormed()) return 'the key is not well-formed text: it has half of a surrogate pair';
  return undefined;
}

/** @throws RaftctlError E_USAGE for an invalid key */
export function checkKey(key: string): void {
  refuse(keyProblem(key));
}

/** @throws RaftctlError E_USAGE for an invalid prefix or list cursor */
export function checkKeyPart(part: string): void {
  refuse(keyPartProblem(part));
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new RaftctlError('E_USAGE', problem);
}
