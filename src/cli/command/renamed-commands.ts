import { type RaftctlError, usageError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';

interface Replacement {
  readonly command: string;
  /** Converts the arguments of the old command. By default they stay as they are. */
  readonly convert?: (args: readonly string[]) => readonly string[];
}

/** Commands that were renamed or folded into another command, by their old names. */
const renamedCommands: Readonly<Record<string, Replacement>> = {
  'alarm list': { command: 'status' },
  'check clock': { command: 'doctor' },
  'cluster doctor': { command: 'doctor' },
  'cluster history': { command: 'history' },
  'cluster info': { command: 'status' },
  'cluster what-if': { command: 'what-if' },
  'leader history': { command: 'history --type leader' },
  'log info': {
    command: 'node show',
    convert: (args) => args.filter((arg) => arg !== '--node').map((arg) => arg.replace(/^--node=/, '')),
  },
  'member ok-to-add': {
    command: 'member add HOST:PORT --voter --dry-run',
    // The old command took a number of voters, the new one takes an address.
    convert: (args) => (/^\d+$/.test(args[0] ?? '') ? args.slice(1) : args),
  },
  'member ok-to-remove': { command: 'member remove --dry-run' },
  // Opening the database clears stale readers, so the flag for that is dropped.
  'offline readers': { command: 'offline info', convert: (args) => args.filter((arg) => !arg.endsWith('clear-stale')) },
};

/**
 * The usage error for a command line that starts with an old name; undefined for any other command line.
 * The hint is the whole new command line, so it goes to the same cluster.
 */
export function renamedCommandError(commandLine: readonly string[]): RaftctlError | undefined {
  const [group, verb, ...args] = commandLine;
  const oldName = `${group} ${verb}`;
  const replacement = renamedCommands[oldName];
  if (replacement === undefined) return undefined;
  const { command, convert } = replacement;
  const hint = ['raftctl', command, ...(convert?.(args) ?? args).map(shellWord)].join(' ');
  return usageError(`"${oldName}" was replaced by "${command}"`, hint);
}
