import { isSecureUrl } from '../../base/address.js';
import { type RaftctlError, usageError } from '../../base/errors.js';
import type { TlsOptions } from '../../rpc/tls.js';

/** The options of a client. Only `endpoints` is required. */
export interface ClientOptions {
  /**
   * Addresses of nodes: `host:port`, `[v6]:port` or `unix:path`. One live node is enough to find the cluster.
   * If one begins with `https://`, all connections use TLS.
   */
  readonly endpoints: readonly string[];
  /** Timeout of one call, including its retries. Default: 10 000. */
  readonly timeoutMs?: number;
  /** Timeout for connecting to one address, or probing it. Default: 2000. */
  readonly dialTimeoutMs?: number;
  /** If set, all connections use TLS. By default only connections to other machines do. */
  readonly tls?: TlsOptions;
  /** Authenticates the client instead of a certificate. It goes only to members, and never to another machine in plain text. */
  readonly token?: string | undefined;
  /**
   * For the audit trail: the user, such as `anna@desk`, and the command, such as `member replace`. The user is recorded
   * as not verified, and only if there is no certificate or token.
   */
  readonly origin?: { readonly user: string; readonly command: string };
  /** Use plain text for all addresses. */
  readonly insecure?: boolean;
  /** Refuse to talk to a cluster with another id. */
  readonly clusterId?: string;
  /** Send all calls to this node, and do not follow leader hints. */
  readonly node?: number;
  /** Whether to also use the member addresses that nodes report. Default: true. */
  readonly discover?: boolean;
  /**
   * 1 to 64 bytes. If a later client has this id and sends the same writes, they count as retries. With an id of your
   * own, create a client with a new one if the cluster loses the session, as in a restore. Default: random.
   */
  readonly clientId?: string;
  /** Called before each retry, with the error of the last attempt. */
  readonly onRetry?: (error: RaftctlError) => void;
}

/** The default of `ClientOptions.timeoutMs`. */
export const defaultTimeoutMs = 10_000;
/** The default of `ClientOptions.dialTimeoutMs`. */
const defaultDialTimeoutMs = 2000;

export type Settings = ReturnType<typeof toSettings>;

/**
 * Fills in the defaults.
 * @param unknownOutcomeHint replaces the advice to repeat a command with its request id
 * @throws RaftctlError E_USAGE for `insecure` with an endpoint that demands TLS
 */
export function toSettings(options: ClientOptions, unknownOutcomeHint?: string) {
  const dialTimeoutMs = options.dialTimeoutMs ?? defaultDialTimeoutMs;
  const { timeoutMs = defaultTimeoutMs, discover = true } = options;
  const secureUrl = options.endpoints.find(isSecureUrl);
  if (secureUrl !== undefined && options.insecure)
    throw usageError('insecure says plain text, and an endpoint says TLS');
  const tls = options.tls ?? (secureUrl === undefined ? undefined : {});
  return { ...options, tls, timeoutMs, dialTimeoutMs, discover, unknownOutcomeHint };
}
