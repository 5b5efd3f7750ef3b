import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Hook } from '@oclif/core';
import { execute } from '@oclif/core/execute';
import { messageOf, usageError } from '../base/errors.js';

/** Runs the command that the arguments name, and exits. @param root folder of the package */
export async function runProgram(root: string): Promise<never> {
  const pjson = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  // raftctl has no plugins, so oclif need not search for them.
  await execute({ loadOptions: { root, pjson, devPlugins: false, userPlugins: false } });
  // Flush and exit explicitly: a pending connection to a dead machine would keep the process alive for minutes.
  for (const stream of [process.stdout, process.stderr]) {
    if (stream.writable && stream.writableLength > 0) await new Promise((written) => stream.write('', written));
  }
  // A write error arrives on the next turn of the event loop.
  await new Promise(setImmediate);
  process.exit();
}

/** Calls `exit` if stdout cannot be written, as on a full disk. A closed pipe, as with `head`, is not a failure. */
export function endOnFailure(stdout: NodeJS.EventEmitter, exit: (sentence: string) => void): void {
  stdout.prependListener('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') return;
    const reason = error.code === 'ENOSPC' ? 'no space is left there' : messageOf(error);
    exit(`error: the result cannot be written to standard output: ${reason}`);
  });
}

/** oclif hook: handles write errors on stdout and stderr. */
export const watchOutput: Hook.Init = async () => {
  // A broken stderr must not change the exit code.
  process.stderr.on('error', () => undefined);
  endOnFailure(process.stdout, (sentence) => {
    process.stderr.write(`${sentence}\n`);
    process.exit(1);
  });
};

/** oclif hook: reports an unknown command as a usage error. */
export const commandNotFound: Hook.CommandNotFound = async function ({ id, argv = [], config }) {
  const { unknownCommand, writeRefusal } = await import('./command/errors.js');
  const words = id.replaceAll(':', ' ');
  const error = words.startsWith('-')
    ? usageError(`options go after the command: ${words}`, 'raftctl COMMAND --help')
    : unknownCommand(words, config, [], argv);
  await writeRefusal(error, [words, ...argv]);
  this.exit(error.exitCode);
};
