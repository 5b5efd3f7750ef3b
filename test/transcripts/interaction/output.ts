import { indent } from './describe.js';

const LEVELS = ['DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL', 'NONE'] as const;
type Level = (typeof LEVELS)[number];

/** The output of a step. Transcripts have no log lines, so only level NONE matters: it drops all output. */
export class Output {
  #level: Level = 'DEBUG';
  #text = '';

  get level(): string {
    return this.#level;
  }

  isQuiet(): boolean {
    return this.#level === 'NONE';
  }

  /** @throws StepError if there is no such level */
  setLevel(name: string): void {
    const level = LEVELS.find((known) => known === name.toUpperCase());
    if (level === undefined) throw new StepError(`log levels must be either of [${LEVELS.join(' ')}]`);
    this.#level = level;
  }

  write(text: string): void {
    if (!this.isQuiet()) this.#text += text;
  }

  /** Takes what was printed. */
  take(): string {
    const text = this.#text;
    this.#text = '';
    return text;
  }

  /** Indents the output of `act` by two spaces. */
  indented(act: () => void): void {
    const before = this.take();
    try {
      act();
    } finally {
      const inner = this.take();
      this.#text = before + indent(inner === '' || inner.endsWith('\n') ? inner : `${inner}\n`);
    }
  }
}

/** A failed step. The message becomes its output. */
export class StepError extends Error {
  override readonly name = 'StepError';
}
