/** The variables of the programs vault, bao, nomad and consul, as far as they choose a cluster. */
import { isSecureUrl, normalizeAddress, normalizeEndpoint, socketPathOf, toSecureUrl } from '../../base/address.js';
import { usageError } from '../../base/errors.js';
import { addressesOf, type ChosenCluster, type Credentials, firstOf, type Variables } from '../access/choice.js';
import { parseBoolean, parseTimeout, readVariable } from '../access/variables.js';

/** The name of the variable for each setting. */
export interface VariableNames {
  /** Only variables with this prefix show that the user means this product. */
  readonly prefix: string;
  readonly address: string;
  /** The URL if no variable names one. */
  readonly defaultUrl: string;
  readonly token: string;
  /** The file's token overrides `token`. */
  readonly tokenFile?: string;
  /** Set if the tool's login saves its token in a file, unless the tool's configuration names a helper. */
  readonly savedToken?: { readonly file: string; readonly config: string };
  /** `NAME:PASSWORD`, for HTTP basic authentication. */
  readonly login?: string;
  /** The first of these three that is set counts: a file, its content, and a folder of such files. */
  readonly caFile: string;
  readonly caText?: string;
  readonly caFolder: string;
  readonly cert: string;
  readonly key: string;
  readonly serverName: string;
  readonly skipsVerify?: string;
  readonly verifies?: string;
  readonly usesTls?: string;
  readonly timeout?: string;
  readonly region?: string;
  /** Set if the tool's own commands for Raft would fail in a namespace. */
  readonly namespace?: string;
  /** Settings that this client cannot follow, and that decide where a call goes. */
  readonly refused?: readonly string[];
  /** Other settings that it cannot follow. They get a warning. */
  readonly ignored?: readonly string[];
}

export function variablesOf(kind: string, tool: string, names: VariableNames, env: NodeJS.ProcessEnv): Variables {
  const { address, token, tokenFile, login, caFile, caText, caFolder, cert, key } = names;
  const cluster = async (typed: Credentials): Promise<ChosenCluster> => {
    const exported = exportedUrl(names, env);
    const urls = [exported ?? withScheme(names.defaultUrl, names, env)];
    const source = exported === undefined ? `the default of ${tool}` : address;
    const given = firstOf([typed]);
    const place = { endpoints: addressesOf(urls), urls, source, isDefault: exported === undefined };
    return { ...place, kind, context: undefined, credentials: given, given, asksForTls: false, unused: [] };
  };
  return {
    names: [address, token, tokenFile, login, caFile, caText, caFolder, cert, key].flatMap((name) =>
      name?.startsWith(names.prefix) && env[name] ? name : [],
    ),
    cluster,
    // A bare number means seconds.
    timeouts: () => ({
      timeout: readVariable(names.timeout, env, (text) => parseTimeout(text.replace(/^\d+$/, '$&s'))),
    }),
  };
}

/** The exported address, with its scheme and port. @throws RaftctlError E_USAGE naming the variable */
export function exportedUrl(names: VariableNames, env: NodeJS.ProcessEnv): string | undefined {
  const url = readVariable(names.address, env, parseUrl);
  return url && withScheme(url, names, env);
}

function parseUrl(text: string): string {
  if (!/^https?:\/\//.test(text)) return normalizeEndpoint(text);
  const url = URL.parse(text);
  if (url === null) return normalizeEndpoint(text);
  if (url.username || url.password) throw usageError('a name and a password in the URL are not supported');
  if (url.pathname !== '/') throw usageError('a path in the URL is not supported');
  return normalizeEndpoint(`${url.protocol}//${url.hostname}:${url.port || (url.protocol === 'https:' ? 443 : 80)}`);
}

function withScheme(url: string, names: VariableNames, env: NodeJS.ProcessEnv): string {
  const isSecure = readVariable(names.usesTls, env, parseBoolean) || isSecureUrl(url);
  return urlOf(url, isSecure);
}

/** The URL of an endpoint, with or without TLS. */
export function urlOf(endpoint: string, isSecure: boolean): string {
  const address = normalizeAddress(endpoint);
  return isSecure ? toSecureUrl(address) : socketPathOf(address) ? address : `http://${address}`;
}
