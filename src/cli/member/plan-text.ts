import { DISTANT_RTT_MS } from '../../base/limits.js';
import { formatIds, orUnknown } from '../../base/units.js';
import { counted, nameIn } from '../../base/words.js';
import type { TargetSets } from '../../planning/members/index.js';
import { describeCuts } from '../../planning/members/words.js';
import { escapeControl, type Style } from '../terminal/style.js';
import { fitParts, fitSentence, renderTable, type TableOptions, usualWidth } from '../terminal/table.js';
import type { ChangeData } from './change-data.js';
import { setsText } from './change-progress.js';

export const memberColumns = ['ID', 'NAME', 'NOW', 'AFTER', 'CHANGE'];
const safetyColumns = ['SAFETY', 'QUORUM', 'LIVE', 'TOLERATES', 'STOPS WRITES IF LOST'];

/** A plan as text: members, steps, the safety of each phase, and the checks that warn or fail. */
export async function planText(data: ChangeData, options: TableOptions & { readonly style: Style }): Promise<string> {
  const table = { ...options, indent: '  ', width: undefined };
  const { style, width = usualWidth } = options;
  const steps = data.steps.map(({ text }, index) => fitted(`  ${index + 1}  ${escapeControl(text)}`, 5, width));
  const blocks = [
    `PLAN   ${escapeControl(data.id)}   against config @${data.configIndexBefore}`,
    await renderTable(memberColumns, memberRows(data), table),
    ['  STEPS', ...steps].join('\n'),
    ...(await latencyTables(data, table)),
    ...(data.checks.length === 0
      ? ['  This change has begun already: the command would follow it.']
      : [await safetyTable(data.safety.map(safetyRow), table, width), checksText(data, style, width)]),
  ];
  if (data.instead !== null) blocks.push(`  instead:  raftctl member change ${escapeControl(data.instead)}`);
  return blocks.join('\n\n');
}

/** The time that a write spends in the network. Omitted for a cluster in one place. */
async function latencyTables({ latency, members }: ChangeData, options: TableOptions): Promise<string[]> {
  if (latency === null) return [];
  const { writes, leaderBefore, leaderAfter } = latency;
  const isDistant = writes.some(({ beforeMs, afterMs }) => Math.max(beforeMs ?? 0, afterMs ?? 0) >= DISTANT_RTT_MS);
  if (!isDistant && writes.filter(({ zone }) => zone !== null).length < 2) return [];
  const leaders = [leaderBefore, leaderAfter].map((id) => nameIn(members, id));
  const rows = writes.map(({ zone, beforeMs, afterMs }) => [
    zone === null ? 'beside the leader' : `from zone ${zone}`,
    ...[beforeMs, afterMs].map((time) => orUnknown(time, (ms) => `${ms || '<1'}ms`)),
  ]);
  return [await renderTable(['WRITE LATENCY', 'NOW', 'AFTER'], [['leader', ...leaders], ...rows], options)];
}

function fitted(line: string, indent: number, width: number): string {
  return fitSentence(line, width, ' '.repeat(indent));
}

/** The change in one line: `{1,2,3} -> {1,3}   learners {} -> {4,5}`. */
export function changeLine({ id, from, to, phase, unchanged, configIndexAfter }: ChangeData, width?: number): string {
  if (unchanged) return `nothing to change: voters ${formatIds(to.voters)}, learners ${formatIds(to.learners)}`;
  const parts = [`change ${escapeControl(id)}`, ...setsText(from, to).split('   '), `${phase} @${configIndexAfter}`];
  return fitParts(parts, width, '   ', '  ');
}

/** The line that keeps `done` from promising more than membership. Empty if all learners have data. */
export function emptyLearnersLine({ emptyLearners, members }: ChangeData): string {
  if (emptyLearners.length === 0) return '';
  const names = escapeControl(emptyLearners.map((id) => nameIn(members, id)).join(', '));
  const wait = `raftctl wait ${emptyLearners.map((id) => `node=${id}:caught-up`).join(' ')}`;
  return `${names} ${emptyLearners.length === 1 ? 'has' : 'have'} no data yet; to wait: ${wait}`;
}

function memberRows({ from, to, members }: ChangeData): string[][] {
  const ids = [...new Set([...from.voters, ...from.learners, ...to.voters, ...to.learners])].sort((a, b) => a - b);
  return ids.map((id) => {
    const [now, after] = [setName(id, from), setName(id, to)];
    const name = nameIn(members, id);
    return [String(id), name, now, after, changeName(now, after)];
  });
}

function setName(id: number, { voters, learners }: TargetSets): string {
  if (voters.includes(id)) return 'voter';
  return learners.includes(id) ? 'learner' : '-';
}

/** The word for a change of role. `-` stands for no role. */
export function changeName(now: string, after: string): string {
  if (now === after) return '';
  if (now === '-') return 'add';
  if (after === '-') return 'remove';
  return after === 'voter' ? 'promote' : 'demote';
}

/** The safety of each phase or step. The last column wraps. */
export async function safetyTable(rows: readonly string[][], options: TableOptions, width: number): Promise<string> {
  const lines = (await renderTable(safetyColumns, rows, options)).split('\n');
  return lines.map((line) => fitted(line, line.lastIndexOf('  ') + 2, width)).join('\n');
}

function safetyRow({ phase, sets, tolerates, minimalCuts }: ChangeData['safety'][number]): string[] {
  return [
    phase,
    sets.map(({ needed, voters }) => `${needed}/${voters.length}`).join(' and '),
    sets.map(({ live }) => String(live)).join(' and '),
    tolerates === null ? 'stopped' : String(tolerates),
    tolerates === null ? '-' : describeCuts(minimalCuts),
  ];
}

function checksText({ checks }: ChangeData, style: Style, terminalWidth: number): string {
  const count = (status: string) => checks.filter((check) => check.status === status).length;
  const [warned, failed] = [count('warn'), count('fail')];
  const summary = [`${count('ok')} ok`];
  if (warned > 0) summary.push(counted(warned, 'warning'));
  if (failed > 0) summary.push(`${failed} failed`);
  return [`  CHECKS ${checks.length}: ${summary.join(', ')}`, ...checkLines(checks, style, terminalWidth)].join('\n');
}

/** A line for each check that warns or fails. */
export function checkLines(checks: ChangeData['checks'], style: Style, terminalWidth: number): string[] {
  const loud = checks.filter(({ status }) => status !== 'ok');
  const width = Math.max(0, ...loud.map(({ id }) => id.length));
  return loud.map(({ id, status, message }) => {
    const word = status === 'fail' ? style.red('FAIL') : style.yellow(status);
    return fitted(`  ${word}  ${id.padEnd(width)}  ${escapeControl(message)}`, 10 + width, terminalWidth);
  });
}
