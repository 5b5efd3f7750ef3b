import type { NotChecked } from '../../model/observation.js';
import { escapeControl } from '../../output/style.js';
import { fitSentence } from '../../output/table.js';

/** The checks that could not run, one line for each reason. Empty if all of them ran. */
export function notCheckedText(notChecked: readonly NotChecked[], width: number | undefined): string {
  const lines = [...Map.groupBy(notChecked, ({ reason }) => reason)].map(([reason, listed]) => {
    const checks = [...new Set(listed.map(({ check }) => check))].join('; ');
    return fitSentence(`  ${escapeControl(`${checks}: ${reason}`)}`, width, '    ');
  });
  return lines.length === 0 ? '' : ['not checked:', ...lines].join('\n');
}

/** The same in one line: as many checks as fit, without their reasons. */
export function notCheckedLine(notChecked: readonly NotChecked[], width = Infinity): string {
  const checks = [...new Set(notChecked.map(({ check }) => escapeControl(check)))];
  const lines = checks.map((_, at) => {
    const more = at + 1 < checks.length ? `; ${checks.length - at - 1} more` : '';
    return `not checked: ${checks.slice(0, at + 1).join('; ')}${more}: see raftctl doctor`;
  });
  if (lines.length === 0) return '';
  return lines.findLast(({ length }) => length <= width) ?? 'some checks could not run: see raftctl doctor';
}

/** The end of a verdict's line, so that it claims no more than was checked. */
export function notCheckedRemark(notChecked: readonly NotChecked[]): string {
  const { size } = new Set(notChecked.map(({ check }) => check));
  return size === 0 ? '' : ` (${size} not checked)`;
}
