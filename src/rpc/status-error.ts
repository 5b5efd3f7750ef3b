import { type ServiceError, status } from '@grpc/grpc-js';
import type { ErrorCode } from '../base/error-codes.js';
import { type Changed, RaftctlError } from '../base/errors.js';
import { ErrorDetail } from '../gen/raftctl/v1/errors.js';
import { fromDetail, truncate } from '../wire/error-detail.js';

/** Starts the TLS error for a server that must not receive the token. */
export const tokenWithheld = 'no token is sent to it:';
/** Part of the error for a server that accepts a connection, and closes it before any call. */
const hungUp = 'closed the connection';
/** Part of the error of OpenSSL for an expired certificate. */
const expired = 'has expired';
/** The hint if nothing listens at an address. */
export const startHint = 'is the node running? raftctl node start --help';
/** A client cannot tell a refused certificate from a node that has no slot for it. */
const orFullHint = 'or the node has too many connections: see its log';

/** A server gets the timeout in whole milliseconds and has its own clock, so its deadline can be a little earlier. */
const deadlineSlackMs = 10;

interface FailedCall {
  readonly address: string;
  /** `/package.Service/Method`. */
  readonly path: string;
  readonly secured: boolean;
  /** On the clock of `performance.now()`. Undefined if the call has no deadline. */
  readonly deadlineMs?: number | undefined;
}

/** Converts a gRPC error. `changed` is `unknown` if the request may have reached the node and no response came. */
export function fromStatus(error: ServiceError, call: FailedCall): RaftctlError {
  const [detail] = error.metadata?.get('raftctl-error-bin') ?? [];
  try {
    if (detail instanceof Uint8Array) {
      const reported = fromDetail(ErrorDetail.decode(detail));
      const isBare = reported.code === 'E_OVERLOADED' && reported.facts.length === 0;
      return isBare ? reported.with({ facts: [`refused by ${call.address}`] }) : reported;
    }
  } catch {
    // The detail is malformed, so only the status counts.
  }
  return fromBareStatus(error.code, truncate(error.details ?? error.message), call).with({ cause: error });
}

export function timeoutError(address: string, changed: Changed): RaftctlError {
  return new RaftctlError('E_CONN_TIMEOUT', `no answer from ${address} in time`, { changed, retryable: true });
}

/** The connection or stream broke while a request was in flight. */
export function disconnectError(message: string): RaftctlError {
  return new RaftctlError('E_CONN_REFUSED', message, { changed: 'unknown', retryable: true });
}

/** Whether this is a `disconnectError`. */
export function isDisconnect(thrown: unknown): boolean {
  return thrown instanceof RaftctlError && thrown.code === 'E_CONN_REFUSED' && thrown.changed === 'unknown';
}

const refusalCodes: Partial<Record<status, ErrorCode>> = {
  [status.INVALID_ARGUMENT]: 'E_USAGE',
  [status.NOT_FOUND]: 'E_NOT_FOUND',
  [status.ALREADY_EXISTS]: 'E_CONFLICT',
  [status.PERMISSION_DENIED]: 'E_PERMISSION',
  [status.UNAUTHENTICATED]: 'E_PERMISSION',
  [status.RESOURCE_EXHAUSTED]: 'E_OVERLOADED',
  [status.FAILED_PRECONDITION]: 'E_REFUSED',
  [status.ABORTED]: 'E_CONFLICT',
  [status.DATA_LOSS]: 'E_CORRUPT',
};

/** A status without an `ErrorDetail` comes from grpc-js, a proxy or another kind of server. */
function fromBareStatus(code: status, details: string, call: FailedCall): RaftctlError {
  const { address, path, secured, deadlineMs = Infinity } = call;
  const isFromHttp = details.includes('HTTP status code');
  // A proxy answers 502 or 504 also after the node has received the request.
  if (isFromHttp && code === status.UNAVAILABLE) return disconnectError(`${address} reaches no node: ${details}`);
  if (isFromHttp || code === status.UNIMPLEMENTED) {
    return new RaftctlError('E_NOT_RAFTNODE', `${address} is not a raftctl node, or runs another version: no ${path}`);
  }
  if (code === status.DEADLINE_EXCEEDED) {
    // The request is known to be unsent only if grpc-js was still waiting for a connection.
    const isUnsent = /waiting for (?:name resolution|metadata filters)|Waiting for LB pick/.test(details);
    return timeoutError(address, isUnsent ? 'no' : 'unknown');
  }
  // grpc-go, and so etcd, resets the stream at the deadline. That can arrive before the timer of grpc-js fires.
  if (code === status.CANCELLED && performance.now() >= deadlineMs - deadlineSlackMs) {
    return timeoutError(address, 'unknown');
  }
  if (code === status.RESOURCE_EXHAUSTED && details.includes('larger than max')) {
    return details.startsWith('Sent message larger')
      ? new RaftctlError('E_TOO_LARGE', `the answer is too large for one call: ${details}`, { changed: 'unknown' })
      : new RaftctlError('E_TOO_LARGE', `the message is too large for one call: ${details}`);
  }
  const refusal = refusalCodes[code];
  if (refusal !== undefined) return new RaftctlError(refusal, `${address} refused the call: ${details}`);
  if (code === status.UNAVAILABLE && /No connection established|Name resolution failed/.test(details)) {
    return connectError(details, address, secured);
  }
  // `Connection` closes a channel that has not connected for a while.
  if (details === 'Channel closed before call started') return timeoutError(address, 'no');
  // grpc-js reports INTERNAL if the server closes the connection with an HTTP/2 error.
  if (code === status.UNAVAILABLE || code === status.CANCELLED || details.startsWith('Received RST_STREAM')) {
    return disconnectError(`the connection to ${address} was lost`);
  }
  return new RaftctlError('E_INTERNAL', `${address} failed to answer: ${details}`, { changed: 'unknown' });
}

/** Explains a failure to connect from the text of the network and TLS libraries. The request was not sent. */
export function connectError(details: string, address: string, secured: boolean): RaftctlError {
  const transient = (code: ErrorCode, text: string, hint?: string) =>
    new RaftctlError(code, text, { retryable: true, hint });
  const reason =
    /Last error: (?:Error(?: \[\w+\])?: )?([^\n]*?)(?:\. Resolution note.*)?$/m.exec(details)?.[1] ?? details;

  if (/ECONNREFUSED/.test(details)) return transient('E_CONN_REFUSED', `${address} refused the connection`, startHint);
  if (/ENOENT/.test(details)) return transient('E_CONN_REFUSED', `there is no socket at ${address}`);
  if (/Name resolution failed|ENOTFOUND|EAI_AGAIN/.test(details)) {
    return new RaftctlError('E_DNS', `${address} has an unknown host name`);
  }
  if (/wrong version number|http request|packet length too long/.test(details)) {
    const hint = 'the node is listening without TLS: --insecure talks to it in plain text';
    return new RaftctlError('E_TLS', `cannot talk TLS to ${address}: the server answers in plain text`, { hint });
  }
  if (/certificate required|alert (?:bad certificate|unknown ca)|alert number (?:42|48|116)/.test(details)) {
    const hint = "show one that the cluster's CA has signed: --cert FILE --key FILE";
    return new RaftctlError('E_TLS', `${address} wants a client certificate that it trusts`, { hint });
  }
  if (details.includes(tokenWithheld)) {
    const hint = 'compare the address with: raftctl member list';
    return new RaftctlError('E_TLS', `${address} is not trusted as a node: ${reason}`, { hint });
  }
  if (details.includes('disconnected before secure TLS connection')) {
    const hint = 'it may be at its limit of connections, or listen without TLS: see its log';
    return transient('E_CONN_REFUSED', `${address} ${hungUp} during the TLS handshake`, hint);
  }
  if (/certificate|ALTNAME|issuer|SSL|TLS/.test(details)) {
    const hint = certificateHint(details);
    return new RaftctlError('E_TLS', `the connection to ${address} cannot be secured: ${reason}`, { hint });
  }
  if (/ETIMEDOUT|EHOSTUNREACH|ENETUNREACH|EHOSTDOWN/.test(details)) {
    return transient('E_CONN_TIMEOUT', `${address} cannot be reached`);
  }
  // Routes and firewalls of this machine cause these errors, and so does the mode of a Unix socket.
  const local = /connect (EINVAL|EACCES|EPERM)/.exec(details)?.[1];
  if (local !== undefined) return transient('E_CONN_TIMEOUT', `${address} cannot be reached (${local})`);
  if (/Protocol error/.test(details)) {
    const hint = address.endsWith(':2380') ? 'etcd serves peers on port 2380, and clients on 2379' : undefined;
    return new RaftctlError('E_NOT_RAFTNODE', `${address} is not a raftctl node: it does not speak gRPC`, { hint });
  }
  if (secured) {
    // In TLS 1.3 the server verifies the client's certificate after the client has completed the handshake.
    const hint = `give a certificate of the cluster: --cert FILE --key FILE; ${orFullHint}`;
    return transient('E_CONN_REFUSED', `${address} ${hungUp} at once`, hint);
  }
  const hint = `secure the connection: --cacert FILE --cert FILE --key FILE; ${orFullHint}`;
  return transient('E_TLS_REQUIRED', `${address} closes plain-text connections at once; it may want TLS`, hint);
}

function certificateHint(details: string): string {
  if (details.includes(expired))
    return 'renew the certificate of that node or its CA, or check the clock of this machine: raftctl certs check';
  if (details.includes('not yet valid'))
    return 'check the clock of this machine, and of the one that made the certificate';
  if (!/altnames/i.test(details)) return 'name the CA with --cacert FILE';
  return 'if the node has just moved, wait for DNS; otherwise give a name of its certificate with --tls-server-name';
}

/** Whether a stopped node can cause this error, also through a proxy. */
export function seemsDown({ code }: RaftctlError): boolean {
  return ['E_CONN_REFUSED', 'E_CONN_TIMEOUT', 'E_DNS', 'E_STOPPED'].includes(code);
}

/** Whether a program took the connection and closed it. A node does that if it does not trust the certificate. */
export function hasHungUp(error: RaftctlError): boolean {
  return isDisconnect(error) || (error.code === 'E_CONN_REFUSED' && error.message.includes(hungUp));
}

/** Whether this error may come from a running node that refuses the certificate of this client. */
export function mayDistrust(error: RaftctlError | undefined, usesTls: boolean): boolean {
  return usesTls && error !== undefined && hasHungUp(error);
}

/** Whether this client has refused the certificate of a node as expired. */
export function isCertificateExpired(error: RaftctlError | undefined): boolean {
  return error?.code === 'E_TLS' && error.message.includes(expired);
}

/** Whether this client did not send its token, because it expected another certificate. */
export function isTokenWithheld(thrown: unknown): thrown is RaftctlError {
  return thrown instanceof RaftctlError && thrown.message.includes(tokenWithheld);
}

/** Whether an idempotent request may succeed if it is sent again, possibly to another node. */
export function isTransient({ retryable, code }: RaftctlError): boolean {
  return retryable || code === 'E_NOT_LEADER' || code === 'E_OUTCOME_UNKNOWN';
}
