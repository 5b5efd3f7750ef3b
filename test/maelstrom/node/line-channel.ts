import type { Readable, Writable } from 'node:stream';
import type { Logger } from '../../../src/base/logger.js';
import { type Body, type Envelope, parseEnvelope } from './protocol.js';

/** A snapshot chunk needs about 350,000 characters. */
const lineCharactersMax = 8 * 1024 * 1024;
/** Limit of buffered output. Above it, messages between nodes are dropped, and Raft resends them. */
const waitingBytesMax = 16 * 1024 * 1024;

/** Reads and writes messages as JSON lines. Logs and drops invalid lines. */
export class LineChannel {
  #rest = '';
  #skipping = false;

  constructor(
    private readonly input: Readable,
    private readonly output: Writable,
    private readonly logger: Logger,
  ) {}

  /** Whether the output buffer is over its limit. */
  get congested(): boolean {
    return this.output.writableLength > waitingBytesMax;
  }

  /** Calls `onMessage` for each message. Resolves when the input ends or the output is closed. */
  receive(onMessage: (message: Envelope) => void): Promise<void> {
    return new Promise((resolve) => {
      this.output.once('error', () => resolve());
      this.input.once('error', () => resolve());
      this.input.once('end', resolve);
      this.input.setEncoding('utf8').on('data', (text: string) => this.#take(text, onMessage));
    });
  }

  send(envelope: { readonly src: string; readonly dest: string; readonly body: Body }): void {
    if (this.output.writable) this.output.write(`${JSON.stringify(envelope)}\n`);
  }

  #take(text: string, onMessage: (message: Envelope) => void): void {
    const lines = (this.#rest + text).split('\n');
    this.#rest = lines.pop() ?? '';
    for (const line of lines) {
      // The end of a line that was too long.
      if (this.#skipping) this.#skipping = false;
      else this.#parse(line, onMessage);
    }
    if (this.#rest.length <= lineCharactersMax) return;
    this.#rest = '';
    if (!this.#skipping) this.logger.warn('a line is too long and is dropped', { lineCharactersMax });
    this.#skipping = true;
  }

  #parse(line: string, onMessage: (message: Envelope) => void): void {
    if (line.trim() === '') return;
    const message = parseEnvelope(line);
    if (typeof message !== 'string') onMessage(message);
    else this.logger.warn('a line is not a message and is dropped', { reason: message, begin: line.slice(0, 80) });
  }
}
