/** Makes a context of flags and variables. It reads no configuration file, and asks no cluster. */
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isSecureUrl, normalizeAddress, socketPathOf, toSecureUrl } from '../../base/address.js';
import { RaftctlError, reasonOf, refusePemAsPath, usageError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import type { WarningCode } from '../../base/warning-codes.js';
import {
  addressesOf,
  type ClusterName,
  type Context,
  type ContextSettings,
  type ExportedSettings,
  hasTlsSettings,
  tlsFlags,
} from '../../clusters/access/choice.js';
import { readOpenSecret, readSecret, readTls } from '../../clusters/access/credential-files.js';
import { clusterVariables } from '../../clusters/access/variables.js';
import { kindsWith } from '../../clusters/choosing/contexts.js';
import { readHosted } from '../../clusters/choosing/hosted.js';
import { otherKinds } from '../../clusters/choosing/kinds.js';
import { chooseCluster } from '../../clusters/choosing/resolve.js';

/** The flags of `context add`. */
export interface Typed extends Omit<ClusterName, 'context'>, ContextSettings {
  readonly from?: string | undefined;
  readonly insecure?: boolean;
  readonly protected?: boolean;
  readonly 'cluster-id'?: string | undefined;
}

interface Request {
  readonly name: string;
  readonly typed: Typed;
  /** The words after `context add`, for a hint. */
  readonly argv: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** The contexts that exist. */
  readonly known: readonly Context[];
  warn(code: WarningCode, message: string): void;
}

type Exported = ExportedSettings & {
  readonly kind: string | undefined;
  /** Set if the endpoint is one member from a file: all client URLs of that member. */
  readonly ownUrls?: readonly string[];
};

const fileSettings = ['cacert', 'caFolder', 'cert', 'key', 'token-file', 'password-file'] as const;
const nouns = { 'token-file': 'token', 'password-file': 'password', cacert: 'certificate' };

/**
 * The fields of the context, as in the file, and the source of its endpoints. Flags override variables.
 * @throws RaftctlError E_USAGE if a variable has a secret instead of its path, or a file cannot be used
 */
export async function newContext(request: Request) {
  const { typed, env, warn } = request;
  const {
    kind,
    urls,
    source,
    settings: exported,
    contents,
    leftOut,
    ownUrls,
  } = typed.from === undefined ? await exportedFor(typed, env) : await hostedIn(typed.from, typed, env);
  refuseContents(contents, request);
  const settings = await withCheckedFiles({ ...exported, ...withoutBlanks(typed) }, warn);
  refuseContradictions(typed, kind, urls, settings);
  refuseSharedToken(settings['token-file'], urls, request);
  if (leftOut.length > 0) warn('W_IGNORED', `not saved in the context: ${leftOut.join(', ')}`);
  const tls = {
    mode: typed.insecure ? 'off' : undefined,
    ca: settings.cacert,
    caFolder: settings.cacert === undefined ? settings.caFolder : undefined,
    cert: settings.cert,
    key: settings.key,
    serverName: settings['tls-server-name'],
    skipVerify: settings.skipVerify && typed.cacert === undefined ? 'true' : undefined,
  };
  const auth = { tokenFile: settings['token-file'], user: settings.user, passwordFile: settings['password-file'] };
  const fields = withoutBlanks({
    kind,
    endpoints: urls.map(withAbsoluteSocket),
    region: settings.region,
    distribution: settings.distribution,
    dataDir: settings.dataDir,
    clusterId: typed['cluster-id'],
    tls: withoutBlanks(tls),
    auth: withoutBlanks(auth),
    protected: typed.protected ? 'true' : undefined,
  });
  return { fields, source, ownUrls };
}

/** The settings of a member name the cluster, so no variable counts. */
async function hostedIn(file: string, { endpoints }: Typed, env: NodeJS.ProcessEnv): Promise<Exported> {
  const { kind, urls, ownUrls, credentials, distribution, dataDir } = await readHosted(file, env);
  const place = endpoints === undefined ? { urls, ownUrls, source: file } : { urls: endpoints, source: '--endpoints' };
  return { kind, ...place, settings: { ...credentials, distribution, dataDir }, contents: [], leftOut: [] };
}

/** Variables count only if they name the cluster, or one of the typed endpoints. */
async function exportedFor(typed: Typed, env: NodeJS.ProcessEnv): Promise<Exported> {
  const { endpoints } = typed;
  const products = otherKinds.filter(({ name }) => (typed.kind ?? name) === name);
  const unused: string[] = [];
  for (const kind of endpoints === undefined ? [] : products) {
    const { names, shared } = kind.fromEnvironment(env);
    if (names.length === 0 && shared?.namedBy === undefined) continue;
    // Faulty variables must not stop a context for another cluster.
    const exported = await kind.exportedSettings(env).catch(() => undefined);
    const urls = exported && urlsInCluster(endpoints ?? [], exported.urls);
    if (exported && urls) return { ...exported, kind: kind.name, urls, source: '--endpoints' };
    if (typed.kind !== undefined) unused.push(...names);
  }
  const own = endpoints === undefined ? { ...env, [clusterVariables.context]: '' } : env;
  const chosen = await chooseCluster(typed, own, { own: [] });
  const product = endpoints === undefined && products.find(({ name }) => name === chosen.kind);
  if (product) return { ...(await product.exportedSettings(env)), kind: product.name };
  const isOther = products.some(({ name }) => name === typed.kind);
  const timeouts = ['RAFTCTL_TIMEOUT', 'RAFTCTL_DIAL_TIMEOUT'].filter((name) => env[name]);
  const leftOut = [...unused, ...chosen.unused.filter((name) => name.startsWith('RAFTCTL_')), ...timeouts];
  const { kind, urls, source, given, credentials } = chosen;
  return { kind, urls, source, settings: isOther ? given : credentials, contents: [], leftOut };
}

/** The typed endpoints with the scheme of the exported one among them. Undefined if there is none. */
function urlsInCluster(typed: readonly string[], exported: readonly string[]): string[] | undefined {
  const home = exported.find((url) => typed.map(normalizeAddress).includes(normalizeAddress(url)));
  if (home === undefined) return undefined;
  const isBare = (url: string) => url === normalizeAddress(url);
  if (!isSecureUrl(home))
    return typed.map((url) =>
      home.startsWith('http://') && isBare(url) && !socketPathOf(url) ? `http://${url}` : url,
    );
  // A secret that was exported for TLS must not go in plain text.
  return typed.every((url) => isBare(url) || isSecureUrl(url))
    ? typed.map(normalizeAddress).map(toSecureUrl)
    : undefined;
}

/** The user writes the file, so that no secret is copied without their knowledge. */
function refuseContents(contents: Exported['contents'], request: Request): void {
  const open = contents.filter(({ flag }) => request.typed[flag] === undefined);
  if (open.length === 0) return;
  const secrets = open.map(({ variable, flag, isAfterColon }) => {
    return { flag, print: `printenv ${variable}${isAfterColon ? ' | cut -d: -f2-' : ''}` };
  });
  const variables = open.map(({ variable }) => variable).join(' and ');
  throw new RaftctlError('E_USAGE', `a context stores only paths, and ${variables} must first be saved to a file`, {
    facts: open.map(({ variable, flag }) => `${variable} holds the ${nouns[flag]} itself; to leave it out, unset it`),
    hint: savingHint(secrets, request),
  });
}

/** Each login replaces `~/.vault-token`. With one file for two clusters, both would get the token of the last login. */
function refuseSharedToken(file: string | undefined, urls: readonly string[], request: Request): void {
  const { name, typed, known } = request;
  if (file === undefined || typed['token-file'] !== undefined) return;
  const isElsewhere = ({ endpoints }: Context) =>
    !addressesOf(endpoints).some((one) => addressesOf(urls).includes(one));
  const other = known.find((one) => one.name !== name && one.tokenFile === file && isElsewhere(one));
  if (other === undefined) return;
  throw new RaftctlError('E_USAGE', `${file} is the token file of context ${other.name}, which has other endpoints`, {
    facts: [`both clusters would get the same token; if a login has replaced it, give ${other.name} its own file too`],
    hint: savingHint([{ flag: 'token-file', print: `cat ${shellWord(file)}` }], request),
  });
}

/** A command that saves each secret to a private file, and adds the context with these files. */
function savingHint(secrets: readonly { flag: keyof typeof nouns; print: string }[], { name, argv }: Request): string {
  const fileOf = (flag: keyof typeof nouns) => `~/.raftctl-${name}.${nouns[flag]}`;
  const saves = secrets.map(({ flag, print }) => `${print} >${fileOf(flag)}`);
  const words = [...argv.map(shellWord), ...secrets.map(({ flag }) => `--${flag} ${fileOf(flag)}`)];
  return `(umask 077; ${saves.join('; ')}) && raftctl context add ${words.join(' ')}`;
}

/** Makes the paths absolute, and reads the files as a command would. Links stay, because a renewal may move them. */
async function withCheckedFiles(settings: ContextSettings, warn: Request['warn']): Promise<ContextSettings> {
  const paths: Record<string, string> = {};
  for (const name of fileSettings) {
    const path = settings[name];
    if (path === undefined) continue;
    refusePemAsPath(path);
    const isSecret = name === 'token-file' || name === 'password-file';
    // The secret may have been given instead of its file.
    const shown = isSecret ? `the ${name.replace('-', ' ')}` : path;
    const stats = await stat(path).catch((thrown: unknown) => {
      throw usageError(`cannot read ${shown}: ${reasonOf(thrown)}`);
    });
    if (name !== 'caFolder' && (!stats.isFile() || /^\/(?:dev\/(?:fd\/|stdin)|proc\/self\/)/.test(path)))
      throw usageError(`${path} is not a regular file, so a later command could not read it`);
    if (isSecret) await readSecret(path);
    paths[name] = resolve(path);
  }
  await readTls(settings, false, (file) => readOpenSecret(file, (message) => warn('W_OPEN_KEY', message)));
  return { ...settings, ...paths };
}

function refuseContradictions(typed: Typed, kind: Exported['kind'], urls: readonly string[], all: ContextSettings) {
  const kinds = kindsWith('user');
  if (all.user !== undefined && !kinds.includes(kind ?? '')) throw usageError(`--user needs --kind ${kinds.join('|')}`);
  if (all['password-file'] !== undefined && all.user === undefined) throw usageError('--password-file needs --user');
  const secure = urls.find(isSecureUrl) ?? (hasTlsSettings(typed) && `--${tlsFlags.find((name) => typed[name])}`);
  if (typed.insecure && secure) throw usageError(`--insecure says plain text, and ${secure} says TLS`);
}

function withAbsoluteSocket(url: string): string {
  const path = socketPathOf(normalizeAddress(url));
  return path === undefined ? url : `${isSecureUrl(url) ? 'unixs' : 'unix'}:${resolve(path)}`;
}

/** Drops the fields that are undefined or empty. */
function withoutBlanks<Fields extends object>(fields: Fields): Partial<Fields> {
  const isBlank = (value: unknown) =>
    typeof value === 'object' && value !== null ? Object.keys(value).length === 0 : !value;
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => !isBlank(value))) as Partial<Fields>;
}
