/**
 * Decides which endpoints may get a secret. Each kind asks here before it takes one into its connection. The connection
 * then gives it only to servers that prove to be members of the cluster at these endpoints.
 */

import { isLocalAddress, isSecureUrl, normalizeAddress } from '../../base/address.js';
import { RaftctlError } from '../../base/errors.js';
import type { ChosenCluster, ConnectionFlags } from './choice.js';

export type Secret =
  /** The file of `--token-file`, of the context, or of `RAFTCTL_TOKEN_FILE`. It may be meant for any product. */
  | { readonly type: 'token file'; readonly isExported: boolean; readonly isJwt?: boolean }
  /** The user and the password of the context. */
  | { readonly type: 'password' }
  /** From the variables of the receiver's own tool. A `saved` token is in the file of that tool's login. */
  | { readonly type: 'token' | 'saved token' | 'login'; readonly source: string; readonly home: Home };

/** The address that a product's own tool would use. */
export interface Home {
  readonly variable: string;
  /** Undefined if that variable is not set. */
  readonly exported: string | undefined;
  readonly defaultUrl: string;
}

export interface Receiver {
  /** How the kind treats secrets: as raftctl's own nodes, as etcd, or as the products with an HTTP API. */
  readonly family: 'nodes' | 'etcd' | 'http';
  /** For the products with an HTTP API, each has its scheme. */
  readonly endpoints: readonly string[];
  /** Set if the nodes are dialled without TLS. */
  readonly isPlain?: boolean;
}

export type Verdict =
  /** With `sameClusterAs`, only if the server at that URL names the same cluster as the endpoints do. */
  | { readonly sends: true; readonly sameClusterAs?: string }
  /** Without `warning`, the secret is for another product, and no user expects it to be sent. */
  | { readonly sends: false; readonly warning?: readonly [message: string, hint: string] };

interface Request {
  readonly flags: Pick<ConnectionFlags, 'insecure'>;
  readonly chosen: Pick<ChosenCluster, 'context' | 'kind' | 'urls' | 'isDefault'>;
}

/** @throws RaftctlError E_TLS_REQUIRED if a secret that the user has named would travel in plain text by accident */
export function judgeSecret(secret: Secret, receiver: Receiver, request: Request): Verdict {
  if ('home' in secret) return judgeExported(secret, receiver, request);
  const { family, endpoints, isPlain } = receiver;
  const { flags, chosen } = request;
  if (secret.type === 'token file' && family === 'nodes') {
    if (!isPlain || flags.insecure) return { sends: true };
    const message = `context ${chosen.context?.name} says tls: off, and no token is sent in plain text`;
    throw new RaftctlError('E_TLS_REQUIRED', message, { hint: 'for a node on this machine: --insecure' });
  }
  if (secret.type === 'token file' && secret.isExported) return { sends: false };
  // Any other token may be for raftctl's own nodes. A password follows the URLs, as in etcdctl.
  if (family === 'etcd') return { sends: secret.type === 'password' || secret.isJwt === true };
  // A server must not get a token for raftctl's own nodes by posing as another product.
  const isMeant = (url: string) => flags.insecure || (chosen.kind !== undefined && allowsPlainText(url, request));
  const plain = endpoints.find((url) => !isSecureUrl(url) && !isMeant(url));
  if (plain === undefined) return { sends: true };
  const message = `${secret.type === 'password' ? 'a password' : 'a token'} is not sent to ${plain} in plain text`;
  throw new RaftctlError('E_TLS_REQUIRED', message, { hint: 'to send it anyway, add --insecure' });
}

/**
 * A token applies to the cluster of the exported address. Without that address, a variable applies to the endpoints of
 * the command, and a saved token only to the default address, which the login has used.
 */
function judgeExported(
  { type, source, home }: Extract<Secret, { home: Home }>,
  { endpoints }: Receiver,
  request: Request,
): Verdict {
  const { context, isDefault } = request.chosen;
  const { variable, exported, defaultUrl } = home;
  const withheld = (reason: string, hint: string): Verdict => ({
    sends: false,
    warning: [`${source} is not sent, because ${reason}`, hint],
  });
  const onlyTo = (place: string) => withheld(`it applies only to ${place}`, `name the server in ${variable}`);
  // A proxy wants the login before it shows which cluster it leads to. So only the exported address gets it.
  if (type === 'login') {
    const isHome = isDefault || endpoints.every((url) => url === exported);
    return isHome && context === undefined ? { sends: true } : onlyTo(variable);
  }
  if (context !== undefined) {
    return withheld(`context ${context.name} does not ask for it`, 'give the context a tokenFile, or add --token-file');
  }
  const plain = endpoints.filter((url) => !isSecureUrl(url));
  if (plain[0] !== undefined && isSecureUrl(exported ?? '')) {
    return withheld(`${variable} has TLS, and ${plain[0]} has not`, `if it is meant for them: unset ${variable}`);
  }
  const unchosen = exported === undefined ? plain.find((url) => !allowsPlainText(url, request)) : undefined;
  if (unchosen !== undefined) return withheld(`${unchosen} has no TLS`, 'to send it anyway, write http://');
  const url = exported ?? (type === 'saved token' ? defaultUrl : undefined);
  if (url === undefined || endpoints.every((one) => one === url)) return { sends: true };
  return exported === undefined && !endpoints.includes(url) ? onlyTo(url) : { sends: true, sameClusterAs: url };
}

/** An attacker can make TLS fail. So beyond this machine, only the user can choose plain text for a secret. */
function allowsPlainText(url: string, { flags, chosen }: Request): boolean {
  const isChosen = flags.insecure || chosen.context?.tls.mode === 'off' || chosen.urls.includes(url);
  return isChosen || isLocalAddress(normalizeAddress(url));
}
