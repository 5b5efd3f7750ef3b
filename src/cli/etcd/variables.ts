import { normalizeEndpoint, splitAddresses } from '../../base/address.js';
import { messageOf, usageError } from '../../base/errors.js';

const credentialVariables = ['CACERT', 'CERT', 'KEY', 'USER', 'PASSWORD', 'INSECURE_SKIP_TLS_VERIFY'];

/** The names of etcdctl's credential variables that are set. */
export function exportedForEtcd(env: NodeJS.ProcessEnv): string[] {
  return credentialVariables.map((name) => `ETCDCTL_${name}`).filter((name) => env[name]);
}

/** The endpoints that etcdctl would use, unchecked. Empty if none of its variables is set. */
export function etcdctlEndpoints(env: NodeJS.ProcessEnv): string[] {
  const text = env['ETCDCTL_ENDPOINTS'] || (exportedForEtcd(env).length > 0 ? '127.0.0.1:2379' : '');
  return splitAddresses(text).filter(Boolean);
}

/** Reads the variables as etcdctl does. @throws RaftctlError E_USAGE naming the variable */
export function readEtcdctlVariables(env: NodeJS.ProcessEnv) {
  const [cacert, cert, key] = ['CACERT', 'CERT', 'KEY'].map((name) => env[`ETCDCTL_${name}`] || undefined);
  const skipVerify = readBoolean('ETCDCTL_INSECURE_SKIP_TLS_VERIFY', env) === true;
  return {
    urls: etcdctlEndpoints(env).map(checkEndpoint),
    files: { cacert, cert, key },
    asksForTls: skipVerify || readBoolean('ETCDCTL_INSECURE_TRANSPORT', env) === false,
    etcd: { login: readLogin(env), skipVerify },
  };
}

/** Asks for the password of ETCDCTL_USER without showing it. @throws RaftctlError E_USAGE without a terminal or an answer */
export async function askPassword(): Promise<string> {
  const { promptSecret } = await import('../terminal/confirm.js');
  const password = await promptSecret('Password: ');
  if (password !== '') return password;
  throw usageError('ETCDCTL_USER has no password', 'set ETCDCTL_PASSWORD, or ETCDCTL_USER=NAME:PASSWORD');
}

function checkEndpoint(text: string): string {
  try {
    return normalizeEndpoint(text);
  } catch (thrown) {
    throw usageError(`ETCDCTL_ENDPOINTS: ${messageOf(thrown)}`);
  }
}

function readBoolean(name: string, { [name]: text }: NodeJS.ProcessEnv): boolean | undefined {
  if (!text) return undefined;
  if (!/^(?:[01tf]|true|false)$/i.test(text)) throw usageError(`${name}: "${text}" is neither true nor false`);
  return /^[1t]/i.test(text);
}

function readLogin({ ETCDCTL_USER: user, ETCDCTL_PASSWORD: password }: NodeJS.ProcessEnv) {
  if (!user) return undefined;
  if (password) return { name: user, password };
  const colon = user.indexOf(':');
  if (colon < 0) return { name: user, password: undefined };
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}
