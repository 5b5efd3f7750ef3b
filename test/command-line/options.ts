import { type ParseArgsConfig, parseArgs } from 'node:util';
import { messageOf } from '../../src/base/errors.js';

/** An invalid option of a development script. */
export class UsageError extends Error {}

type Options = NonNullable<ParseArgsConfig['options']>;
type Values<T extends Options> = ReturnType<typeof parseArgs<{ options: T & { help: { type: 'boolean' } } }>>['values'];

/** An option with a value. */
export const text = { type: 'string' } as const;
/** An option without one. */
export const flag = { type: 'boolean' } as const;

/**
 * Parses the options. `--help` prints the usage and ends the process.
 * @throws UsageError for an unknown option
 */
export function readOptions<T extends Options>(
  usage: string,
  options: T,
  args: readonly string[] = process.argv.slice(2),
): Values<T> {
  try {
    const { values } = parseArgs({ args: [...args], options: { ...options, help: flag } });
    if ('help' in values && values.help === true) {
      process.stdout.write(`${usage.trimEnd()}\n`);
      process.exit(0);
    }
    return values;
  } catch (thrown) {
    throw new UsageError(`${messageOf(thrown)}\n${usage}`, { cause: thrown });
  }
}

/** Parses a whole number. @throws UsageError if it is invalid or out of bounds */
export function wholeNumber(name: string, value: string, min = 0, max = Number.MAX_SAFE_INTEGER): number {
  const number = Number(value);
  if (value.trim() !== '' && Number.isSafeInteger(number) && number >= min && number <= max) return number;
  const bounds = max < Number.MAX_SAFE_INTEGER ? ` from ${min} to ${max}` : min > 0 ? ` of at least ${min}` : '';
  throw new UsageError(`--${name} takes a whole number${bounds}`);
}

/** Parses a number above 0. @throws UsageError if it is invalid */
export function positiveNumber(name: string, value: string): number {
  const number = Number(value);
  if (number > 0) return number;
  throw new UsageError(`--${name} takes a number above 0`);
}

/** Parses comma-separated numbers. @throws UsageError as `wholeNumber` */
export function wholeNumbers(name: string, list: string, min = 0, max?: number): number[] {
  return list.split(',').map((one) => wholeNumber(name, one, min, max));
}

/** Parses one of the choices. @throws UsageError for any other value */
export function oneOf<T extends string>(name: string, value: string, choices: readonly T[]): T {
  const choice = choices.find((one) => one === value);
  if (choice !== undefined) return choice;
  throw new UsageError(`--${name} is one of ${choices.join(', ')}`);
}

/** Runs a script. A usage error is printed without a stack, and exits with 2. */
export async function runCommand(main: () => Promise<void> | void): Promise<void> {
  try {
    await main();
  } catch (thrown) {
    if (!(thrown instanceof UsageError)) throw thrown;
    process.stderr.write(`${thrown.message}\n`);
    process.exitCode = 2;
  }
}
