import { constants, existsSync, type Stats } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { normalizeAddress } from '../../client/address.js';
import { fieldsOf, type Place, type Refuse, readYaml, textOf } from '../files/yaml-file.js';

/** A named cluster of the configuration file. */
export interface Context {
  readonly name: string;
  readonly endpoints: readonly string[];
  /** The only cluster that this context may talk to. */
  readonly clusterId: string | undefined;
  readonly tls: ContextTls;
  /** File of the token that says who the user is; undefined where there is none. */
  readonly tokenFile: string | undefined;
  /** Changes need a reason, and more of them a confirmation. */
  readonly protected: boolean;
}

/** Files and rules of a context's connections. */
export interface ContextTls {
  readonly mode: 'auto' | 'required' | 'off';
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly serverName?: string;
}

/** Where contexts are looked for. */
export interface ConfigFiles {
  /** The user's own and the system's, the user's first. */
  readonly own: readonly string[];
  /** That of the current folder. It may only choose one of the user's contexts: the folder may be somebody else's work, as a cloned repository is. */
  readonly folder?: string;
}

/** The configuration files; RAFTCTL_CONFIG names the only one. @param cwd undefined if the folder was removed */
export function configFiles(env: NodeJS.ProcessEnv, cwd: string | undefined): ConfigFiles {
  if (env['RAFTCTL_CONFIG']) return { own: [env['RAFTCTL_CONFIG']] };
  const home = env['XDG_CONFIG_HOME'] || join(homedir(), '.config');
  const own = [join(home, 'raftctl', 'config.yaml'), '/etc/raftctl/config.yaml'];
  return cwd === undefined ? { own } : { own, folder: join(cwd, '.raftctl.yaml') };
}

/**
 * The context that is asked for by name, or else the one that the closest file with a `currentContext` names; undefined if no file has one.
 * The context itself may be in another file.
 * @param source variable that gave the name, for the error
 * @throws RaftctlError E_USAGE for a name that no file knows, or a file that cannot be understood or is not to be believed
 */
export async function findContext(
  name: string | undefined,
  { own, folder }: ConfigFiles,
  source?: string,
): Promise<Context | undefined> {
  const read: ConfigFile[] = [];
  let wanted = name;
  let namedBy = source;
  if (wanted === undefined && folder !== undefined && existsSync(folder)) {
    [wanted, namedBy] = [await readChoice(folder), folder];
  }
  for (const file of own) {
    if (!existsSync(file)) continue;
    const config = await readConfig(file);
    read.push(config);
    if (wanted === undefined && config.currentContext) [wanted, namedBy] = [config.currentContext, file];
    if (wanted === undefined) continue;
    for (const { contexts } of read) {
      const context = contexts.get(wanted);
      if (context !== undefined) return context;
    }
  }
  if (wanted === undefined) return undefined;
  const known = read.flatMap(({ contexts }) => [...contexts.keys()]);
  throw new RaftctlError('E_USAGE', `${namedBy === undefined ? '' : `${namedBy}: `}there is no context "${wanted}"`, {
    facts: known.length === 0 ? own.map((file) => `looked in ${file}`) : [`known: ${known.join(', ')}`],
  });
}

/** Name of the context that the file of a folder chooses. */
async function readChoice(path: string): Promise<string | undefined> {
  const hint = 'contexts belong into ~/.config/raftctl/config.yaml; RAFTCTL_CONFIG=FILE takes all of a file';
  const { value, refuse } = await readYaml(path, hint, (stats) => refuseOthersFile(path, stats));
  const top = fieldsOf(value ?? {}, ['apiVersion', 'kind', 'currentContext', 'contexts'], [], refuse);
  if (top['contexts'] !== undefined) refuse(['contexts'], 'the file of a folder may only choose one of your contexts');
  return textOf(top['currentContext'], ['currentContext'], refuse);
}

/**
 * Whoever can write the file decides which cluster a command goes to, and whether it is secured; and the closest file is that of whatever
 * folder one happens to be in.
 * @param uid of who runs the command; undefined where the system knows no such thing
 * @throws RaftctlError E_USAGE
 */
export function refuseOthersFile(
  path: string,
  stats: Pick<Stats, 'uid' | 'mode'>,
  uid: number | undefined = process.getuid?.(),
): void {
  if (uid !== undefined && stats.uid !== uid && stats.uid !== 0) {
    throw new RaftctlError('E_USAGE', `${path} belongs to another user, and is not believed`, {
      hint: 'where it is right, take it over: chown; where it is not, name the cluster with --endpoints',
    });
  }
  // Everybody can write to /dev/null, and it stays empty.
  if ((stats.mode & constants.S_IFMT) === constants.S_IFCHR) return;
  if ((stats.mode & 0o002) !== 0) {
    throw new RaftctlError('E_USAGE', `${path} can be written by everybody`, { hint: `chmod o-w ${path}` });
  }
}

interface ConfigFile {
  readonly currentContext: string | undefined;
  readonly contexts: ReadonlyMap<string, Context>;
}

async function readConfig(path: string): Promise<ConfigFile> {
  const { value, refuse } = await readYaml(path, undefined, (stats) => refuseOthersFile(path, stats));
  const top = fieldsOf(value ?? {}, ['apiVersion', 'kind', 'currentContext', 'contexts'], [], refuse);
  const version = textOf(top['apiVersion'], ['apiVersion'], refuse);
  if (version !== undefined && version !== 'raftctl/v1') {
    refuse(['apiVersion'], `there is no version ${version} of this file; there is raftctl/v1`);
  }
  const named = top['contexts'] ?? {};
  if (!isMapping(named)) return refuse(['contexts'], 'contexts must be a mapping of names');
  const contexts = Object.entries(named).map(
    ([name, context]) => [name, toContext(name, context, path, refuse)] as const,
  );
  return { currentContext: textOf(top['currentContext'], ['currentContext'], refuse), contexts: new Map(contexts) };
}

function toContext(name: string, value: unknown, file: string, refuse: Refuse): Context {
  const place = ['contexts', name];
  const context = fieldsOf(value, ['endpoints', 'clusterId', 'tls', 'auth', 'protected'], place, refuse);
  const auth = fieldsOf(context['auth'] ?? {}, ['tokenFile'], [...place, 'auth'], refuse);
  const tokenFile = textOf(auth['tokenFile'], [...place, 'auth', 'tokenFile'], refuse);
  const isProtected = context['protected'] ?? false;
  if (typeof isProtected !== 'boolean') return refuse([...place, 'protected'], 'protected must be true or false');
  return {
    name,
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
    if (typeof endpoint !== 'string') return refuse([...place, at], 'an endpoint must be a text: HOST:PORT');
    try {
      return normalizeAddress(endpoint);
    } catch (thrown) {
      return refuse([...place, at], messageOf(thrown));
    }
  });
}

function toTls(value: unknown, file: string, place: Place, refuse: Refuse): ContextTls {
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

/** `~/` is the home directory; other relative paths are from the file that names them. */
function expandHome(path: string, file: string): string {
  if (path.startsWith('~/')) return join(homedir(), path.slice(2));
  return isAbsolute(path) ? path : join(file, '..', path);
}

function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
