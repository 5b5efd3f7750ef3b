import { type Ending, ending, startBinary } from '../harness/binary.js';

/** The fields of an `-o ndjson` line that tests use. */
export interface StreamEvent {
  readonly kind: string;
  readonly phase?: string;
  readonly changeId?: string;
}

/** A command process with `-o ndjson`. A test can follow its events and kill it. */
export class StreamingCommand {
  readonly events: StreamEvent[] = [];
  readonly ended: Promise<Ending>;
  readonly #child;
  #rest = '';
  #stderr = '';
  #listeners: (() => void)[] = [];
  #hasEnded = false;

  constructor(args: readonly string[], endpoints: string, home: string) {
    this.#child = startBinary([...args, '-o', 'ndjson', '--endpoints', endpoints], home);
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => this.#hear(text));
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr += text;
    });
    this.ended = ending(this.#child);
    void this.ended.then(() => {
      this.#hasEnded = true;
      this.#wake();
    });
  }

  /** Resolves with true when the command reports `phase`, or with false if it exits first. */
  async reports(phase: string): Promise<boolean> {
    const fits = (event: StreamEvent) => event.kind === 'ChangeEvent' && event.phase === phase;
    for (;;) {
      if (this.events.some(fits)) return true;
      if (this.#hasEnded) return false;
      await new Promise<void>((resolve) => this.#listeners.push(resolve));
    }
  }

  /** Resolves when the command reports `phase`. Rejects if it exits first. */
  async phase(phase: string): Promise<void> {
    if (!(await this.reports(phase)))
      throw new Error(`the command exited before it reported ${phase}:\n${this.output}`);
  }

  /** All output, for failure messages. */
  get output(): string {
    return `${this.events.map((event) => JSON.stringify(event)).join('\n')}\n${this.#stderr}`;
  }

  kill(): Promise<Ending> {
    this.#child.kill('SIGKILL');
    return this.ended;
  }

  #hear(text: string): void {
    const lines = `${this.#rest}${text}`.split('\n');
    this.#rest = lines.pop() ?? '';
    this.events.push(...lines.filter(Boolean).map((line) => JSON.parse(line) as StreamEvent));
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#listeners.splice(0)) resolve();
  }
}
