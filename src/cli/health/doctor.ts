import { formatLatency, formatOffset, orUnknown } from '../../base/units.js';
import { counted } from '../../base/words.js';
import type { DoctorData } from '../../diagnosis/assess.js';
import { escapeControl, type Style } from '../../output/style.js';
import { fitParts, fitSentence, renderTable, type TableOptions } from '../../output/table.js';
import { notCheckedRemark, notCheckedText } from './not-checked.js';

/** Each finding with its evidence and next steps. */
export function doctorText(data: DoctorData, style: Style, width: number | undefined): string {
  const { looked, findings } = data;
  const leader = looked.leaderName === null ? 'no leader' : `${escapeControl(looked.leaderName)} leads`;
  const summary = `${counted(looked.nodes, 'node')} checked, ${looked.reachable} reachable, ${leader}`;
  const blocks = findings.map(({ rank, severity, what, evidence, next }) => {
    const label = { 'acts-now': style.red('CRITICAL'), warning: style.yellow('warning '), note: 'note    ' }[severity];
    return [
      fitSentence(`${rank}  ${label}  ${escapeControl(what)}`, width, ' '.repeat(13)),
      ...evidence.map((line) => fitSentence(`   ${escapeControl(line)}`, width, '     ')),
      ...next.map((step, at) => stepText(`   ${at === 0 ? 'next:' : '     '} ${escapeControl(step)}`, width)),
    ].join('\n');
  });
  const verdict = findings.length === 0 ? 'nothing found' : 'no fault now';
  const hasFault = findings.some(({ severity }) => severity !== 'note');
  const last = hasFault ? summary : `${verdict}: ${summary}${notCheckedRemark(data.notChecked)}`;
  return [...blocks, last, notCheckedText(data.notChecked, width)].filter(Boolean).join('\n\n');
}

/** Wraps a step, but never the command at its end, so that it can be copied. */
function stepText(step: string, width: number | undefined): string {
  // `on n1: …` introduces a command for that machine.
  const [words = '', ...commands] = step.split(/ (?=raftctl )|(?<=^ +(?:next: )?on \S+:) /);
  return fitParts([...words.split(' '), ...commands], width, ' ', ' '.repeat(11));
}

/** All clocks as a table. */
export function clocksText({ clocks, reference }: DoctorData, options: TableOptions): Promise<string> {
  const rows = clocks.map(({ node, name, aheadMs, uncertainMs }) => {
    if (node !== null && node === reference) return [name, 'reference', '-'];
    return [name, orUnknown(aheadMs, formatOffset), orUnknown(uncertainMs, formatLatency)];
  });
  return renderTable(['CLOCK', 'AHEAD', 'UNCERTAINTY'], rows, options);
}
