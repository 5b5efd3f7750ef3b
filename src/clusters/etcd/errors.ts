import { type ServiceError, status } from '@grpc/grpc-js';
import { isSecureUrl, parseAddress, withoutScheme } from '../../base/address.js';
import { type ErrorCode, Subcode } from '../../base/error-codes.js';
import { type ErrorDetails, RaftctlError } from '../../base/errors.js';
import { fromStatus, startHint, timeoutError } from '../../rpc/status-error.js';
import { probePort } from '../probing/port-probe.js';

/** Why etcd may accept connections and answer nothing. */
export const silenceCause =
  'after a restart, etcd answers nothing until it has a quorum; a frozen process looks the same';
/** How to get at the data of a member that sends no snapshot. */
export const copyDataHint = 'stop it, and copy its data directory: member/snap/db in it is a snapshot';
export const silenceHint = `start the other voters; to save the data of this one, ${copyDataHint}`;

/** Go's words for the errors of a disk. etcd passes them on unchanged. */
const diskFault = /no space left|quota exceeded|input\/output error|read-only file system|file too large|\/db[\w.]*: /;
const portTimeoutMs = 500;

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
  [/has been compacted/, 'E_NO_REVISION', { subcode: Subcode.compacted }],
  [/future revision/, 'E_NO_REVISION', { subcode: Subcode.futureRevision }],
  [/duplicate key/, 'E_USAGE', { subcode: Subcode.duplicateKey }],
  [/key is not provided|too many operations/, 'E_USAGE', {}],
  [/request is too large/, 'E_TOO_LARGE', { hint: 'write less at once; by default etcd takes 1.5 MiB' }],
  [/lease not found/, 'E_NOT_FOUND', {}],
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
  if (error.code === status.UNKNOWN && !text.includes('HTTP status code')) {
    const isDisk = diskFault.test(text);
    const hint = isDisk ? 'check the disk and the data directory of that member' : 'see the log of that member';
    const details = { hint, changed: 'unknown', cause: error } as const;
    return new RaftctlError(isDisk ? 'E_DISK' : 'E_REFUSED', `${url} answers "${text}"`, details);
  }
  // These are the words of grpc-js. etcd has sent a response, so it has run the request.
  if (text.startsWith('Received message larger than max')) {
    const details = { hint: 'read less at once, or raise ETCDCTL_MAX_RECV_BYTES', changed: 'unknown' } as const;
    return new RaftctlError('E_TOO_LARGE', `the answer of ${url} is too large: ${text}`, details);
  }
  if (text.startsWith('Attempted to send message'))
    return new RaftctlError('E_TOO_LARGE', `the request is too large: ${text}`);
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

/** The error if a URL has led to another member than before. */
export function otherMemberError(url: string, id: string): RaftctlError {
  return new RaftctlError('E_WRONG_NODE', `${url} leads to several members, and now not to ${id}`, {
    hint: 'give the URL of each member as an endpoint, not that of a load balancer',
  });
}

/** Rethrows the error of a survey that no member has answered. If a port is open, the error says what that means. */
export async function explainSilence(thrown: unknown, endpoints: readonly string[]): Promise<never> {
  // A member that has asked for a login is not silent, even if the login then waits for a quorum.
  if (!(thrown instanceof RaftctlError) || !thrown.retryable || thrown.code === 'E_NO_QUORUM') throw thrown;
  const facts = [thrown.message, ...thrown.facts];
  const isSilent = async (url: string) => {
    const address = parseAddress(withoutScheme(url));
    if (address === undefined || !facts.includes(timeoutError(url, 'no').message)) return [];
    return (await probePort(address, { timeoutMs: portTimeoutMs })).state === 'open' ? [url] : [];
  };
  const [url] = (await Promise.all(endpoints.map(isSilent))).flat();
  if (url === undefined) throw thrown;
  throw new RaftctlError('E_CONN_TIMEOUT', `${url} accepts connections, but answers nothing`, {
    facts: [silenceCause, ...facts.filter((fact) => fact !== timeoutError(url, 'no').message)],
    retryable: true,
    hint: silenceHint,
  });
}

/** Whether an election has ended a read. That also happens on healthy members. */
export function isEndedByElection(result: unknown): boolean {
  return result instanceof RaftctlError && result.message.includes('leader changed');
}

/** Whether a member does not know the token of a call. */
export function isUnknownToken({ message }: RaftctlError): boolean {
  return message.includes('invalid auth token');
}

/** Whether etcd refused a revision as too old. */
export function isCompacted({ message }: RaftctlError): boolean {
  return message.includes('has been compacted');
}
