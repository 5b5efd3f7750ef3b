/** The variables of etcdctl. Each of its global flags has one. Those for its output have no meaning here. */
import { normalizeEndpoint, splitAddresses } from '../../base/address.js';
import { messageOf, usageError } from '../../base/errors.js';

type Env = NodeJS.ProcessEnv;

const prefix = 'ETCDCTL_';
const credentialVariables = ['CACERT', 'CERT', 'KEY', 'USER', 'PASSWORD', 'AUTH_JWT_TOKEN', 'INSECURE_SKIP_TLS_VERIFY'];

/** The endpoint of etcdctl if nothing names one. */
const defaultEndpoint = '127.0.0.1:2379';

function exportedOf(names: readonly string[], env: Env): string[] {
  return names.map((name) => prefix + name).filter((name) => env[name]);
}

/** Parses a variable; undefined if it is empty. @throws RaftctlError E_USAGE naming the variable */
export function readEtcdctlVariable<Value>(name: string, env: Env, parse: (text: string) => Value): Value | undefined {
  const text = env[prefix + name];
  try {
    return text ? parse(text) : undefined;
  } catch (thrown) {
    throw usageError(`${prefix}${name}: ${messageOf(thrown)}`);
  }
}

/** The names of etcdctl's credential variables that are set. */
export function exportedForEtcd(env: Env): string[] {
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
export async function etcdctlEndpoints(env: Env): Promise<string[]> {
  const domain = readEtcdctlVariable('DISCOVERY_SRV', env, String);
  if (domain !== undefined) {
    const { discoverEndpoints } = await import('./discovery.js');
    const name = readEtcdctlVariable('DISCOVERY_SRV_NAME', env, String);
    return discoverEndpoints({ domain, name, allowsPlainText: !isSecureDiscovery(env) });
  }
  const listed = readEtcdctlVariable('ENDPOINTS', env, parseUrls);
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
  return readEtcdctlVariable('INSECURE_DISCOVERY', env, parseBoolean) === false;
}

/** The files of `ETCDCTL_CACERT`, `_CERT` and `_KEY`. */
export function etcdctlFiles(env: Env) {
  const [cacert, cert, key] = ['CACERT', 'CERT', 'KEY'].map((name) => readEtcdctlVariable(name, env, String));
  return { cacert, cert, key };
}

/** Reads the credentials as etcdctl does. @throws RaftctlError E_USAGE naming the variable */
export function readEtcdctlCredentials(env: Env) {
  const skipVerify = readEtcdctlVariable('INSECURE_SKIP_TLS_VERIFY', env, parseBoolean) === true;
  const token = readEtcdctlVariable('AUTH_JWT_TOKEN', env, parseToken);
  // DNS may be forged, so with secure discovery each member must prove that it belongs to the domain.
  const serverName = isSecureDiscovery(env) ? readEtcdctlVariable('DISCOVERY_SRV', env, String) : undefined;
  return {
    files: { ...etcdctlFiles(env), 'tls-server-name': serverName },
    asksForTls: skipVerify || readEtcdctlVariable('INSECURE_TRANSPORT', env, parseBoolean) === false,
    etcd: { login: token === undefined ? readLogin(env) : undefined, token, skipVerify },
  };
}

/** @throws RaftctlError E_USAGE if a variable is set that the client of raftctl's own nodes cannot follow */
export function refuseEtcdOnlyVariables(env: Env, hasAuthority: boolean): void {
  const [limit] = exportedOf(['KEEPALIVE_TIME', 'KEEPALIVE_TIMEOUT', 'MAX_REQUEST_BYTES', 'MAX_RECV_BYTES'], env);
  if (limit !== undefined) throw usageError(`${limit} does not apply to raftctl's own nodes`, `unset ${limit}`);
  if (hasAuthority || !readEtcdctlVariable('INSECURE_SKIP_TLS_VERIFY', env, parseBoolean)) return;
  const message = "ETCDCTL_INSECURE_SKIP_TLS_VERIFY does not apply to raftctl's own nodes";
  throw usageError(message, 'name their authority: ETCDCTL_CACERT=FILE');
}

function parseBoolean(text: string): boolean {
  if (!/^(?:[01tf]|true|false)$/i.test(text)) throw usageError(`"${text}" is neither true nor false`);
  return /^[1t]/i.test(text);
}

/** The error must not show the token. */
function parseToken(text: string): string {
  if (!/^[!-~]+$/.test(text.trim())) throw usageError('it is not a token');
  return text.trim();
}

function readLogin({ ETCDCTL_USER: user, ETCDCTL_PASSWORD: password }: Env) {
  if (!user) return undefined;
  if (password) return { name: user, password };
  const colon = user.indexOf(':');
  if (colon < 0) return { name: user, password: undefined };
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}
