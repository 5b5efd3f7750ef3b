import type { Stats } from 'node:fs';
import { resolve } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { refuseOpenFile } from '../../base/file-access.js';
import type { ClientOptions, TlsOptions } from '../../client/index.js';
import { checkAuthorities, checkCertifiedKey } from '../../credentials/index.js';
import { credentialBytesMax, readInputFile } from '../files/read-file.js';
import { type ConfigFiles, type Context, configFiles, findContext } from './contexts.js';
import { parseAddressList } from './flag-values.js';
import { clusterVariables } from './flags.js';

/** Files that secure a connection and say who the caller is. */
interface Credentials {
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly 'tls-server-name'?: string | undefined;
  readonly 'token-file'?: string | undefined;
}

/** Which cluster is meant. */
interface ClusterName {
  readonly context?: string | undefined;
  readonly endpoints?: readonly string[] | undefined;
  /** Whether the endpoints are certainly of one cluster: credentials for one of them are then for all. */
  readonly isOneCluster?: boolean;
}

/** Values of the connection flags, as they were typed. */
export interface ConnectionFlags extends ClusterName, Credentials {
  readonly timeout: number;
  readonly 'dial-timeout': number;
  readonly 'no-discover': boolean;
  readonly node?: number | undefined;
  readonly insecure: boolean;
}

/** The cluster that a command talks to. Endpoints and credentials belong together: no token reaches another cluster. */
export interface ChosenCluster {
  readonly endpoints: readonly string[];
  /** Undefined if the endpoints were named without one. */
  readonly context: Context | undefined;
  readonly credentials: Credentials;
  /** Whether a flag or a variable asks for TLS; it then goes before `tls: off` of the context. */
  readonly asksForTls: boolean;
  /** Variables with credentials that are for another cluster, and are not used. */
  readonly unused: readonly string[];
}

/**
 * Chooses the cluster: what is typed goes before what is exported, and that before the configuration file. `raftctl help environment` has the table.
 * @throws RaftctlError E_USAGE if nothing says which cluster is meant, or endpoints and context name two
 */
export async function chooseCluster(
  typed: ClusterName & Credentials,
  env: NodeJS.ProcessEnv = process.env,
  files: ConfigFiles = configFiles(env, currentFolder()),
): Promise<ChosenCluster> {
  const isTyped = typed.context !== undefined || typed.endpoints !== undefined;
  const named = isTyped ? typed : exportedCluster(env);
  const isContextMeant = named.endpoints === undefined || named.context !== undefined;
  const source = isTyped ? undefined : clusterVariables.context;
  const context = isContextMeant ? await findContext(named.context, files, source) : undefined;
  const endpoints = named.endpoints ?? context?.endpoints ?? [];
  if (endpoints.length === 0) {
    throw new RaftctlError('E_USAGE', 'no endpoints: which cluster is meant?', {
      hint: 'give -e HOST:PORT,…, set RAFTCTL_ENDPOINTS, or name a context in the configuration file',
    });
  }
  if (context !== undefined) refuseOtherEndpoints(context, endpoints, isTyped);
  const exported = exportedCredentials(env);
  const variables = credentialFlags.filter((name) => exported[name]).map((name) => clusterVariables[name]);
  const isForAnother = isTyped && variables.length > 0 && !isExportedFor({ ...typed, endpoints }, context, env);
  const usable = isForAnother ? {} : exported;
  // A context that is typed goes before what is exported, as everything that is typed.
  const before = typed.context === undefined ? [typed, usable] : [typed];
  return {
    endpoints,
    context,
    credentials: firstOf([...before, credentialsOf(context), usable]),
    asksForTls: before.some((source) => tlsFlags.some((name) => source[name] !== undefined)),
    unused: isForAnother ? variables : [],
  };
}

/** Variables that make another command talk to the same cluster. */
export function variablesOf({ endpoints, context, credentials }: ChosenCluster): NodeJS.ProcessEnv {
  // The command may change the folder.
  const files = Object.entries(credentials).map(([name, file]) => [
    name,
    file === undefined || name === 'tls-server-name' ? file : resolve(file),
  ]);
  const values = { ...Object.fromEntries(files), endpoints: endpoints.join(','), context: context?.name };
  const flags = Object.keys(clusterVariables) as (keyof typeof clusterVariables)[];
  return Object.fromEntries(flags.map((flag) => [clusterVariables[flag], values[flag]]));
}

/** Whether a flag or a variable says which cluster is meant; the configuration file does not count. */
export function isClusterNamed({ context, endpoints }: ClusterName, env: NodeJS.ProcessEnv = process.env): boolean {
  return Boolean(context ?? endpoints ?? (env[clusterVariables.context] || env[clusterVariables.endpoints]));
}

const tlsFlags = ['cacert', 'cert', 'key', 'tls-server-name'] as const;
const credentialFlags = [...tlsFlags, 'token-file'] as const;

function exportedCluster(env: NodeJS.ProcessEnv): ClusterName {
  const { context, endpoints } = clusterVariables;
  return { context: env[context] || undefined, endpoints: env[endpoints] ? exportedEndpoints(env) : undefined };
}

/** @throws RaftctlError E_USAGE naming the variable */
function exportedEndpoints(env: NodeJS.ProcessEnv): readonly string[] {
  const { endpoints } = clusterVariables;
  try {
    return parseAddressList(env[endpoints] ?? '');
  } catch (thrown) {
    throw new RaftctlError('E_USAGE', `${endpoints}: ${messageOf(thrown)}`);
  }
}

function exportedCredentials(env: NodeJS.ProcessEnv): Credentials {
  return Object.fromEntries(credentialFlags.map((name) => [name, env[clusterVariables[name]] || undefined]));
}

/** Whether exported credentials are for the cluster that was typed: no variable names another one. */
function isExportedFor(
  { endpoints = [], isOneCluster = false }: ClusterName,
  context: Context | undefined,
  env: NodeJS.ProcessEnv,
): boolean {
  const name = env[clusterVariables.context];
  if (name) return name === context?.name;
  if (!env[clusterVariables.endpoints]) return true;
  const known = exportedEndpoints(env);
  const isKnown = (endpoint: string) => known.includes(endpoint);
  return isOneCluster ? endpoints.some(isKnown) : endpoints.every(isKnown);
}

function credentialsOf(context: Context | undefined): Credentials {
  if (context === undefined) return {};
  const { ca, cert, key, serverName } = context.tls;
  return { cacert: ca, cert, key, 'tls-server-name': serverName, 'token-file': context.tokenFile };
}

/** Takes each value from the first source that has it. Who the caller is, by certificate or token, comes from one source as a whole. */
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

/** The credentials of a context are for its own endpoints. @throws RaftctlError E_USAGE */
function refuseOtherEndpoints({ name, endpoints }: Context, asked: readonly string[], isTyped: boolean): void {
  const other = asked.find((endpoint) => !endpoints.includes(endpoint));
  if (other === undefined || endpoints.length === 0) return;
  const { context, endpoints: variable } = clusterVariables;
  throw new RaftctlError(
    'E_USAGE',
    `${other} is not an endpoint of context ${name}, whose credentials are for it alone`,
    {
      facts: [`endpoints of ${name}: ${endpoints.join(', ')}`],
      hint: isTyped
        ? 'leave out --context, and give --cacert, --cert and --key or --token-file if they are needed there'
        : `unset ${context} or ${variable}, or say which cluster is meant with --context or --endpoints`,
    },
  );
}

/** Undefined if the folder was removed meanwhile. */
function currentFolder(): string | undefined {
  try {
    return process.cwd();
  } catch {
    return undefined;
  }
}

/**
 * How to reach the chosen cluster.
 * @throws RaftctlError E_USAGE for a file that cannot be used, and for --insecure beside a flag that asks for TLS; E_TLS naming a certificate or a
 *   key that cannot be used; E_TLS_REQUIRED if plain text is asked for and the context forbids it
 */
export async function toClientOptions(flags: ConnectionFlags, cluster: ChosenCluster): Promise<ClientOptions> {
  const { endpoints, context, credentials, asksForTls } = cluster;
  const contradiction = flags.insecure ? tlsFlags.find((name) => flags[name] !== undefined) : undefined;
  if (contradiction !== undefined) {
    throw new RaftctlError('E_USAGE', `--insecure says plain text, and --${contradiction} says TLS`);
  }
  if (flags.insecure && context?.tls.mode === 'required') {
    throw new RaftctlError(
      'E_TLS_REQUIRED',
      `context ${context.name} says tls: required, and --insecure says plain text`,
    );
  }
  const insecure = flags.insecure || (context?.tls.mode === 'off' && !asksForTls);
  const tls = insecure ? undefined : await readTls(credentials, context?.tls.mode === 'required');
  const tokenFile = credentials['token-file'];
  if (tokenFile !== undefined && insecure && !flags.insecure) {
    throw new RaftctlError(
      'E_TLS_REQUIRED',
      `context ${context?.name} says tls: off, and no token is sent in plain text`,
      {
        hint: 'for a node on this machine: --insecure',
      },
    );
  }
  return {
    endpoints,
    timeoutMs: flags.timeout,
    dialTimeoutMs: flags['dial-timeout'],
    discover: !flags['no-discover'],
    insecure,
    ...(tls === undefined ? {} : { tls }),
    ...(tokenFile === undefined ? {} : { token: await readToken(tokenFile) }),
    ...(context?.clusterId === undefined ? {} : { clusterId: context.clusterId }),
    ...(flags.node === undefined ? {} : { node: flags.node }),
  };
}

const bytesMax = credentialBytesMax;

/** What may stand in a header, and what `auth token` makes. */
const tokenPattern = /^[\x21-\x7e]{1,1024}$/;

async function readToken(file: string): Promise<string> {
  const token = (await readInputFile(file, { bytesMax, check: (stats) => refuseOpenSecret(file, stats) }))
    .toString('latin1')
    .trim();
  if (tokenPattern.test(token)) return token;
  throw new RaftctlError('E_USAGE', `${file} holds no token`, { hint: 'raftctl auth token makes one' });
}

/** For a key or a token. @throws RaftctlError E_USAGE if other users can read it */
function refuseOpenSecret(file: string, stats: Stats): void {
  refuseOpenFile(file, stats, process, { code: 'E_USAGE', isSecret: true });
}

/** Undefined where nothing asks for TLS by name: the client then secures what leaves this machine. */
async function readTls(credentials: Credentials, isRequired: boolean): Promise<TlsOptions | undefined> {
  const { cacert: ca, cert, key, 'tls-server-name': serverName } = credentials;
  if (!isRequired && tlsFlags.every((name) => credentials[name] === undefined)) return undefined;
  if ((cert === undefined) !== (key === undefined)) {
    throw new RaftctlError(
      'E_USAGE',
      'a client certificate needs both: --cert FILE and --key FILE, or their variables',
    );
  }
  return {
    ...(ca === undefined ? {} : { ca: await readAuthorities(ca) }),
    ...(cert === undefined || key === undefined ? {} : await readCertifiedKey(cert, key)),
    ...(serverName === undefined ? {} : { serverName }),
  };
}

async function readAuthorities(file: string): Promise<Buffer> {
  const bytes = await readInputFile(file, { bytesMax });
  checkAuthorities({ name: file, bytes });
  return bytes;
}

async function readCertifiedKey(certFile: string, keyFile: string): Promise<Pick<TlsOptions, 'cert' | 'key'>> {
  const cert = await readInputFile(certFile, { bytesMax });
  const key = await readInputFile(keyFile, { bytesMax, check: (stats) => refuseOpenSecret(keyFile, stats) });
  checkCertifiedKey({ name: certFile, bytes: cert }, { name: keyFile, bytes: key }, Date.now());
  return { cert, key };
}
