import type { ServiceError } from '@grpc/grpc-js';
import { isSecureUrl } from '../../base/address.js';
import type { ErrorCode } from '../../base/error-codes.js';
import { type ErrorDetails, RaftctlError } from '../../base/errors.js';
import { fromStatus, startHint } from '../../client/routing/status-error.js';

const loginHint = 'set ETCDCTL_USER and ETCDCTL_PASSWORD; most commands need the role root';

/** etcd's errors by their text. Their gRPC codes differ between versions and methods. */
const known: readonly [RegExp, ErrorCode, ErrorDetails][] = [
  [
    /user name|user not found|auth token|auth store|permission denied|authentication failed/,
    'E_PERMISSION',
    { hint: loginHint },
  ],
  [/not leader/, 'E_NOT_LEADER', { retryable: true }],
  [/no leader/, 'E_NO_LEADER', { retryable: true, hint: 'raftctl doctor' }],
  [
    /timed out|leader changed|took too long|context (deadline|canceled)|server stopped/,
    'E_CONN_TIMEOUT',
    { retryable: true, changed: 'unknown' },
  ],
  [/unhealthy cluster|not enough started|in sync with leader/, 'E_REFUSED', { retryable: true }],
  [/too many requests/, 'E_OVERLOADED', { retryable: true }],
  [/member not found/, 'E_NOT_FOUND', { hint: 'raftctl member list' }],
  [/already exist/, 'E_CONFLICT', { hint: 'raftctl member list' }],
  [/space exceeded/, 'E_NO_SPACE', { hint: 'raftctl cluster maintain' }],
  [/corrupt/, 'E_CORRUPT', { hint: 'raftctl cluster verify' }],
];

/** Whether etcd itself refused a call, and not the network or another kind of server. */
export function isFromEtcd(error: unknown): boolean {
  return /^(?:etcdserver|auth|mvcc|membership): /.test((error as ServiceError | undefined)?.details ?? '');
}

/** Converts a gRPC error. The message contains etcd's own words, because people search for them. */
export function fromEtcdStatus(error: ServiceError, url: string, path: string, deadlineMs?: number): RaftctlError {
  const text = (error.details ?? '').slice(0, 500);
  // If etcd notices the deadline before this client does, it sends Go's bare error.
  if (isFromEtcd(error) || /^context (deadline exceeded|canceled)$/.test(text)) {
    const [, code = 'E_REFUSED', details] = known.find(([pattern]) => pattern.test(text)) ?? [];
    return new RaftctlError(code, `${url} answers "${text}"`, { ...details, cause: error });
  }
  const failure = fromStatus(error, { address: url, path, secured: isSecureUrl(url), deadlineMs });
  if (failure.code === 'E_NOT_RAFTNODE') {
    const hint = 'give a client URL of etcd (usually port 2379), not a peer URL (2380)';
    return new RaftctlError(failure.code, `${url} does not serve etcd clients`, { hint });
  }
  if (failure.code === 'E_TLS_REQUIRED')
    return failure.with({ hint: 'try https://, with ETCDCTL_CACERT or --cacert; or is it a peer URL?' });
  if (failure.hint?.includes('--insecure')) return failure.with({ hint: 'write the URL with http://' });
  return failure.hint === startHint ? failure.with({ hint: 'is etcd running there?' }) : failure;
}

/** Resolves to the operating error of a request instead of rejecting. Bugs still reject. */
export function orError<Answer>(request: Promise<Answer>): Promise<Answer | RaftctlError> {
  return request.catch((thrown) => (thrown instanceof RaftctlError ? thrown : Promise.reject(thrown)));
}

/** Whether an election has ended a read. That also happens on healthy members. */
export function isEndedByElection(result: unknown): boolean {
  return result instanceof RaftctlError && result.message.includes('leader changed');
}
