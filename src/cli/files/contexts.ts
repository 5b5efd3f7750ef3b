import { constants, existsSync, type Stats } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { RaftctlError, usageError } from '../../base/errors.js';
import type { Context } from '../../clusters/choice.js';
import { kinds } from '../../clusters/kinds.js';
import { booleanOf, endpointAt, fieldsOf, isMapping, type Place, type Refuse, readYaml, textOf } from './yaml-file.js';

/** The files that are searched for contexts. */
export interface ConfigFiles {
  /** The user's file, then the system's. */
  readonly own: readonly string[];
  /** The file in the working directory. It may only choose a context, because a cloned repository can contain it. */
  readonly folder?: string;
}

const configFormat = { name: 'a file of contexts' };

/** The configuration files. RAFTCTL_CONFIG replaces all of them. @throws RaftctlError E_USAGE */
export function configFiles(env: NodeJS.ProcessEnv, cwd: string | undefined): ConfigFiles {
  if (env['RAFTCTL_CONFIG'] === '-') throw usageError('RAFTCTL_CONFIG must name a file, and not standard input');
  if (env['RAFTCTL_CONFIG']) return { own: [env['RAFTCTL_CONFIG']] };
  const home = env['XDG_CONFIG_HOME'] || join(homedir(), '.config');
  const own = [join(home, 'raftctl', 'config.yaml'), '/etc/raftctl/config.yaml'];
  return cwd === undefined ? { own } : { own, folder: join(cwd, '.raftctl.yaml') };
}

/** All that the configuration files say. */
export interface KnownContexts {
  /** In the order of the files. A context hides one of the same name in a later file. */
  readonly contexts: readonly Context[];
  /** The name in the first `currentContext`. No context need have it, and variables and flags override it. */
  readonly current: string | undefined;
}

/** Reads all configuration files. @throws RaftctlError E_USAGE for an invalid or untrusted file */
export async function listContexts({ own, folder }: ConfigFiles): Promise<KnownContexts> {
  const chosenByFolder = folder && existsSync(folder) ? await readChoice(folder) : undefined;
  const configs = await Promise.all(own.filter((file) => existsSync(file)).map(readConfig));
  const all = configs.flatMap(({ contexts }) => contexts);
  return {
    contexts: all.filter((context) => all.find(({ name }) => name === context.name) === context),
    current: chosenByFolder ?? configs.find(({ currentContext }) => currentContext)?.currentContext,
  };
}

/**
 * Finds a context by name. The default name is the first `currentContext` in the files, if there is one.
 * @param source the variable that gave the name, for the error
 * @throws RaftctlError E_USAGE for an unknown name, or an invalid or untrusted file
 */
export async function findContext(
  name: string | undefined,
  { own, folder }: ConfigFiles,
  source?: string,
): Promise<Context | undefined> {
  const known: Context[] = [];
  const chosenByFolder = name === undefined && folder && existsSync(folder) ? await readChoice(folder) : undefined;
  let [wanted, namedBy] = chosenByFolder === undefined ? [name, source] : [chosenByFolder, folder];
  for (const file of own) {
    if (!existsSync(file)) continue;
    const config = await readConfig(file);
    known.push(...config.contexts);
    if (wanted === undefined && config.currentContext) [wanted, namedBy] = [config.currentContext, file];
    const context = known.find((one) => one.name === wanted);
    if (context !== undefined) return chosenByFolder === undefined ? context : { ...context, isChosenByFolder: true };
  }
  if (wanted === undefined) return undefined;
  const names = known.map((context) => context.name).join(', ');
  throw new RaftctlError('E_USAGE', `${namedBy === undefined ? '' : `${namedBy}: `}there is no context "${wanted}"`, {
    facts: known.length === 0 ? own.map((file) => `looked in ${file}`) : [`known: ${names}`],
    hint: 'raftctl help contexts',
  });
}

/** Reads `currentContext` from the file in the working directory. */
async function readChoice(path: string): Promise<string | undefined> {
  const hint = 'define contexts in ~/.config/raftctl/config.yaml; RAFTCTL_CONFIG=FILE trusts a whole file';
  const { value, refuse } = await readYaml(path, {
    wanted: configFormat,
    hint,
    check: (stats) => refuseOthersFile(path, stats),
  });
  const top = fieldsOf(value ?? {}, ['apiVersion', 'kind', 'currentContext', 'contexts'], [], refuse);
  if (top['contexts'] !== undefined) refuse(['contexts'], 'the file of a folder may only choose one of your contexts');
  return textOf(top['currentContext'], ['currentContext'], refuse);
}

/**
 * Refuses a file that another user can write. That user could redirect commands or turn TLS off.
 * @param uid the current user; undefined on Windows
 * @throws RaftctlError E_USAGE
 */
export function refuseOthersFile(
  path: string,
  stats: Pick<Stats, 'uid' | 'mode'>,
  uid: number | undefined = process.getuid?.(),
): void {
  if (uid !== undefined && stats.uid !== uid && stats.uid !== 0) {
    const hint = 'if you trust it, chown it; otherwise name the cluster with --endpoints';
    throw usageError(`${path} belongs to another user, and is not trusted`, hint);
  }
  // /dev/null is world-writable, but always empty.
  if ((stats.mode & constants.S_IFMT) === constants.S_IFCHR) return;
  if ((stats.mode & 0o002) !== 0) throw usageError(`${path} is writable by every user`, `chmod o-w ${path}`);
}

async function readConfig(path: string) {
  const { value, refuse } = await readYaml(path, {
    wanted: configFormat,
    check: (stats) => refuseOthersFile(path, stats),
  });
  const top = fieldsOf(value ?? {}, ['apiVersion', 'kind', 'currentContext', 'contexts'], [], refuse);
  const version = textOf(top['apiVersion'], ['apiVersion'], refuse);
  if (version !== undefined && version !== 'raftctl/v1') {
    refuse(['apiVersion'], `there is no version ${version} of this file; there is raftctl/v1`);
  }
  const named = top['contexts'] ?? {};
  if (!isMapping(named)) return refuse(['contexts'], 'contexts must be a mapping of names');
  const contexts = Object.entries(named).map(([name, context]) => toContext(name, context, path, refuse));
  return { currentContext: textOf(top['currentContext'], ['currentContext'], refuse), contexts };
}

function toContext(name: string, value: unknown, file: string, refuse: Refuse): Context {
  const place = ['contexts', name];
  const context = fieldsOf(value, ['endpoints', 'kind', 'clusterId', 'tls', 'auth', 'protected'], place, refuse);
  const auth = fieldsOf(context['auth'] ?? {}, ['tokenFile'], [...place, 'auth'], refuse);
  const tokenFile = textOf(auth['tokenFile'], [...place, 'auth', 'tokenFile'], refuse);
  const isProtected = booleanOf(context['protected'] ?? 'false');
  if (isProtected === undefined) return refuse([...place, 'protected'], 'protected must be true or false');
  const kind = textOf(context['kind'], [...place, 'kind'], refuse);
  if (kind !== undefined && !kinds.some(({ name }) => name === kind))
    return refuse([...place, 'kind'], `kind must be one of ${kinds.map(({ name }) => name).join(', ')}`);
  return {
    name,
    kind,
    endpoints: endpointsOf(context['endpoints'] ?? [], [...place, 'endpoints'], refuse),
    clusterId: textOf(context['clusterId'], [...place, 'clusterId'], refuse),
    tls: toTls(context['tls'] ?? {}, file, [...place, 'tls'], refuse),
    tokenFile: tokenFile === undefined ? undefined : expandHome(tokenFile, file),
    protected: isProtected,
  };
}

function endpointsOf(value: unknown, place: Place, refuse: Refuse): readonly string[] {
  if (!Array.isArray(value)) return refuse(place, 'endpoints must be a list of addresses');
  return value.map((endpoint, at) => {
    if (typeof endpoint !== 'string') return refuse([...place, at], 'an endpoint must be a string: HOST:PORT');
    return endpointAt(endpoint, [...place, at], refuse);
  });
}

function toTls(value: unknown, file: string, place: Place, refuse: Refuse): Context['tls'] {
  const tls = fieldsOf(value, ['mode', 'ca', 'cert', 'key', 'serverName'], place, refuse);
  const mode = textOf(tls['mode'], [...place, 'mode'], refuse) ?? 'auto';
  if (mode !== 'auto' && mode !== 'required' && mode !== 'off') {
    return refuse([...place, 'mode'], 'mode must be auto, required or off');
  }
  const path = (key: string) => {
    const text = textOf(tls[key], [...place, key], refuse);
    return text === undefined ? {} : { [key]: expandHome(text, file) };
  };
  const serverName = textOf(tls['serverName'], [...place, 'serverName'], refuse);
  return { mode, ...path('ca'), ...path('cert'), ...path('key'), ...(serverName === undefined ? {} : { serverName }) };
}

/** Expands `~/`. Other relative paths start at the folder of the configuration file. */
function expandHome(path: string, file: string): string {
  if (path.startsWith('~/')) return join(homedir(), path.slice(2));
  return isAbsolute(path) ? path : join(file, '..', path);
}
