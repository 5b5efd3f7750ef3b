import { type ErrorCode, Subcode } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import {
  KV_ANSWER_BYTES_MAX,
  KV_COMMAND_KEYS_BASIC_MAX,
  KV_COMMAND_KEYS_MAX,
  KV_KEY_BYTES_MAX,
} from '../../base/kv-limits.js';
import { KvRefusal } from '../../gen/raftctl/v1/kv.js';

/** If etcd has the same error, the text is etcd's: its clients recognize errors by their text. */
const refusals: Record<KvRefusal, readonly [code: ErrorCode, message: string, subcode?: string]> = {
  [KvRefusal.UNSPECIFIED]: ['E_REFUSED', 'the store refused the request'],
  [KvRefusal.MALFORMED]: ['E_USAGE', 'the command is malformed'],
  [KvRefusal.COMPACTED]: ['E_NO_REVISION', 'mvcc: required revision has been compacted', Subcode.compacted],
  [KvRefusal.FUTURE_REVISION]: [
    'E_NO_REVISION',
    'mvcc: required revision is a future revision',
    Subcode.futureRevision,
  ],
  [KvRefusal.LEASE_NOT_FOUND]: ['E_NOT_FOUND', 'requested lease not found'],
  [KvRefusal.LEASE_EXISTS]: ['E_CONFLICT', 'lease already exists'],
  [KvRefusal.LEASE_TTL_TOO_LARGE]: ['E_USAGE', 'too large lease TTL'],
  [KvRefusal.EMPTY_KEY]: ['E_USAGE', 'key is not provided'],
  [KvRefusal.KEY_NOT_FOUND]: ['E_NOT_FOUND', 'key not found'],
  [KvRefusal.VALUE_PROVIDED]: ['E_USAGE', 'value is provided'],
  [KvRefusal.LEASE_PROVIDED]: ['E_USAGE', 'lease is provided'],
  [KvRefusal.DUPLICATE_KEY]: ['E_USAGE', 'duplicate key given in txn request', Subcode.duplicateKey],
  [KvRefusal.TOO_MANY_OPS]: ['E_USAGE', 'too many operations in txn request', Subcode.tooManyOperations],
  [KvRefusal.INVALID_SORT]: ['E_USAGE', 'invalid sort option'],
  [KvRefusal.KEY_TOO_LONG]: ['E_USAGE', `the key has more than ${KV_KEY_BYTES_MAX} bytes`],
  [KvRefusal.TOO_MANY_KEYS]: [
    'E_TOO_LARGE',
    `a request or a lease covers more than ${KV_COMMAND_KEYS_MAX} keys (${KV_COMMAND_KEYS_BASIC_MAX} if a disk is low, or a member's release is older or unknown): use smaller ranges, or more leases`,
  ],
  [KvRefusal.ANSWER_TOO_LARGE]: [
    'E_TOO_LARGE',
    `the answer has more than ${KV_ANSWER_BYTES_MAX / 2 ** 20} MiB: ask for fewer keys at once`,
  ],
};

/** The store refused a request, and changed nothing. */
export class KvError extends RaftctlError {
  constructor(readonly refusal: KvRefusal) {
    const [code, message, subcode] = refusals[refusal];
    super(code, message, { subcode });
  }

  /** The inherited test would accept every `RaftctlError`. */
  static override [Symbol.hasInstance](value: unknown): value is KvError {
    return value instanceof RaftctlError && 'refusal' in value;
  }
}
