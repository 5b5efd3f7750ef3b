/** Reads log files. It keeps only the lines that mark an event, so its memory does not grow with their size. */
import { basename, dirname, posix } from 'node:path';
import { codeOf, usageError } from '../base/errors.js';
import { counted, listed } from '../base/words.js';
import { binaryFormatOf, gzip, peek, wrongFormat } from '../input/formats.js';
import { inputChunks, inputName } from '../input/read-input.js';
import { gunzipped } from '../input/snapshot-input.js';
import { readEtcdJson, readEtcdMessage, readEtcdText } from './dialects/etcd.js';
import { readHashicorpJson, readHashicorpText } from './dialects/hashicorp.js';
import { isReload, readProcessEnd } from './dialects/process.js';
import { readWatchJson, readWatchText } from './dialects/watch.js';
import type { Period } from './evidence.js';
import type { Entry } from './facts.js';
import { linesOf, type NumberedLine, Paragraphs } from './lines.js';
import { lackOfSpaceIn, type ProblemGroup, Problems } from './problems.js';
import { Recorder } from './recorder.js';
import type { Recording, Run } from './recording.js';
import { Clock, hasZone } from './times.js';
import { type Line, parsed } from './wrappers.js';

/** These first lines of a file show its order and its zone. */
const headLines = 500;
/** A file with the newest line first is read into memory, up to this size. */
const reversedCharsMax = 32 * 1024 * 1024;
/** A reload prints its error within this many lines. */
const reloadLines = 5;
const wanted = 'a log of etcd, Vault, Nomad or Consul, or the output of raftctl watch';

export interface ReadOptions {
  /** For lines without one. */
  readonly zone: string;
  readonly year?: number | undefined;
  /** Events far outside it are dropped if there are too many. */
  readonly period: Period;
  readonly nowMs: number;
}

/** A file that was left out, or read only in part. */
export interface Skipped {
  readonly file: string;
  readonly reason: string;
}

export interface Logs extends Recording {
  readonly product: string | undefined;
  readonly lines: number;
  /** No rule knows their message. */
  readonly linesNotUnderstood: number;
  /** Of those, the warnings and errors, and the lines in no known format. */
  readonly problemLines: number;
  readonly foreignLines: number;
  /** The warnings and errors of the period that no rule knows. */
  readonly problems: readonly ProblemGroup[];
  readonly skipped: readonly Skipped[];
  /** Set if a line had no zone. */
  readonly assumedZone: string | undefined;
  readonly assumedYears: readonly number[];
}

/** @param paths `-` is standard input @throws RaftctlError E_USAGE if no file is a log; E_CORRUPT if the only one is damaged */
export async function readLogs(paths: readonly string[], options: ReadOptions): Promise<Logs> {
  const reader = new LogReader(options);
  const memberOf = membersOfFiles(paths);
  for (const path of new Set(paths)) {
    const name = inputName(path);
    const { head, chunks } = await peek(inputChunks(path));
    const format = binaryFormatOf(head);
    if (format !== undefined && format !== gzip) {
      await chunks.return?.();
      if (paths.length === 1) throw wrongFormat(path, format, wanted);
      reader.skip(name, 'it is not a text file');
      continue;
    }
    await reader.read(name, format === gzip ? gunzipped({ name, chunks }) : chunks, memberOf(path)).catch((thrown) => {
      if (paths.length === 1 || codeOf(thrown) !== 'E_CORRUPT') throw thrown;
      reader.skip(name, 'it is damaged, so lines of it are missing');
    });
  }
  return reader.result();
}

/** The name of a file without what rotation adds: `.1`, `.gz`, `-20270101`, or a time before `.log`. */
const stemOf = (file: string) =>
  basename(file)
    .replace(/\.gz$/, '')
    .replace(/\.(?:log|txt|jsonl?|ndjson)(?:[.-][\d.-]{1,40})?$/, '')
    .replace(/-(?:\d{10,19}|\d{4}-\d\d-\d\dT[\d.-]{8,12})$/, '');

/** Names a member whose log does not tell its name: after its pod, its file, or else its folder. */
export function membersOfFiles(paths: readonly string[]): (path: string) => string {
  const folders = new Map<string, Set<string>>();
  for (const path of paths) folders.getOrInsert(stemOf(path), new Set()).add(dirname(path));
  return (path) => {
    const [, pod] = /[^/_]+_([^/_]+)_[^/_]+\/[^/]+\/\d+\.log[^/]*$/.exec(path) ?? [];
    const others = [...(folders.get(stemOf(path)) ?? [])].filter((folder) => folder !== dirname(path));
    if (pod !== undefined) return pod;
    const stem = stemOf(inputName(path));
    // The word "server" fits every member, so it keeps its folder.
    if (others.length === 0) return stem === 'server' ? posix.join(basename(dirname(path)), stem) : stem;
    return others.some((folder) => basename(folder) === basename(dirname(path)))
      ? dirname(path)
      : basename(dirname(path));
  };
}

export class LogReader {
  readonly #clock: Clock;
  readonly #recorder: Recorder;
  readonly #problems = new Problems();
  /** The first file of each product. */
  readonly #products = new Map<string, string>();
  readonly #skipped: Skipped[] = [];
  /** Of the current file: the number of its last line about a reload. */
  #reloadLine = -Infinity;
  #counts = { lines: 0, understood: 0, problems: 0, foreign: 0 };

  constructor(private readonly options: ReadOptions) {
    this.#clock = new Clock(options.zone, options.year, options.nowMs);
    this.#recorder = new Recorder(options.period);
  }

  /** @throws RaftctlError E_USAGE for a large file with the newest line first */
  async read(
    file: string,
    chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
    member = membersOfFiles([])(file),
  ): Promise<void> {
    const before = { ...this.#counts };
    this.#recorder.beginFile(member);
    this.#clock.beginFile();
    this.#reloadLine = -Infinity;
    const paragraphs = new Paragraphs((line, more) => this.#line(file, line, more));
    let held: NumberedLine[] | undefined = [];
    let [isReversed, heldChars, isUtf16] = [false, 0, false];
    const release = (lines: NumberedLine[]) => {
      if (isReversed) lines.reverse();
      isUtf16 = lines[0]?.text.includes('\0') === true;
      this.#learnZone(lines.slice(0, headLines));
      for (const line of lines) paragraphs.add(line);
    };
    for await (const lines of linesOf(chunks)) {
      for (const line of lines) {
        if (held === undefined) paragraphs.add(line);
        else if (held.push(line) === headLines) isReversed = this.#isReversed(held);
        if (held === undefined) continue;
        heldChars += line.text.length;
        if (isReversed && heldChars > reversedCharsMax)
          throw usageError(`${file} has its newest line first, and is too large for that`, 'turn it round with tac');
        if (isReversed || held.length < headLines) continue;
        release(held);
        held = undefined;
      }
    }
    if (held !== undefined) {
      isReversed ||= this.#isReversed(held);
      release(held);
    }
    paragraphs.end();
    const untimed = this.#recorder.endFile();
    const lines = this.#counts.lines - before.lines;
    if (lines === 0 || (untimed === undefined && this.#counts.foreign - before.foreign < lines)) return;
    this.#counts = before;
    if (untimed !== undefined) this.skip(file, `it has no time, and only tells a failed start: ${untimed}`);
    else
      this.skip(
        file,
        isUtf16 ? 'it is in UTF-16, as Windows PowerShell writes with >, or not text' : 'it is in no known format',
      );
  }

  skip(file: string, reason: string): void {
    this.#skipped.push({ file, reason });
  }

  /** @throws RaftctlError E_USAGE if there is no log, or logs of several products */
  result(): Logs {
    const { lines, understood, problems, foreign } = this.#counts;
    const [first, ...others] = this.#skipped;
    if (lines === 0 && first === undefined) throw usageError('the logs are empty', `give ${wanted}`);
    if (lines === 0 && first !== undefined) {
      const nor = others.length > 0 ? '; the other files are no logs either' : '';
      throw usageError(`no line of ${first.file} was understood: ${first.reason}${nor}`, `give ${wanted}`);
    }
    const products = [...this.#products.keys()];
    if (products.length > 1) {
      const files = [...this.#products].map(([product, file]) => `${file} is of ${product}`);
      throw usageError(`these are logs of ${listed(products)}`, `give those of one cluster: ${listed(files)}`);
    }
    const { zone, hasAssumedZone, assumedYears } = this.#clock;
    return {
      ...this.#recorder.result(),
      product: products[0],
      lines,
      linesNotUnderstood: lines - understood,
      problemLines: problems,
      foreignLines: foreign,
      problems: this.#problems.ranked(),
      skipped: [...this.#skipped, ...temporaryParts(this.#recorder.temporaryRuns())],
      assumedZone: hasAssumedZone ? zone : undefined,
      assumedYears: [...assumedYears].sort(),
    };
  }

  /** Whether the times mostly go back, as with `journalctl -r`. */
  #isReversed(head: readonly Line[]): boolean {
    const clock = new Clock('UTC', undefined, this.options.nowMs);
    const times = head.flatMap((line) => {
      const entry = entryOf(line, []);
      return (entry === undefined || entry.isCoarse ? undefined : clock.read(entry.time)) ?? [];
    });
    const steps = times.slice(1).map((ms, at) => Math.sign(ms - times[at]!));
    // In a few joined lines, the time goes back too.
    return steps.reduce((sum, step) => sum + step, 0) < (head[0]?.program === undefined ? -2 : 0);
  }

  /** A line of systemd may come before the first line that shows the zone. */
  #learnZone(head: readonly Line[]): void {
    for (const line of head) {
      const time = line.time === undefined || hasZone(line.time) ? undefined : entryOf(line, [])?.time;
      const atMs = time !== undefined && hasZone(time) ? this.#clock.read(time) : undefined;
      if (atMs === undefined) continue;
      this.#clock.learn(String(line.time), atMs);
      return;
    }
  }

  #line(file: string, line: NumberedLine, more: readonly string[]): void {
    const [counts, lines, source] = [this.#counts, 1 + more.length, { file, line: line.number }];
    counts.lines += lines;
    const end = line.text.startsWith('{') ? undefined : readProcessEnd(line);
    if (isReload(line)) this.#reloadLine = line.number;
    const isOfReload = end?.fact.type === 'failed-start' && Math.abs(line.number - this.#reloadLine) <= reloadLines;
    if (end !== undefined && !isOfReload) {
      const isOwn = this.#recorder.isOfServer(line, end);
      if (isOwn)
        this.#recorder.end(line, end.fact, source, line.time === undefined ? undefined : this.#clock.read(line.time));
      counts[isOwn ? 'understood' : 'foreign'] += lines;
      return;
    }
    const entry = entryOf(line, more);
    // The wrapper's time is a little later, but better than a guess.
    const isWrapperBetter =
      entry !== undefined && line.time !== undefined && !hasZone(entry.time) && hasZone(line.time);
    const atMs = entry && this.#clock.read(isWrapperBetter ? line.time! : entry.time);
    if (entry === undefined || atMs === undefined) {
      counts.foreign += lines;
      return;
    }
    if (typeof line.time === 'string' && !hasZone(line.time) && hasZone(entry.time)) this.#clock.learn(line.time, atMs);
    if (entry.product !== undefined) this.#products.getOrInsert(entry.product, file);
    const { problem, isKnown } = entry;
    const error = problem && (lackOfSpaceIn(problem.error ?? '') ?? lackOfSpaceIn(problem.message));
    const facts = error ? [...entry.facts, { type: 'slow', of: 'space', ms: 0, error } as const] : entry.facts;
    const isCoarse = entry.isCoarse === true && !isWrapperBetter;
    const run = this.#recorder.record(line, { ...entry, facts, isCoarse }, { atMs, source });
    if (isKnown) counts.understood += lines;
    if (isKnown || problem === undefined) return;
    counts.problems += lines;
    const { fromMs, toMs } = this.options.period;
    if (atMs >= fromMs && atMs <= toMs) this.#problems.add(problem, { atMs, source }, run.word);
  }
}

function temporaryParts(runs: readonly Run[]): Skipped[] {
  return [...Map.groupBy(runs, ({ first }) => first.source.file)].map(([file, own]) => ({
    file,
    reason: `only ${counted(own.length, 'run')} of a temporary etcd, as k3s starts it on a copy of its data, from line ${own[0]!.first.source.line}`,
  }));
}

function entryOf(line: Line, more: readonly string[]): Entry | undefined {
  const { text, json, program, time } = line;
  if (text.startsWith('{"level":"')) return readEtcdJson(text);
  if (json === undefined && !/^\s{0,8}\{/.test(text)) {
    const entry = readEtcdText(text) ?? readHashicorpText(text, more) ?? readWatchText(text);
    // The indented lines are stack traces and the help of the flags.
    const isBare = program === 'etcd' && time !== undefined && /^\S/.test(text);
    return entry ?? (isBare ? readEtcdMessage(line, time) : undefined);
  }
  const document = json ?? parsed(text);
  return readHashicorpJson(document) ?? readWatchJson(document);
}
