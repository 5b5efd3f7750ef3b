import { formatBytes } from '../base/words.js';
import { shareBar } from './bars.js';
import { escapeControl, isUtf8 } from './style.js';

/** Work that ends sooner shows no bar. */
const DELAY_MS = 500;
const REDRAW_MS = 100;
const BAR_COLUMNS = 24;
const ERASE_LINE = '\r\u001b[K';

/** Disposing of the bar erases it. Do that before anything else is written to the terminal. */
export interface ProgressBar extends Disposable {
  /** Cheap enough for every chunk. @param total absent if it is not known */
  readonly update: (done: number, total?: number) => void;
}

interface Screen {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

/** Shows the progress of long work on a terminal. Writes nothing to a pipe or a file. */
export function progressBar(
  label: string,
  unit: 'bytes' | 'keys',
  screen: Screen = process.stderr,
  env: NodeJS.ProcessEnv = process.env,
): ProgressBar {
  // A timer would not fire during synchronous work, so each update looks at the clock.
  let nextDrawMs = screen.isTTY && env['TERM'] !== 'dumb' ? performance.now() + DELAY_MS : Number.POSITIVE_INFINITY;
  let isDrawn = false;
  const amount = (count: number) => (unit === 'bytes' ? formatBytes(count) : count.toLocaleString('en'));
  return {
    update(done, total) {
      if (performance.now() < nextDrawMs) return;
      nextDrawMs = performance.now() + REDRAW_MS;
      isDrawn = true;
      const share = total ? Math.min(1, done / total) : undefined;
      const figures =
        share === undefined
          ? amount(done)
          : `${shareBar(share, BAR_COLUMNS, isUtf8(env))} ${Math.floor(share * 100)}%  ${amount(done)} of ${amount(total ?? 0)}`;
      const line = `${escapeControl(label)}  ${figures}${unit === 'keys' ? ' keys' : ''}`;
      // A line that wraps could not be erased.
      screen.write(ERASE_LINE + line.slice(0, (screen.columns || 80) - 1));
    },
    [Symbol.dispose]() {
      if (isDrawn) screen.write(ERASE_LINE);
      isDrawn = false;
      nextDrawMs = Number.POSITIVE_INFINITY;
    },
  };
}

/** Shows a bar of bytes while one piece of work runs. */
export async function withProgressBar<Result>(
  label: string,
  work: (update: ProgressBar['update']) => Promise<Result>,
): Promise<Result> {
  using shown = progressBar(label, 'bytes');
  return await work(shown.update);
}
