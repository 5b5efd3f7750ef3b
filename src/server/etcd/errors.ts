import { status } from '@grpc/grpc-js';
import type { ErrorCode } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import { KvError } from '../../kv/machine/index.js';
import { isAbsentError } from '../../node/health/absence.js';
import type { Caller } from '../callers/callers.js';
import { type Status, toStatus } from '../calls/error-status.js';

/** The Lock and Election services send these without the prefix `etcdserver: `. */
const statusOfLockText = {
  'mutex: session is expired': status.UNKNOWN,
  'election: not leader': status.UNKNOWN,
  'election: no leader': status.UNKNOWN,
  '"leader" field must be provided': status.UNKNOWN,
};

/** etcd's clients recognize an error by its exact text and its status. Source: etcd, `api/v3rpc/rpctypes`. */
const statusOfText = {
  'key is not provided': status.INVALID_ARGUMENT,
  'key not found': status.INVALID_ARGUMENT,
  'value is provided': status.INVALID_ARGUMENT,
  'lease is provided': status.INVALID_ARGUMENT,
  'too many operations in txn request': status.INVALID_ARGUMENT,
  'duplicate key given in txn request': status.INVALID_ARGUMENT,
  'invalid sort option': status.INVALID_ARGUMENT,
  'request is too large': status.INVALID_ARGUMENT,
  'mvcc: required revision has been compacted': status.OUT_OF_RANGE,
  'mvcc: required revision is a future revision': status.OUT_OF_RANGE,
  'mvcc: database space exceeded': status.RESOURCE_EXHAUSTED,
  'requested lease not found': status.NOT_FOUND,
  'lease already exists': status.FAILED_PRECONDITION,
  'too large lease TTL': status.OUT_OF_RANGE,
  'too many requests': status.RESOURCE_EXHAUSTED,
  'user name is empty': status.INVALID_ARGUMENT,
  'invalid auth token': status.UNAUTHENTICATED,
  'permission denied': status.PERMISSION_DENIED,
  'authentication is not enabled': status.FAILED_PRECONDITION,
  'authentication failed, invalid user ID or password': status.INVALID_ARGUMENT,
  'no leader': status.UNAVAILABLE,
  'not leader': status.FAILED_PRECONDITION,
  'bad leader transferee': status.FAILED_PRECONDITION,
  'server stopped': status.UNAVAILABLE,
  'request timed out': status.UNAVAILABLE,
  ...statusOfLockText,
};

type EtcdText = keyof typeof statusOfText;

/** The relay retries without a leader. So these errors reach a caller only at its deadline. */
const timeouts: readonly ErrorCode[] = ['E_NOT_LEADER', 'E_NO_LEADER', 'E_NO_QUORUM', 'E_TRANSFER_IN_PROGRESS'];

const textOfCode: Partial<Record<ErrorCode, EtcdText>> = {
  ...Object.fromEntries(timeouts.map((code) => [code, 'request timed out'])),
  E_CONN_TIMEOUT: 'request timed out',
  E_OUTCOME_UNKNOWN: 'request timed out',
  E_TOO_LARGE: 'request is too large',
  E_NO_SPACE: 'mvcc: database space exceeded',
  E_OVERLOADED: 'too many requests',
  E_STOPPED: 'server stopped',
};

const statusOfCode: Partial<Record<ErrorCode, status>> = {
  E_WRONG_STATE_MACHINE: status.UNIMPLEMENTED,
  // After UNAVAILABLE, etcd's clients try another endpoint.
  E_NOT_BOOTSTRAPPED: status.UNAVAILABLE,
  // As in etcd. After DEADLINE_EXCEEDED, its Go client would repeat the transfer and report only the last error.
  E_TRANSFER_TIMEOUT: status.UNKNOWN,
};

/** One of etcd's errors. @param code for metrics, and for raftctl's own client */
export function etcdError(code: ErrorCode, text: EtcdText): RaftctlError {
  return new RaftctlError(code, text, { retryable: statusOfText[text] === status.UNAVAILABLE });
}

/** The status that etcd would send. An error that etcd does not have keeps its own message, followed by its hint. */
export function toEtcdStatus(error: RaftctlError, caller: Caller): Status {
  // Only after this text does etcd's Go client send a write to another endpoint. Source: etcd, `client/v3/retry.go`.
  if (isAbsentError(error)) {
    return toStatus(error, status.UNAVAILABLE, 'there is no connection available');
  }
  const text = etcdText(error, caller);
  if (text !== undefined) {
    return toStatus(error, statusOfText[text], Object.hasOwn(statusOfLockText, text) ? text : `etcdserver: ${text}`);
  }
  return toStatus(
    error,
    statusOfCode[error.code],
    `raftctl: ${error.message}${error.hint ? ` (hint: ${error.hint})` : ''}`,
  );
}

/** etcd's Lock and Election services keep the text of a refusal by the store, but not its status. */
export function toLockStatus(error: RaftctlError, caller: Caller): Status {
  const usual = toEtcdStatus(error, caller);
  return error instanceof KvError ? toStatus(error, status.UNKNOWN, usual.details) : usual;
}

function etcdText(error: RaftctlError, caller: Caller): EtcdText | undefined {
  const { code, message, cause } = error;
  if (Object.hasOwn(statusOfText, message)) return message as EtcdText;
  if (error instanceof KvError) return undefined;
  // A write was in flight when this node was removed. Clients do not repeat it after this text.
  if (cause instanceof RaftctlError && isAbsentError(cause)) return 'server stopped';
  if (code !== 'E_PERMISSION') return textOfCode[code];
  if (caller.role !== undefined) return 'permission denied';
  // etcd's text would send the holder of a refused certificate looking for a token.
  if (message.startsWith('the certificate')) return undefined;
  return caller.name === 'unknown' ? 'invalid auth token' : 'user name is empty';
}
