import type { Command } from '@oclif/core';
import { type RaftctlError, usageError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { endpointVariable } from '../../clusters/etcd/variables.js';
import { closest } from '../command/errors.js';
import { helpTopics } from './topics.js';

/** Our commands, and their names in etcdctl, consul, vault, kubectl and everyday speech. */
const otherNames: Readonly<Record<string, readonly string[]>> = {
  auth: ['user', 'role', 'acl', 'policy', 'login'],
  'auth token': ['token create', 'acl token create', 'user add'],
  'auth whoami': ['token lookup', 'auth status'],
  'certs check': ['certs check-expiration', 'certs list'],
  'certs create': ['tls'],
  'certs renew': ['certs rotate'],
  'cluster bootstrap': ['init', 'cluster init', 'cluster create'],
  'cluster health': ['endpoint health', 'autopilot state'],
  'cluster verify': ['endpoint hashkv'],
  'context add': ['context create', 'context set', 'set-context', 'config set-context'],
  'context list': ['contexts', 'context ls', 'get-contexts', 'config get-contexts', 'config current-context'],
  'context remove': ['context rm', 'context delete', 'config delete-context'],
  'context use': ['use-context', 'config use-context'],
  doctor: ['debug', 'diagnose'],
  'help contexts': ['config'],
  'kv delete': ['del', 'rm', 'kv del', 'kv rm', 'kv remove'],
  'kv get': ['read', 'kv read'],
  'kv list': ['ls', 'keys', 'kv ls', 'kv export'],
  'kv put': ['set', 'write', 'kv set', 'kv write', 'lease'],
  'kv usage': ['du', 'kv du', 'kv size', 'kv stats'],
  'leader transfer': ['move-leader', 'transfer-leader', 'failover', 'switchover'],
  'member add': ['join', 'add-peer', 'node add'],
  'member list': ['members', 'peers', 'list-peers', 'member ls', 'get members'],
  'member remove': ['remove-peer', 'leave', 'force-leave', 'member rm', 'member delete', 'node remove', 'delete node'],
  'node drain': ['cordon', 'maint'],
  'node list': ['nodes', 'get nodes', 'catalog nodes', 'node ls'],
  'node show': ['describe', 'describe node', 'node status'],
  'node start': ['agent', 'server', 'serve', 'run'],
  'node undrain': ['uncordon'],
  'offline compact': ['defrag'],
  playground: ['demo', 'dev'],
  'snapshot inspect': ['snapshot status'],
  'snapshot save': ['backup', 'snapshot create'],
  'snapshot trigger': ['compaction'],
  status: ['endpoint status', 'cluster status', 'cluster-info', 'info', 'alarm', 'alarm list'],
  watch: ['monitor', 'events', 'get events'],
};

/** On etcd, `cluster maintain` does the job of these words. */
const maintenanceWords = ['defrag', 'compaction'];

/** These commands are not `mutating`, but they write files, start nodes or put load on something. */
const sideEffects =
  /^(auth:token|bench:run|certs|check:(disk|perf)|context:(add|remove|use)|node:start|playground|snapshot:save)|:(export|copy)$/;

/** A command or group that the first `length` words may stand for. */
interface Guess {
  readonly name: string;
  readonly length: number;
  readonly isTypo?: boolean;
}

/** The error for a command line that names no command. A guessed hint never changes anything if it is typed. */
export function unknownCommand(argv: readonly string[], commands: readonly Command.Loadable[]): RaftctlError {
  const message = `there is no command "${leadingWords(argv).join(' ')}"`;
  const hint = hintFor(argv, commands);
  if (!maintenanceWords.includes(argv[0] ?? '')) return usageError(message, hint);
  const forEtcd = 'raftctl cluster maintain --help';
  if (endpointVariable(process.env) !== undefined) return usageError(message, `did you mean: ${forEtcd}`);
  return usageError(message, `for etcd: ${forEtcd}; for raftctl's own nodes, ${hint}`);
}

/** The words before the first flag. */
export function leadingWords(argv: readonly string[]): readonly string[] {
  const firstFlag = argv.findIndex((word) => word.startsWith('-'));
  return firstFlag < 0 ? argv : argv.slice(0, firstFlag);
}

function hintFor(argv: readonly string[], commands: readonly Command.Loadable[]): string {
  // Consul and Vault have their commands below "operator raft".
  if (argv[0] === 'operator' || argv[0] === 'raft') return hintFor(argv.slice(1), commands);
  const words = leadingWords(argv).map((word) => word.toLowerCase());
  const paths = commands.map(({ id }) => id.split(':'));
  const guesses = [...byOtherName(words), ...byLastWord(words, paths), ...bySpelling(words, paths)];
  const [guess] = guesses.sort((a, b) => b.length - a.length);
  if (guess === undefined) {
    const topic = closest(words[0] ?? '', Object.keys(helpTopics));
    return topic === undefined ? 'raftctl help --all' : `did you mean: raftctl help ${topic}`;
  }
  const { name, length, isTypo } = guess;
  if (name.startsWith('help ')) return `raftctl ${name}`;
  const command = commands.find(({ id }) => id === name.replaceAll(' ', ':'));
  if (command === undefined) return `raftctl ${name} --help`;
  const isChanging = command['mutating'] === true || sideEffects.test(command.id);
  if (isChanging && isTypo) return `raftctl ${name.split(' ')[0]} --help`;
  const rest = argv.slice(length);
  const args = !isChanging && accepts(command, rest) ? rest.map(shellWord) : ['--help'];
  return ['did you mean: raftctl', name, ...args].join(' ');
}

function byOtherName(words: readonly string[]): Guess[] {
  return Object.entries(otherNames).flatMap(([name, others]) =>
    others
      .filter((other) => `${words.join(' ')} `.startsWith(`${other} `))
      .map((other) => ({ name, length: other.split(' ').length })),
  );
}

/** A verb without its group, as in `drain`, or before it, as in `list members`. An ambiguous verb gives no guess. */
function byLastWord([verb = '', noun]: readonly string[], paths: readonly string[][]): Guess[] {
  const names = new Set(paths.map((path) => path.slice(0, path.indexOf(verb) + 1).join(' ')).filter(Boolean));
  const swapped = `${noun?.replace(/s$/, '')} ${verb}`;
  if (names.has(swapped)) return [{ name: swapped, length: 2 }];
  return names.size === 1 ? [...names].map((name) => ({ name, length: 1 })) : [];
}

/** Corrects one word after the other, as far as they resemble a command. */
function bySpelling(words: readonly string[], paths: readonly string[][]): Guess[] {
  // A real verb is not a typo of another one.
  if (!paths.some(([first]) => first === words[0]) && paths.some((path) => path.at(-1) === words[0])) return [];
  const found: string[] = [];
  for (const word of words) {
    const below = paths.filter((path) => found.every((part, at) => path[at] === part));
    const choices = below.flatMap((path) => path[found.length] ?? []);
    const near = closest(word, choices) ?? choices.find((choice) => word.length >= 3 && choice.startsWith(word));
    if (near === undefined) break;
    found.push(near);
  }
  const isTypo = found.some((word, at) => word !== words[at]);
  return found.length === 0 ? [] : [{ name: found.join(' '), length: found.length, isTypo }];
}

/** Whether the command has these flags, and takes this number of arguments. Those of another tool may differ. */
function accepts(command: Command.Loadable, argv: readonly string[]): boolean {
  const [args, flags] = [Object.values(command.args), Object.values(command.flags)];
  const flagOf = (word?: string) => flags.find(({ name, char }) => word === `--${name}` || word === `-${char}`);
  const given = argv.filter((word) => word.startsWith('-')).map((word) => flagOf(word.split('=')[0]));
  const count = argv.filter((word, at) => !word.startsWith('-') && flagOf(argv[at - 1])?.type !== 'option').length;
  return (
    !given.includes(undefined) &&
    flags.every((flag) => !flag.required || given.includes(flag)) &&
    count >= args.filter(({ required }) => required).length &&
    (count <= args.length || args.some(({ multiple }) => multiple))
  );
}
