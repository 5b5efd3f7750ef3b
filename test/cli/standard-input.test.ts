import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { allCommands } from './all-commands.js';
import { runCommand } from './run-command.js';

const { stdin: ownStdin } = process;
let stdin: Readable;

beforeEach(() => {
  // oclif caches stdin here.
  vi.stubGlobal('oclif', {});
  stdin = Readable.from(['3\n']);
  Object.defineProperty(process, 'stdin', { value: stdin, configurable: true });
});
afterEach(() => {
  Object.defineProperty(process, 'stdin', { value: ownStdin, configurable: true });
  vi.unstubAllGlobals();
  vi.unstubAllEnvs();
});

// The argument of `kv txn` is a file, and standard input is its default.
const withArguments = [...(await allCommands())].filter(
  ([id, { args }]) => id !== 'kv:txn' && Object.keys(args).length > 0,
);

test.each(withArguments)('%s takes no argument from standard input', async (id, command) => {
  const { exitCode } = await runCommand(command, id, []);
  expect(stdin.readableDidRead).toBe(false);
  if (Object.values(command.args).some(({ required }) => required)) expect(exitCode).toBe(2);
});
