import { Flags, type Interfaces } from '@oclif/core';
import { type RaftctlError, usageError } from '../../base/errors.js';
import { etcdRoles } from '../../base/permissions.js';
import { inputName } from '../../input/read-input.js';
import { booleanOf, isMapping, readYaml } from '../../input/yaml-file.js';
import { closest } from '../command/errors.js';
import {
  addressFlag,
  addressListFlag,
  dirFlag,
  durationFlag,
  fileFlag,
  idFlag,
  inGroup,
  inputFlag,
  nameFlag,
  numberFlag,
  sizeFlag,
} from '../command/flags.js';

const identity = {
  id: idFlag({ description: 'permanent id of the node', required: true }),
  join: addressListFlag({ description: 'announce this node to an existing cluster' }),
  config: inputFlag({ description: 'YAML file with these flags; flags and variables override it' }),
  name: nameFlag({ description: 'name of the node', defaultHelp: async () => 'n and the id' }),
  'data-dir': dirFlag({ description: 'data directory; created if it is missing', required: true }),
  'state-machine': Flags.string({
    description: 'kv, register, or a JavaScript module whose default export is a state machine',
    helpValue: 'kv|register|MODULE',
    completes: 'files',
    default: 'kv',
  }),
};

const network = inGroup('NETWORK', {
  // The daemon parses this address itself, because only here port 0 is valid.
  listen: Flags.string({
    description: 'address for peers and clients; port 0 picks a free one; a name means only its first IP address',
    helpValue: 'HOST:PORT',
    required: true,
  }),
  advertise: addressFlag({ description: 'address that others connect to [default: --listen]' }),
  metrics: Flags.string({ description: 'serve /metrics, /livez and /readyz here, over HTTP', helpValue: 'HOST:PORT' }),
  reflection: Flags.boolean({ description: 'enable gRPC reflection' }),
  'tls-cert': fileFlag({ description: 'certificate of this node', dependsOn: ['tls-key', 'tls-ca'] }),
  'tls-key': fileFlag({ description: 'private key of --tls-cert', dependsOn: ['tls-cert', 'tls-ca'] }),
  'tls-ca': fileFlag({ description: 'CA that signs peer and client certificates', dependsOn: ['tls-cert', 'tls-key'] }),
  'client-tokens': fileFlag({
    description: 'accepted tokens, one role, name and hash per line; needs TLS outside this machine',
  }),
  'etcd-role': Flags.option({ options: etcdRoles, description: 'role of client certificates that name none' })(),
  'allow-tls12': Flags.boolean({ description: 'accept clients that lack TLS 1.3' }),
  insecure: Flags.boolean({ description: 'allow plain text outside this machine, for a lab' }),
});

const count = (description: string) => numberFlag({ description, min: 1 });

const tuning = inGroup('TUNING', {
  tick: durationFlag({ description: 'length of a tick', default: 100 }),
  'election-ticks': count('election timeout in ticks; randomized up to twice this [default: 10]'),
  'heartbeat-ticks': count('ticks between two heartbeats [default: 2]'),
  'snapshot-entries': count('compact the log after N applied entries [default: 100000]'),
  'snapshot-log-size': sizeFlag({ description: 'compact the log when it has this size [default: 64MiB]' }),
  'snapshot-rate-max': sizeFlag({
    description: 'bytes per second for all outgoing snapshots together [default: 64MiB]',
    range: { least: '1MiB', most: '1TiB' },
  }),
  'keep-entries': numberFlag({ description: 'entries kept after a compaction for lagging nodes [default: 10000]' }),
  history: durationFlag({
    description: 'how long to keep old revisions of keys; 0 keeps all [default: 1h, less on a short disk]',
  }),
  'watch-progress-interval': durationFlag({
    description: 'time between progress notices to idle watches; keep it well below --history [default: 5s]',
  }),
  'proposal-size-max': sizeFlag({
    description: 'largest proposal, at most 3968KiB [default: 1.5MiB]',
    range: { least: '1KiB', most: '3968KiB' },
  }),
  'inbox-max': count('most queued proposals and peer messages [default: 16384]'),
  'inbox-size-max': sizeFlag({ description: 'most bytes of queued proposals and peer messages [default: 64MiB]' }),
  'calls-max': count('most proposals and reads in flight [default: 65536]'),
  'uncommitted-size-max': sizeFlag({ description: 'most bytes of uncommitted proposals [default: 64MiB]' }),
  'space-reserve': sizeFlag({
    description: 'with less free disk space, reject writes and give up leadership [default: 256MiB]',
  }),
  'append-reserve': sizeFlag({
    description: 'with less free disk space, stop acknowledging entries; at most --space-reserve [default: 64MiB]',
  }),
});

const log = inGroup('LOG', {
  'log-level': Flags.option({ options: ['debug', 'info', 'warn', 'error'] as const })({
    description: 'lowest level to log',
    default: 'info',
  }),
  'log-format': Flags.option({ options: ['human', 'json'] as const })({
    description: 'format of the log on stderr',
    default: 'human',
  }),
  trace: fileFlag({ description: 'append events of the Raft core to this file, in etcd/raft’s trace format' }),
});

/** A node has its own prefix, because RAFTCTL_CONFIG and others belong to the client in the same shell or container. */
const prefix = 'RAFTCTL_NODE_';
/** Kubernetes sets such variables for each service, such as `raftctl-node` or `raftctl-node-metrics`. */
const serviceLink = /_(?:SERVICE_HOST|SERVICE_PORT_\w+|PORT|PORT_\d+_\w+)$/;

const variableOf = (flag: string) => prefix + flag.toUpperCase().replaceAll('-', '_');

function withVariables<All extends Interfaces.FlagInput>(flags: All): All {
  const entries = Object.entries(flags).map(([name, flag]) => [name, { ...flag, env: variableOf(name) }]);
  return Object.fromEntries(entries) as All;
}

/** Flags of `node start`. */
export const nodeFlags = withVariables({ ...identity, ...network, ...tuning, ...log });

/** The environment for a node that must not inherit the settings of another. */
export function withoutNodeVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith(prefix)));
}

/**
 * Finds the mistakes that the parser would ignore: a misspelt variable, and a switch that is neither on nor off.
 * @throws RaftctlError E_USAGE
 */
export function checkNodeVariables(env: NodeJS.ProcessEnv): void {
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith(prefix) || serviceLink.test(variable) || !value) continue;
    const flag = Object.values(nodeFlags).find((known) => known.env === variable);
    if (flag === undefined) {
      const near = closest(variable.slice(prefix.length).toLowerCase().replaceAll('_', '-'), Object.keys(nodeFlags));
      const hint = near ? `did you mean ${variableOf(near)}?` : 'unset it, or see raftctl node start --help';
      throw usageError(`${variable} is not a setting of a node`, hint);
    }
    if (flag.type === 'boolean' && !/^(?:true|false|1|0|yes|no)$/i.test(value)) {
      throw usageError(`${variable}=${value}: must be true or false`);
    }
  }
}

/** The value of a flag or its variable, for use before the parser has run, or after it has failed. */
export function unparsedSetting(name: keyof typeof nodeFlags, argv: readonly string[]): string | undefined {
  const at = argv.findIndex((argument) => argument.split('=')[0] === `--${name}`);
  if (at === -1) return process.env[variableOf(name)] || undefined;
  return argv[at] === `--${name}` ? argv[at + 1] : argv[at]?.slice(`--${name}=`.length);
}

/**
 * Converts a settings file into arguments, so that the normal parser validates it. `election-ticks: 10` becomes
 * `--election-ticks=10`. Flags that are already in `argv` or in the environment are skipped.
 * @throws RaftctlError E_USAGE
 */
export async function settingsArguments(file: string, argv: readonly string[]): Promise<string[]> {
  const named = new Set(argv.flatMap((argument) => /^--(?:no-)?([a-z-]+)/.exec(argument)?.[1] ?? []));
  const settings = (await readYaml(file, { wanted: { name: 'a file of settings' } })).value ?? {};
  if (!isMapping(settings)) throw refusal(file, 'it must be "name: value" lines');
  return Object.entries(settings).flatMap(([name, value]) => {
    if (!Object.hasOwn(nodeFlags, name) || name === 'config') throw refusal(file, `there is no setting "${name}"`);
    return named.has(name) || process.env[variableOf(name)] ? [] : toArguments(file, name, value);
  });
}

function toArguments(file: string, name: string, value: unknown): string[] {
  if (nodeFlags[name as keyof typeof nodeFlags].type === 'boolean') {
    const isOn = booleanOf(value);
    if (isOn === undefined) throw refusal(file, `"${name}" must be true or false`);
    return isOn ? [`--${name}`] : [];
  }
  const parts = Array.isArray(value) ? value : [value];
  if (parts.length === 0 || !parts.every((part) => typeof part === 'string' && !/^(?:|null|true|false)$/i.test(part))) {
    throw refusal(file, `"${name}" must be a string, a number, or a list of strings`);
  }
  if (parts.some((part) => part.startsWith('~'))) throw refusal(file, `"${name}" begins with ~, which is not expanded`);
  return [`--${name}=${parts.join(',')}`];
}

function refusal(file: string, why: string): RaftctlError {
  return usageError(`cannot use the settings in ${inputName(file)}: ${why}`);
}
