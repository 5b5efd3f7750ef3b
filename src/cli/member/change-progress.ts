import type { CatchUp, ChangeMembersResponse, ChangePlan, QuorumAcks } from '../../client/index.js';
import { checkNames, phaseNames } from '../command/wire-names.js';
import { escapeControl } from '../terminal/style.js';
import { formatBytes, formatDuration, formatIds } from '../terminal/units.js';
import { type SetsData, toSets } from './change-data.js';

/** A phase that a change has been in, or is in. */
export interface SeenPhase {
  readonly phase: string;
  readonly text: string;
  readonly startMs: number;
  /** Undefined while it lasts. */
  readonly endMs: number | undefined;
}

/** A node that catches up, and how far behind it was when it was first looked at. */
export interface CatchUpView extends CatchUp {
  readonly firstLag: number;
}

/** What somebody who watches a change knows of it: the events so far, made one picture. */
export interface ChangeProgress {
  readonly id: string;
  readonly startMs: number;
  readonly from: SetsData | undefined;
  readonly to: SetsData | undefined;
  /** Phases of the plan, each with what is to happen in it. */
  readonly steps: readonly { readonly phase: string; readonly text: string }[];
  /** Names by id, where nodes have other ones than n1, n2, … */
  readonly names: ReadonlyMap<number, string>;
  readonly seen: readonly SeenPhase[];
  /** What keeps it from going on; undefined where nothing does. */
  readonly obstacle: string | undefined;
  readonly catchUp: readonly CatchUpView[];
  readonly quorums: readonly QuorumAcks[];
  /** When something last came nearer to the end. */
  readonly movedMs: number;
}

/** Nothing is known yet. */
export function beginProgress(id: string, nowMs: number): ChangeProgress {
  return {
    id,
    startMs: nowMs,
    from: undefined,
    to: undefined,
    steps: [],
    names: new Map(),
    seen: [],
    obstacle: undefined,
    catchUp: [],
    quorums: [],
    movedMs: nowMs,
  };
}

/** The picture after one more event. */
export function advance(before: ChangeProgress, event: ChangeMembersResponse, nowMs: number): ChangeProgress {
  const phase = phaseNames[event.phase];
  const waits = phase === 'stuck' || phase === 'in-doubt';
  const seen = waits ? before.seen : seePhase(before.seen, phase, textOf(event), nowMs);
  const moved = seen !== before.seen || hasMoved(before, event);
  return {
    ...before,
    ...(event.plan === undefined ? {} : planned(event.plan)),
    id: event.changeId || before.id,
    seen,
    obstacle: waits ? event.text : undefined,
    catchUp: event.catchUp.map((node) => withFirstLag(node, before.catchUp)),
    quorums: event.quorums,
    movedMs: moved ? nowMs : before.movedMs,
  };
}

/** The phase that a change is in. */
export function currentPhase({ seen }: ChangeProgress): SeenPhase | undefined {
  return seen.at(-1);
}

/** What the plan still has ahead: its phases after the one that was seen last. */
export function phasesAhead({ steps, seen }: ChangeProgress): ChangeProgress['steps'] {
  const reached = steps.findLastIndex(({ phase }) => seen.some((past) => past.phase === phase));
  return steps.slice(reached + 1);
}

function seePhase(seen: readonly SeenPhase[], phase: string, text: string, nowMs: number): readonly SeenPhase[] {
  const last = seen.at(-1);
  if (last?.phase === phase) {
    return last.text === text ? seen : [...seen.slice(0, -1), { ...last, text }];
  }
  const past = last === undefined ? [] : [...seen.slice(0, -1), { ...last, endMs: nowMs }];
  return [...past, { phase, text, startMs: nowMs, endMs: undefined }];
}

/** What was checked is told of the plan, but of one that is remembered nobody knows it. */
function textOf({ plan, text }: ChangeMembersResponse): string {
  if (plan === undefined || plan.checks.length === 0) return text;
  const warnings = plan.checks.filter(({ status }) => checkNames[status] === 'warn').length;
  return `${plan.checks.length} checks${warnings === 0 ? '' : `, ${warnings} warned`}`;
}

function planned(plan: ChangePlan): Pick<ChangeProgress, 'from' | 'to' | 'steps' | 'names'> {
  return {
    from: toSets(plan.from),
    to: toSets(plan.to),
    steps: plan.steps.map(({ phase, text }) => ({ phase: phaseNames[phase], text })),
    names: new Map(plan.members.flatMap(({ id, name }) => (name === '' ? [] : [[id, name] as const]))),
  };
}

function withFirstLag(node: CatchUp, before: readonly CatchUpView[]): CatchUpView {
  const known = before.find(({ id }) => id === node.id);
  return { ...node, firstLag: Math.max(known?.firstLag ?? 0, node.lag) };
}

function hasMoved(before: ChangeProgress, { catchUp, quorums }: ChangeMembersResponse): boolean {
  const nearer = catchUp.some((node) => {
    const known = before.catchUp.find(({ id }) => id === node.id);
    if (known === undefined) return true;
    return node.match > known.match || (node.snapshotBytesSent ?? 0) > (known.snapshotBytesSent ?? 0);
  });
  const acked = (sets: readonly QuorumAcks[]) => sets.reduce((sum, set) => sum + set.acked.length, 0);
  return nearer || acked(quorums) > acked(before.quorums);
}

/** Where the lines of a change are to be shown. */
export interface LinesOptions {
  /** Characters of a line. */
  readonly width: number;
  /** Whether the terminal knows more than ASCII. */
  readonly unicode: boolean;
}

/** How far a node has come; what is unknown is left out. */
export interface CatchUpNumbers {
  readonly lag: number;
  readonly rate?: number | null | undefined;
  readonly etaMs?: number | null | undefined;
  readonly snapshotBytesSent?: number | null | undefined;
  readonly snapshotBytesTotal?: number | null | undefined;
  readonly rounds?: number | null | undefined;
  readonly ready?: boolean | null | undefined;
}

/** Time without progress that is worth a word. */
const quietMs = 10_000;
const labelWidth = 14;
const barWidth = 16;

const signs = {
  unicode: { past: '✔', now: '▸', ahead: '·', waits: '!', full: '█', empty: '░' },
  ascii: { past: '+', now: '>', ahead: '.', waits: '!', full: '#', empty: '-' },
} as const;

/** What people read for a phase; where it is left out, the phase's own word, with spaces. */
const labels: Readonly<Record<string, string>> = {
  planned: 'preflight',
  'adding-learners': 'add learners',
  'catching-up': 'catch up',
  'handing-over': 'hand over',
  'entering-joint': 'enter joint',
  changing: 'change',
  'leaving-joint': 'leave joint',
  verifying: 'verify',
  aborting: 'take back',
};

/** A change as a block of lines: what is past, what happens now, what is ahead. None is longer than the terminal is wide. */
export function changeBlock(progress: ChangeProgress, nowMs: number, options: LinesOptions): string[] {
  const sign = options.unicode ? signs.unicode : signs.ascii;
  const current = currentPhase(progress);
  const lines = [headLine(progress, nowMs, options.width)];
  for (const seen of progress.seen) {
    const isOver = seen !== current || isEnd(seen.phase);
    const took = formatDuration((seen.endMs ?? (isOver ? seen.startMs : nowMs)) - seen.startMs);
    const mark = seen.phase === 'failed' ? sign.waits : isOver ? sign.past : sign.now;
    lines.push(row(mark, seen, isEnd(seen.phase) ? '' : took, options.width));
    if (seen !== current || isOver) continue;
    lines.push(...progress.catchUp.map((node) => indented(catchUpText(node, progress, options.unicode))));
    lines.push(...progress.quorums.map((set) => indented(quorumText(set))));
    if (progress.obstacle !== undefined) {
      lines.push(row(sign.waits, { phase: 'stuck', text: progress.obstacle }, '', options.width));
    }
  }
  if (current === undefined || !isEnd(current.phase)) {
    lines.push(...phasesAhead(progress).map((step) => row(sign.ahead, step, '', options.width)));
    lines.push(`Ctrl-C detaches. Re-attach: raftctl member change watch ${escapeControl(progress.id)}`);
  }
  return lines.map((line) => cut(line, options.width));
}

/** One line for a phase that has begun. */
export function phaseLine(phase: string, text: string): string {
  return `  ${phase.padEnd(phaseWidth)}  ${escapeControl(text)}`.trimEnd();
}

/** How it stands, for those who see no block: who is how far behind, who has not acknowledged, since when nothing moved. */
export function heartbeatLine(progress: ChangeProgress, nowMs: number): string {
  const parts = progress.catchUp.map((node) => `${nameOf(node.id, progress)} ${catchUpNumbers(node)}`);
  parts.push(...progress.quorums.map(quorumText));
  if (progress.obstacle !== undefined) parts.push(progress.obstacle);
  const stillMs = nowMs - progress.movedMs;
  if (stillMs >= quietMs) parts.push(`no progress for ${formatDuration(stillMs)}`);
  return phaseLine(currentPhase(progress)?.phase ?? 'planned', parts.join('; ') || 'goes on');
}

/** `{1,2,3} -> {1,3,4}   learners {} -> {5}`. */
export function setsText(from: ChangeProgress['from'], to: ChangeProgress['to']): string {
  const braces = (ids: readonly number[] = []) => `{${ids.join(',')}}`;
  const voters = `${braces(from?.voters)} -> ${braces(to?.voters)}`;
  return `${voters}   learners ${braces(from?.learners)} -> ${braces(to?.learners)}`;
}

/** `in   {1,3,4}  needs 2  acknowledged 1  missing 3,4`. */
export function quorumText({ set, voters, needed, acked, missing }: ChangeProgress['quorums'][number]): string {
  const names: Readonly<Record<string, string>> = { incoming: 'in', outgoing: 'out' };
  const gone = missing.length === 0 ? '' : `  missing ${formatIds(missing)}`;
  return `${(names[set] ?? '').padEnd(3)}  {${voters.join(',')}}  needs ${needed}  acknowledged ${formatIds(acked)}${gone}`.trim();
}

const phaseWidth = 15;

function isEnd(phase: string): boolean {
  return phase === 'done' || phase === 'failed' || phase === 'aborted';
}

function headLine(progress: ChangeProgress, nowMs: number, width: number): string {
  const { id, from, to, startMs } = progress;
  const sets = from === undefined ? '' : `   ${setsText(from, to)}`;
  return alignRight(`change ${escapeControl(id)}${sets}`, formatDuration(nowMs - startMs), width);
}

function row(sign: string, { phase, text }: Pick<SeenPhase, 'phase' | 'text'>, right: string, width: number): string {
  const label = (labels[phase] ?? phase.replaceAll('-', ' ')).padEnd(labelWidth);
  return alignRight(`  ${sign} ${label} ${escapeControl(text)}`, right, width);
}

/** The right end counts more than that of the text. */
function alignRight(left: string, right: string, width: number): string {
  if (right === '') return left;
  const room = width - right.length - 2;
  return `${cut(left, room).padEnd(room)}  ${right}`;
}

function cut(line: string, width: number): string {
  const shown = line.trimEnd();
  return shown.length <= width ? shown : shown.slice(0, width);
}

function indented(line: string): string {
  return `${' '.repeat(labelWidth + 5)}${line}`;
}

function catchUpText(node: CatchUpView, progress: ChangeProgress, unicode: boolean): string {
  const { full, empty } = unicode ? signs.unicode : signs.ascii;
  const share = shareOf(node);
  const filled = Math.floor(share * barWidth);
  const bar = `${full.repeat(filled)}${empty.repeat(barWidth - filled)}`;
  const percent = `${Math.floor(share * 100)}%`.padStart(4);
  const later = node.required === false ? '  not required' : '';
  return `${nameOf(node.id, progress).padEnd(3)} ${bar} ${percent}  ${catchUpNumbers(node)}${later}`;
}

/** How much of its way a node has come: of the snapshot that it is sent, or of what it lacked when it was first seen. */
function shareOf({ snapshotBytesSent, snapshotBytesTotal, lag, firstLag }: CatchUpView): number {
  if (snapshotBytesTotal) return Math.min(1, (snapshotBytesSent ?? 0) / snapshotBytesTotal);
  return firstLag === 0 ? 1 : 1 - lag / firstLag;
}

/** `lag 1204, 86/s, eta 14.0s, round 2`, or of a snapshot `292 MiB of 812 MiB`. */
export function catchUpNumbers(numbers: CatchUpNumbers): string {
  const { lag, rate, etaMs, snapshotBytesSent, snapshotBytesTotal, rounds, ready } = numbers;
  const parts = snapshotBytesTotal
    ? [`${formatBytes(snapshotBytesSent ?? 0)} of ${formatBytes(snapshotBytesTotal)}`]
    : [`lag ${lag}`];
  if (rate && rate > 0.5) parts.push(`${Math.round(rate)}/s`);
  if (etaMs !== undefined && etaMs !== null && lag > 0) parts.push(`eta ${formatDuration(etaMs)}`);
  if (ready) parts.push('ready');
  else if (rounds) parts.push(`round ${rounds + 1}`);
  return parts.join(', ');
}

function nameOf(id: number, { names }: ChangeProgress): string {
  return escapeControl(names.get(id) ?? `n${id}`);
}
