import type { CommandRun } from '../cli/run-command.js';
import { ending, startBinary } from './binary.js';
import type { Envelope } from './documents.js';

/** Output and exit code of a command. */
export interface CommandResult<Data> {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number;
  /** The parsed output of `--json`. Throws unless stdout is exactly one document. */
  readonly json: Envelope<Data>;
  /** The document's `data`. Throws if the command failed. */
  readonly data: Data;
}

/** A command that runs longer than this is killed. */
const commandMsMax = 50_000;

/** Runs one command in its own process. */
export async function raftctl<Data>(
  args: readonly string[],
  home: string,
  input?: string,
  program?: string,
): Promise<CommandResult<Data>> {
  const child = startBinary(args, home, input, ':', program);
  let stdout = '';
  let stderr = '';
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
  });
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  const limit = setTimeout(() => child.kill('SIGKILL'), commandMsMax);
  const { exitCode, signal } = await ending(child);
  clearTimeout(limit);
  if (exitCode === null)
    throw new Error(`raftctl ${args.join(' ')} hung or was killed (${signal}):\n${stdout}${stderr}`);
  return toResult(args, { stdout, stderr, exitCode });
}

/** Adds the parsed JSON document to the output of a command. */
export function toResult<Data>(args: readonly string[], { stdout, stderr, exitCode }: CommandRun): CommandResult<Data> {
  const transcript = `raftctl ${args.join(' ')}\nexit ${exitCode}\n${stdout}${stderr}`;
  return {
    stdout,
    stderr,
    exitCode,
    get json() {
      return parseDocument<Data>(stdout, transcript);
    },
    get data() {
      const document = parseDocument<Data>(stdout, transcript);
      if (!document.ok || document.data === null) throw new Error(`not ok: ${transcript}`);
      return document.data;
    },
  };
}

function parseDocument<Data>(stdout: string, transcript: string): Envelope<Data> {
  try {
    return JSON.parse(stdout) as Envelope<Data>;
  } catch (error) {
    throw new Error(`not one JSON document: ${transcript}`, { cause: error });
  }
}
