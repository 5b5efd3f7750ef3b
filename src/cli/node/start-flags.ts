import { Flags } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import { addressFlag, addressListFlag, durationFlag, idFlag, numberFlag, sizeFlag } from '../command/flags.js';
import { readYaml } from '../files/yaml-file.js';

const identity = {
  id: idFlag({ description: 'id of the node, for ever', required: true }),
  name: Flags.string({ description: 'name for people', helpValue: 'NAME', defaultHelp: async () => 'n and the id' }),
  'data-dir': Flags.string({
    description: 'folder of the node’s data; is made where it is not there',
    helpValue: 'DIR',
    required: true,
  }),
  'state-machine': Flags.string({
    description:
      'what the cluster agrees on: kv, register, or a JavaScript module whose default export is a state machine',
    helpValue: 'kv|register|MODULE',
    default: 'kv',
  }),
  config: Flags.string({
    description: 'YAML file with these flags by their long names; what is given on the command line goes before it',
    helpValue: 'FILE',
  }),
};

const network = {
  // Port 0 is allowed here and nowhere else, so the node reads this address itself.
  listen: Flags.string({
    description: 'address for peers and clients; port 0 takes a free one',
    helpValue: 'HOST:PORT',
    required: true,
    helpGroup: 'NETWORK',
  }),
  advertise: addressFlag({
    description: 'address that others dial, where it is not the one of --listen',
    helpGroup: 'NETWORK',
  }),
  join: addressListFlag({
    description: 'nodes of a cluster to announce this one to, so that a change may name it by its id alone',
    helpGroup: 'NETWORK',
  }),
  metrics: Flags.string({
    description: 'serve metrics for Prometheus here, at /metrics',
    helpValue: 'HOST:PORT',
    helpGroup: 'NETWORK',
  }),
  reflection: Flags.boolean({ description: 'offer gRPC reflection', helpGroup: 'NETWORK' }),
  'tls-cert': Flags.string({
    description: 'certificate of this node',
    helpValue: 'FILE',
    dependsOn: ['tls-key', 'tls-ca'],
    helpGroup: 'NETWORK',
  }),
  'tls-key': Flags.string({
    description: 'private key of --tls-cert',
    helpValue: 'FILE',
    dependsOn: ['tls-cert', 'tls-ca'],
    helpGroup: 'NETWORK',
  }),
  'tls-ca': Flags.string({
    description: 'certificate authority of peers and clients, who must show a certificate',
    helpValue: 'FILE',
    dependsOn: ['tls-cert', 'tls-key'],
    helpGroup: 'NETWORK',
  }),
  'client-tokens': Flags.string({
    description:
      'tokens that clients may show instead of a certificate: a file with a role, a name and a hash a line; beyond this machine it needs TLS',
    helpValue: 'FILE',
    helpGroup: 'NETWORK',
  }),
  insecure: Flags.boolean({
    description: 'allow plain text beyond this machine, for a lab',
    helpGroup: 'NETWORK',
  }),
};

const count = (description: string) => numberFlag({ description, min: 1, helpGroup: 'TUNING' });

const tuning = {
  tick: durationFlag({
    description: 'length of a tick',
    default: 100,
    defaultHelp: async () => '100ms',
    helpGroup: 'TUNING',
  }),
  'election-ticks': count('ticks without a leader before a node campaigns; one to two times this [default: 10]'),
  'heartbeat-ticks': count('ticks between two heartbeats [default: 2]'),
  'snapshot-entries': count('applied entries after which a snapshot is taken [default: 100000]'),
  'snapshot-log-size': sizeFlag({
    description: 'size of the log after which a snapshot is taken [default: 64MiB]',
    helpGroup: 'TUNING',
  }),
  'snapshot-rate-max': sizeFlag({
    description: 'what snapshots for other nodes may send in a second, all of them together [default: 64MiB]',
    range: { least: '1MiB', most: '1TiB' },
    helpGroup: 'TUNING',
  }),
  'keep-entries': numberFlag({
    description: 'entries kept behind a snapshot for those that lag [default: 10000]',
    min: 0,
    helpGroup: 'TUNING',
  }),
  'proposal-size-max': sizeFlag({
    description: 'largest proposal, less than 4MiB [default: 1MiB]',
    helpGroup: 'TUNING',
  }),
  'inbox-max': count('proposals that may wait, and messages of peers [default: 16384]'),
  'inbox-size-max': sizeFlag({ description: 'and their size [default: 64MiB]', helpGroup: 'TUNING' }),
  'calls-max': count('proposals and reads that may be taken and not answered yet [default: 65536]'),
  'uncommitted-size-max': sizeFlag({
    description: 'size of proposals that are not committed yet [default: 64MiB]',
    helpGroup: 'TUNING',
  }),
  'space-reserve': sizeFlag({
    description:
      'room on the disk below which the node takes no writes and hands the leadership over [default: 256MiB]',
    helpGroup: 'TUNING',
  }),
  'append-reserve': sizeFlag({
    description:
      'and below which it acknowledges no more entries of a leader; not more than the former [default: 64MiB]',
    helpGroup: 'TUNING',
  }),
};

const log = {
  'log-level': Flags.option({ options: ['debug', 'info', 'warn', 'error'] as const })({
    description: 'lines below this are left out',
    default: 'info',
    helpGroup: 'LOG',
  }),
  'log-format': Flags.option({ options: ['human', 'json'] as const })({
    description: 'form of the lines on stderr',
    default: 'human',
    helpGroup: 'LOG',
  }),
  trace: Flags.string({
    description:
      'append the events of the consensus core to this file, one JSON object a line, in the form of etcd/raft’s state trace',
    helpValue: 'FILE',
    helpGroup: 'LOG',
  }),
};

/** What `node start` understands. */
export const nodeFlags = { ...identity, ...network, ...tuning, ...log };

/**
 * The arguments that a settings file stands for: `election-ticks: 10` is `--election-ticks 10`, `true` is the flag alone, a list is
 * parted by commas. So a file is read by the same rules, and refused with the same sentences, as the command line. What `argv` names
 * itself is left out.
 *
 * @param known names of the flags that may be in the file
 * @throws RaftctlError E_USAGE naming the file and the setting
 */
export async function settingsArguments(
  file: string,
  argv: readonly string[],
  known: readonly string[],
): Promise<string[]> {
  const named = new Set(argv.flatMap((argument) => /^--(?:no-)?([a-z-]+)/.exec(argument)?.[1] ?? []));
  const settings = await readSettings(file);
  return Object.entries(settings).flatMap(([name, value]) => {
    if (!known.includes(name) || name === 'config') throw refusal(file, `there is no setting "${name}"`);
    return named.has(name) || value === false ? [] : toArguments(file, name, value);
  });
}

function toArguments(file: string, name: string, value: unknown): string[] {
  if (value === true) return [`--${name}`];
  const parts = Array.isArray(value) ? value : [value];
  if (parts.length === 0 || !parts.every((part) => typeof part === 'string' || typeof part === 'number')) {
    throw refusal(file, `"${name}" must be a text, a number, true, false, or a list of texts`);
  }
  return [`--${name}=${parts.join(',')}`];
}

async function readSettings(file: string): Promise<Readonly<Record<string, unknown>>> {
  const { value } = await readYaml(file);
  if (value === null || value === undefined) return {};
  if (typeof value !== 'object' || Array.isArray(value)) throw refusal(file, 'it must be "name: value" lines');
  return { ...value };
}

function refusal(file: string, why: string): RaftctlError {
  return new RaftctlError('E_USAGE', `cannot use the settings in ${file}: ${why}`);
}
