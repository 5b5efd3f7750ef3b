/** Sorts the facts of lines by the process that wrote them, and keeps those that mark an event. */
import { usageError } from '../base/errors.js';
import { BURST_GAP_MS, Burst } from './bursts.js';
import type { ProcessEnd } from './dialects/process.js';
import { byTime, detached, later, type Moment, type Period, type Source } from './evidence.js';
import type { Entry, Fact, Happening, Identity, Slowness } from './facts.js';
import { FailedStarts, precedesItsLog, toldAt } from './failed-starts.js';
import { Names, ranks } from './names.js';
import { isRefusal } from './problems.js';
import type { Mark, Recording, Run } from './recording.js';
import { isEndOf, isLikelierServer, isSameProgram, processOf } from './servers.js';
import type { Line } from './wrappers.js';
import {
  continueReplays,
  dropPreamble,
  isStart,
  JUMP_MS,
  mayBeReplaying,
  nameUnidentified,
  PREAMBLE,
  type Writer,
} from './writers.js';

/** The limit of marks, runs, bursts and names together. */
export const ITEMS_MAX = 200_000;
/** Of the lines that repeat a state, the first and the last one in this time are kept. */
const repeatMs = 10_000;
/** Events this close to the period are kept, because they tell who led and who was down at its start. */
const marginMs = 3_600_000;
const toldByMembers = ['leader', 'outage', 'lost', 'found', 'member', 'alarm'];
const replayed = ['member', 'alarm', 'compaction'];
const textCharsMax = 600;
/** A journal may have whole seconds, and may put the last lines of a process after the line about its end. */
const lateLinesMs = 1000;

export class Recorder {
  #marks: Mark[] = [];
  #bursts: { run: Run; burst: Burst }[] = [];
  readonly #writers: Writer[] = [];
  readonly #names = new Names();
  readonly #voters = new Set<string>();
  #file = '';
  /** The writers of this file: by host and process, by host alone, and by their id. */
  readonly #current = new Map<string, Writer>();
  /** The server of each host in this file. */
  readonly #servers = new Map<string, Writer>();
  readonly #failedStarts = new FailedStarts();

  constructor(private readonly period: Period) {}

  beginFile(name: string): void {
    this.#file = name;
    this.#current.clear();
    this.#servers.clear();
  }

  /** @returns the reason of a failed start, if the file has no line with a time */
  endFile(): string | undefined {
    let untimed: string | undefined;
    for (const [host, failure] of this.#failedStarts.takeAll()) {
      const { atMs, source } = failure;
      const writer =
        this.#servers.get(host) ?? (atMs ? this.#writerOf({ text: '', host }, [], { atMs, source }, false) : undefined);
      if (writer === undefined) untimed ??= failure.text;
      else this.#marks.push({ ...toldAt(failure, writer.run.last.atMs, 'after'), run: writer.run });
    }
    return this.#current.size === 0 ? untimed : undefined;
  }

  record(line: Line, { facts, earlier, isWitness = false, isCoarse, isKnown, product }: Entry, written: Moment): Run {
    const { host = '', pid } = line;
    const [server, last] = [this.#servers.get(host), this.#current.get(streamOf(line))];
    const isOther = server !== undefined && (!isSameProgram(line, server.process) || (last ?? server) !== server);
    const waiting = isOther ? [] : this.#failedStarts.take(host).filter(({ process }) => isSameProgram(line, process));
    const own = waiting.find((failure) => precedesItsLog(failure, { pid, ...written.source }, last === undefined));
    const writer = this.#writerOf(line, own ? [{ type: 'start' }] : facts, written, isWitness);
    // If the server's process goes on, it has not failed, and no other has tried to take its place.
    const failures = pid !== undefined && writer === last ? [] : waiting;
    if (written.atMs > (writer.reportedEnds?.[0]?.at.atMs ?? Infinity) + lateLinesMs) writer.reportedEnds = undefined;
    writer.failure ??= own;
    writer.product ??= product;
    writer.isKnown ||= isKnown;
    const { run } = writer;
    // A line with whole seconds was written after the line before it.
    const isRounded = isCoarse && run.last.atMs > written.atMs && run.last.atMs < written.atMs + 1000;
    const at = isRounded ? { ...written, atMs: run.last.atMs } : written;
    for (const failure of failures)
      if (failure !== own) this.#marks.push({ ...toldAt(failure, at.atMs, 'before'), run });
    if (at.atMs - run.last.atMs >= PREAMBLE.pauseMs) writer.own = run.last;
    run.last = later(at, run.last);
    for (const fact of earlier?.facts ?? []) this.#take(writer, fact, { ...at, atMs: at.atMs - (earlier?.ms ?? 0) });
    for (const fact of facts) this.#take(writer, fact, at);
    if (writer !== server && isLikelierServer(writer, server)) this.#servers.set(detached(host), writer);
    if (facts.length > 0) this.#limit();
    return run;
  }

  /** Whether a line about the end of a process is about the server of its host. */
  isOfServer(line: Line, end: ProcessEnd): boolean {
    return isEndOf(this.#servers.get(line.host ?? ''), line, end);
  }

  /** Takes a line in no product's format that tells the end of the server. */
  end(line: Line, fact: Happening, source: Source, atMs: number | undefined): void {
    const { host = '' } = line;
    const server = this.#servers.get(host);
    if (fact.type === 'failed-start') {
      this.#failedStarts.add(host, { text: fact.text, source, atMs, process: processOf(line) });
    } else if (server !== undefined) {
      const at = { atMs: Math.max(atMs ?? 0, server.run.last.atMs), source };
      server.own = server.run.last;
      // Without a process id, later lines may be those of the next process.
      if (server.process.pid === undefined) this.#mark(server, fact, at);
      else server.reportedEnds = [...(server.reportedEnds ?? []), { fact: copied(fact), at }].slice(0, 2);
    }
    this.#limit();
  }

  /** The runs that are left out because they are not those of a member. */
  temporaryRuns(): Run[] {
    return this.#writers.flatMap(({ run, isTemporary }) => (isTemporary ? run : []));
  }

  result(): Recording {
    const writers = this.#writers
      .filter(({ isLeftOut }) => !isLeftOut)
      .sort(({ run: a }, { run: b }) => byTime(a.first, b.first) || Number(b.hasStart) - Number(a.hasStart));
    nameUnidentified(this.#names, writers);
    for (const writer of writers) {
      const { failure, run, reportedEnds = [] } = writer;
      for (const { fact, at } of reportedEnds) this.#mark(writer, fact, at);
      if (failure)
        this.#mark(
          writer,
          { type: 'crash', text: `failed to start: ${failure.text}` },
          { ...run.last, source: failure.source },
        );
    }
    const nameOf = this.#names.resolver();
    continueReplays(writers);
    const sortsOf = this.#names.sorts(nameOf);
    const byRun = new Map(writers.map((writer) => [writer.run, writer]));
    // The members know their elections and losses more exactly than `watch` does.
    const hasMembers = writers.some(({ run, isIdentified }) => !run.isWitness && isIdentified);
    const counts = ({ run, type, atMs }: Mark) =>
      byRun.has(run) &&
      !(hasMembers && run.isWitness && toldByMembers.includes(type)) &&
      !(replayed.includes(type) && atMs <= (byRun.get(run)?.replayedUntil?.atMs ?? 0));
    return {
      marks: this.#marks
        .filter(counts)
        .sort((a, b) => byTime(a, b) || nameOf(a.run.word).localeCompare(nameOf(b.run.word))),
      runs: [...byRun.keys()],
      bursts: this.#bursts.filter(({ run }) => byRun.has(run)),
      listedVoters: new Set(this.#voters.values().map(nameOf)),
      nameOf,
      isIdentified: (name) => sortsOf(name).size > 0,
      areDistinct: (name, other) => name !== other && !sortsOf(name).isDisjointFrom(sortsOf(other)),
    };
  }

  #writerOf(line: Line, facts: readonly Fact[], at: Moment, isWitness: boolean): Writer {
    const [{ host = '' }, stream] = [line, streamOf(line)];
    const last = this.#current.get(stream);
    const id = facts[0]?.type === 'self' ? facts[0].id : undefined;
    const hasStart = isStart(facts[0], last, at);
    const isOther = id !== undefined && (last?.id ?? id) !== id;
    let writer = isOther ? this.#current.get(`#${id}`) : last;
    const hasJumped = writer !== undefined && at.atMs < writer.run.last.atMs - JUMP_MS;
    if (writer === undefined || hasStart || hasJumped) {
      if (hasStart && last !== undefined) dropPreamble(last, at.atMs);
      let previous = hasJumped || isOther ? undefined : (writer ?? this.#current.get(host));
      while (previous?.isLeftOut) previous = previous.previous;
      const word = `#${this.#writers.length}`;
      writer = {
        run: { word, first: at, last: at, hasStart, previous: previous?.run, isWitness },
        previous,
        process: processOf(line),
        origin: { name: detached(host || this.#file), rank: host ? ranks.host : ranks.file },
        bursts: new Map(),
        repeats: new Map(),
      };
      this.#writers.push(writer);
      this.#limit();
    }
    if (writer !== last) for (const key of [stream, host]) this.#current.set(detached(key), writer);
    return writer;
  }

  #take(writer: Writer, fact: Fact, at: Moment): void {
    if (!isIdentity(fact)) writer.own = writer.run.last;
    if (isIdentity(fact)) this.#identify(writer, fact);
    else if (fact.type === 'slow') this.#burstOf(writer, fact, at).add(fact, at);
    else this.#mark(writer, fact, at);
  }

  #burstOf({ run, bursts }: Writer, { of }: Slowness, at: Moment): Burst {
    const last = bursts.get(of);
    if (last !== undefined && at.atMs - last.last.atMs <= BURST_GAP_MS) return last;
    const burst = new Burst(of, at);
    bursts.set(of, burst);
    this.#bursts.push({ run, burst });
    return burst;
  }

  /** Leaves out what the writer only repeats. */
  #mark(writer: Writer, fact: Happening, at: Moment): void {
    const { run, repeats, start, end } = writer;
    if (fact.type === 'start' && start !== undefined) {
      if (fact.version) Object.assign(start, { version: copied(fact).version, source: at.source });
      return;
    }
    // A process that shuts down loses all its peers.
    if (fact.type === 'lost' && end !== undefined) return;
    if (replayed.includes(fact.type) && writer.isReplaying && (fact.type !== 'member' || fact.peer !== undefined))
      return;
    if (fact.type === 'member' && fact.peer !== undefined && mayBeReplaying(writer, at)) writer.replayedUntil = at;
    if (fact.type === 'no-leader') writer.candidateTerm = fact.term ?? writer.candidateTerm;
    const state = stateOf(fact);
    const repeat = state === undefined ? undefined : repeats.get(state);
    const isRepeated = repeat !== undefined && at.atMs - repeat.keptMs < repeatMs;
    if (isRepeated && repeat.last !== undefined) {
      Object.assign(repeat.last, at);
      return;
    }
    const mark: Mark = { ...copied(fact), ...at, run };
    if (isRepeated) repeat.last = mark;
    else if (state !== undefined) repeats.set(detached(state), { keptMs: at.atMs });
    if (mark.type !== 'recovery') writer.start = mark.type === 'start' ? mark : undefined;
    switch (mark.type) {
      case 'start':
      case 'ready':
        // The file begins after the start. A sealed Vault has a text, and replays nothing.
        if (mark.type === 'ready' && !run.hasStart && mark.text === undefined) writer.replayedUntil = at;
        writer.isReplaying = mark.type === 'start' && mark.replaysLog === true;
        writer.isReady = mark.type === 'ready';
        writer.end = undefined;
        break;
      case 'stop':
      case 'crash':
        if (end === undefined) writer.end = mark;
        else if (end.type === 'stop' && end.isVague && !(mark.type === 'stop' && mark.isVague))
          Object.assign(end, { isVague: false }, mark);
        if (end !== undefined) return;
        break;
      case 'leader':
        this.#noteLeader(writer, mark);
        repeats.clear();
        break;
      case 'followed':
      case 'steps-down':
        repeats.delete('');
        break;
      case 'found':
        for (const isRefused of [true, false]) repeats.delete(`${isRefused} ${mark.peer}`);
    }
    this.#marks.push(mark);
  }

  #noteLeader(writer: Writer, mark: Mark & { type: 'leader' }): void {
    if (mark.peer === undefined) {
      // Older versions of HashiCorp's Raft log only the term of the candidate.
      Object.assign(mark, { term: mark.term ?? writer.candidateTerm });
      writer.wonMs = mark.atMs;
    } else if (mark.isHearsay && !writer.hasName && mark.atMs - (writer.wonMs ?? 0) < PREAMBLE.pauseMs) {
      // A new leader of Consul announces its own name.
      this.#name(writer, mark.peer);
    }
    writer.candidateTerm = undefined;
  }

  #identify(writer: Writer, told: Identity): void {
    const { word } = writer.run;
    if (told.type === 'self' && writer.id !== undefined) return;
    const fact = copied(told);
    if (fact.type === 'temporary') {
      // With its start in the file, only that line decides.
      writer.isTemporary ||= writer.start !== undefined || !writer.run.hasStart;
      writer.isLeftOut ||= writer.isTemporary;
    } else if (fact.type === 'voter') {
      this.#voters.add(fact.peer);
    } else if (fact.type === 'address') {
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
      this.#name(writer, fact.name);
    }
  }

  #name(writer: Writer, name: string): void {
    Object.assign(writer, { hasName: true, isIdentified: true });
    this.#names.link(name, writer.run.word);
    this.#names.label(writer.run.word, name, ranks.name);
  }

  #limit(): void {
    const size = () =>
      this.#marks.length + this.#bursts.length + this.#writers.length + this.#names.size + this.#voters.size;
    if (size() <= ITEMS_MAX) return;
    const isNear = (fromMs: number, toMs = fromMs) =>
      toMs >= this.period.fromMs - marginMs && fromMs <= this.period.toMs + marginMs;
    this.#marks = this.#marks.filter(({ atMs }) => isNear(atMs));
    this.#bursts = this.#bursts.filter(({ burst }) => isNear(burst.first.atMs, burst.last.atMs));
    if (size() > 0.9 * ITEMS_MAX) {
      throw usageError(`the logs have over ${ITEMS_MAX} events`, 'choose a shorter time with --since and --until');
    }
  }
}

const streamOf = ({ host = '', pid }: Line) => (pid === undefined ? host : `${host} ${pid}`);

/** A key for the facts that a product repeats while a state lasts. */
function stateOf(fact: Happening): string | undefined {
  if (fact.type === 'no-leader') return '';
  return fact.type === 'lost' && fact.isRepeated ? `${isRefusal(fact.error)} ${fact.peer}` : undefined;
}

function isIdentity(fact: Fact): fact is Identity {
  return ['self', 'alias', 'name', 'address', 'voter', 'temporary'].includes(fact.type);
}

/** The fact with short texts of its own. */
function copied<Some extends Fact>(fact: Some): Some {
  const fields = Object.entries(fact).map(([name, value]) => [
    name,
    typeof value === 'string' && name !== 'type' ? detached(value.slice(0, textCharsMax)) : value,
  ]);
  return Object.fromEntries(fields);
}
