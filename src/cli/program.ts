import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Hook } from '@oclif/core';
import { execute } from '@oclif/core/execute';
import { messageOf, RaftctlError } from '../base/errors.js';

/**
 * The whole program: hands the arguments to the command that they name, and ends the process with its exit code. An error that no command
 * rendered ends here.
 * @param root folder of the package, whose settings and commands are meant
 */
export async function runProgram(root: string): Promise<never> {
  const pjson = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  // Nobody adds commands to this program: there is no need to look for them in the home of who runs it.
  await execute({ loadOptions: { root, pjson, devPlugins: false, userPlugins: false } });
  // All is said. A connection to a machine that does not answer may still be in the making, and would keep the program for minutes.
  for (const stream of [process.stdout, process.stderr]) {
    if (stream.writable && stream.writableLength > 0) await new Promise((written) => stream.write('', written));
  }
  // The error of a write comes a turn later.
  await new Promise(setImmediate);
  process.exit();
}

/** What is wanted of a stream that results are written to. */
export interface ResultStream {
  prependListener(event: 'error', listener: (error: NodeJS.ErrnoException) => void): unknown;
}

/**
 * Ends the program in one sentence where its result cannot be written, as on a full disk. A reader who has gone, as `head` does, is no
 * failure: the command ends as it would have ended.
 * @param exit takes the sentence and ends the program with exit 1
 */
export function endOnFailure(stdout: ResultStream, exit: (sentence: string) => void): void {
  stdout.prependListener('error', (error) => {
    if (error.code === 'EPIPE') return;
    const reason = error.code === 'ENOSPC' ? 'no space is left there' : messageOf(error);
    exit(`error: the result cannot be written to standard output: ${reason}`);
  });
}

/** Watches stdout before anything is written, whichever command is to run. */
export const watchOutput: Hook.Init = async () => {
  // Whoever does not take what is said on the side gets the exit code all the same.
  process.stderr.on('error', () => undefined);
  endOnFailure(process.stdout, (sentence) => {
    process.stderr.write(`${sentence}\n`);
    process.exit(1);
  });
};

/** Ends a command that does not exist as any other usage error ends: exit 2, and in the forms for programs with the envelope. */
export const commandNotFound: Hook.CommandNotFound = async function ({ id, argv = [], config }) {
  const { unknownCommand, writeRefusal } = await import('./command/errors.js');
  const words = id.replaceAll(':', ' ');
  const error = words.startsWith('-')
    ? new RaftctlError('E_USAGE', `options go behind the command: ${words}`, { hint: 'raftctl COMMAND --help' })
    : unknownCommand(words, config, [], argv);
  await writeRefusal(error, [words, ...argv]);
  this.exit(error.exitCode);
};
