import { hostname, userInfo } from 'node:os';
import { resolve } from 'node:path';
import { isSecureUrl, normalizeAddress, socketPathOf, toSecureUrl } from '../../base/address.js';
import { messageOf, RaftctlError, usageError } from '../../base/errors.js';
import type { ClientOptions } from '../../client/index.js';
import type { EtcdOptions } from '../../clusters/etcd/index.js';
import {
  endpointVariable,
  etcdctlEndpoints,
  etcdctlFiles,
  exportedForEtcd,
  readEtcdctlCredentials,
  readEtcdctlVariable,
  refuseEtcdOnlyVariables,
} from '../../clusters/etcd/variables.js';
import { type ConfigFiles, type Context, configFiles, findContext } from '../files/contexts.js';
import {
  askPassword,
  type Credentials,
  readOpenSecret,
  readSecret,
  readTls,
  readToken,
  tokenPattern,
} from './credential-files.js';
import { parseDuration, parseEndpointList, parseWholeNumber } from './flag-values.js';
import { clusterVariables, credentialFlags, tlsFlags } from './flags.js';

interface ClusterName {
  readonly context?: string | undefined;
  readonly endpoints?: readonly string[] | undefined;
  /** The endpoints are known to be one cluster, so credentials for one of them apply to all. */
  readonly isOneCluster?: boolean;
}

/** Values of the connection flags, as they were typed. */
export interface ConnectionFlags extends ClusterName, Credentials {
  readonly timeout: number;
  readonly 'dial-timeout': number;
  readonly 'no-discover': boolean;
  readonly insecure: boolean;
}

/** The cluster of a command. Endpoints and credentials are chosen together, so no token reaches another cluster. */
export interface ChosenCluster {
  readonly endpoints: readonly string[];
  /** The endpoints with their schemes, if they were given with one. */
  readonly urls: readonly string[];
  /** The source of the endpoints: `--endpoints`, a variable, or `context NAME`. */
  readonly source: string;
  /** Undefined if the endpoints must be asked. */
  readonly kind: Context['kind'];
  /** Settings that only the variables of etcdctl have. */
  readonly etcd?: ReturnType<typeof readEtcdctlCredentials>['etcd'];
  /** The credentials if the endpoints turn out to be etcd: with the certificates of etcdctl's variables. */
  readonly ifEtcd?: Credentials | undefined;
  /** Set if the variables of etcdctl name raftctl's own nodes. */
  readonly asEtcdctl?: { readonly token: string | undefined; readonly isPlain: boolean };
  readonly context: Context | undefined;
  readonly credentials: Credentials;
  /** Whether a flag or a variable asks for TLS. That overrides `tls: off` in the context. */
  readonly asksForTls: boolean;
  /** Credential variables that are ignored because they may belong to another cluster. */
  readonly unused: readonly string[];
}

/** The `source` if only credentials are exported for etcdctl. */
export const etcdctlDefault = 'the default of etcdctl';

/**
 * Chooses the cluster. Flags override variables, and variables override the configuration file. See `raftctl help
 * environment`.
 * @throws RaftctlError E_USAGE if no cluster is named, or the endpoints do not belong to the context; E_DNS
 */
export async function chooseCluster(
  typed: ClusterName & Credentials,
  env: NodeJS.ProcessEnv = process.env,
  files: ConfigFiles = configFiles(env, currentFolder()),
): Promise<ChosenCluster> {
  const isTyped = typed.context !== undefined || typed.endpoints !== undefined;
  const etcdctlUrls = await urlsOfEtcdctl(typed, env);
  if (etcdctlUrls !== undefined) return etcdctlCluster(typed, etcdctlUrls, env);
  const named = isTyped ? typed : exportedCluster(env);
  const isContextMeant = named.endpoints === undefined || named.context !== undefined;
  const source = isTyped ? undefined : clusterVariables.context;
  const context = isContextMeant ? await findContext(named.context, files, source) : undefined;
  const urls = named.endpoints ?? context?.endpoints ?? [];
  const endpoints = addressesOf(urls);
  if (endpoints.length === 0) {
    if (context === undefined && exportedForEtcd(env).length > 0)
      return etcdctlCluster(typed, await etcdctlEndpoints(env), env);
    throw usageError(
      'no endpoints are given',
      'give -e HOST:PORT,…, set RAFTCTL_ENDPOINTS, or see raftctl help contexts',
    );
  }
  if (context !== undefined) refuseOtherEndpoints(context, endpoints, isTyped);
  const exported = exportedCredentials(env);
  const variables = credentialFlags.filter((name) => exported[name]).map((name) => clusterVariables[name]);
  const isForAnother =
    context?.isChosenByFolder ||
    (isTyped && variables.length > 0 && !isExportedFor({ ...typed, endpoints }, context, env));
  const usable = isForAnother ? {} : exported;
  // `--context` overrides variables, like every flag.
  const before = typed.context === undefined ? [typed, usable] : [typed];
  return {
    endpoints,
    source: context ? `context ${context.name}` : isTyped ? '--endpoints' : clusterVariables.endpoints,
    urls,
    kind: context?.kind,
    context,
    credentials: firstOf([...before, credentialsOf(context), usable]),
    ifEtcd: context === undefined ? credentialsIfEtcd(typed, env) : undefined,
    asksForTls: before.some((source) => tlsFlags.some((name) => source[name] !== undefined)),
    unused: [...(isForAnother ? variables : []), ...exportedForEtcd(env)],
  };
}

function addressesOf(urls: readonly string[]): string[] {
  return [...new Set(urls.map(normalizeAddress))];
}

/**
 * The variables of etcdctl apply if nothing else names a cluster, or if the typed endpoints are among theirs.
 * @returns the URLs to use; undefined if the variables do not apply
 */
async function urlsOfEtcdctl(typed: ClusterName, env: NodeJS.ProcessEnv): Promise<string[] | undefined> {
  const isNamed = endpointVariable(env) !== undefined;
  if (typed.context !== undefined || !(isNamed || exportedForEtcd(env).length > 0)) return undefined;
  if (typed.endpoints === undefined) return isNamed && !isClusterNamed(typed, env) ? etcdctlEndpoints(env) : undefined;
  // Faulty variables must not stop a command that names another cluster.
  const known = await etcdctlEndpoints(env).catch((): string[] => []);
  const urls = typed.endpoints.flatMap((endpoint) => {
    // Typing `http://` for a URL that was exported with `https://` must not send its password in plain text.
    const exported = known.find((url) => url === endpoint || normalizeAddress(url) === endpoint);
    return exported ?? (isSecureUrl(endpoint) && known.includes(normalizeAddress(endpoint)) ? endpoint : []);
  });
  return urls.length === typed.endpoints.length ? urls : undefined;
}

/** Only typed flags override the variables of etcdctl. No credentials come from `RAFTCTL_*` or a context. */
function etcdctlCluster(typed: ClusterName & Credentials, urls: string[], env: NodeJS.ProcessEnv): ChosenCluster {
  const { files, asksForTls, etcd } = readEtcdctlCredentials(env);
  return {
    endpoints: addressesOf(urls),
    urls,
    source: typed.endpoints ? '--endpoints' : (endpointVariable(env) ?? etcdctlDefault),
    kind: 'etcd',
    etcd,
    context: undefined,
    credentials: firstOf([typed, files]),
    asksForTls,
    unused: credentialFlags.map((name) => clusterVariables[name]).filter((name) => env[name]),
  };
}

/** A certificate gives no secret away, so those of etcdctl apply to any typed URL with TLS. Its password does not. */
function credentialsIfEtcd(typed: ClusterName & Credentials, env: NodeJS.ProcessEnv): Credentials | undefined {
  const files = etcdctlFiles(env);
  if (!typed.endpoints?.every(isSecureUrl) || !Object.values(files).some(Boolean)) return undefined;
  return firstOf([typed, files]);
}

/** Variables that make another command talk to the same cluster. */
export function variablesOf({ urls, context, credentials }: ChosenCluster): NodeJS.ProcessEnv {
  // The other command may change its working directory.
  const files = Object.entries(credentials).map(([name, file]) => [
    name,
    file === undefined || name === 'tls-server-name' ? file : resolve(file),
  ]);
  const values = { ...Object.fromEntries(files), endpoints: urls.join(','), context: context?.name };
  const flags = Object.keys(clusterVariables) as (keyof typeof clusterVariables)[];
  return Object.fromEntries(flags.map((flag) => [clusterVariables[flag], values[flag]]));
}

/** Whether a flag or a variable names a cluster. The configuration file does not count. */
export function isClusterNamed({ context, endpoints }: ClusterName, env: NodeJS.ProcessEnv = process.env): boolean {
  return Boolean(context ?? endpoints ?? (env[clusterVariables.context] || env[clusterVariables.endpoints]));
}

/** The name of the context that a command without flags would use, if one of these addresses is its endpoint. */
export async function defaultContext(addresses: readonly string[]): Promise<string | undefined> {
  const cluster = await chooseCluster({}).catch(() => undefined);
  return addresses.some((address) => cluster?.endpoints.includes(address)) ? cluster?.context?.name : undefined;
}

function exportedCluster(env: NodeJS.ProcessEnv): ClusterName {
  const { context, endpoints } = clusterVariables;
  return { context: env[context] || undefined, endpoints: env[endpoints] ? exportedEndpoints(env) : undefined };
}

/** @throws RaftctlError E_USAGE naming the variable */
function exportedEndpoints(env: NodeJS.ProcessEnv): readonly string[] {
  const { endpoints } = clusterVariables;
  try {
    return parseEndpointList(env[endpoints] ?? '');
  } catch (thrown) {
    throw usageError(`${endpoints}: ${messageOf(thrown)}`);
  }
}

function exportedCredentials(env: NodeJS.ProcessEnv): Credentials {
  return Object.fromEntries(credentialFlags.map((name) => [name, env[clusterVariables[name]] || undefined]));
}

/** Exported credentials apply to the typed cluster unless a variable names another cluster. */
function isExportedFor(
  { endpoints = [], isOneCluster = false }: ClusterName,
  context: Context | undefined,
  env: NodeJS.ProcessEnv,
): boolean {
  const name = env[clusterVariables.context];
  if (name) return name === context?.name;
  if (!env[clusterVariables.endpoints]) return true;
  const known = addressesOf(exportedEndpoints(env));
  const isKnown = (endpoint: string) => known.includes(endpoint);
  return isOneCluster ? endpoints.some(isKnown) : endpoints.every(isKnown);
}

function credentialsOf(context: Context | undefined): Credentials {
  if (context === undefined) return {};
  const { ca, cert, key, serverName } = context.tls;
  return { cacert: ca, cert, key, 'tls-server-name': serverName, 'token-file': context.tokenFile };
}

/** Takes each value from the first source that has it. Certificate, key and token all come from the same source. */
function firstOf(sources: readonly Credentials[]): Credentials {
  const caller = sources.find((source) => source.cert ?? source.key ?? source['token-file']);
  const first = (name: 'cacert' | 'tls-server-name') => sources.find((source) => source[name] !== undefined)?.[name];
  return {
    cacert: first('cacert'),
    'tls-server-name': first('tls-server-name'),
    cert: caller?.cert,
    key: caller?.key,
    'token-file': caller?.['token-file'],
  };
}

/** The credentials of a context go only to its own endpoints. @throws RaftctlError E_USAGE */
function refuseOtherEndpoints({ name, endpoints }: Context, asked: readonly string[], isTyped: boolean): void {
  const other = asked.find((endpoint) => !addressesOf(endpoints).includes(endpoint));
  if (other === undefined || endpoints.length === 0) return;
  const { context, endpoints: variable } = clusterVariables;
  throw new RaftctlError(
    'E_USAGE',
    `${other} is not an endpoint of context ${name}, and must not get its credentials`,
    {
      facts: [`endpoints of ${name}: ${endpoints.join(', ')}`],
      hint: isTyped
        ? 'leave out --context, and give --cacert, --cert and --key or --token-file if they are needed there'
        : `unset ${context} or ${variable}, or choose the cluster with --context or --endpoints`,
    },
  );
}

/** Undefined if the working directory has been deleted. */
function currentFolder(): string | undefined {
  try {
    return process.cwd();
  } catch {
    return undefined;
  }
}

/**
 * Reads the credentials, and returns the options for a client of the chosen cluster.
 * @throws RaftctlError E_USAGE for an unusable file, or for --insecure with a TLS flag; E_TLS for an unusable
 * certificate or key; E_TLS_REQUIRED if the context forbids plain text
 */
export async function toClientOptions(
  flags: ConnectionFlags,
  cluster: ChosenCluster,
  readKey = readSecret,
): Promise<ClientOptions> {
  const { endpoints, urls, context, credentials, asEtcdctl } = cluster;
  const secureUrl = urls.find(isSecureUrl);
  if (flags.insecure && secureUrl) throw usageError(`--insecure says plain text, and ${secureUrl} says TLS`);
  const asksForTls = cluster.asksForTls || secureUrl !== undefined;
  const contradiction = flags.insecure ? tlsFlags.find((name) => flags[name] !== undefined) : undefined;
  if (contradiction !== undefined) throw usageError(`--insecure says plain text, and --${contradiction} says TLS`);
  if (flags.insecure && context?.tls.mode === 'required') {
    throw new RaftctlError('E_TLS_REQUIRED', `context ${context.name} says tls: required, which forbids --insecure`);
  }
  const tokenFile = credentials['token-file'];
  const isTlsRequired = context?.tls.mode === 'required' || secureUrl !== undefined || asEtcdctl?.isPlain === false;
  const isPlainExported = asEtcdctl?.isPlain === true && tokenFile === undefined;
  const insecure = flags.insecure || isPlainExported || (context?.tls.mode === 'off' && !asksForTls);
  const tls = insecure ? undefined : await readTls(credentials, isTlsRequired, readKey);
  if (tokenFile !== undefined && insecure && !flags.insecure) {
    const message = `context ${context?.name} says tls: off, and no token is sent in plain text`;
    throw new RaftctlError('E_TLS_REQUIRED', message, { hint: 'for a node on this machine: --insecure' });
  }
  const token = tokenFile === undefined ? asEtcdctl?.token : await readToken(tokenFile);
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

/**
 * Like `toClientOptions`, for etcd. A token is not even read. An endpoint without a scheme uses TLS if any TLS setting
 * is given, as in etcdctl.
 * @param warn called if other users can read the key. etcdctl accepts such a key, and installers leave them so.
 */
export async function toEtcdOptions(
  flags: ConnectionFlags,
  cluster: ChosenCluster,
  warn: (message: string) => void,
): Promise<EtcdOptions> {
  const { urls, context, credentials, asksForTls, etcd } = cluster;
  const readKey = (file: string) => readOpenSecret(file, warn);
  const withoutToken = { ...cluster, credentials: { ...credentials, 'token-file': undefined } };
  const { tls, insecure, clusterId } = await toClientOptions(flags, withoutToken, readKey);
  const isSecure = !insecure && (asksForTls || context?.tls.mode === 'required' || hasTlsSettings(credentials));
  const endpoints = urls.map((url) => {
    if (isSecureUrl(url) || url.startsWith('http://')) return url;
    return isSecure ? toSecureUrl(url) : socketPathOf(url) ? url : `http://${url}`;
  });
  const plain = endpoints.find((url) => !isSecureUrl(url));
  if (plain !== undefined && context?.tls.mode === 'required') {
    throw new RaftctlError('E_TLS_REQUIRED', `context ${context.name} says tls: required, which forbids ${plain}`);
  }
  const { timeout: timeoutMs, 'dial-timeout': dialTimeoutMs } = flags;
  const login = etcd?.login && { name: etcd.login.name, password: etcd.login.password ?? (await askPassword()) };
  return { ...etcd, login, endpoints, timeoutMs, dialTimeoutMs, discover: !flags['no-discover'], tls, clusterId };
}

function hasTlsSettings(credentials: Credentials): boolean {
  return tlsFlags.some((name) => credentials[name] !== undefined);
}

/** The variables of etcdctl may name raftctl's own nodes. Their URLs then decide on TLS, and the password is a token. */
export async function withTrueKind(flags: ConnectionFlags, cluster: ChosenCluster): Promise<ChosenCluster> {
  const { etcd, ifEtcd } = cluster;
  if (ifEtcd !== undefined) return withEtcdctlFiles(flags, cluster, ifEtcd);
  if (etcd === undefined) return cluster;
  const { isRaftctl } = await import('../../clusters/etcd/index.js');
  const options = await toEtcdOptions(flags, { ...cluster, etcd: { ...etcd, login: undefined } }, () => {});
  if (!(await isRaftctl(options))) return cluster;
  refuseEtcdOnlyVariables(process.env, cluster.credentials.cacert !== undefined);
  const token = etcd.token ?? (etcd.login && (etcd.login.password ?? (await askPassword())));
  if (token !== undefined && !tokenPattern.test(token)) throw usageError('the password of ETCDCTL_USER is not a token');
  return { ...cluster, kind: 'raftctl', asEtcdctl: { token, isPlain: !options.endpoints.some(isSecureUrl) } };
}

/** Uses the files of etcdctl's variables if there are no other credentials, or if they lead to etcd. */
async function withEtcdctlFiles(flags: ConnectionFlags, cluster: ChosenCluster, credentials: Credentials) {
  const { isEtcd, isRaftctl } = await import('../../clusters/etcd/index.js');
  const unused = cluster.unused.filter((name) => !/^ETCDCTL_(?:CACERT|CERT|KEY)$/.test(name));
  const withFiles = { ...cluster, credentials, unused };
  const options = toEtcdOptions(flags, withFiles, () => {});
  if (!Object.values(cluster.credentials).some(Boolean)) {
    return { ...withFiles, kind: (await isRaftctl(await options)) ? 'raftctl' : 'etcd' } as const;
  }
  // Unusable files must not stop a command for raftctl's own nodes.
  return (await options.then(isEtcd, () => false)) ? ({ ...withFiles, kind: 'etcd' } as const) : cluster;
}

/** The timeouts in etcdctl's variables, under the names of our flags. @throws RaftctlError E_USAGE naming the variable */
export function readEtcdctlTimeouts(env: NodeJS.ProcessEnv) {
  return {
    timeout: readEtcdctlVariable('COMMAND_TIMEOUT', env, parseTimeout),
    'dial-timeout': readEtcdctlVariable('DIAL_TIMEOUT', env, parseTimeout),
  };
}

/** The settings of gRPC in etcdctl's variables. 0 means the default. @throws RaftctlError E_USAGE naming the variable */
export function readEtcdctlLimits(env: NodeJS.ProcessEnv) {
  const parseBytes = (text: string) => parseWholeNumber(text, { min: 0, max: undefined });
  return {
    keepaliveMs: readEtcdctlVariable('KEEPALIVE_TIME', env, parseDuration) || undefined,
    keepaliveTimeoutMs: readEtcdctlVariable('KEEPALIVE_TIMEOUT', env, parseDuration) || undefined,
    requestBytesMax: readEtcdctlVariable('MAX_REQUEST_BYTES', env, parseBytes) || undefined,
    responseBytesMax: readEtcdctlVariable('MAX_RECV_BYTES', env, parseBytes) || undefined,
  };
}

function parseTimeout(text: string): number {
  const ms = parseDuration(text);
  if (ms === 0) throw usageError('it must be longer than 0');
  return ms;
}

const userCharsMax = 64;

/** `user@host`, for the record of a change. It is not verified. */
export function localUser(): string {
  return `${userName()}@${hostname()}`.replaceAll(/\p{C}/gu, '').slice(0, userCharsMax);
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // A container may run under a user id that has no name.
    return String(process.getuid?.() ?? 'unknown');
  }
}
