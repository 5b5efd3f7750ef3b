import { createInterface, type Interface } from 'node:readline/promises';
import { RaftctlError } from '../base/errors.js';

/** Whether the user can be prompted: all three streams are terminals, and this is not a CI job. */
export function canAsk(): boolean {
  return !process.env['CI'] && [process.stdin, process.stdout, process.stderr].every(({ isTTY }) => isTTY === true);
}

/**
 * Asks a yes/no question. It goes to stderr, so that stdout has only the result.
 * @throws RaftctlError E_NOT_CONFIRMED unless the answer is yes, or if there is no terminal
 */
export async function confirm(question: string): Promise<void> {
  const answer = await prompt(`${question} [y/N] `, '--yes');
  if (!/^y(es)?$/i.test(answer)) throw new RaftctlError('E_NOT_CONFIRMED', 'not confirmed');
}

/**
 * Makes the user type the name of the cluster before a destructive action.
 * @param given the value of `--confirm`, which replaces the prompt
 * @throws RaftctlError E_NOT_CONFIRMED
 */
export async function confirmName(name: string, action: string, given: string | undefined): Promise<void> {
  const typed = given ?? (await prompt(`Type the name of the cluster to ${action} (${name}): `, `--confirm ${name}`));
  if (typed !== name) throw new RaftctlError('E_NOT_CONFIRMED', `not confirmed: "${typed}" is not ${name}`);
}

async function prompt(question: string, flag: string): Promise<string> {
  // An input that was typed and ended with Ctrl-D gives no answer any more.
  if (!canAsk() || process.stdin.readableEnded) {
    const message = 'this needs confirmation, and there is no terminal to ask on';
    throw new RaftctlError('E_NOT_CONFIRMED', message, { hint: `add ${flag}` });
  }
  return (await answerOf(createInterface({ input: process.stdin, output: process.stderr }), question)).trim();
}

/** Reads a line without showing it. Empty if there is no terminal; stdout may be a pipe. */
export async function promptSecret(question: string): Promise<string> {
  if (process.env['CI'] || !process.stdin.isTTY || !process.stderr.isTTY) return '';
  // This turns the echo off, so it comes before the question.
  const dialogue = createInterface({ input: process.stdin, terminal: true });
  process.stderr.write(question);
  return answerOf(dialogue, '').finally(() => process.stderr.write('\n'));
}

async function answerOf(dialogue: Interface, question: string): Promise<string> {
  try {
    // Ctrl-C and Ctrl-D mean no. By default, readline throws on Ctrl-C and hangs on Ctrl-D.
    const ended = new Promise<string>((resolve) => dialogue.once('close', () => resolve('')));
    dialogue.once('SIGINT', () => dialogue.close());
    return await Promise.race([dialogue.question(question), ended]);
  } finally {
    dialogue.close();
  }
}
