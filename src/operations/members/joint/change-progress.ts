import { formatIds } from '../../../base/units.js';
import { formatBytes, formatDuration, nameIn } from '../../../base/words.js';
import type { CatchUp, ChangeMembersResponse, QuorumAcks } from '../../../client/index.js';
import { checkNames, phaseNames } from '../../../client/wire-names.js';
import { shareBar } from '../../../output/bars.js';
import { escapeControl } from '../../../output/style.js';
import { fitMessage, fitSentence } from '../../../output/table.js';
import type { TargetSets } from '../../../planning/members/index.js';
import { type ChangeStatusData, hasEnded, outlineOf } from './change-data.js';

const snapshotCounters = ['snapshotBytesWritten', 'snapshotBytesSent'] as const;

/** The progress of a change, built from its events. */
export class ChangeProgress {
  plan: ReturnType<typeof outlineOf> | undefined;
  /** The phases so far. The last one is the current phase. */
  readonly seen: { readonly phase: string; text: string; readonly startMs: number }[] = [];
  /** Why the change is blocked, if it is. */
  obstacle: string | undefined;
  /** Why no leader reports the change. The other fields are then outdated. */
  outage: string | undefined;
  catchUp: readonly CatchUpView[] = [];
  quorums: readonly QuorumAcks[] = [];
  /** Time of the last progress. */
  movedMs: number;

  constructor(
    public id: string,
    readonly startMs: number,
  ) {
    this.movedMs = startMs;
  }

  /** False while there is only a plan, which the leader may still refuse. */
  get hasStarted(): boolean {
    return this.obstacle !== undefined || this.seen.some(({ phase }) => phase !== 'planned');
  }

  lose(cause: string): void {
    this.outage = `no contact with a leader, but the change may continue: ${cause}`;
  }

  advance(event: ChangeMembersResponse, nowMs: number): this {
    this.outage = undefined;
    const phase = phaseNames[event.phase];
    const text = eventText(event);
    const current = this.seen.at(-1);
    this.obstacle = phase === 'stuck' || phase === 'in-doubt' ? event.text : undefined;
    if (this.obstacle === undefined && (current?.phase !== phase || current.text !== text)) {
      if (current?.phase === phase) current.text = text;
      else this.seen.push({ phase, text, startMs: nowMs });
      this.movedMs = nowMs;
    }
    this.catchUp = event.catchUp.map((node) => {
      const known = this.catchUp.find(({ id }) => id === node.id);
      const gotBytes = snapshotCounters.some((counter) => (node[counter] ?? 0) > (known?.[counter] ?? 0));
      if (known === undefined || node.match > known.match || gotBytes) this.movedMs = nowMs;
      return { ...node, lagMax: Math.max(known?.lagMax ?? 0, node.lag) };
    });
    const acks = (sets: readonly QuorumAcks[]) => sets.flatMap(({ acked }) => acked).length;
    if (acks(event.quorums) > acks(this.quorums)) this.movedMs = nowMs;
    this.quorums = event.quorums;
    this.id = event.changeId || this.id;
    if (event.plan !== undefined) this.plan = outlineOf(event.plan);
    return this;
  }
}

/** A node that is catching up, with the largest lag seen so far. */
type CatchUpView = CatchUp & { readonly lagMax: number };

/** A new plan is summarized by its checks. Recorded plans lack them. */
function eventText({ plan, text }: ChangeMembersResponse): string {
  if (plan === undefined || plan.checks.length === 0) return text;
  const warnings = plan.checks.filter(({ status }) => checkNames[status] === 'warn').length;
  return `${plan.checks.length} checks${warnings === 0 ? '' : `, ${warnings} warned`}`;
}

/** A stall is reported after this time. */
const quietMs = 10_000;
const phaseWidth = 15;
const labelWidth = 14;
const textIndent = ' '.repeat(labelWidth + 5);
const barWidth = 16;

const signs = {
  unicode: { past: '✔', now: '▸', ahead: '·', waits: '!' },
  ascii: { past: '+', now: '>', ahead: '.', waits: '!' },
} as const;

/** Labels of phases. The default is the name of the phase, with spaces. */
const labels: Readonly<Record<string, string>> = {
  planned: 'preflight',
  'adding-learners': 'add learners',
  'catching-up': 'catch up',
  'handing-over': 'hand over',
  'entering-joint': 'enter joint',
  changing: 'change',
  'leaving-joint': 'leave joint',
  verifying: 'verify',
  aborting: 'roll back',
};

/** The past, current and coming phases as lines for a terminal, wrapped to its width. */
export function changeBlock(progress: ChangeProgress, nowMs: number, terminal: { width: number; unicode: boolean }) {
  const { width, unicode } = terminal;
  const { plan, seen, obstacle, outage } = progress;
  const id = escapeControl(progress.id);
  const sign = unicode ? signs.unicode : signs.ascii;
  const row = (mark: string, phase: string, text: string, time = '') => {
    const label = (labels[phase] ?? phase.replaceAll('-', ' ')).padEnd(labelWidth);
    return alignRight(`  ${mark} ${label} ${escapeControl(text)}`, time, width);
  };
  const sets = plan === undefined ? '' : `   ${setsText(plan.from, plan.to)}`;
  const lines = [alignRight(`change ${id}${sets}`, formatDuration(nowMs - progress.startMs), width)];
  for (const [index, { phase, text, startMs }] of seen.entries()) {
    const next = seen[index + 1];
    const past = wasInterrupted(phase, next?.phase) ? sign.waits : sign.past;
    if (hasEnded(phase)) lines.push(row(phase === 'failed' ? sign.waits : sign.past, phase, text));
    else lines.push(row(next ? past : sign.now, phase, text, formatDuration((next?.startMs ?? nowMs) - startMs)));
  }
  if (outage !== undefined) lines.push(row(sign.waits, 'unknown', outage));
  else if (!hasEnded(seen.at(-1)?.phase ?? '')) {
    const bars = progress.catchUp.map((node) => catchUpText(node, progress, unicode));
    for (const line of [...bars, ...progress.quorums.map(quorumText)])
      lines.push(alignRight(textIndent + line, '', width));
    if (obstacle !== undefined) lines.push(row(sign.waits, 'stuck', obstacle));
    const steps = plan?.steps ?? [];
    const reached = steps.findLastIndex(({ phase }) => seen.some((past) => past.phase === phase));
    for (const { phase, text } of steps.slice(reached + 1)) lines.push(row(sign.ahead, phase, text));
  }
  // The terminal wraps a long command. If it were cut, it could name another cluster.
  const cut = (line: string) => (line.includes('raftctl ') ? line : line.slice(0, width));
  return lines.flatMap((line) => line.split('\n')).map((line) => cut(line.trimEnd()));
}

/** Whether a failure or an abort ended the phase. A watcher that was cut off may have missed `aborting`. */
function wasInterrupted(phase: string, next: string | undefined): boolean {
  return next === 'failed' || next === 'aborting' || (next === 'aborted' && phase !== 'aborting');
}

/** The line for a new phase. */
export function phaseLine(phase: string, text: string): string {
  return fitMessage(`  ${phase.padEnd(phaseWidth)}  ${escapeControl(text)}`.trimEnd(), phaseWidth + 4);
}

/** A periodic line for logs: lag, missing acknowledgements, and time without progress. */
export function heartbeatLine(progress: ChangeProgress, nowMs: number): string {
  if (progress.outage !== undefined) return phaseLine('unknown', progress.outage);
  const parts = progress.catchUp.map((node) => `${nameOf(node.id, progress)} ${catchUpNumbers(node)}`);
  parts.push(...progress.quorums.map(quorumText));
  if (progress.obstacle !== undefined) parts.push(progress.obstacle);
  const stillMs = nowMs - progress.movedMs;
  if (stillMs >= quietMs) parts.push(`no progress seen for ${formatDuration(stillMs)}`);
  return phaseLine(progress.seen.at(-1)?.phase ?? 'planned', parts.join('; ') || 'running');
}

/** `{1,2,3} -> {1,3,4}   learners {} -> {5}`. */
export function setsText(from: TargetSets, to: TargetSets): string {
  const arrow = (set: keyof TargetSets) => `{${from[set].join(',')}} -> {${to[set].join(',')}}`;
  return `${arrow('voters')}   learners ${arrow('learners')}`;
}

/** `in   {1,3,4}  needs 2  acknowledged 1  missing 3,4`. */
export function quorumText({ set, voters, needed, acked, missing }: QuorumAcks): string {
  const names: Readonly<Record<string, string>> = { incoming: 'in', outgoing: 'out' };
  const gone = missing.length === 0 ? '' : `  missing ${formatIds(missing)}`;
  return `${(names[set] ?? '').padEnd(3)}  {${voters.join(',')}}  needs ${needed}  acknowledged ${formatIds(acked)}${gone}`.trim();
}

/** Wraps the left part, and puts the right part at the end of its first line. */
function alignRight(left: string, right: string, width: number): string {
  if (right === '') return fitSentence(left, width, textIndent);
  const leftWidth = width - right.length - 2;
  const [first = '', ...rest] = fitSentence(left, leftWidth, textIndent).split('\n');
  return [`${first.padEnd(leftWidth)}  ${right}`, ...rest].join('\n');
}

function catchUpText(node: CatchUpView, progress: ChangeProgress, unicode: boolean): string {
  const share = shareOf(node);
  const bar = shareBar(share, barWidth, unicode);
  const percent = `${Math.floor(share * 100)}%`.padStart(4);
  const later = node.required === false ? '  not required' : '';
  return `${nameOf(node.id, progress).padEnd(3)} ${bar} ${percent}  ${catchUpNumbers(node)}${later}`;
}

/** Progress from 0 to 1: of the snapshot if one is being sent, otherwise of the largest lag. */
function shareOf({ snapshotBytesSent, snapshotBytesTotal, lag, lagMax }: CatchUpView): number {
  if (snapshotBytesTotal) return Math.min(1, (snapshotBytesSent ?? 0) / snapshotBytesTotal);
  return lagMax === 0 ? 1 : 1 - lag / lagMax;
}

/** `lag 1204, 86/s, eta 14.0s, round 2`, or `292 MiB of 812 MiB` for a snapshot. */
export function catchUpNumbers(numbers: CatchUp | ChangeStatusData['catchUp'][number]): string {
  const { lag, rate, etaMs, snapshotBytesWritten, snapshotBytesSent, snapshotBytesTotal, rounds, ready } = numbers;
  if (snapshotBytesWritten) return `writing a snapshot, ${formatBytes(snapshotBytesWritten)}`;
  const parts = snapshotBytesTotal
    ? [`${formatBytes(snapshotBytesSent ?? 0)} of ${formatBytes(snapshotBytesTotal)}`]
    : [`lag ${lag}`];
  if (rate && rate > 0.5) parts.push(`${Math.round(rate)}/s`);
  if (etaMs !== undefined && etaMs !== null && lag > 0) parts.push(`eta ${formatDuration(etaMs)}`);
  if (ready) parts.push('ready');
  else if (rounds) parts.push(`round ${rounds + 1}`);
  return parts.join(', ');
}

function nameOf(id: number, { plan }: ChangeProgress): string {
  return escapeControl(nameIn(plan?.members ?? [], id));
}
