/** The variables of etcdctl. Each of its global flags has one. Those for its output have no meaning here. */
import { isSecureUrl, normalizeAddress, normalizeEndpoint, splitAddresses, toSecureUrl } from '../../base/address.js';
import { parseDuration, parseWholeNumber } from '../../base/amounts.js';
import { usageError } from '../../base/errors.js';
import {
  type Access,
  addressesOf,
  type ChosenCluster,
  type Credentials,
  type ExportedSettings,
  firstOf,
  hasTlsSettings,
  type SharedVariables,
  type Variables,
} from '../access/choice.js';
import { parseBoolean, parseLogin, parseTimeout, parseToken, readVariable } from '../access/variables.js';

type Env = NodeJS.ProcessEnv;

const prefix = 'ETCDCTL_';
const credentialVariables = ['CACERT', 'CERT', 'KEY', 'USER', 'PASSWORD', 'AUTH_JWT_TOKEN', 'INSECURE_SKIP_TLS_VERIFY'];

/** The endpoint of etcdctl if nothing names one. */
const defaultEndpoint = '127.0.0.1:2379';

export function etcdctlVariables(env: Env, identify: SharedVariables['identify']): Variables {
  return {
    names: exportedForEtcd(env),
    cluster: async (typed) => etcdctlCluster(typed, await etcdctlEndpoints(env), env),
    timeouts: () => ({
      timeout: read('COMMAND_TIMEOUT', env, parseTimeout),
      'dial-timeout': read('DIAL_TIMEOUT', env, parseTimeout),
    }),
    shared: {
      namedBy: endpointVariable(env),
      claim: (typed, endpoints) => claim(typed, endpoints, env),
      identify: async (access) => (applies(access) ? identify(access) : undefined),
    },
  };
}

/** Whether they or a context of etcd have named the endpoints, or they have certificates for typed ones with TLS. */
function applies({ flags, chosen, env }: Access): boolean {
  if ((chosen.kind ?? 'etcd') !== 'etcd') return false;
  if (chosen.context?.kind === 'etcd') return true;
  const isTypedTls = chosen.context === undefined && flags.endpoints?.every(isSecureUrl) === true;
  return chosen.secrets !== undefined || (isTypedTls && Object.values(etcdctlFiles(env)).some(Boolean));
}

async function claim(typed: Credentials, endpoints: readonly string[] | undefined, env: Env) {
  const isNamed = endpointVariable(env) !== undefined;
  if (endpoints === undefined) return isNamed ? etcdctlCluster(typed, await etcdctlEndpoints(env), env) : undefined;
  if (!isNamed && exportedForEtcd(env).length === 0) return undefined;
  // Faulty variables must not stop a command that names another cluster.
  const known = await etcdctlEndpoints(env).catch((): string[] => []);
  const urls = endpoints.flatMap((endpoint) => {
    // Typing `http://` for a URL that was exported with `https://` must not send its password in plain text.
    const exported = known.find((url) => url === endpoint || normalizeAddress(url) === endpoint);
    return exported ?? (isSecureUrl(endpoint) && known.includes(normalizeAddress(endpoint)) ? endpoint : []);
  });
  if (urls.length < endpoints.length) return undefined;
  return { ...etcdctlCluster(typed, urls, env), source: '--endpoints', isDefault: false };
}

/** Only typed flags override the variables. No credentials come from `RAFTCTL_*` or a context. */
function etcdctlCluster(typed: Credentials, urls: string[], env: Env): ChosenCluster {
  const { files, asksForTls, secrets } = readEtcdctlCredentials(env);
  const variable = endpointVariable(env);
  return {
    endpoints: addressesOf(urls),
    urls,
    source: variable ?? 'the default of etcdctl',
    isDefault: variable === undefined,
    kind: 'etcd',
    context: undefined,
    credentials: firstOf([typed, files]),
    given: firstOf([typed]),
    secrets,
    asksForTls,
    unused: [],
  };
}

/** The variables as the settings of a context. SRV records are looked up now. */
export async function etcdctlSettings(env: Env): Promise<ExportedSettings> {
  const { urls, source, credentials, asksForTls, secrets } = etcdctlCluster({}, await etcdctlEndpoints(env), env);
  const { login, token, skipVerify } = secrets ?? {};
  const isSecure = asksForTls || hasTlsSettings(credentials);
  const password = env['ETCDCTL_PASSWORD']
    ? { variable: 'ETCDCTL_PASSWORD' }
    : { variable: 'ETCDCTL_USER', isAfterColon: true };
  return {
    urls: urls.map((url) => (isSecure && url === normalizeAddress(url) ? toSecureUrl(url) : url)),
    source,
    settings: { ...credentials, user: login?.name, skipVerify },
    contents: [
      ...(token === undefined ? [] : [{ variable: 'ETCDCTL_AUTH_JWT_TOKEN', flag: 'token-file' } as const]),
      ...(login?.password === undefined ? [] : [{ ...password, flag: 'password-file' } as const]),
    ],
    leftOut: [...exportedOf(['COMMAND_TIMEOUT', 'DIAL_TIMEOUT'], env), ...etcdOnlyLimits(env)],
  };
}

function read<Value>(name: string, env: Env, parse: (text: string) => Value): Value | undefined {
  return readVariable(prefix + name, env, parse);
}

function exportedOf(names: readonly string[], env: Env): string[] {
  return names.map((name) => prefix + name).filter((name) => env[name]);
}

/** The names of etcdctl's credential variables that are set. */
function exportedForEtcd(env: Env): string[] {
  return exportedOf(credentialVariables, env);
}

/** The variable that names etcdctl's cluster, if one is set. Discovery wins, as in etcdctl. */
export function endpointVariable(env: Env): string | undefined {
  return exportedOf(['DISCOVERY_SRV', 'ENDPOINTS'], env)[0];
}

/**
 * The endpoints that etcdctl would use.
 * @throws RaftctlError E_USAGE naming the variable; E_DNS if the discovery finds none
 */
async function etcdctlEndpoints(env: Env): Promise<string[]> {
  const domain = read('DISCOVERY_SRV', env, String);
  if (domain !== undefined) {
    const { discoverEndpoints } = await import('./discovery.js');
    const name = read('DISCOVERY_SRV_NAME', env, String);
    return discoverEndpoints({ domain, name, allowsPlainText: !isSecureDiscovery(env) });
  }
  const listed = read('ENDPOINTS', env, parseUrls);
  if (listed !== undefined) return listed;
  // With one of these, the user means another cluster than the local one. The last two are from etcdctl 2.
  const [stray] = exportedOf(['DISCOVERY_SRV_NAME', 'ENDPOINT', 'PEERS'], env);
  if (stray === undefined) return [defaultEndpoint];
  throw usageError(`${stray} alone names no cluster`, 'set ETCDCTL_ENDPOINTS or ETCDCTL_DISCOVERY_SRV');
}

function parseUrls(text: string): string[] {
  const urls = splitAddresses(text).filter(Boolean).map(normalizeEndpoint);
  if (urls.length === 0) throw usageError('it lists no endpoint');
  return urls;
}

function isSecureDiscovery(env: Env): boolean {
  return read('INSECURE_DISCOVERY', env, parseBoolean) === false;
}

/** The files of `ETCDCTL_CACERT`, `_CERT` and `_KEY`. */
export function etcdctlFiles(env: Env) {
  const [cacert, cert, key] = ['CACERT', 'CERT', 'KEY'].map((name) => read(name, env, String));
  return { cacert, cert, key };
}

/** Reads the credentials as etcdctl does. @throws RaftctlError E_USAGE naming the variable */
function readEtcdctlCredentials(env: Env) {
  const skipVerify = read('INSECURE_SKIP_TLS_VERIFY', env, parseBoolean) === true;
  const token = read('AUTH_JWT_TOKEN', env, parseToken);
  // DNS may be forged, so with secure discovery each member must prove that it belongs to the domain.
  const serverName = isSecureDiscovery(env) ? read('DISCOVERY_SRV', env, String) : undefined;
  return {
    files: { ...etcdctlFiles(env), 'tls-server-name': serverName },
    asksForTls: skipVerify || read('INSECURE_TRANSPORT', env, parseBoolean) === false,
    secrets: { login: token === undefined ? readLogin(env) : undefined, token, skipVerify },
  };
}

/** The exported limits that the client of raftctl's own nodes does not follow. */
export function etcdOnlyLimits(env: Env): string[] {
  return exportedOf(['KEEPALIVE_TIME', 'KEEPALIVE_TIMEOUT', 'MAX_REQUEST_BYTES', 'MAX_RECV_BYTES'], env);
}

/** @throws RaftctlError E_USAGE if the variables skip a check that the client of raftctl's own nodes always makes */
export function refuseSkippedCheck(env: Env, hasAuthority: boolean): void {
  if (hasAuthority || !read('INSECURE_SKIP_TLS_VERIFY', env, parseBoolean)) return;
  const message = "ETCDCTL_INSECURE_SKIP_TLS_VERIFY does not apply to raftctl's own nodes";
  throw usageError(message, 'name their CA: ETCDCTL_CACERT=FILE');
}

function readLogin({ ETCDCTL_USER: user, ETCDCTL_PASSWORD: password }: Env) {
  if (!user) return undefined;
  return password ? { name: user, password } : parseLogin(user);
}

/** The settings of gRPC. 0 means the default. */
export function readEtcdctlLimits(env: Env) {
  const parseBytes = (text: string) => parseWholeNumber(text, { min: 0, max: undefined });
  return {
    keepaliveMs: read('KEEPALIVE_TIME', env, parseDuration) || undefined,
    keepaliveTimeoutMs: read('KEEPALIVE_TIMEOUT', env, parseDuration) || undefined,
    requestBytesMax: read('MAX_REQUEST_BYTES', env, parseBytes) || undefined,
    responseBytesMax: read('MAX_RECV_BYTES', env, parseBytes) || undefined,
  };
}
