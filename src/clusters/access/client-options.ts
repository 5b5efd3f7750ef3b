import { isSecureUrl } from '../../base/address.js';
import { RaftctlError, usageError } from '../../base/errors.js';
import type { ClientOptions } from '../../client/index.js';
import { type ChosenCluster, type ConnectionFlags, tlsFlags } from './choice.js';
import { readSecret, readTls, readToken } from './credential-files.js';
import { judgeSecret } from './secrets.js';

/**
 * Reads the credentials, and returns the options for a client of raftctl's own nodes.
 * @throws RaftctlError E_USAGE for an unusable file, or for --insecure with a TLS flag; E_TLS for an unusable
 * certificate or key; E_TLS_REQUIRED if the context forbids plain text
 */
export async function toClientOptions(
  flags: ConnectionFlags,
  cluster: ChosenCluster,
  readKey = readSecret,
): Promise<ClientOptions> {
  const { endpoints, urls, context, credentials } = cluster;
  // If the settings of another tool name the nodes, they decide on TLS, and their secret is the token.
  const ofTool = cluster.kind === 'raftctl' ? cluster.secrets : undefined;
  const secureUrl = urls.find(isSecureUrl);
  if (flags.insecure && secureUrl) throw usageError(`--insecure says plain text, and ${secureUrl} says TLS`);
  const asksForTls = cluster.asksForTls || secureUrl !== undefined;
  const contradiction = flags.insecure ? tlsFlags.find((name) => flags[name] !== undefined) : undefined;
  if (contradiction !== undefined) throw usageError(`--insecure says plain text, and --${contradiction} says TLS`);
  if (flags.insecure && context?.tls.mode === 'required') {
    throw new RaftctlError('E_TLS_REQUIRED', `context ${context.name} says tls: required, which forbids --insecure`);
  }
  const tokenFile = credentials['token-file'];
  const isTlsRequired = context?.tls.mode === 'required' || secureUrl !== undefined || (!!ofTool && asksForTls);
  const isPlainExported = !!ofTool && !asksForTls && tokenFile === undefined;
  const insecure = flags.insecure || isPlainExported || (context?.tls.mode === 'off' && !asksForTls);
  const tls = insecure ? undefined : await readTls(credentials, isTlsRequired, readKey, flags.ignoresDates);
  const secret = { type: 'token file', isExported: tokenFile !== cluster.given['token-file'] } as const;
  const receiver = { family: 'nodes', endpoints, isPlain: insecure } as const;
  const isSent = tokenFile !== undefined && judgeSecret(secret, receiver, { flags, chosen: cluster }).sends;
  const token = isSent ? await readToken(tokenFile) : ofTool?.token;
  return {
    endpoints,
    timeoutMs: flags.timeout,
    dialTimeoutMs: flags['dial-timeout'],
    discover: !flags['no-discover'],
    insecure,
    ...(tls === undefined ? {} : { tls }),
    token,
    ...(context?.clusterId === undefined ? {} : { clusterId: context.clusterId }),
  };
}

/** The options that every kind of cluster takes from the flags and the context. */
export async function commonOptions(flags: ConnectionFlags, cluster: ChosenCluster, readKey: typeof readSecret) {
  const withoutToken = { ...cluster, credentials: { ...cluster.credentials, 'token-file': undefined } };
  const { tls, insecure, clusterId } = await toClientOptions(flags, withoutToken, readKey);
  const { timeout: timeoutMs, 'dial-timeout': dialTimeoutMs } = flags;
  return { tls, insecure, clusterId, timeoutMs, dialTimeoutMs, discover: !flags['no-discover'] };
}

/** @throws RaftctlError E_TLS_REQUIRED if the context forbids one of these URLs */
export function refusePlainText(urls: readonly string[], { context }: ChosenCluster): void {
  const plain = urls.find((url) => !isSecureUrl(url));
  if (plain === undefined || context?.tls.mode !== 'required') return;
  throw new RaftctlError('E_TLS_REQUIRED', `context ${context.name} says tls: required, which forbids ${plain}`);
}
