import type { Interfaces } from '@oclif/core';
import { Command } from '@oclif/core/command';
import { type RaftctlError, usageError } from '../../base/errors.js';
import type { Context } from '../../clusters/access/choice.js';
import { clusterVariables } from '../../clusters/access/variables.js';
import { type AgeIdentity, ageIdentityAt } from '../../input/age.js';
import type { ChangeOutput, Output, Warning } from '../../output/result.js';
import { endOnFailure, flushOutput } from '../../output/stdout.js';
import { escapeControl, loadStyle, plainStyle, type Style, wantsColor } from '../../output/style.js';
import { fitMessage, type TableOptions } from '../../output/table.js';
import {
  type ClusterIdentity,
  colorChoiceOf,
  documentText,
  guessOutputFlags,
  isDocument,
  type OutputFlags,
  outputFormatOf,
  refuseUnknownFormat,
  type Source,
  toEnvelope,
} from './documents.js';
import { errorText, toRaftctlError } from './errors.js';
import { type OutputFormat, outputFlags, outputVariable } from './flags.js';
import { lacksConnection, withConnection } from './hints.js';
import type { LongList } from './long-list.js';

/**
 * Base class of all commands. It parses the arguments, calls `execute()` and prints the output or the error.
 * The exit code is the same in every format. JSON and YAML output is exactly one document, also on failure.
 */
export abstract class BaseCommand<C extends typeof Command> extends Command {
  static override baseFlags = outputFlags;
  static override flags = {};
  /** The name of the type of `data`, from `Results`. */
  static kind = 'Object';
  /** Whether the command may change the cluster. If so, its errors say what was changed. */
  static readonly mutating: boolean = false;
  /** Whether its job is to write files. Its document then has `changed` too. */
  static readonly writesFiles: boolean = false;

  protected flags!: Interfaces.InferredFlags<Omit<C['baseFlags'], keyof C['flags']> & C['flags']>;
  protected args!: Interfaces.InferredArgs<C['args']>;
  /** `flags` without their types, for the base classes. */
  protected values: Readonly<Values> = {};
  /** The tokens of the command line, as typed. */
  protected raw: Interfaces.ParserOutput['raw'] = [];
  /** Colours for stdout. */
  protected style: Style = plainStyle;
  protected format: OutputFormat = 'table';
  protected kind = (this.ctor as typeof BaseCommand).kind;
  protected readonly mutating = (this.ctor as typeof BaseCommand).mutating;
  /** A command that streams a file to stdout sets this to stderr. */
  protected resultStream: NodeJS.WritableStream = process.stdout;
  /** Set by a command whose `data` has the placeholder of this list. */
  protected longList: LongList | undefined;
  /** The file of `--identity`, which opens encrypted snapshots. */
  protected ageIdentity: AgeIdentity | undefined;
  protected source: Source | undefined;
  protected identity: ClusterIdentity | undefined;
  /** Whether the output suggested commands that do not name their cluster. */
  protected hasShownCommands = false;
  #errorStyle: Style = plainStyle;
  #failure: RaftctlError | undefined;
  #isFailureInOutput = false;
  readonly #warnings: Warning[] = [];

  /** Does the work. A command that streams its output returns nothing. */
  protected abstract execute(): Promise<OutputOf<C> | undefined> | Promise<void>;

  override async init(): Promise<void> {
    await super.init();
    await this.#printAs(guessOutputFlags(this.argv));
    const { flags, args, raw } = await this.parse(commandLineOf(this.ctor));
    this.raw = raw;
    this.flags = flags as typeof this.flags;
    this.values = flags;
    this.args = args as typeof this.args;
    await this.#printAs(flags);
    this.ageIdentity = ageIdentityAt(this.values['identity'] as string | undefined);
    // Node replaces invalid bytes by this character, so two different keys would become the same.
    if (this.argv.some((word) => word.includes('\ufffd'))) {
      const hint = String.raw`give such values in a file or on standard input, and such keys as "a\xff" to raftctl kv txn`;
      throw usageError('an argument has invalid UTF-8, or the character U+FFFD that replaces it', hint);
    }
    if (this.format === 'table' && flags['output'] === undefined) refuseUnknownFormat(process.env);
  }

  async run(): Promise<void> {
    const output: Output | undefined = (await this.execute()) ?? undefined;
    if (output === undefined) return;
    const { written = [] } = output;
    if (written.length === 0) return this.#print(output);
    for (const { path, unflushed } of written) {
      const message = `${path} is written, but a power cut may still undo that: its folder was not flushed: ${unflushed}`;
      if (unflushed !== undefined) this.caution({ code: 'W_NOT_FLUSHED', message });
    }
    const paths = written.map(({ path }) => path);
    using _ = endOnFailure(process.stdout, paths);
    await this.#print(output);
    await flushOutput();
  }

  /** If there is an error, prints it after the output and exits with its code. The first error wins. */
  protected fail(error: RaftctlError | undefined): void {
    this.#failure ??= error;
  }

  /** Like `fail`, but prints nothing on stderr: the output already gives the reason. */
  protected answer(error: RaftctlError | undefined): void {
    if (this.#failure === undefined) this.#isFailureInOutput = error !== undefined;
    this.fail(error);
  }

  /** Adds a warning to the document only. */
  protected note(warning: Warning): void {
    this.#warnings.push(warning);
  }

  /** Adds a warning to the document, and prints it on stderr. */
  protected caution(warning: Warning): void {
    this.note(warning);
    this.progress(fitMessage(`${this.#errorStyle.yellow('warning:')} ${escapeControl(warning.message)}`, 9));
  }

  /** Prints a line on stderr, unless `-q` is given. */
  protected readonly progress = (line: string): void => {
    if (!this.quiet) this.showAlways(line);
  };

  /** Like `progress`, but also with `-q`. It is for plans to confirm, and for advice on an error. */
  protected showAlways(text: string): void {
    process.stderr.write(`${this.suggest(text)}\n`);
  }

  /** The context in use, if any. */
  protected get context(): Context | undefined {
    return undefined;
  }

  /** Adds the typed connection flags to the commands in a piece of advice. */
  protected readonly suggest = (advice: string): string => withConnection(advice, this.raw, this.context);

  /** Prints an intermediate document, if the format is `ndjson`. */
  protected readonly emit = async (document: unknown): Promise<void> => {
    if (this.format === 'ndjson') process.stdout.write(await documentText(document, 'ndjson'));
  };

  override async catch(thrown: Error & { exitCode?: number; oclif?: { exit?: number } }): Promise<void> {
    if (thrown.oclif?.exit === 0) return;
    const error = toRaftctlError(thrown, this.ctor, this.argv);
    process.exitCode = error.exitCode;
    await this.#writeDocument(undefined, error);
    const cause = error.cause instanceof Error ? error.cause : error;
    await this.reportThrown(error, cause.stack ?? cause.message);
  }

  /** Prints the error that ended the command on stderr. */
  protected async reportThrown(error: RaftctlError, stack: string): Promise<void> {
    this.#explain(error);
    if (this.verbose) process.stderr.write(`${stack.split('\n').map(escapeControl).join('\n')}\n`);
  }

  /** Read from `argv`, so that it also works if parsing fails. */
  protected get verbose(): boolean {
    return this.argv.includes('-v') || this.argv.includes('--verbose');
  }

  protected get quiet(): boolean {
    return this.argv.includes('-q') || this.argv.includes('--quiet');
  }

  protected get wide(): boolean {
    return this.format === 'wide';
  }

  protected get tableOptions(): TableOptions {
    return {
      headers: this.values['no-headers'] !== true,
      width: (process.stdout.isTTY && process.stdout.columns) || undefined,
    };
  }

  async #printAs(flags: OutputFlags): Promise<void> {
    this.format = outputFormatOf(flags, process.env);
    const choice = colorChoiceOf(flags);
    this.style = await loadStyle(wantsColor(choice, process.stdout.isTTY === true, process.env));
    this.#errorStyle = await loadStyle(wantsColor(choice, process.stderr.isTTY === true, process.env));
  }

  async #print(output: Output): Promise<void> {
    const failure = this.#failure;
    if (failure !== undefined) process.exitCode = failure.exitCode;
    if (isDocument(this.format)) {
      await this.#writeDocument(output, failure);
    } else if (output.content !== undefined && this.format !== 'name') {
      this.resultStream.write(output.content);
    } else {
      const text = await this.#textOf(output);
      if (text !== '') this.resultStream.write(`${text}\n`);
      this.hasShownCommands ||= lacksConnection(text);
    }
    if (failure !== undefined && !this.#isFailureInOutput) this.#explain(failure);
  }

  async #textOf({ text, names = [], paths, value }: Output): Promise<string> {
    const ids = value !== undefined ? [value] : names.map((name) => name.slice(name.indexOf('/') + 1));
    if (this.format === 'name') return (paths ?? names).map(escapeControl).join('\n');
    if (this.format === 'quiet') return (paths ?? ids).map(escapeControl).join('\n');
    return typeof text === 'string' ? text : text();
  }

  #withFullHint(error: RaftctlError): RaftctlError {
    return error.with({ hint: error.hint && this.suggest(error.hint) });
  }

  async #writeDocument(output: Output | undefined, failure: RaftctlError | undefined): Promise<void> {
    if (!isDocument(this.format)) return;
    const { kind, source, identity: cluster } = this;
    const error = failure && this.#withFullHint(failure);
    const [data, changed] = [output?.data, this.#hasChanged(output, failure)];
    const envelope = toEnvelope({ kind, data, error, changed, source, cluster, warnings: this.#warnings }, new Date());
    const text = await documentText(envelope, this.format);
    if (output === undefined || this.longList === undefined) this.resultStream.write(text);
    else await this.longList.write(text, this.resultStream);
  }

  /** If the command has failed, its error decides, and a change that may have happened counts. */
  #hasChanged(output: Output | undefined, failure: RaftctlError | undefined): boolean | undefined {
    if (failure === undefined || (output !== undefined && this.#isFailureInOutput)) return output?.changed;
    if (output?.written?.length) return true;
    if (!this.mutating && !(this.ctor as typeof BaseCommand).writesFiles) return undefined;
    return failure.changed !== 'no' && !this.values['dry-run'];
  }

  protected override async finally(error: Error | undefined): Promise<void> {
    await this.longList?.[Symbol.asyncDispose]();
    await super.finally(error);
  }

  /** Prints an error on stderr. If a document has the details, the first line is enough. */
  #explain(error: RaftctlError): void {
    const whole = errorText(this.#withFullHint(error), this.#errorStyle, this.mutating);
    const firstLine = `${this.#errorStyle.red('error:')} ${escapeControl(error.message)}`;
    this.hasShownCommands ||= lacksConnection(whole) && !isDocument(this.format);
    process.stderr.write(`${isDocument(this.format) ? firstLine : whole}\n`);
  }
}

/** A command that can change something must say whether it has. */
type OutputOf<C> = C extends { readonly mutating: true } | { readonly writesFiles: true } ? ChangeOutput : Output;

type Values = Record<string, unknown>;

/** The parser must ignore these variables: whether they apply depends on several flags. */
const readLater: ReadonlySet<unknown> = new Set([outputVariable, ...Object.values(clusterVariables)]);

/** Input for the parser. Without `ignoreStdin` it would read a missing argument from stdin. */
function commandLineOf({ args, flags, baseFlags, strict }: typeof Command): Interfaces.Input<Values, Values, Values> {
  const typedOnly = (all: Interfaces.FlagInput): Interfaces.FlagInput =>
    Object.fromEntries(
      Object.entries(all).map(([name, flag]) => [name, { ...flag, ...(readLater.has(flag.env) && { env: '' }) }]),
    );
  return {
    args: Object.fromEntries(Object.entries(args).map(([name, arg]) => [name, { ...arg, ignoreStdin: true }])),
    flags: typedOnly(flags),
    baseFlags: typedOnly(baseFlags),
    strict,
  };
}
