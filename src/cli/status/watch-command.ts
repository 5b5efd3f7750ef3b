import { type Command, Flags } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import { assess, outageOf } from '../../diagnosis/assess.js';
import type { Advice, Observation } from '../../model/observation.js';
import { pause } from '../../operations/load/index.js';
import { LineWriter } from '../../output/interrupted.js';
import type { Warning } from '../../output/result.js';
import { escapeControl } from '../../output/style.js';
import { usualWidth } from '../../output/table.js';
import { documentText, originOf, toEnvelope } from '../command/documents.js';
import { durationFlag } from '../command/flags.js';
import { requireLines } from './events.js';
import { FollowingCommand } from './following-command.js';
import { statusScreen } from './screen.js';

/** The flags of a `WatchCommand`. */
export const watchFlags = {
  watch: Flags.boolean({ char: 'w', description: 'refresh until Ctrl-C; --watch=5s also sets --interval' }),
  interval: durationFlag({
    description: 'time between updates',
    default: 2000,
    range: { least: '100ms', most: '24h' },
  }),
};

type Sight = { readonly seen: Observation };

type Render<Seen> = (seen: Seen) => {
  data: object;
  warnings?: readonly Warning[];
  /** Default: the reason why no leader answers. */
  error?: RaftctlError | undefined;
  text(): Promise<string>;
};

const clearScreen = '\u001b[2J\u001b[H';

/** Base class of commands that show the cluster once, or repeatedly with `--watch`. */
export abstract class WatchCommand<C extends typeof Command> extends FollowingCommand<C> {
  /** oclif has no flags with an optional value, so `--watch=5s` becomes two flags. Errors name the typed one. */
  override async init(): Promise<void> {
    const isShort = this.argv.findLast((arg) => /^--(?:watch=|interval)/.test(arg))?.startsWith('--watch=');
    this.argv = this.argv.flatMap((arg) =>
      /^--watch=./.test(arg) ? ['--watch', arg.replace('watch', 'interval')] : arg,
    );
    await super.init().catch((thrown: unknown) => {
      if (isShort && thrown instanceof Error) thrown.message = thrown.message.replace('--interval', '--watch');
      throw thrown;
    });
  }

  /** Prints a screen or an NDJSON document for each new observation, until stdout is closed. */
  protected async watch<Seen extends Sight>(
    follow: (signal: AbortSignal) => AsyncIterable<Seen | RaftctlError>,
    render: Render<Seen>,
  ): Promise<undefined> {
    requireLines(this.format, 'the updates of --watch');
    const lines = new LineWriter();
    for await (const seen of follow(lines.gone)) {
      await lines.write(await (this.format === 'ndjson' ? this.#document(seen, render) : this.#screen(seen, render)));
      await pause(Number(this.values['interval']), lines.gone);
    }
  }

  /** `status --watch`. */
  protected async watchStatus(): Promise<undefined> {
    requireLines(this.format, 'the updates of --watch');
    return this.watch(await this.follow(), ({ seen, cluster }) => this.renderStatus(seen, cluster.advice));
  }

  /** Renders the output of `status`. Piped text is wrapped too, because it ends up in a pager or a mail. */
  protected renderStatus(seen: Observation, advice: Advice) {
    const { style, wide, tableOptions } = this;
    const width = wide ? undefined : (tableOptions.width ?? usualWidth);
    const hints = process.stdout.isTTY === true && !this.quiet;
    const cluster = assess(seen, advice);
    return { ...statusScreen(cluster, { ...tableOptions, width, style, wide, hints }), error: outageOf(cluster) };
  }

  async #screen<Seen>(sight: Seen | RaftctlError, render: Render<Seen>): Promise<string> {
    const text = sight instanceof RaftctlError ? `error: ${escapeControl(sight.message)}` : await render(sight).text();
    return process.stdout.isTTY ? `${clearScreen}${text}` : `${text}\n`;
  }

  async #document<Seen extends Sight>(sight: Seen | RaftctlError, render: Render<Seen>): Promise<string> {
    const outcome =
      sight instanceof RaftctlError
        ? { data: null, error: sight }
        : { error: sight.seen.absence, ...render(sight), ...originOf(sight.seen) };
    const envelope = toEnvelope({ kind: this.kind, warnings: [], ...outcome }, new Date());
    return (await documentText(envelope, 'ndjson')).trimEnd();
  }
}
