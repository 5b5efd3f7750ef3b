import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { ExitCode } from '../../../src/base/error-codes.js';
import { shellWord } from '../../../src/base/shell-word.js';
import { ending, startBinary } from '../../harness/binary.js';
import { runInProcess } from '../../harness/in-process-command.js';
import { raftctl } from '../../harness/raftctl.js';
import { waitUntil } from '../../wait-until.js';
import { allCommands } from '../all-commands.js';
import type { CommandRun } from '../run-command.js';
import { fieldsOf, normalise } from './normalise.js';

/** All commands by id, such as `kv:put`. */
export const commands = await allCommands();

const machine = new Map<string, string>([
  ['<node-version>', process.version],
  ['<platform>', `${process.platform}-${process.arch}`],
  ['<version>', JSON.parse(readFileSync('package.json', 'utf8')).version],
]);

/** A leader needs only a majority, so a follower may hear of it before it has voted. Any other vote stays visible. */
const hideVote = (text: string) => text.replace(/(?<=leader 1 {3}vote |"vote": )(?:1|-|null)(?!\d)/g, '<1 or none>');

/** The cluster of a transcript. */
export interface Stage {
  /** The working directory of the commands. */
  readonly folder: string;
  readonly env: Readonly<Record<string, string>>;
  /** Values that differ between runs, by the placeholder that stands for them in commands and output. */
  readonly placeholders: ReadonlyMap<string, string>;
  /** The lines of `given` that are not raftctl commands, by their first word. */
  readonly actions: Readonly<Record<string, (words: string[]) => Promise<unknown>>>;
}

/** The id of the command with the longest name that the arguments start with. */
export function commandIdOf(args: readonly string[]): string | undefined {
  return args.map((_, at) => args.slice(0, at + 1).join(':')).findLast((id) => commands.has(id));
}

/**
 * Runs the command lines of a transcript. Words may be in single quotes. `| head -N` ends a stream after N lines, and
 * `| fields` shows only the names of the fields of a document.
 */
export class Terminal {
  constructor(private readonly stage: Stage) {}

  get folder(): string {
    return this.stage.folder;
  }

  /** Replaces the placeholders by their values. */
  expand(text: string): string {
    return text.replace(/<[\w-]+>/g, (name) => this.stage.placeholders.get(name) ?? name);
  }

  /** Runs a command, and returns its output in the form of a transcript. */
  async show(line: string): Promise<string> {
    if (line.endsWith(' | fields')) return fieldsOf((await this.#run(line.replace(' | fields', ''))).stdout);
    const { stdout, stderr, exitCode } = await this.#run(line);
    const placeholders = new Map([...this.stage.placeholders, ...machine]);
    const isFixed = exitCode === ExitCode.usage;
    const [output, errors] = [stdout, stderr].map((text) => hideVote(normalise(text, placeholders, isFixed)));
    const marked = errors?.replace(/^(?=.)/gm, '! ');
    return `${output}${marked}${exitCode === 0 ? '' : `(exit ${exitCode})\n`}`;
  }

  /** Runs a line of `given`. `until TEXT raftctl …` repeats the command until its output has the text. */
  async prepare(line: string): Promise<void> {
    const [verb = '', ...words] = this.#wordsOf(line);
    const action = this.stage.actions[verb];
    if (action !== undefined) {
      await action(words);
    } else if (verb === 'until') {
      const command = line.slice(line.indexOf(' raftctl ') + 1);
      await waitUntil(async () => (await this.show(command)).includes(words[0] ?? ''), { interval: 50 });
    } else {
      const { stdout, stderr, exitCode } = await this.#run(line);
      if (exitCode !== 0) throw new Error(`${line} exited with ${exitCode}:\n${stdout}${stderr}`);
    }
  }

  #wordsOf(line: string): string[] {
    return [...this.expand(line).matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
  }

  async #run(line: string): Promise<CommandRun> {
    const [typed = '', head] = line.split(' | head -');
    const [program, ...args] = this.#wordsOf(typed);
    if (program !== 'raftctl') throw new Error(`unknown step: ${line}`);
    if (head !== undefined) return this.#firstLines(args, Number(head));
    return (await runInProcess(args, this.folder, this.stage.env)) ?? raftctl(args, this.folder);
  }

  /** A command that never ends needs its own process. Only its stdout is shown. */
  async #firstLines(args: readonly string[], count: number): Promise<CommandRun> {
    const exports = Object.entries(this.stage.env).map(([name, value]) => `export ${name}=${shellWord(value)}`);
    const child = startBinary(args, this.folder, '', exports.join('; '));
    const ended = ending(child);
    child.stderr?.resume();
    const lines: string[] = [];
    for await (const line of createInterface({ input: child.stdout! })) if (lines.push(`${line}\n`) === count) break;
    child.stdout?.resume();
    child.kill('SIGTERM');
    const { exitCode } = await ended;
    return { stdout: lines.join(''), stderr: '', exitCode: lines.length === count ? 0 : (exitCode ?? -1) };
  }
}
