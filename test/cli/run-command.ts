import { fileURLToPath } from 'node:url';
import { type Command, Config } from '@oclif/core';
import type { Envelope } from '../../src/cli/command/documents.js';

/** Output and exit code of a command. Binary output is decoded as latin1. */
export interface CommandRun {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number;
}

/** A folder without a command manifest, so that a stale build cannot affect the tests. */
const root = fileURLToPath(new URL('.', import.meta.url));
let config: Config | undefined;

/** An oclif configuration without commands and plugins. */
export async function bareConfig(): Promise<Config> {
  config ??= await Config.load({
    root,
    pjson: { name: 'raftctl', version: '0.0.0', oclif: { bin: 'raftctl', topicSeparator: ' ', plugins: [] } },
  });
  return config;
}

/** Runs a command class in this process, and captures its output and exit code. */
export async function runCommand(
  command: typeof Command & { run(argv: string[], config: Config): Promise<unknown> },
  id: string,
  argv: readonly string[],
): Promise<CommandRun> {
  command.id = id;
  const written = { stdout: '', stderr: '' };
  const restore = (['stdout', 'stderr'] as const).map((name) => {
    const stream = process[name];
    const { write } = stream;
    const listening = ['error', 'close'].map((event) => [event, stream.listeners(event)] as const);
    stream.write = (chunk: string | Uint8Array, ...more: unknown[]) => {
      written[name] += typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString('latin1');
      const done = more.at(-1);
      if (typeof done === 'function') done();
      return true;
    };
    return () => {
      stream.write = write;
      // A command's listeners end with its process. Here they would add up, until Node warns on stderr.
      for (const [event, before] of listening)
        for (const listener of stream.listeners(event)) if (!before.includes(listener)) stream.off(event, listener);
    };
  });
  const exitCodeBefore = process.exitCode;
  process.exitCode = undefined;
  try {
    await command.run([...argv], await bareConfig());
    return { ...written, exitCode: Number(process.exitCode ?? 0) };
  } finally {
    process.exitCode = exitCodeBefore;
    for (const put of restore) put();
  }
}

/** Parses stdout. Throws unless it is exactly one document. */
export function documentOf({ stdout }: CommandRun): Envelope {
  return JSON.parse(stdout) as Envelope;
}
