import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Hook } from '@oclif/core';
import { usageError } from '../base/errors.js';
import { endOnFailure, flushOutput } from '../output/stdout.js';

/** Runs the command that the arguments name, and exits. @param root folder of the package */
export async function runProgram(root: string): Promise<never> {
  // Node looks up host names on half of its 4 worker threads. Two names without an answer, as in a lost region, would
  // delay all others. The variable works only before the first use of a worker thread.
  process.env['UV_THREADPOOL_SIZE'] ||= '16';
  // A broken stderr must not change the exit code.
  process.stderr.on('error', () => undefined);
  endOnFailure(process.stdout);
  const argv = process.argv.slice(2);
  // The name of a command has up to three words, so a later flag never needs to move.
  const hasEarlyFlag = argv.slice(0, -1).some((word, place) => place < 3 && word.startsWith('-'));
  await dispatch(root, hasEarlyFlag ? (await import('./command/leading-flags.js')).commandFirst(argv) : argv);
  // Flush and exit explicitly: a pending connection to a dead machine would keep the process alive for minutes.
  await flushOutput();
  process.exit();
}

/** These commands need the list of all commands. */
const needManifest = ['help', 'playground'];

/**
 * Loads a command straight from its file if possible, and leaves help and unknown commands to oclif.
 * oclif first reads and sorts the manifest of all commands, which takes a fifth of the start-up time.
 */
async function dispatch(root: string, argv: readonly string[]): Promise<unknown> {
  // oclif's own check of the Node version cannot work in a bundle.
  process.env['OCLIF_DISABLE_ENGINE_WARNING'] = 'true';
  const pjson = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const options = { root, pjson, devPlugins: false, userPlugins: false };
  const { commands, ...oclif } = pjson.oclif;
  const fileOf = (words: readonly string[]) => `${join(root, commands, ...words)}.cjs`;
  // With this root and without `commands`, oclif finds no manifest and looks for no other command.
  const alone = { ...options, root: join(root, commands), pjson: { ...pjson, oclif } };
  if (argv[0] === '__members' || argv[0] === '__risks') {
    const { Members, Risks } = await import('./completion/cluster-values.js');
    return argv[0] === '__members' ? Members.run(argv.slice(1), alone) : Risks.run(argv.slice(1), alone);
  }
  if (argv[0] === '__complete')
    return (await import('./completion/answer.js')).printAnswer(process.argv.slice(2), root);
  // The name of a command has up to three words, and the longest match wins.
  const name = [3, 2, 1]
    .map((count) => argv.slice(0, count))
    .find((words) => words.every((word) => /^[a-z-]+$/.test(word)) && existsSync(fileOf(words)));
  if (name === undefined || argv.includes('--help') || argv.includes('-h') || needManifest.includes(name.join(' '))) {
    const { execute } = await import('@oclif/core/execute');
    return execute({ args: [...argv], loadOptions: options });
  }
  const { default: command } = createRequire(join(root, 'package.json'))(fileOf(name));
  command.id = name.join(':');
  return command.run(argv.slice(name.length), alone);
}

/** oclif hook: reports an unknown command as a usage error. */
export const commandNotFound: Hook.CommandNotFound = async function ({ id, argv = [], config }) {
  const { writeRefusal } = await import('./command/errors.js');
  const { unknownCommand } = await import('./help/unknown-command.js');
  const words = id.replaceAll(':', ' ');
  const error = words.startsWith('-')
    ? usageError(`expected a command, not ${words}`, 'a command comes before its own options: raftctl help')
    : unknownCommand([...id.split(':'), ...argv], config.commands);
  await writeRefusal(error, [words, ...argv]);
  this.exit(error.exitCode);
};
