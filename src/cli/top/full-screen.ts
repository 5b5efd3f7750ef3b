import type { ReadStream, WriteStream } from 'node:tty';

/** The alternate screen, no cursor, and no wrapping: a line with wide characters would scroll the header away. */
const enter = '\u001b[?1049h\u001b[?25l\u001b[?7l';
const leave = '\u001b[?7h\u001b[?25h\u001b[?1049l';
const home = '\u001b[H';
const clearLine = '\u001b[K';

/** One key: an escape sequence or a character. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: escape sequences start with one
const keyPattern = /\u001b[[O][A-Z]|[\s\S]/gu;

const keyNames: Readonly<Record<string, string>> = {
  '\u001b[A': 'up',
  '\u001bOA': 'up',
  '\u001b[B': 'down',
  '\u001bOB': 'down',
  '\u001b': 'escape',
  '\r': 'enter',
  '\n': 'enter',
};

const fatalSignals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;

/** The terminal's alternate screen. The normal screen is restored by `close`, by a signal and by a crash. */
export class FullScreen {
  #open = true;
  readonly #onSignal = (signal: NodeJS.Signals) => {
    this.close();
    // Raise the signal again, so that the parent process sees it.
    process.kill(process.pid, signal);
  };

  /** @param onKey gets a character, or `up`, `down`, `enter` or `escape` */
  constructor(
    private readonly output: WriteStream,
    private readonly input: ReadStream,
    private readonly onKey: (key: string) => void,
    private readonly onResize: () => void,
  ) {
    output.write(enter);
    // `exit` also follows an uncaught error.
    process.once('exit', this.close);
    for (const signal of fatalSignals) process.once(signal, this.#onSignal);
    output.on('resize', onResize);
    input.setRawMode(true);
    input.setEncoding('utf8');
    input.on('data', this.#onData);
    input.resume();
  }

  get size(): { readonly width: number; readonly height: number } {
    return { width: this.output.columns || 80, height: this.output.rows || 24 };
  }

  /** Replaces the content of the screen. @param lines one for each row */
  draw(lines: readonly string[]): void {
    // Clearing after a full line would erase its last character.
    if (this.#open) this.output.write(`${home}${lines.map((line) => `${clearLine}${line}`).join('\r\n')}`);
  }

  readonly close = (): void => {
    if (!this.#open) return;
    this.#open = false;
    this.input.setRawMode(false);
    this.output.write(leave);
    process.off('exit', this.close);
    for (const signal of fatalSignals) process.off(signal, this.#onSignal);
    this.output.off('resize', this.onResize);
    this.input.off('data', this.#onData);
    this.input.pause();
  };

  readonly #onData = (text: string) => {
    for (const [key] of text.matchAll(keyPattern)) this.onKey(keyNames[key] ?? key);
  };
}
