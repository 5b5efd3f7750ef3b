import { once } from 'node:events';
import { Spill } from '../../input/temporary-file.js';
import { RawJson, stringifyWithRaw } from './documents.js';

/**
 * A list in a document that may not fit into memory. The document begins with `ok`, so nothing is printed until the
 * list is whole. Meanwhile its items wait in a temporary file.
 */
export class LongList implements AsyncDisposable {
  /** Stands for the list in the document. */
  readonly placeholder = new RawJson(`"list-${crypto.randomUUID()}"`);
  readonly #spill = new Spill();
  readonly #parts: (readonly [position: number, length: number])[] = [];

  /** @param before what precedes each item. JSON is YAML too, as long as its lines are indented. */
  constructor(private readonly before: string) {}

  async add(items: readonly unknown[]): Promise<void> {
    if (items.length === 0) return;
    const texts = items.map((item) => this.before + stringifyWithRaw(item, JSON.stringify));
    const bytes = Buffer.from((this.#parts.length === 0 ? '' : ',') + texts.join());
    this.#parts.push([await this.#spill.append(bytes), bytes.length]);
  }

  /** Writes a document that has the placeholder. */
  async write(document: string, stream: NodeJS.WritableStream): Promise<void> {
    const [head, tail] = document.split(this.placeholder.text);
    stream.write(`${head}[`);
    for (const part of this.#parts) {
      // The program judges the errors of stdout. A closed pipe is not one.
      const isOpen = stream.write(this.#spill.read(...part)) || (await once(stream, 'drain').catch(() => false));
      if (!isOpen) return;
    }
    stream.write(`]${tail}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#spill[Symbol.asyncDispose]();
  }
}
