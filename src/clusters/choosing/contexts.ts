import { constants, existsSync, type Stats } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { RaftctlError, usageError } from '../../base/errors.js';
import {
  booleanOf,
  endpointAt,
  fieldsOf,
  isMapping,
  type Place,
  type Refuse,
  readYaml,
  textOf,
} from '../../input/yaml-file.js';
import type { Context, ProductField } from '../access/choice.js';
import { kinds, otherKinds } from './kinds.js';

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

/** A context, and the file that defines it. */
export type FiledContext = Context & { readonly file: string };

/** All that the configuration files say. */
export interface KnownContexts {
  /** In the order of the files. A context hides one of the same name in a later file. */
  readonly contexts: readonly FiledContext[];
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
  throw unknownContext(wanted, known, { own }, namedBy);
}

/** @param source the variable or the file that gave the name */
export function unknownContext(name: string, known: readonly Context[], { own }: ConfigFiles, source?: string) {
  const names = known.map((context) => context.name).join(', ');
  return new RaftctlError('E_USAGE', `${source === undefined ? '' : `${source}: `}there is no context "${name}"`, {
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

/** The names of the kinds whose contexts may have this field. */
export function kindsWith(field: ProductField): string[] {
  return otherKinds.filter(({ contextFields }) => contextFields.includes(field)).map(({ name }) => name);
}

/** Checks the fields of one context in a file. */
export function toContext(name: string, value: unknown, file: string, refuse: Refuse): FiledContext {
  const place = ['contexts', name];
  const known = ['endpoints', 'kind', 'region', 'distribution', 'dataDir', 'clusterId', 'tls', 'auth', 'protected'];
  const fields = fieldsOf(value, known, place, refuse);
  const kind = textOf(fields['kind'], [...place, 'kind'], refuse)?.toLowerCase();
  if (kind !== undefined && !kinds.some(({ name }) => name === kind))
    return refuse(
      [...place, 'kind'],
      `kind must be one of ${kinds.map(({ name }) => name).join(', ')}, and not "${kind}"`,
    );
  const context = {
    name,
    file,
    kind,
    endpoints: endpointsOf(fields['endpoints'] ?? [], [...place, 'endpoints'], refuse),
    region: textOf(fields['region'], [...place, 'region'], refuse),
    distribution: distributionOf(fields['distribution'], [...place, 'distribution'], refuse),
    dataDir: textOf(fields['dataDir'], [...place, 'dataDir'], refuse),
    // Every product writes its hexadecimal ids in lower case.
    clusterId: textOf(fields['clusterId'], [...place, 'clusterId'], refuse)?.replace(/^[\dA-F-]+$/i, (id) =>
      id.toLowerCase(),
    ),
    tls: toTls(fields['tls'] ?? {}, file, [...place, 'tls'], refuse),
    ...toAuth(fields['auth'] ?? {}, file, [...place, 'auth'], refuse),
    protected: isTrue(fields['protected'], [...place, 'protected'], refuse),
  };
  refuseForeignFields(context, place, refuse);
  return context;
}

/** Another kind would ignore these fields. */
function refuseForeignFields(
  { kind = '', region, user, tls, distribution, dataDir }: Context,
  place: Place,
  refuse: Refuse,
): void {
  const uses = [
    [region, 'region'],
    [distribution, 'distribution'],
    [dataDir, 'dataDir'],
    [user, 'user', 'auth'],
    [tls.caFolder, 'caFolder', 'tls'],
    [tls.skipVerify, 'skipVerify', 'tls'],
  ] as const;
  for (const [value, field, ...parent] of uses) {
    if (value && !kindsWith(field).includes(kind))
      refuse(
        [...place, ...parent, field],
        `${field} needs the field kind, with one of: ${kindsWith(field).join(', ')}`,
      );
  }
}

function distributionOf(value: unknown, place: Place, refuse: Refuse): string | undefined {
  const name = textOf(value, place, refuse)?.toLowerCase();
  const known = otherKinds.flatMap(({ hosted }) => hosted?.distributions ?? []);
  return name === undefined || known.includes(name)
    ? name
    : refuse(place, `distribution must be one of ${known.join(', ')}`);
}

function isTrue(value: unknown, place: Place, refuse: Refuse): boolean {
  return booleanOf(value ?? 'false') ?? refuse(place, `${place.at(-1)} must be true or false`);
}

function toAuth(value: unknown, file: string, place: Place, refuse: Refuse) {
  const auth = fieldsOf(value, ['tokenFile', 'user', 'passwordFile'], place, refuse);
  const text = (key: string) => textOf(auth[key], [...place, key], refuse);
  const [tokenFile, passwordFile] = [text('tokenFile'), text('passwordFile')].map((path) =>
    path === undefined ? undefined : expandHome(path, file),
  );
  const user = text('user');
  if (user?.includes(':')) refuse([...place, 'user'], 'user must be only a name; its password goes in a passwordFile');
  if (passwordFile !== undefined && user === undefined) refuse([...place, 'passwordFile'], 'passwordFile needs a user');
  return { tokenFile, user, passwordFile };
}

function endpointsOf(value: unknown, place: Place, refuse: Refuse): readonly string[] {
  if (!Array.isArray(value)) return refuse(place, 'endpoints must be a list of addresses');
  return value.map((endpoint, at) => {
    if (typeof endpoint !== 'string') return refuse([...place, at], 'an endpoint must be a string: HOST:PORT');
    return endpointAt(endpoint, [...place, at], refuse);
  });
}

function toTls(value: unknown, file: string, place: Place, refuse: Refuse): Context['tls'] {
  const tls = fieldsOf(value, ['mode', 'ca', 'caFolder', 'cert', 'key', 'serverName', 'skipVerify'], place, refuse);
  const mode = textOf(tls['mode'], [...place, 'mode'], refuse)?.toLowerCase() ?? 'auto';
  if (mode !== 'auto' && mode !== 'required' && mode !== 'off') {
    return refuse([...place, 'mode'], 'mode must be auto, required or off');
  }
  const path = (key: string) => {
    const text = textOf(tls[key], [...place, key], refuse);
    return text === undefined ? {} : { [key]: expandHome(text, file) };
  };
  const serverName = textOf(tls['serverName'], [...place, 'serverName'], refuse);
  return {
    mode,
    ...path('ca'),
    ...path('caFolder'),
    ...path('cert'),
    ...path('key'),
    ...(serverName !== undefined && { serverName }),
    ...(isTrue(tls['skipVerify'], [...place, 'skipVerify'], refuse) && { skipVerify: true }),
  };
}

/** Expands `~/`. Other relative paths start at the folder of the configuration file. */
function expandHome(path: string, file: string): string {
  if (path.startsWith('~/')) return join(homedir(), path.slice(2));
  return isAbsolute(path) ? path : join(file, '..', path);
}
