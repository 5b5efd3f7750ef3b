import { type Command, Flags } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import { withShownIds } from '../../base/wide-ids.js';
import type { ClusterView } from '../../client/index.js';
import { assess, outageOf } from '../../diagnosis/assess.js';
import { ClusterCommand } from '../command/cluster-command.js';
import { documentText, identityOf, sourceOf, toEnvelope, type Warning } from '../command/documents.js';
import { durationFlag } from '../command/flags.js';
import { pause } from '../load/index.js';
import { LineWriter } from '../terminal/interrupted.js';
import { escapeControl } from '../terminal/style.js';
import { usualWidth } from '../terminal/table.js';
import { requireLines } from './events.js';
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

type Render = (view: ClusterView) => {
  data: object;
  warnings?: readonly Warning[];
  /** Default: the reason why no leader answers. */
  error?: RaftctlError | undefined;
  text(): Promise<string>;
};

const clearScreen = '\u001b[2J\u001b[H';

/** Base class of commands that show the cluster once, or repeatedly with `--watch`. */
export abstract class WatchCommand<C extends typeof Command> extends ClusterCommand<C> {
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

  /** Prints a screen or an NDJSON document for each new view, until stdout is closed. */
  protected async watch(render: Render): Promise<undefined> {
    requireLines(this.format, 'the updates of --watch');
    const lines = new LineWriter();
    for await (const view of this.views(lines.gone)) {
      await lines.write(await (this.format === 'ndjson' ? this.#document(view, render) : this.#screen(view, render)));
      await pause(Number(this.values['interval']), lines.gone);
    }
  }

  /** Renders the output of `status`. Piped text is wrapped too, because it ends up in a pager or a mail. */
  protected readonly renderStatus = (view: ClusterView) => {
    const { style, wide, tableOptions } = this;
    const width = wide ? undefined : (tableOptions.width ?? usualWidth);
    const hints = process.stdout.isTTY === true && !this.quiet;
    const cluster = assess(view);
    return { ...statusScreen(cluster, { ...tableOptions, width, style, wide, hints }), error: outageOf(cluster) };
  };

  async #screen(view: ClusterView | RaftctlError, render: Render): Promise<string> {
    const text = view instanceof RaftctlError ? `error: ${escapeControl(view.message)}` : await render(view).text();
    return withShownIds(process.stdout.isTTY ? `${clearScreen}${text}` : `${text}\n`);
  }

  async #document(view: ClusterView | RaftctlError, render: Render): Promise<string> {
    const outcome =
      view instanceof RaftctlError
        ? { data: null, error: view }
        : { error: view.absence, ...render(view), source: sourceOf(view), cluster: identityOf(view) };
    const envelope = toEnvelope({ kind: this.kind, warnings: [], ...outcome }, new Date());
    return (await documentText(envelope, 'ndjson')).trimEnd();
  }
}
