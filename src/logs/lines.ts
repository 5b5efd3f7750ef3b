/** Splits a file into numbered lines without their wrappers. */
import { isContinuation } from './dialects/hashicorp.js';
import { type Line, unwrap } from './wrappers.js';

/** The rest of a longer line is dropped. */
const lineCharsMax = 64 * 1024;
const continuationsMax = 40;

export interface NumberedLine extends Line {
  /** From 1, as `sed -n` counts. */
  readonly number: number;
}

/** The lines of each chunk, without blank ones. A file whose first line ends with a lone CR is split at each CR. */
export async function* linesOf(chunks: AsyncIterable<Buffer> | Iterable<Buffer>): AsyncGenerator<NumberedLine[]> {
  const decoder = new TextDecoder();
  let [rest, number] = ['', 0];
  let separator: string | RegExp | undefined;
  let parts: { readonly text: string; readonly number: number } | undefined;
  const take = (raw: string): NumberedLine[] => {
    const line = unwrap(raw.slice(0, lineCharsMax));
    number++;
    const whole = { text: ((parts?.text ?? '') + line.text).slice(0, lineCharsMax), number: parts?.number ?? number };
    parts = line.isPartial ? whole : undefined;
    const text = whole.text.trimEnd();
    // journalctl marks boots, and the lack of entries, with such lines.
    return line.isPartial || text === '' || /^-- .* --$/.test(text) ? [] : [{ ...line, text, number: whole.number }];
  };
  for await (const chunk of chunks) {
    const text = rest + decoder.decode(chunk, { stream: true });
    const [end] = /\n|\r[^\r\n]/.exec(separator === undefined ? text : '') ?? [];
    if (end !== undefined) separator = end === '\n' ? end : /\r\n?|\n/;
    const lines = text.split(separator ?? '\n');
    rest = lines.pop()!.slice(0, lineCharsMax);
    yield lines.flatMap(take);
  }
  yield take(rest);
}

/** Passes on each line with those that continue it. */
export class Paragraphs {
  #held: { readonly line: NumberedLine; readonly more: string[] } | undefined;

  constructor(private readonly take: (line: NumberedLine, more: readonly string[]) => void) {}

  add(line: NumberedLine): void {
    const held = this.#held;
    if (held && held.line.host === line.host && held.more.length < continuationsMax && isContinuation(line.text)) {
      held.more.push(line.text);
      return;
    }
    this.end();
    this.#held = { line, more: [] };
  }

  end(): void {
    if (this.#held !== undefined) this.take(this.#held.line, this.#held.more);
    this.#held = undefined;
  }
}
