import { counted, listed, sentenceOf } from '../../base/words.js';
import type { Check, Plan } from '../../operations/members/engine.js';
import { escapeControl, type Style } from '../../output/style.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../../output/table.js';

type Shown = Omit<Plan, 'file'>;

const memberColumns = ['ID', 'NAME', 'NOW', 'AFTER', 'CHANGE'];
const safetyColumns = ['SAFETY', 'QUORUM', 'LIVE', 'TOLERATES', 'STOPS WRITES IF LOST'];

/** A plan as text: members, steps, the safety of each phase, and the checks that warn or fail. */
export async function planText(plan: Shown, options: TableOptions & { readonly style: Style }): Promise<string> {
  const table = { ...options, indent: '  ', width: undefined };
  const { style, width = usualWidth } = options;
  const blocks = [
    fitted(`PLAN   ${escapeControl(plan.heading)}`, 7, width),
    await renderTable(memberColumns, plan.members.map(memberRow), table),
    stepsText(plan, width),
    plan.latency && (await renderTable(['WRITE LATENCY', 'NOW', 'AFTER'], plan.latency, table)),
    plan.safety.length === 0
      ? '  This change has begun already: the command would follow it.'
      : await safetyTable(plan, table, width),
    plan.checks.length > 0 && checksText(plan.checks, style, width),
    plan.instead && `  instead:  ${escapeControl(plan.instead)}`,
  ];
  return blocks.filter(Boolean).join('\n\n');
}

function fitted(line: string, indent: number, width: number): string {
  return fitSentence(line, width, ' '.repeat(indent));
}

function memberRow({ id, name, now, after }: Plan['members'][number]): string[] {
  const change = now === null ? 'add' : after === null ? 'remove' : after === 'voter' ? 'promote' : 'demote';
  return [String(id ?? '-'), name, now ?? '-', after ?? '-', now === after ? '' : change];
}

const actorNames = { command: 'this command', operator: 'the operator', cluster: 'the cluster' };

/** If one actor takes all steps, the heading names it. */
function stepsText({ steps }: Shown, width: number): string {
  const [first, second] = new Set(steps.map(({ actor }) => actor));
  if (first === undefined) return '  STEPS  none';
  const lines = steps.map(({ actor, text }, at) => {
    const head = `  ${at + 1}  ${second ? actor.padEnd(10) : ''}`;
    return fitted(head + escapeControl(text), head.length, width);
  });
  return [second ? '  STEPS' : `  STEPS  by ${actorNames[first]}`, ...lines].join('\n');
}

/** The last column wraps. */
async function safetyTable({ safety }: Shown, options: TableOptions, width: number): Promise<string> {
  const rows = safety.map(({ phase, sets, tolerates, cuts }) => [
    phase,
    sets.map(({ needed, voters }) => `${needed}/${voters}`).join(' and '),
    sets.map(({ live }) => String(live)).join(' and '),
    ...(tolerates === null ? ['stopped', '-'] : [String(tolerates), cuts]),
  ]);
  const lines = (await renderTable(safetyColumns, rows, options)).split('\n');
  return lines.map((line) => fitted(line, line.lastIndexOf('  ') + 2, width)).join('\n');
}

function checksText(checks: readonly Check[], style: Style, terminalWidth: number): string {
  const count = (status: string) => checks.filter((check) => check.status === status).length;
  const [passed, warned, failed] = [count('ok'), count('warn'), count('fail')];
  const summary = [passed && `${passed} ok`, warned && counted(warned, 'warning'), failed && `${failed} failed`];
  const loud = checks.filter(({ status }) => status !== 'ok');
  const width = Math.max(0, ...loud.map(({ id }) => id.length));
  const lines = loud.map(({ id, status, message }) => {
    const word = status === 'fail' ? style.red('FAIL') : style.yellow(status);
    return fitted(`  ${word}  ${id.padEnd(width)}  ${escapeControl(message)}`, 10 + width, terminalWidth);
  });
  return [`  CHECKS ${checks.length}: ${summary.filter(Boolean).join(', ')}`, ...lines].join('\n');
}

/** The change as the beginning of a question: `Remove n2, and add the learners n4 and n5`. */
export function changeText({ members }: Pick<Plan, 'members'>): string {
  const clause = (verb: string, role: string, test: (member: Plan['members'][number]) => boolean) => {
    const names = members.filter(test).map(({ name }) => name);
    const noun = role && `the ${role}${names.length > 1 ? 's' : ''} `;
    return names.length === 0 ? [] : `${verb} ${noun}${listed(names)}`;
  };
  const clauses = [
    clause('remove', '', ({ now, after }) => now !== null && after === null),
    clause('demote', '', ({ now, after }) => now === 'voter' && after === 'learner'),
    clause('promote', '', ({ now, after }) => now === 'learner' && after === 'voter'),
    clause('add', 'voter', ({ now, after }) => now === null && after === 'voter'),
    clause('add', 'learner', ({ now, after }) => now === null && after === 'learner'),
  ].flat();
  return sentenceOf(clauses.length > 0 ? clauses : ['run these steps']);
}

/** Leaves out the empty lines of a plan, if its beginning would otherwise have scrolled away at the question. */
export function toFitScreen(text: string, rows = process.stderr.isTTY ? process.stderr.rows : 0): string {
  // The command line and the question take a row each.
  return rows > 0 && text.split('\n').length + 2 > rows ? text.replaceAll(/\n+/g, '\n').trimEnd() : text;
}
