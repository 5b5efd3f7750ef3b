/** How a command reaches Vault, Nomad or Consul: which schemes and certificates it uses, and whether it sends a secret. */
import { lookup } from 'node:dns/promises';
import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { hostOf, isLocalAddress, isSecureUrl, normalizeAddress } from '../../base/address.js';
import { messageOf, orError, RaftctlError, usageError } from '../../base/errors.js';
import { majority } from '../../base/majority.js';
import type { TlsOptions } from '../../client/index.js';
import { certificatesIn } from '../../credentials/index.js';
import { decodeText, inputName, readInputFile } from '../../input/read-input.js';
import { type Access, type Credentials, hasTlsSettings } from '../access/choice.js';
import { commonOptions, refusePlainText } from '../access/client-options.js';
import { readAuthorities, readOpenSecret, readPassword, readSecret } from '../access/credential-files.js';
import { type Home, judgeSecret, type Secret, type Verdict } from '../access/secrets.js';
import { parseBoolean, parseLogin, parseToken, readVariable } from '../access/variables.js';
import type { Target } from '../model.js';
import { send } from '../probing/http.js';
import { type Identity, marksAgree, type Product } from './api.js';
import { exportedUrl, urlOf, type VariableNames } from './variables.js';

interface Request extends Access {
  readonly product: Product;
  readonly names: VariableNames;
}

/** A secret from the environment, and the variable or the file that has it. */
interface Exported {
  readonly source: string;
  readonly token: string;
  /** It is in the file of the tool's login. */
  readonly isSaved?: boolean;
}

/** How long the client waits before it asks the exported address again whether the endpoints are in its cluster. */
const askAgainMs = 5000;

/** A faulty variable of one product must not hide another. `targetOf` names it. */
export async function recognises(request: Request): Promise<boolean | undefined> {
  const quiet = { ...request, warn: () => {} };
  const target = await withoutSecrets(quiet).catch(() => withoutSecrets({ ...quiet, env: {} }));
  const { url, hasTimedOut } = await firstServer(request, target, schemesOf(request));
  return url === undefined && hasTimedOut ? undefined : url !== undefined;
}

export async function targetOf(request: Request): Promise<Target> {
  const { env, names } = request;
  const refused = names.refused?.find((name) => env[name] && !/^(?:0|f|false)$/i.test(env[name]));
  if (refused !== undefined) throw usageError(`${refused} is not supported`, `unset ${refused}`);
  for (const name of names.ignored ?? [])
    if (env[name]) request.warn('W_IGNORED', `${name} is not supported, and has no effect`);
  if (names.namespace && env[names.namespace])
    request.warn('W_NAMESPACE', `${names.namespace} does not apply: Raft belongs to the root namespace`);
  const target = await bareTarget(request);
  const secrets = (await filedToken(request, target)) ?? (await exportedToken(request, target));
  return { ...target, ...secrets, login: (await loginOfContext(request, target)) ?? exportedLogin(request, target) };
}

/** The target without a token or a login. */
export async function bareTarget(request: Request): Promise<Target> {
  const { env, names, chosen } = request;
  const base = await withoutSecrets(request);
  const endpoints = await withSchemes(request, base);
  refusePlainText(endpoints, chosen);
  return {
    ...base,
    endpoints,
    settings: { region: chosen.context?.region ?? readVariable(names.region, env, String) },
  };
}

/** Flags and the context override the variables. A certificate gives no secret away, so it applies to any endpoint. */
async function withoutSecrets({ flags, chosen, env, names, warn }: Request): Promise<Target> {
  const { given } = chosen;
  const { caFolder, skipVerify } = chosen.context?.tls ?? {};
  const named = (name: string) => env[name] || undefined;
  const own = (given.cert ?? given.key) ? given : { cert: named(names.cert), key: named(names.key) };
  if (own !== given && (own.cert === undefined) !== (own.key === undefined))
    throw usageError(`a client certificate needs both ${names.cert} and ${names.key}`);
  const credentials: Credentials = {
    cacert: given.cacert ?? (caFolder === undefined ? named(names.caFile) : undefined),
    cert: own.cert,
    key: own.key,
    'tls-server-name': given['tls-server-name'] ?? named(names.serverName),
  };
  const readKey = (file: string) => readOpenSecret(file, (message) => warn('W_OPEN_KEY', message));
  const { insecure: _, ...options } = await commonOptions(flags, { ...chosen, credentials }, readKey);
  const tls: TlsOptions = {
    ...(credentials.cacert === undefined &&
      (await (caFolder === undefined ? otherAuthorities(names, env) : authoritiesIn(caFolder, 'tls.caFolder')))),
    ...options.tls,
  };
  // The variable may be meant for another cluster, so it must not expose a token from elsewhere.
  const isTrusted = (given['token-file'] ?? chosen.context?.user) === undefined || chosen.source === names.address;
  const skips = skipsVerify(names, env) && isTrusted && (given.cacert ?? caFolder) === undefined;
  return { ...options, endpoints: chosen.urls, tls, skipVerify: skips || (skipVerify && flags.cacert === undefined) };
}

export function skipsVerify(names: VariableNames, env: NodeJS.ProcessEnv): boolean {
  return (
    readVariable(names.skipsVerify, env, parseBoolean) || readVariable(names.verifies, env, parseBoolean) === false
  );
}

async function otherAuthorities({ caText, caFolder }: VariableNames, env: NodeJS.ProcessEnv) {
  const [text, folder] = [caText && env[caText], env[caFolder]];
  if (caText && text) {
    certificatesIn({ name: caText, bytes: Buffer.from(text) });
    return { ca: text };
  }
  return folder ? authoritiesIn(folder, caFolder) : {};
}

/** @param source the variable or the field that names the folder */
async function authoritiesIn(folder: string, source: string) {
  const files = await naming(source, async () => {
    const paths = (await readdir(folder, { recursive: true })).map((name) => join(folder, name));
    const read = async (path: string) => ((await stat(path)).isFile() ? [await readAuthorities(path)] : []);
    return (await Promise.all(paths.map(read))).flat();
  });
  if (files.length === 0) throw usageError(`${source}: ${folder} has no certificate`);
  return { ca: files.join('\n') };
}

async function naming<Value>(variable: string, read: () => Promise<Value>): Promise<Value> {
  try {
    return await read();
  } catch (thrown) {
    throw usageError(`${variable}: ${messageOf(thrown)}`);
  }
}

/** Whether an endpoint without a scheme may use TLS (true) or plain text (false). The first is preferred. */
function schemesOf({ flags, chosen: { context, given }, names, env }: Request): boolean[] {
  if (flags.insecure) return [false];
  if (hasTlsSettings(given) || context?.tls.mode === 'required' || context?.tls.caFolder) return [true];
  if (context?.tls.mode === 'off') return [false];
  return /^[1t]/i.test((names.usesTls && env[names.usesTls]) ?? '') ? [true] : [true, false];
}

const hasScheme = (url: string) => isSecureUrl(url) || url.startsWith('http://');

/** One cluster has one scheme, so the first server that answers decides for all endpoints without one. */
async function withSchemes(request: Request, target: Target): Promise<string[]> {
  const schemes = schemesOf(request);
  const exported = exportedUrl(request.names, request.env);
  const bare = target.endpoints.filter((url) => !hasScheme(url));
  const isKnown = schemes.length === 1 || bare.every((url) => url === exported);
  const found = isKnown ? undefined : (await firstServer(request, { ...target, endpoints: bare }, schemes)).url;
  const guess = isSecureUrl(found ?? exported ?? '') || (!found && !exported && !bare.every(isLocalAddress));
  return target.endpoints.map((url) => (hasScheme(url) ? url : urlOf(url, schemes.length === 1 ? schemes[0]! : guess)));
}

/**
 * The first URL that answers like the product. No secret is sent, so any certificate will do. The calls that follow
 * verify it, and can then say which variable names the authority.
 */
async function firstServer({ product }: Request, target: Target, schemes: readonly boolean[]) {
  const unverified = { ...target, skipVerify: true };
  const urls = target.endpoints.flatMap((url) => (hasScheme(url) ? url : schemes.map((one) => urlOf(url, one))));
  const done = new AbortController();
  let hasTimedOut = false;
  const answers = urls.map(async (url) => {
    const identity = await orError(
      product.identify(
        (path) => send(unverified, url, { path, signal: done.signal, headers: product.headers }),
        target,
      ),
    );
    hasTimedOut ||= isSecureUrl(url) && identity instanceof RaftctlError && identity.code === 'E_CONN_TIMEOUT';
    const isProduct = identity instanceof RaftctlError ? identity.code === 'E_NO_LEADER' : identity !== undefined;
    return isProduct ? url : Promise.reject(identity);
  });
  const first = await Promise.any(answers).catch(() => undefined);
  done.abort();
  return { url: first, hasTimedOut };
}

/** Asks whether a secret may go to the endpoints, and tells the user if it is withheld. */
function judge(secret: Secret, request: Request, { endpoints }: Target): Verdict {
  const verdict = judgeSecret(secret, { family: 'http', endpoints }, request);
  if (!verdict.sends && verdict.warning) request.withhold(...verdict.warning);
  return verdict;
}

function homeOf({ names, env }: Request): Home {
  return { variable: names.address, exported: exportedUrl(names, env), defaultUrl: names.defaultUrl };
}

async function filedToken(request: Request, target: Target) {
  const { given, credentials } = request.chosen;
  const file = given['token-file'] ?? credentials['token-file'];
  const secret = { type: 'token file', isExported: given['token-file'] === undefined } as const;
  if (file === undefined || !judge(secret, request, target).sends) return undefined;
  const text = decodeText(await readSecret(file), inputName(file));
  return { token: await naming(inputName(file), async () => parseToken(text)) };
}

async function loginOfContext(request: Request, target: Target): Promise<Target['login']> {
  const { user: name, passwordFile } = request.chosen.context ?? {};
  if (name === undefined || !judge({ type: 'password' }, request, target).sends) return undefined;
  return { name, password: passwordFile === undefined ? '' : await readPassword(passwordFile) };
}

async function exportedToken(request: Request, target: Target): Promise<Pick<Target, 'token' | 'isTokenFor'>> {
  const { names, withhold } = request;
  const found = await readExportedToken(request);
  if (found === undefined) return {};
  const { source, token, isSaved } = found;
  const verdict = judge({ type: isSaved ? 'saved token' : 'token', source, home: homeOf(request) }, request, target);
  if (!verdict.sends) return {};
  const home = verdict.sameClusterAs;
  if (home === undefined) return { token };

  let last: { verdict: Promise<boolean>; expiresMs: number } | undefined;
  const compare = async (marks: readonly string[]) => {
    const doubt = await doubtAbout(marks, home, request, target);
    if (doubt === undefined) return true;
    withhold(`${source} is not sent, because ${doubt}`, `if it is meant for these endpoints: unset ${names.address}`);
    if (last) last.expiresMs = performance.now() + askAgainMs;
    return false;
  };
  const isTokenFor = (marks: readonly string[]) => {
    if (last === undefined || performance.now() > last.expiresMs)
      last = { verdict: compare(marks), expiresMs: Infinity };
    return last.verdict;
  };
  return { token, isTokenFor };
}

/** Why the servers with these marks are not known to be in the cluster of the exported address. */
async function doubtAbout(marks: readonly string[], home: string, { product, names }: Request, target: Target) {
  const identify = (url: string) =>
    orError(product.identify((path) => send(target, url, { path, headers: product.headers }), target));
  const marksOf = (said: Identity | RaftctlError | undefined) =>
    said instanceof RaftctlError ? [] : (said?.marks ?? []);
  const agrees = (said: Identity | RaftctlError | undefined) => marksAgree(marksOf(said), marks);
  const others = target.endpoints.includes(home) ? target.endpoints.filter((url) => url !== home).map(identify) : [];
  const identity = await identify(home);
  if (agrees(identity)) return undefined;
  if (marksOf(identity).length > 0 || identity === undefined) return `${names.address} leads to another cluster`;
  // The exported server is down or sealed. If the user lists it among the endpoints, it is taken for one of them
  // if they are just the voters that they list, or if most of them are in one cluster.
  if (others.length > 0) {
    const [listed, given] = await Promise.all([machinesOf(marks), machinesOf(target.endpoints.map(normalizeAddress))]);
    if (listed === given) return undefined;
    if ((await Promise.all(others)).filter(agrees).length >= majority(target.endpoints.length)) return undefined;
  }
  const cause = identity instanceof RaftctlError ? identity.message : `${home} is not in service`;
  return `${names.address} cannot confirm the cluster: ${cause}`;
}

/** The IP addresses of these `HOST:PORT`, in a form that can be compared. A mark that is no address stays as it is. */
async function machinesOf(addresses: readonly string[]): Promise<string> {
  const resolve = async (address: string) =>
    address.includes(':')
      ? (await lookup(hostOf(address), { order: 'ipv4first' }).catch(() => ({ address }))).address
      : address;
  return (await Promise.all(addresses.map(resolve))).sort().join();
}

async function readExportedToken({ names, env, chosen, warn, withhold }: Request): Promise<Exported | undefined> {
  const fromFile = async (source: string, file: string) => {
    const text = decodeText(await readOpenSecret(file, (message) => warn('W_OPEN_KEY', message)), file);
    return text.trim() === '' ? undefined : { source, token: parseToken(text) };
  };
  const { tokenFile = '' } = names;
  const file = env[tokenFile];
  const filed = file ? await naming(tokenFile, () => fromFile(tokenFile, file)) : undefined;
  if (filed !== undefined) return filed;
  const token = readVariable(names.token, env, parseToken);
  if (token !== undefined) return { source: names.token, token };
  const saved = chosen.isIsolated ? undefined : await savedTokenOf(names, env);
  if (saved?.hasHelper) {
    withhold(`the token_helper of ${saved.config} is not run, so no token is sent`, `set ${names.token}`);
    return undefined;
  }
  if (saved === undefined || !existsSync(saved.file)) return undefined;
  const ofLogin = await naming(saved.name, () => fromFile(saved.name, saved.file));
  return ofLogin && { ...ofLogin, isSaved: true };
}

/** The file in which the tool's login saves its token, unless its configuration names a helper. */
export async function savedTokenOf({ savedToken }: VariableNames, env: NodeJS.ProcessEnv) {
  if (savedToken === undefined) return undefined;
  const [file, config] = [savedToken.file, savedToken.config].map((path) =>
    path.replace(/^~(?=\/)/, () => env['HOME'] || homedir()),
  ) as [string, string];
  const settings = existsSync(config) ? String(await readInputFile(config, { bytesMax: 65_536 })) : '';
  return { name: savedToken.file, file, config, hasHelper: /^\s*"?token_helper\b/m.test(settings) };
}

function exportedLogin(request: Request, target: Target): Target['login'] {
  const { login: source } = request.names;
  const login = readVariable(source, request.env, parseLogin);
  if (login === undefined || source === undefined) return undefined;
  const { sends } = judge({ type: 'login', source, home: homeOf(request) }, request, target);
  return sends ? { name: login.name, password: login.password ?? '' } : undefined;
}
