import { shellWord } from '../../../base/shell-word.js';
import type { StepPlan } from '../../../planning/members/single-steps/plan.js';
import { escapeControl, type Style } from '../../terminal/style.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../../terminal/table.js';
import { changeName, checkLines, memberColumns, safetyTable } from '../plan-text.js';

/** A plan as text: members, steps, the safety after each step, and the checks that warn or fail. */
export async function stepPlanText(plan: StepPlan, cluster: string, options: TableOptions, style: Style) {
  const table = { ...options, indent: '  ', width: undefined };
  const { width = usualWidth } = options;
  const fitted = (line: string, indent: number) => fitSentence(escapeControl(line), width, ' '.repeat(indent));
  const members = plan.members.map(({ id, name, now, after }) => [
    id ?? '-',
    name,
    now ?? '-',
    after ?? '-',
    changeName(now ?? '-', after ?? '-'),
  ]);
  const safety = [plan.now, ...plan.steps].map(({ voters, needed, live, tolerates }, at) => [
    at === 0 ? 'now' : `after ${at}`,
    `${needed}/${voters}`,
    String(live.length),
    ...(tolerates < 0 ? ['stopped', '-'] : [String(tolerates), `any ${tolerates + 1} of ${live.join(', ')}`]),
  ]);
  const blocks = [
    fitted(`PLAN   for ${cluster}`, 7),
    await renderTable(memberColumns, members, table),
    [
      '  STEPS',
      ...plan.steps.map((step, at) =>
        fitted(`  ${at + 1}  ${step.movesLeader ? 'move the leadership, then ' : ''}${stepText(step)}`, 5),
      ),
    ].join('\n'),
    await safetyTable(safety, table, width),
  ];
  if (plan.checks.length > 0) blocks.push(['  CHECKS', ...checkLines(plan.checks, style, width)].join('\n'));
  return blocks.join('\n\n');
}

/** A step in words. */
export function stepText({ action, member }: StepPlan['steps'][number]): string {
  if (action === 'add') return `add ${member.name} at ${member.peerUrl} as a learner`;
  if (action === 'promote') return `promote ${member.name} when it runs and has caught up`;
  return `remove ${member.name}`;
}

/** The flags of a new member, ready to be pasted into a shell. */
export function startText(name: string, flags: Readonly<Record<string, string>>): string {
  const lines = Object.entries(flags).map(([flag, value]) => escapeControl(`    --${flag} ${shellWord(value)}`));
  const sentence = `  Now start ${name} with an empty data directory, your usual flags, and:`;
  return `${fitSentence(escapeControl(sentence), usualWidth, '  ')}\n${lines.join(' \\\n')}`;
}

/** The members at the end of a plan. */
export function resultText({ members, steps }: StepPlan): string {
  const names = (role: string) => members.flatMap(({ name, after }) => (after === role ? name : [])).join(', ');
  const sets = `voters ${names('voter')}; learners ${names('learner') || 'none'}`;
  return fitSentence(escapeControl(`${steps.length === 0 ? 'nothing to change' : 'done'}: ${sets}`), usualWidth, '  ');
}
