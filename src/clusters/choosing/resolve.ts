import { resolve } from 'node:path';
import { messageOf, RaftctlError, usageError } from '../../base/errors.js';
import { parseEndpointList } from '../../input/values.js';
import {
  addressesOf,
  type ChosenCluster,
  type ClusterName,
  type Context,
  type Credentials,
  credentialFlags,
  firstOf,
  hasTlsSettings,
  type Kind,
} from '../access/choice.js';
import { clusterVariables } from '../access/variables.js';
import { type ConfigFiles, configFiles, findContext } from './contexts.js';
import { otherKinds, ownKind } from './kinds.js';

/**
 * Flags override variables, and variables override the configuration file.
 * @param findUnnamed is asked only if none of them names a cluster
 * @throws RaftctlError E_USAGE if no cluster or several are named, or the endpoints are not the context's; E_DNS
 */
export async function chooseCluster(
  typed: ClusterName & Credentials,
  env: NodeJS.ProcessEnv = process.env,
  files: ConfigFiles = configFiles(env, currentFolder()),
  findUnnamed?: () => Promise<ChosenCluster | undefined>,
): Promise<ChosenCluster> {
  const products = otherKinds
    .filter(({ name }) => (typed.kind ?? name) === name)
    .map((kind) => ({ kind: kind.name, ...kind.fromEnvironment(env) }));
  const ofProduct = (cluster: ChosenCluster) => ({ ...cluster, unused: exportedNames(env) });
  const isTyped = typed.context !== undefined || typed.endpoints !== undefined;
  const [only] = typed.kind !== undefined && !isTyped ? products : [];
  if (only !== undefined) {
    const found = only.names.length === 0 && !only.shared?.namedBy ? await findUnnamed?.() : undefined;
    return ofProduct(found ?? (await only.cluster(typed)));
  }

  const shared = products.filter((product) => product.shared);
  const mayClaim = typed.context === undefined && (isTyped || !isClusterNamed(typed, env));
  for (const product of mayClaim ? shared : []) {
    const claimed = await product.shared?.claim(typed, typed.endpoints);
    if (claimed !== undefined) return ofProduct(claimed);
  }
  const named = await namedCluster(typed, env, files);
  if (named.urls.length > 0) return { ...named, unused: [...named.unused, ...shared.flatMap(({ names }) => names)] };

  const set = named.context === undefined ? products.filter(({ names }) => names.length > 0) : [];
  const meant = set.find((product) => product.shared) ?? (set.length === 1 ? set[0] : undefined);
  if (meant !== undefined) return ofProduct(await meant.cluster(typed));
  if (set.length === 0) {
    const found = named.context === undefined ? await findUnnamed?.() : undefined;
    if (found !== undefined) return ofProduct(found);
    const hint = 'give -e HOST:PORT,…, set RAFTCTL_ENDPOINTS, or see raftctl help contexts';
    throw usageError('no endpoints are given', hint);
  }
  throw new RaftctlError('E_USAGE', 'the variables of several products are set', {
    facts: set.map(({ kind, names }) => `${kind}: ${names.join(', ')}`),
    hint: `choose one: add ${set.map(({ kind }) => `--kind ${kind}`).join(' or ')}`,
  });
}

/** The cluster of the flags, of `RAFTCTL_*` or of the configuration file. It has no endpoints if they name none. */
async function namedCluster(
  typed: ClusterName & Credentials,
  env: NodeJS.ProcessEnv,
  files: ConfigFiles,
): Promise<ChosenCluster> {
  const isTyped = typed.context !== undefined || typed.endpoints !== undefined;
  const named = isTyped ? typed : exportedCluster(env);
  const isContextMeant = named.endpoints === undefined || named.context !== undefined;
  const source = isTyped ? undefined : clusterVariables.context;
  const context = isContextMeant ? await findContext(named.context, files, source) : undefined;
  const urls = named.endpoints ?? context?.endpoints ?? [];
  const endpoints = addressesOf(urls);
  if (context !== undefined) refuseOtherEndpoints(context, endpoints, isTyped);
  const kind = typed.kind ?? context?.kind;
  if (context?.kind !== undefined && context.kind !== kind)
    throw usageError(`context ${context.name} says kind: ${context.kind}, and --kind says ${kind}`, 'leave out --kind');
  const variables = exportedNames(env);
  const isForAnother =
    context?.isChosenByFolder ||
    (isTyped && variables.length > 0 && !isExportedFor({ ...typed, endpoints }, context, env));
  const usable = isForAnother ? {} : exportedCredentials(env);
  // `--context` overrides variables, like every flag.
  const before = typed.context === undefined ? [typed, usable] : [typed];
  return {
    endpoints,
    source: context ? `context ${context.name}` : isTyped ? '--endpoints' : clusterVariables.endpoints,
    urls,
    kind,
    context,
    credentials: firstOf([...before, credentialsOf(context), usable]),
    given: firstOf([typed, credentialsOf(context)]),
    asksForTls: before.some(hasTlsSettings),
    unused: isForAnother ? variables : [],
  };
}

/** The cluster of a context, with no credentials but its own. @throws RaftctlError E_USAGE without endpoints */
export function isolatedCluster(context: Context): ChosenCluster {
  const { name, kind, endpoints: urls } = context;
  if (urls.length === 0) throw usageError(`context ${name} has no endpoints`);
  const given = credentialsOf(context);
  const place = { endpoints: addressesOf(urls), urls, source: `context ${name}`, kind, context };
  return { ...place, credentials: given, given, asksForTls: false, unused: [], isIsolated: true };
}

/** The variable that would choose the cluster, even if this context were the current one. */
export function overridingVariable(name: string, env: NodeJS.ProcessEnv): string | undefined {
  const { context, endpoints } = clusterVariables;
  if (env[context]) return env[context] === name ? undefined : context;
  if (env[endpoints]) return endpoints;
  return otherKinds.map((kind) => kind.fromEnvironment(env).shared?.namedBy).find(Boolean);
}

/** Replaces the advice to set a product's variable, if that would not apply to the chosen context. */
export function contextLoginHint({ context, given }: ChosenCluster, kind: Kind): string | undefined {
  const product = otherKinds.find((one) => one === kind);
  if (context === undefined || product === undefined) return undefined;
  const { shared } = product.fromEnvironment({});
  const file = shared ? context.kind && (context.tokenFile ?? context.passwordFile) : given['token-file'];
  if (file !== undefined) return `the secret in ${file} must be valid, and have the rights for this command`;
  return shared && `give context ${context.name} a kind, a user and a passwordFile: raftctl help config-file`;
}

/** Whether the cluster is known, or assumed, to be another product's. */
export function isOtherKind({ kind }: ChosenCluster): boolean {
  return kind !== undefined && kind !== ownKind.name;
}

/** Whether raftctl's own nodes may run at its endpoints, because they serve the tool of its product too. */
export function mayBeOwnNodes({ kind }: ChosenCluster): boolean {
  return otherKinds.every((other) => other.name !== kind || other.fromEnvironment({}).shared);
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

/** The names of the credentials that are set in `RAFTCTL_*`. */
export function exportedNames(env: NodeJS.ProcessEnv): string[] {
  return credentialFlags.map((name) => clusterVariables[name]).filter((name) => env[name]);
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
export function currentFolder(): string | undefined {
  try {
    return process.cwd();
  } catch {
    return undefined;
  }
}
