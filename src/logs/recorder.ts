/** Sorts the facts of lines by the process that wrote them, and keeps those that mark an event. */
import { usageError } from '../base/errors.js';
import { BURST_GAP_MS, Burst, detached } from './bursts.js';
import type { Entry, Fact, Happening, Identity, Slowness } from './facts.js';
import { Names, ranks } from './names.js';
import type { Line } from './wrappers.js';

/** The limit of marks, runs, bursts and names together. */
export const ITEMS_MAX = 200_000;
/** If the time goes back further, another log has been appended. */
const jumpMs = 30_000;
/** A line that only repeats the state of its member is kept this often. */
const repeatMs = 10_000;
/** Events this close to the period are kept, because they tell who led and who was down at its start. */
const marginMs = 3_600_000;
/** The lines of a process before that of its start take at most this long, and have no longer pause than the second. */
const preamble = { ms: 5000, pauseMs: 1000 };
const toldByMembers = ['leader', 'outage', 'lost', 'found', 'member', 'alarm'];
const textCharsMax = 300;

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The lines of one process that follow each other in one file. */
export interface Run {
  /** Stands for its member in `Names`. */
  readonly word: string;
  readonly firstMs: number;
  lastMs: number;
  /** It begins with the start of the process. */
  readonly hasStart: boolean;
  /** It has ended with a line that says so. */
  hasEnd: boolean;
  /** It is a record of `watch`, and not the log of a member. */
  readonly isWitness: boolean;
}

export type Mark = Happening & { readonly atMs: number; readonly run: Run };

export interface Recording {
  /** Oldest first. */
  readonly marks: readonly Mark[];
  readonly runs: readonly Run[];
  readonly bursts: readonly { readonly run: Run; readonly burst: Burst }[];
  nameOf(word: string): string;
}

/** A run, with what is needed to read its next line. */
interface Writer {
  readonly run: Run;
  readonly previous: Writer | undefined;
  /** The last line that is surely its own. The first lines of the next process come before the line of its start. */
  ownMs: number | undefined;
  /** Its last mark is its start. */
  isStarting: boolean;
  id?: string;
  isIdentified: boolean;
  hasName: boolean;
  isReplaying: boolean;
  readonly bursts: Map<string, Burst>;
  /** When each repeated state was last kept. */
  readonly keptMs: Map<string, number>;
}

export class Recorder {
  #marks: Mark[] = [];
  #bursts: { run: Run; burst: Burst }[] = [];
  readonly #writers: Writer[] = [];
  /** Runs that are only the first lines of the next one. */
  readonly #preambles = new Set<Run>();
  readonly #names = new Names();
  #file = '';
  /** The writers of this file: by host and process, by host alone, and by their id. */
  readonly #current = new Map<string, Writer>();

  constructor(private readonly period: Period) {}

  beginFile(name: string): void {
    this.#file = name;
    this.#current.clear();
  }

  record(line: Line, { facts, earlier, isWitness = false }: Entry, lineMs: number, isCoarse: boolean): void {
    const writer = this.#writerOf(line, facts, lineMs, isWitness);
    const { run } = writer;
    // A line with whole seconds was written after the line before it.
    const atMs = isCoarse && run.lastMs < lineMs + 1000 ? Math.max(lineMs, run.lastMs) : lineMs;
    if (atMs - run.lastMs >= preamble.pauseMs) writer.ownMs = run.lastMs;
    run.lastMs = Math.max(run.lastMs, atMs);
    for (const fact of earlier?.facts ?? []) this.#take(writer, fact, atMs - (earlier?.ms ?? 0));
    for (const fact of facts) this.#take(writer, fact, atMs);
    if (facts.length > 0) this.#limit();
  }

  /** Ends the last process of a host. @returns false if there is none */
  crash({ host = '' }: Line, text: string, atMs: number | undefined): boolean {
    const writer = this.#current.get(host);
    if (writer !== undefined) this.#take(writer, { type: 'crash', text }, Math.max(atMs ?? 0, writer.run.lastMs));
    return writer !== undefined;
  }

  result(): Recording {
    // A process that has not told its id is the one before it in the same file.
    for (const { run, previous, isIdentified } of this.#writers) {
      if (previous !== undefined && !(isIdentified && previous.isIdentified))
        this.#names.link(previous.run.word, run.word);
    }
    const nameOf = this.#names.resolver();
    const runs = this.#writers.flatMap(({ run }) => (this.#preambles.has(run) ? [] : run));
    // The members know their elections and losses more exactly than `watch` does.
    const hasMembers = runs.some(({ isWitness }) => !isWitness);
    const marks = this.#marks
      .filter(({ run, type }) => !(hasMembers && run.isWitness && toldByMembers.includes(type)))
      .sort((a, b) => a.atMs - b.atMs || nameOf(a.run.word).localeCompare(nameOf(b.run.word)));
    return { marks, runs, bursts: this.#bursts, nameOf };
  }

  #writerOf({ host = '', pid }: Line, facts: readonly Fact[], atMs: number, isWitness: boolean): Writer {
    const stream = pid === undefined ? host : `${host} ${pid}`;
    const last = this.#current.get(stream);
    const id = facts[0]?.type === 'self' ? facts[0].id : undefined;
    const hasStart = facts[0]?.type === 'start' && !(facts[0].isLate && last?.isStarting);
    const isOther = id !== undefined && (last?.id ?? id) !== id;
    let writer = isOther ? this.#current.get(`#${id}`) : last;
    const hasJumped = writer !== undefined && atMs < writer.run.lastMs - jumpMs;
    if (writer === undefined || hasStart || hasJumped) {
      const run = { word: `#${this.#writers.length}`, firstMs: atMs, lastMs: atMs, hasStart, hasEnd: false, isWitness };
      const previous = hasJumped ? undefined : writer;
      if (hasStart && last !== undefined) this.#dropPreamble(last, atMs);
      writer = {
        run,
        previous,
        ownMs: undefined,
        isStarting: false,
        isIdentified: false,
        hasName: false,
        isReplaying: false,
        bursts: new Map(),
        keptMs: new Map(),
      };
      this.#writers.push(writer);
      this.#names.label(run.word, detached(host || this.#file), host ? ranks.host : ranks.file);
      this.#limit();
    }
    if (writer !== last) for (const key of [stream, host]) this.#current.set(detached(key), writer);
    return writer;
  }

  #dropPreamble(writer: Writer, startMs: number): void {
    const { run, ownMs } = writer;
    if (startMs < run.lastMs - jumpMs || startMs - run.lastMs >= preamble.pauseMs) return;
    if (startMs - (ownMs ?? run.firstMs) > preamble.ms && ownMs === undefined) run.lastMs = startMs - preamble.ms;
    else if (ownMs === undefined) this.#preambles.add(run);
    else run.lastMs = ownMs;
  }

  #take(writer: Writer, fact: Fact, atMs: number): void {
    if (!isIdentity(fact)) writer.ownMs = writer.run.lastMs;
    if (isIdentity(fact)) this.#identify(writer, fact);
    else if (fact.type === 'slow') this.#burstOf(writer, fact, atMs).add(fact, atMs);
    else this.#mark(writer, fact, atMs);
  }

  #burstOf({ run, bursts }: Writer, { of }: Slowness, atMs: number): Burst {
    const last = bursts.get(of);
    if (last !== undefined && atMs - last.toMs <= BURST_GAP_MS) return last;
    const burst = new Burst(of, atMs);
    bursts.set(of, burst);
    this.#bursts.push({ run, burst });
    return burst;
  }

  /** Leaves out what the writer only repeats. */
  #mark(writer: Writer, fact: Happening, atMs: number): void {
    const { run, keptMs } = writer;
    if (fact.type === 'start' && writer.isStarting) return;
    writer.isStarting = fact.type === 'start';
    // A process that shuts down loses all its peers.
    if (fact.type === 'lost' && run.hasEnd) return;
    switch (fact.type) {
      case 'start':
      case 'ready':
        writer.isReplaying = fact.type === 'start' && fact.replaysLog === true;
        run.hasEnd = false;
        break;
      case 'stop':
      case 'crash':
        if (run.hasEnd) return;
        run.hasEnd = true;
        break;
      case 'member':
      case 'alarm':
      case 'compaction':
        if (writer.isReplaying) return;
        break;
      case 'no-leader':
      case 'lost': {
        const state = fact.type === 'lost' ? detached(fact.peer) : '';
        if (atMs - (keptMs.get(state) ?? 0) < repeatMs) return;
        keptMs.set(state, atMs);
        break;
      }
      case 'leader':
      case 'steps-down':
        keptMs.delete('');
        break;
      case 'found':
        keptMs.delete(fact.peer);
    }
    this.#marks.push({ ...copied(fact), atMs, run });
  }

  #identify(writer: Writer, told: Identity): void {
    const { word } = writer.run;
    if (told.type === 'self' && writer.id !== undefined) return;
    const fact = copied(told);
    if (fact.type === 'address') {
      this.#names.locate(fact.peer, fact.address);
    } else if (fact.type === 'self') {
      this.#current.set(`#${fact.id}`, Object.assign(writer, { id: fact.id, isIdentified: true }));
      this.#names.link(fact.id, word);
    } else if (fact.type === 'alias') {
      writer.isIdentified ||= fact.peer === undefined;
      this.#names.link(fact.peer ?? fact.alias, fact.peer === undefined ? word : fact.alias);
    } else if (!fact.isFirst) {
      this.#names.label(fact.peer ?? word, fact.name, ranks.name);
    } else if (writer.run.hasStart && !writer.hasName) {
      Object.assign(writer, { hasName: true, isIdentified: true });
      this.#names.link(fact.name, word);
      this.#names.label(word, fact.name, ranks.name);
    }
  }

  #limit(): void {
    const size = () => this.#marks.length + this.#bursts.length + this.#writers.length + this.#names.size;
    if (size() <= ITEMS_MAX) return;
    const isNear = (fromMs: number, toMs = fromMs) =>
      toMs >= this.period.fromMs - marginMs && fromMs <= this.period.toMs + marginMs;
    this.#marks = this.#marks.filter(({ atMs }) => isNear(atMs));
    this.#bursts = this.#bursts.filter(({ burst }) => isNear(burst.fromMs, burst.toMs));
    if (size() > 0.9 * ITEMS_MAX) {
      throw usageError(`the logs have over ${ITEMS_MAX} events`, 'choose a shorter time with --since and --until');
    }
  }
}

function isIdentity(fact: Fact): fact is Identity {
  return ['self', 'alias', 'name', 'address'].includes(fact.type);
}

/** The fact with short texts of its own. */
function copied<Some extends Fact>(fact: Some): Some {
  const fields = Object.entries(fact).map(([name, value]) => [
    name,
    typeof value === 'string' && name !== 'type' ? detached(value.slice(0, textCharsMax)) : value,
  ]);
  return Object.fromEntries(fields);
}
