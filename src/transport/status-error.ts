import { status } from '@grpc/grpc-js';
import type { ErrorCode } from '../base/error-codes.js';
import { messageOf, RaftctlError } from '../base/errors.js';
import { linkRefusal, notSecured } from '../base/peer-facts.js';

/** Facts that a node adds when it refuses a peer's hello. */
export interface RefusalFacts {
  /** The incarnation of the refusing node, if it differs from the caller's. */
  readonly incarnation?: number | undefined;
  /** The index of a configuration that lacks the caller, and is not older than the caller's own. */
  readonly removedAsOf?: number | undefined;
}

/** The trailers that carry `RefusalFacts`. */
export const trailerKeys = { incarnation: 'raftctl-incarnation', removedAsOf: 'raftctl-removed-as-of' };

/** The final status of a call. */
export interface CallStatus extends RefusalFacts {
  readonly code: status;
  readonly details: string;
}

/** An error that ends a call with this gRPC status and text. */
export class StatusError extends Error {
  override readonly name = 'StatusError';

  constructor(
    readonly code: status,
    readonly details: string,
  ) {
    super(details);
  }
}

const statusOfCode: Partial<Record<ErrorCode, status>> = {
  E_CORRUPT: status.DATA_LOSS,
  E_CONFLICT: status.ABORTED,
  E_NO_SPACE: status.RESOURCE_EXHAUSTED,
  E_OVERLOADED: status.RESOURCE_EXHAUSTED,
};

/** The status that a server sends for a thrown value. */
export function statusOf(thrown: unknown): StatusError {
  if (thrown instanceof StatusError) return thrown;
  const code = thrown instanceof RaftctlError ? statusOfCode[thrown.code] : undefined;
  return new StatusError(code ?? status.INTERNAL, messageOf(thrown));
}

/** Classifies the error text of gRPC, Node and TLS. The first match wins. */
const causes: readonly { readonly pattern: RegExp; readonly code: ErrorCode; readonly text: string }[] = [
  { pattern: /ECONNREFUSED/, code: 'E_CONN_REFUSED', text: 'connection refused' },
  { pattern: /ENOTFOUND|EAI_AGAIN|Name resolution failed/, code: 'E_DNS', text: 'the host name has no address' },
  {
    pattern: /EHOSTUNREACH|ENETUNREACH|connect (?:EINVAL|EACCES|EPERM)/,
    code: 'E_CONN_TIMEOUT',
    text: 'no route to the host',
  },
  { pattern: /ETIMEDOUT|Keepalive|keepalive/, code: 'E_CONN_TIMEOUT', text: 'no answer' },
  { pattern: /certificate|altnames|CERT_|SSL|TLS|wrong version number/, code: 'E_TLS', text: notSecured },
  {
    pattern: /ECONNRESET|EPIPE|Connection dropped|GOAWAY|Stream refused|Write error|RST_STREAM/,
    code: 'E_CONN_REFUSED',
    text: 'connection lost',
  },
];

/** The peer's text is truncated to this length. */
const detailsCharactersMax = 200;

/** Converts the status of a call to an error code and a short explanation. */
export function describeStatus({ code, details }: CallStatus): { code: ErrorCode; text: string } {
  const excerpt = details.slice(0, detailsCharactersMax);
  switch (code) {
    case status.OK:
      return { code: 'E_STOPPED', text: 'ended by the peer' };
    case status.FAILED_PRECONDITION:
    case status.PERMISSION_DENIED:
      return { code: 'E_REFUSED', text: linkRefusal(excerpt) };
    case status.INVALID_ARGUMENT:
    case status.INTERNAL:
    case status.UNKNOWN:
      return { code: 'E_REFUSED', text: excerpt };
    case status.RESOURCE_EXHAUSTED:
      return { code: 'E_OVERLOADED', text: excerpt };
    case status.DATA_LOSS:
      return { code: 'E_CORRUPT', text: excerpt };
    case status.UNIMPLEMENTED:
      return { code: 'E_NOT_RAFTNODE', text: 'the server is not a raftctl node' };
    case status.DEADLINE_EXCEEDED:
      return { code: 'E_CONN_TIMEOUT', text: 'no answer' };
    case status.CANCELLED:
      return { code: 'E_STOPPED', text: 'connection lost' };
    default: {
      const cause = causes.find(({ pattern }) => pattern.test(details));
      if (cause === undefined) return { code: 'E_STOPPED', text: excerpt };
      return { code: cause.code, text: cause.code === 'E_TLS' ? `${cause.text}: ${excerpt}` : cause.text };
    }
  }
}
