/** The end of a command's output: waiting for it to leave, and the error if it cannot. */
import { ExitCode } from '../base/error-codes.js';
import { reasonOf } from '../base/errors.js';
import { escapeControl } from './style.js';

/**
 * Ends the program if stdout cannot be written, as on a full disk. A closed pipe, as with `head`, is not a failure.
 * The last call wins.
 * @param written the paths of the files that the command has written all the same
 */
export function endOnFailure(
  stdout: NodeJS.EventEmitter,
  written: readonly string[] = [],
  end = endProgram,
): Disposable {
  const onError = (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') return;
    const lines = [
      `error: the result cannot be written to standard output: ${reasonOf(error)}`,
      ...written.map((path) => `  ${escapeControl(path)} is written`),
    ];
    end(lines.join('\n'), written.length > 0 ? ExitCode.partial : ExitCode.error);
  };
  stdout.prependListener('error', onError);
  return { [Symbol.dispose]: () => stdout.off('error', onError) };
}

function endProgram(message: string, exitCode: number): void {
  process.stderr.write(`${message}\n`);
  process.exit(exitCode);
}

/** Waits until stdout and stderr have written all their data, or have reported their errors. */
export async function flushOutput(): Promise<void> {
  for (const stream of [process.stdout, process.stderr]) {
    if (stream.writable && stream.writableLength > 0) await new Promise((written) => stream.write('', written));
  }
  // A write error arrives on the next turn of the event loop.
  await new Promise(setImmediate);
}
