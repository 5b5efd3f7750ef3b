import type { ChangeMembersRequest, ChangeMembersResponse, ChangePlan } from '../../client/index.js';
import { phaseNames } from '../command/wire-names.js';
import { INTERRUPTED_EXIT } from '../terminal/interrupted.js';
import { isUtf8 } from '../terminal/style.js';
import { hasEnded, toCatchUpData } from './change-data.js';
import { whenNumbers } from './change-flags.js';
import {
  advance,
  beginProgress,
  type ChangeProgress,
  changeBlock,
  heartbeatLine,
  phaseLine,
} from './change-progress.js';

/** Longest time for a change to begin, in milliseconds: before that there is nothing to come back to, however short the time to wait is. */
export const beginTimeoutMs = 30_000;

/** How long a command stays with a change, and whom it tells. */
export interface FollowOptions {
  /** Id of the change, as long as no event names another one. */
  readonly id: string;
  readonly report: ChangeReport;
  /** False: only until the change has begun. */
  readonly wait: boolean;
  readonly waitTimeoutMs: number;
  /** Phases that are as far as the change goes by itself: joint, where it is left by hand; ready, where something has to promote. */
  readonly restsIn: readonly string[];
  /** Writes one document of several. */
  readonly emit: (document: unknown) => Promise<void>;
  readonly onPlan?: (plan: ChangePlan) => void;
}

/** How far a command came with a change. */
export interface Followed {
  readonly plan: ChangePlan | undefined;
  readonly last: ChangeMembersResponse | undefined;
  /** The change goes on without the command. */
  readonly detached: boolean;
}

/**
 * Follows a change: until it has ended, or the time to wait is over. Ctrl-C ends the command, never the change, and says how to come back.
 * @param open the events of the change, until the signal is aborted
 */
export async function followChange(
  open: (signal: AbortSignal) => AsyncIterable<ChangeMembersResponse>,
  options: FollowOptions,
): Promise<Followed> {
  const { report, wait, waitTimeoutMs, restsIn } = options;
  const stop = new AbortController();
  let last: ChangeMembersResponse | undefined;
  const detach = () => {
    report.end();
    process.stderr.write(
      `\ndetached: the change goes on. Come back to it with: raftctl member change watch ${last?.changeId || options.id}\n`,
    );
    process.exit(INTERRUPTED_EXIT);
  };
  process.once('SIGINT', detach);
  const startedMs = performance.now();
  let hasBegun = false;
  let timer = setTimeout(() => stop.abort(), Math.max(waitTimeoutMs, beginTimeoutMs));
  let plan: ChangePlan | undefined;
  try {
    for await (const event of open(stop.signal)) {
      last = event;
      if (!hasBegun && phaseNames[event.phase] !== 'planned') {
        hasBegun = true;
        clearTimeout(timer);
        timer = setTimeout(() => stop.abort(), Math.max(0, startedMs + waitTimeoutMs - performance.now()));
      }
      // What is to be said of the plan stands above the report, which may be drawn over what is below it.
      if (event.plan !== undefined) options.onPlan?.(event.plan);
      report.see(event);
      for (const document of eventDocuments(event, new Date())) await options.emit(document);
      if (event.plan !== undefined) {
        plan = event.plan;
        // Planned is not begun: what is told next has begun.
        continue;
      }
      if (!wait || restsIn.includes(phaseNames[event.phase])) break;
    }
  } finally {
    stop.abort();
    report.end();
    clearTimeout(timer);
    process.off('SIGINT', detach);
  }
  return { plan, last, detached: isDetached(last, restsIn) };
}

function isDetached(last: ChangeMembersResponse | undefined, restsIn: readonly string[]): boolean {
  if (last === undefined || last.unchanged) return false;
  const phase = phaseNames[last.phase];
  return !hasEnded(phase) && !restsIn.includes(phase);
}

/** Phases in which the change of a request waits for somebody, or something, before it goes on. */
export function restingPhases({
  explicitLeave,
  promotion,
}: Pick<ChangeMembersRequest, 'explicitLeave' | 'promotion'>): string[] {
  const waits = promotion !== undefined && promotion.when !== whenNumbers.ready;
  return [...(explicitLeave ? ['joint'] : []), ...(waits ? ['ready'] : [])];
}

/** An event as programs read it: one line, or while nodes catch up one for each of them. */
export function eventDocuments(
  { changeId, phase, text, catchUp }: ChangeMembersResponse,
  now: Date,
): Readonly<Record<string, unknown>>[] {
  const head = { kind: 'ChangeEvent', changeId, phase: phaseNames[phase] };
  const ts = now.toISOString();
  if (catchUp.length === 0) return [{ ...head, text, ts }];
  return catchUp.map((caught) => {
    const { id: node, ...fields } = toCatchUpData(caught);
    return { ...head, node, ...fields, text, ts };
  });
}

/** Tells a person how a change goes, on stderr. */
export interface ChangeReport {
  see(event: ChangeMembersResponse): void;
  /** Nothing more comes; what was said last stays. */
  end(): void;
}

/** Where a report writes to: a stream that may be a terminal. */
export interface ReportStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

const heartbeatMs = 10_000;
const redrawMs = 250;

/** How much is to be told. */
export interface ReportOptions {
  readonly quiet: boolean;
  /** Other lines are written as well, and nothing may be drawn over them. */
  readonly verbose: boolean;
}

/** The report that fits: none where quiet was asked for, a block that is drawn anew on a terminal, otherwise one line a phase. */
export function reportFor(
  id: string,
  { quiet, verbose }: ReportOptions,
  stream: ReportStream,
  env: NodeJS.ProcessEnv,
): ChangeReport {
  if (quiet) return { see() {}, end() {} };
  const drawn = stream.isTTY === true && env['TERM'] !== 'dumb' && !env['CI'] && !verbose;
  return drawn ? new BlockReport(id, stream, isUtf8(env)) : new LineReport(id, stream);
}

/** One line for each phase, and every ten seconds one that says how it stands. */
class LineReport implements ChangeReport {
  #progress: ChangeProgress;
  #told = '';
  readonly #timer: NodeJS.Timeout;

  constructor(
    id: string,
    private readonly stream: ReportStream,
  ) {
    this.#progress = beginProgress(id, performance.now());
    this.#timer = setInterval(() => this.#say(heartbeatLine(this.#progress, performance.now())), heartbeatMs);
    this.#timer.unref();
  }

  see(event: ChangeMembersResponse): void {
    this.#progress = advance(this.#progress, event, performance.now());
    const phase = phaseNames[event.phase];
    // The plan is told by the command, and warnings with it.
    if (phase === 'planned' || `${phase} ${event.text}` === this.#told) return;
    this.#told = `${phase} ${event.text}`;
    this.#say(phaseLine(phase, event.text));
  }

  end(): void {
    clearInterval(this.#timer);
  }

  #say(line: string): void {
    this.#timer.refresh();
    this.stream.write(`${line}\n`);
  }
}

/** A block of lines that is drawn over the one before. */
class BlockReport implements ChangeReport {
  #progress: ChangeProgress;
  #drawn = 0;
  readonly #timer: NodeJS.Timeout;

  constructor(
    id: string,
    private readonly stream: ReportStream,
    private readonly unicode: boolean,
  ) {
    this.#progress = beginProgress(id, performance.now());
    this.#timer = setInterval(() => this.#draw(), redrawMs);
    this.#timer.unref();
  }

  see(event: ChangeMembersResponse): void {
    this.#progress = advance(this.#progress, event, performance.now());
    this.#draw();
  }

  end(): void {
    clearInterval(this.#timer);
  }

  #draw(): void {
    if (this.#progress.seen.length === 0) return;
    // One column stays free: some terminals go to the next line when the last one is written to.
    const width = Math.max(20, (this.stream.columns ?? 80) - 1);
    const lines = changeBlock(this.#progress, performance.now(), { width, unicode: this.unicode });
    const back = this.#drawn === 0 ? '' : `\u001b[${this.#drawn}A`;
    this.stream.write(`${back}\u001b[0J${lines.join('\n')}\n`);
    this.#drawn = lines.length;
  }
}
