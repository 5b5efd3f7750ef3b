/** Reads log files. It keeps only the lines that mark an event, so its memory does not grow with their size. */
import { basename, dirname } from 'node:path';
import { usageError } from '../base/errors.js';
import { listed } from '../base/words.js';
import { binaryFormatOf, gzip, peek, wrongFormat } from '../input/formats.js';
import { inputChunks, inputName } from '../input/read-input.js';
import { gunzipped } from '../input/snapshot-input.js';
import { readEtcdJson, readEtcdMessage, readEtcdText } from './dialects/etcd.js';
import { readHashicorpJson, readHashicorpText } from './dialects/hashicorp.js';
import { readWatchJson, readWatchText } from './dialects/watch.js';
import type { Entry } from './facts.js';
import { type Period, Recorder, type Recording } from './recorder.js';
import { Clock, hasZone } from './times.js';
import { type Line, parsed, unwrap } from './wrappers.js';

/** The rest of a longer line is dropped. */
const lineCharsMax = 64 * 1024;
const wanted = 'a log of etcd, Vault, Nomad or Consul, or the output of raftctl watch';

export interface ReadOptions {
  /** For lines without one. */
  readonly zone: string;
  readonly year?: number | undefined;
  /** Events far outside it are dropped if there are too many. */
  readonly period: Period;
  readonly nowMs: number;
}

export interface Logs extends Recording {
  readonly product: string | undefined;
  readonly lines: number;
  readonly linesNotUnderstood: number;
  /** Set if a line had no zone. */
  readonly assumedZone: string | undefined;
  readonly assumedYears: readonly number[];
}

/** @param paths `-` is standard input @throws RaftctlError E_USAGE for a file that is no log; E_CORRUPT for a damaged gzip file */
export async function readLogs(paths: readonly string[], options: ReadOptions): Promise<Logs> {
  const reader = new LogReader(options);
  for (const path of new Set(paths)) {
    const { head, chunks } = await peek(inputChunks(path));
    const format = binaryFormatOf(head);
    if (format !== undefined && format !== gzip) {
      await chunks.return?.();
      throw wrongFormat(path, format, wanted);
    }
    const name = inputName(path);
    await reader.read(name, format === gzip ? gunzipped({ name, chunks }) : chunks, memberOfFile(path, paths));
  }
  return reader.result();
}

/** The name of a member whose log does not tell one: that of its pod, its file, or else its folder. */
export function memberOfFile(path: string, paths: readonly string[]): string {
  const stemOf = (file: string) => basename(file).replace(/(?:\.(?:log|txt|jsonl?|ndjson|gz|[\d-]+))+$/, '');
  const [, pod] = /[^/_]+_([^/_]+)_[^/_]+\/[^/]+\/\d+\.log[^/]*$/.exec(path) ?? [];
  const isShared = paths.some((other) => stemOf(other) === stemOf(path) && dirname(other) !== dirname(path));
  return pod ?? (isShared ? basename(dirname(path)) : stemOf(inputName(path)));
}

export class LogReader {
  readonly #clock: Clock;
  readonly #recorder: Recorder;
  readonly #products = new Set<string>();
  #lines = 0;
  #understood = 0;

  constructor({ zone, year, nowMs, period }: ReadOptions) {
    this.#clock = new Clock(zone, year, nowMs);
    this.#recorder = new Recorder(period);
  }

  async read(
    name: string,
    chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
    member = memberOfFile(name, []),
  ): Promise<void> {
    const before = { lines: this.#lines, understood: this.#understood };
    this.#recorder.beginFile(member);
    const decoder = new TextDecoder();
    let [rest, parts] = ['', ''];
    const take = (raw: string) => {
      const line = unwrap(raw.endsWith('\r') ? raw.slice(0, -1) : raw);
      if (line.isPartial) parts = (parts + line.text).slice(0, lineCharsMax);
      else if (parts === '') this.#line(line);
      else this.#line({ ...line, text: parts + line.text });
      if (!line.isPartial) parts = '';
    };
    for await (const chunk of chunks) {
      const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
      rest = lines.pop()!.slice(0, lineCharsMax);
      for (const line of lines) take(line.slice(0, lineCharsMax));
    }
    take(rest);
    if (this.#lines > before.lines && this.#understood === before.understood) {
      throw usageError(
        `no line of ${name} was understood`,
        `give ${wanted}, as UTF-8; Windows PowerShell writes UTF-16 with >`,
      );
    }
  }

  /** @throws RaftctlError E_USAGE if the logs are empty, or of several products */
  result(): Logs {
    const products = [...this.#products];
    if (this.#lines === 0) throw usageError('the logs are empty', `give ${wanted}`);
    if (products.length > 1) throw usageError(`these are logs of ${listed(products)}`, 'give those of one cluster');
    const { zone, hasAssumedZone, assumedYears } = this.#clock;
    return {
      ...this.#recorder.result(),
      product: products[0],
      lines: this.#lines,
      linesNotUnderstood: this.#lines - this.#understood,
      assumedZone: hasAssumedZone ? zone : undefined,
      assumedYears: [...assumedYears].sort(),
    };
  }

  #line(line: Line): void {
    // journalctl marks boots, and the lack of entries, with such lines.
    if (/^(?:\s*$|-- .* --$)/.test(line.text)) return;
    this.#lines++;
    const entry = entryOf(line);
    if (entry === undefined ? this.#isCrash(line) : this.#record(line, entry)) this.#understood++;
  }

  /** @returns false if its time cannot be read */
  #record(line: Line, entry: Entry): boolean {
    // The wrapper's time is a little later, but better than a guess.
    const isWrapperBetter = line.time !== undefined && !hasZone(entry.time) && hasZone(line.time);
    const atMs = this.#clock.read(isWrapperBetter ? line.time! : entry.time);
    if (atMs === undefined) return false;
    if (entry.product !== undefined) this.#products.add(entry.product);
    this.#recorder.record(line, entry, atMs, entry.isCoarse === true && !isWrapperBetter);
    return true;
  }

  /** systemd and Go's runtime tell the end of a process. The text of a panic is left out, because it may quote data. */
  #isCrash(line: Line): boolean {
    const exited =
      /^(?:etcd|vault|openbao|nomad|consul|k3s|rke2)[\w@-]{0,60}\.service: Main process exited, code=\w+, status=([\w/]{1,30})/;
    const status = line.pid === '1' ? exited.exec(line.text)?.[1] : undefined;
    if (status === undefined && !line.text.startsWith('panic: ')) return false;
    const atMs = line.time === undefined ? undefined : this.#clock.read(line.time);
    return this.#recorder.crash(line, status ? `ended with the status ${status}` : 'panicked', atMs);
  }
}

function entryOf({ text, json, program, time }: Line): Entry | undefined {
  if (text.startsWith('{"level":"')) return readEtcdJson(text);
  if (json === undefined && !/^\s{0,8}\{/.test(text)) {
    const entry = readEtcdText(text) ?? readHashicorpText(text) ?? readWatchText(text);
    const isBare = program === 'etcd' && time !== undefined && !text.startsWith('panic: ');
    return entry ?? (isBare ? readEtcdMessage(text, time) : undefined);
  }
  const document = json ?? parsed(text);
  return readHashicorpJson(document) ?? readWatchJson(document);
}
