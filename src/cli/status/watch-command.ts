import { setTimeout as pause } from 'node:timers/promises';
import { type Command, Flags } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import type { ClusterSight, ClusterView } from '../../client/index.js';
import { ClusterCommand } from '../command/cluster-command.js';
import { documentText, identityOf, sourceOf, toEnvelope, type Warning } from '../command/documents.js';
import { durationFlag } from '../command/flags.js';
import { LineWriter, readerGone } from '../terminal/interrupted.js';

/** What every command understands that can show its result again and again. */
export const watchFlags = {
  watch: Flags.boolean({ char: 'w', description: 'show it again and again; --watch=5s at most so often' }),
  interval: durationFlag({
    description: 'least time between two screens of --watch',
    default: 2000,
    defaultHelp: async () => '2s',
    range: { least: '100ms', most: '24h' },
  }),
};

/** A command that shows the cluster once, or with `--watch` until it is stopped. */
export abstract class WatchCommand<C extends typeof Command> extends ClusterCommand<C> {
  override async init(): Promise<void> {
    const typed = this.argv;
    this.argv = withWatchInterval(typed);
    await super.init().catch((thrown: unknown) => {
      throw withTypedFlag(thrown, typed);
    });
  }

  /** Shows what `screen` makes of each sight until nobody reads it any more. */
  protected async watchWith(kind: string, screen: (view: ClusterView) => Promise<Screen>): Promise<void> {
    if (this.format === 'json' || this.format === 'yaml') {
      throw new RaftctlError('E_USAGE', `--watch writes more than one document: ${this.format} is for one`, {
        hint: 'use -o ndjson',
      });
    }
    const signal = readerGone();
    const { interval: intervalMs } = this.values as { interval: number };
    const client = await this.connect();
    await watchScreens(client.watch(signal), { kind, documents: this.format === 'ndjson', intervalMs, signal, screen });
  }
}

/** What one look at the cluster comes to. */
export interface Screen {
  readonly data: object;
  readonly warnings: readonly Warning[];
  /** The same for people. */
  readonly text: string;
}

/** How screens are shown one after the other. */
export interface ScreenOptions {
  /** Name of the type of `data`. */
  readonly kind: string;
  readonly documents: boolean;
  readonly intervalMs: number;
  readonly signal: AbortSignal;
  screen(view: ClusterView): Promise<Screen>;
}

const clearScreen = '\u001b[2J\u001b[H';

/** Shows each sight as a screen of its own, or as a document in one line, at most one in `intervalMs`, until the sights end. */
export async function watchScreens(sights: AsyncIterable<ClusterSight>, options: ScreenOptions): Promise<void> {
  const lines = new LineWriter();
  for await (const sight of sights) {
    await lines.write(options.documents ? await documentOf(sight, options) : await textOf(sight, options));
    await pause(options.intervalMs, undefined, { signal: options.signal }).catch(() => {});
  }
}

async function textOf(sight: ClusterSight, { screen }: ScreenOptions): Promise<string> {
  const text = sight instanceof RaftctlError ? `error: ${sight.message}` : (await screen(sight)).text;
  return process.stdout.isTTY ? `${clearScreen}${text}` : `${text}\n`;
}

async function documentOf(sight: ClusterSight, { kind, screen }: ScreenOptions): Promise<string> {
  const found = sight instanceof RaftctlError ? undefined : { ...(await screen(sight)), view: sight };
  const error = sight instanceof RaftctlError ? sight : sight.absence;
  const outcome = {
    kind,
    data: found?.data ?? null,
    error,
    source: found && sourceOf(found.view),
    cluster: found && identityOf(found.view),
    warnings: found?.warnings ?? [],
  };
  return (await documentText(toEnvelope(outcome, new Date()), 'ndjson')).trimEnd();
}

/** `--watch=5s` as the two flags that it stands for: the value of a flag cannot be left out otherwise. */
export function withWatchInterval(argv: readonly string[]): string[] {
  return argv.flatMap((arg) => {
    const value = /^--watch=(.+)$/.exec(arg)?.[1];
    return value === undefined ? [arg] : ['--watch', `--interval=${value}`];
  });
}

/** What is wrong with the interval in `--watch=5s` is said of the flag that was typed. */
export function withTypedFlag(thrown: unknown, typed: readonly string[]): unknown {
  const given = typed.findLast((arg) => /^--(?:watch=|interval)/.test(arg));
  if (thrown instanceof Error && given?.startsWith('--watch=')) {
    thrown.message = thrown.message.replace('--interval', '--watch');
  }
  return thrown;
}
