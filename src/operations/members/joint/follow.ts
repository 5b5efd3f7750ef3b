import type { ChangeMembersRequest, ChangeMembersResponse, ChangePlan, OnOutage } from '../../../client/index.js';
import { phaseNames } from '../../../client/wire-names.js';
import { INTERRUPTED_EXIT } from '../../../output/interrupted.js';
import { isUtf8 } from '../../../output/style.js';
import { hasEnded, toCatchUpData } from './change-data.js';
import { ChangeProgress, changeBlock, heartbeatLine, phaseLine } from './change-progress.js';
import { whenNumbers } from './request.js';

/** A command always waits this long for its change to start. Before that, there is nothing to re-attach to. */
export const beginTimeoutMs = 30_000;

interface FollowOptions {
  /** Id of the change, until an event names another one. */
  readonly id: string;
  readonly report: ChangeReport;
  /** If false, return as soon as the change has started. */
  readonly wait: boolean;
  readonly waitTimeoutMs: number;
  /** Phases in which the change waits for the operator or for a voter to fail. */
  readonly restsIn: readonly string[];
  readonly emit: (document: unknown) => Promise<void>;
  /** Adds the connection flags to a command. */
  readonly suggest: (command: string) => string;
  readonly onPlan?: (plan: ChangePlan) => void;
}

/**
 * Follows a change until it ends or the timeout expires. Ctrl-C ends the command, but not the change.
 * @returns the plan and the last event; `detached` if it was still in progress; `outage` if contact was lost since
 */
export async function followChange(
  open: (signal: AbortSignal, onOutage: OnOutage) => AsyncIterable<ChangeMembersResponse>,
  options: FollowOptions,
) {
  const { report, wait, waitTimeoutMs, restsIn } = options;
  const stop = new AbortController();
  let last: ChangeMembersResponse | undefined;
  let hasBegun = false;
  let outage: string | undefined;
  const detach = () => {
    report.end();
    const id = last?.changeId || options.id;
    const next = options.suggest(`raftctl member change watch ${id}`);
    const state = !hasBegun ? 'may have started' : outage === undefined ? 'continues' : 'may continue';
    process.stderr.write(`\ndetached: the change ${state}.\nRe-attach with: ${next}\n`);
    process.exit(INTERRUPTED_EXIT);
  };
  process.once('SIGINT', detach);
  const startedMs = performance.now();
  let timer = setTimeout(() => stop.abort(), Math.max(waitTimeoutMs, beginTimeoutMs));
  let plan: ChangePlan | undefined;
  const onOutage: OnOutage = ({ message }) => {
    outage = message;
    report.lose(message);
  };
  try {
    for await (const event of open(stop.signal, onOutage)) {
      last = event;
      outage = undefined;
      if (!hasBegun && phaseNames[event.phase] !== 'planned') {
        hasBegun = true;
        clearTimeout(timer);
        timer = setTimeout(() => stop.abort(), Math.max(0, startedMs + waitTimeoutMs - performance.now()));
      }
      // Print warnings about the plan first, because the report redraws its own lines.
      if (event.plan !== undefined) options.onPlan?.(event.plan);
      report.see(withSuggestions(event, options.suggest));
      for (const document of eventDocuments(event)) await options.emit(document);
      // The change has started only after the event with the plan.
      if (event.plan !== undefined) plan = event.plan;
      else if (!wait || restsIn.includes(phaseNames[event.phase])) break;
    }
  } finally {
    stop.abort();
    report.end();
    clearTimeout(timer);
    process.off('SIGINT', detach);
  }
  const phase = last === undefined || last.unchanged ? 'done' : phaseNames[last.phase];
  return { plan, last, outage, detached: !hasEnded(phase) && !restsIn.includes(phase) };
}

/** Adds the connection flags to the commands in the texts of an event. */
function withSuggestions(event: ChangeMembersResponse, suggest: FollowOptions['suggest']): ChangeMembersResponse {
  const inText = <T extends { text: string }>(part: T): T => ({ ...part, text: suggest(part.text) });
  return { ...inText(event), plan: event.plan && { ...event.plan, steps: event.plan.steps.map(inText) } };
}

/** The value of `restsIn` for a request. */
export function restingPhases({ explicitLeave, promotion }: Partial<ChangeMembersRequest>): string[] {
  const waits = promotion !== undefined && promotion.when !== whenNumbers.ready;
  return [...(explicitLeave ? ['joint'] : []), ...(waits ? ['ready'] : [])];
}

/** An event as `ndjson` documents: one for each node that is catching up, or else just one. */
export function eventDocuments({ changeId, phase, text, catchUp }: ChangeMembersResponse) {
  const head = { kind: 'ChangeEvent', changeId, phase: phaseNames[phase] };
  const ts = new Date().toISOString();
  if (catchUp.length === 0) return [{ ...head, text, ts }];
  return catchUp.map((caught) => {
    const { id: node, ...fields } = toCatchUpData(caught);
    return { ...head, node, ...fields, text, ts };
  });
}

/** Shows the progress of a change. */
interface ChangeReport {
  see(event: ChangeMembersResponse): void;
  /** Shows that no leader reports the change, until the next event. */
  lose(cause: string): void;
  /** Stops updating. The phases stay on the screen if the change has started. */
  end(): void;
}

interface ReportStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

const heartbeatMs = 10_000;
const redrawMs = 250;
const detachNote = 'Ctrl-C stops waiting. The change continues.';

/** Redraws a block on a terminal. Prints plain lines elsewhere, and with `-v` or `ndjson`, whose lines it would erase. */
export function reportFor(
  id: string,
  { quiet, verbose, format }: { readonly quiet: boolean; readonly verbose: boolean; readonly format?: string },
  stream: ReportStream,
  env: NodeJS.ProcessEnv,
): ChangeReport {
  if (quiet) return { see() {}, lose() {}, end() {} };
  const drawn = stream.isTTY === true && env['TERM'] !== 'dumb' && !env['CI'] && !verbose && format !== 'ndjson';
  const progress = new ChangeProgress(id, performance.now());
  return drawn ? blockReport(progress, stream, isUtf8(env)) : lineReport(progress, stream);
}

/** One line for each phase, and a heartbeat line while nothing happens. */
function lineReport(progress: ChangeProgress, stream: ReportStream): ChangeReport {
  const timer = setInterval(() => stream.write(`${heartbeatLine(progress, performance.now())}\n`), heartbeatMs).unref();
  let lastLine = '';
  const see = (event: ChangeMembersResponse) => {
    progress.advance(event, performance.now());
    const phase = phaseNames[event.phase];
    const line = phaseLine(phase, event.text);
    // The command itself prints the plan.
    if (phase === 'planned' || line === lastLine) return;
    lastLine = line;
    timer.refresh();
    stream.write(`${line}\n`);
  };
  return { see, lose: (cause) => progress.lose(cause), end: () => clearInterval(timer) };
}

function blockReport(progress: ChangeProgress, stream: ReportStream, unicode: boolean): ChangeReport {
  let height = 0;
  const replace = (lines: readonly string[]) => {
    const cursorUp = height === 0 ? '' : `\r\u001b[${height}A`;
    stream.write(`${cursorUp}\u001b[0J${lines.map((line) => `${line}\n`).join('')}`);
    height = lines.reduce((rows, line) => rows + (Math.ceil(line.length / (stream.columns || 80)) || 1), 0);
  };
  // Some terminals wrap as soon as the last column is written.
  const width = () => Math.max(20, (stream.columns || 80) - 1);
  const block = () => changeBlock(progress, performance.now(), { width: width(), unicode });
  const draw = () => {
    if (progress.seen.length > 0) replace([...block(), ...(progress.hasStarted ? [detachNote.slice(0, width())] : [])]);
  };
  const timer = setInterval(draw, redrawMs).unref();
  return {
    see(event) {
      progress.advance(event, performance.now());
      draw();
    },
    lose: (cause) => progress.lose(cause),
    end() {
      clearInterval(timer);
      if (height > 0) replace(progress.hasStarted ? block() : []);
    },
  };
}
