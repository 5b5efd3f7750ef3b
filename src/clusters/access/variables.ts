/** Reads the variables of raftctl, and of other products' tools. An empty variable counts as unset. */
import { parseDuration } from '../../base/amounts.js';
import { messageOf, usageError } from '../../base/errors.js';

/** @throws RaftctlError E_USAGE naming the variable */
export function readVariable<Value>(
  name: string | undefined,
  env: NodeJS.ProcessEnv,
  parse: (text: string) => Value,
): Value | undefined {
  const text = name && env[name];
  try {
    return text ? parse(text) : undefined;
  } catch (thrown) {
    throw usageError(`${name}: ${messageOf(thrown)}`);
  }
}

/** Accepts what Go does. */
export function parseBoolean(text: string): boolean {
  if (!/^(?:[01tf]|true|false)$/i.test(text)) throw usageError(`"${text}" is neither true nor false`);
  return /^[1t]/i.test(text);
}

/** The error must not show the token. */
export function parseToken(text: string): string {
  if (!/^[!-~]+$/.test(text.trim())) throw usageError('it is not a token');
  return text.trim();
}

export function parseTimeout(text: string): number {
  const ms = parseDuration(text);
  if (ms === 0) throw usageError('it must be longer than 0');
  return ms;
}

/** Splits `NAME` or `NAME:PASSWORD`. */
export function parseLogin(text: string): { name: string; password: string | undefined } {
  const colon = text.indexOf(':');
  return colon < 0
    ? { name: text, password: undefined }
    : { name: text.slice(0, colon), password: text.slice(colon + 1) };
}

/** Variables by flag. They are read together, because they must all belong to one cluster. */
export const clusterVariables = {
  endpoints: 'RAFTCTL_ENDPOINTS',
  context: 'RAFTCTL_CONTEXT',
  cacert: 'RAFTCTL_CACERT',
  cert: 'RAFTCTL_CERT',
  key: 'RAFTCTL_KEY',
  'tls-server-name': 'RAFTCTL_TLS_SERVER_NAME',
  'token-file': 'RAFTCTL_TOKEN_FILE',
} as const;
