/** `snapshot restore plan` and `recover plan` for a kind of cluster whose own tools do the work. */

import { stat } from 'node:fs/promises';
import { optional, usageError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import type { Connector } from '../../clusters/choosing/connector.js';
import { ownKind } from '../../clusters/choosing/kinds.js';
import type { ManualPlan, ManualStep, Recovery } from '../../clusters/recovery.js';
import type { AgeIdentity } from '../../input/age.js';
import { ownSnapshot } from '../../input/formats.js';
import { discard, openSnapshot } from '../../input/snapshot-input.js';
import { escapeControl, type Style } from '../../output/style.js';
import { fitSentence, renderColumns, type TableOptions, usualWidth } from '../../output/table.js';

/**
 * The ability of the chosen cluster, or undefined if the plan is for raftctl's own nodes. Variables and contexts count
 * only if the files are not raftctl's own, because they may be set for another cluster.
 * @param typed the name of a kind that the flags demand
 * @throws RaftctlError E_USAGE if the chosen kind lacks the ability
 */
export async function recoveryOf(
  connector: Connector,
  typed: string | undefined,
  [first]: readonly string[],
  identity: AgeIdentity | undefined,
  command: string,
): Promise<Recovery | undefined> {
  if (typed === ownKind.name) return undefined;
  if (typed === undefined && first !== undefined && !(await mayBeForeign(first, identity))) return undefined;
  const { kind } = (await (typed === undefined ? optional(connector.detect()) : connector.detect())) ?? {};
  if (kind === ownKind && typed !== undefined) {
    throw usageError(`the endpoints are raftctl's own nodes, and --kind says ${typed}`, 'give others with -e');
  }
  if (kind === undefined || kind === ownKind) return undefined;
  const { recovery } = await connector.open(kind, {});
  if (recovery !== undefined || (typed === undefined && first !== undefined)) return recovery;
  throw usageError(`${command} is not supported on ${kind.title}`, kind.otherTool(command));
}

/** Whether a path is a folder, or another product's snapshot. A pipe is left unread. */
async function mayBeForeign(path: string, identity: AgeIdentity | undefined): Promise<boolean> {
  const found = await stat(path).catch(() => undefined);
  if (!found?.isFile()) return found?.isDirectory() === true;
  const input = await optional(openSnapshot(path, identity));
  if (input !== undefined) await discard(input);
  return input !== undefined && input.format !== ownSnapshot;
}

export async function manualPlanText(title: string, plan: ManualPlan, style: Style, options: TableOptions) {
  const { sources, oldMembers, mayBeLost, notes, steps, regrowth } = plan;
  const width = options.width ?? usualWidth;
  const list = (heading: string, lines: readonly string[]) =>
    [style.bold(heading), ...lines.map((line) => fitSentence(`  - ${escapeControl(line)}`, width, '    '))].join('\n');
  const sourceTable = await renderColumns(
    {
      SOURCE: ({ name }) => name,
      TYPE: ({ type }) => type,
      REVISION: ({ revision }) => revision,
      INDEX: ({ index }) => index,
      USE: ({ isChosen, problem }) => (isChosen ? 'chosen' : (problem ?? '-')),
    },
    sources,
    options,
  );
  const memberTable = await renderColumns(
    { 'OLD MEMBER': ({ name }) => name, STATE: ({ state }) => state, EVIDENCE: ({ evidence }) => evidence },
    oldMembers,
    options,
  );
  return [
    `${style.bold(title)}  a new cluster of ${escapeControl(plan.members.map(({ name }) => name).join(', '))}`,
    sourceTable,
    ...(oldMembers.length === 0 ? [] : [memberTable]),
    list('May be lost', mayBeLost),
    list('Notes', notes),
    ...steps.map((step, at) => stepText(step, at + 1, width, style)),
    ...(regrowth ? [regrowthText(regrowth, style)] : []),
    'Nothing was changed. Finish each step on all its machines before the next.',
  ].join('\n\n');
}

/** The commands of a machine can be pasted as one block, which stops at the first failure. */
function stepText({ title, machines }: ManualStep, number: number, width: number, style: Style): string {
  const blocks = machines.map(({ member, commands }) => {
    const lines = commands.map((command) => `    ${continued(escapeControl(command), width)}`);
    // An interactive zsh has no comments, and would expand the name.
    return `  # ${member === null ? 'here' : `on ${escapeControl(shellWord(member))}`}\n${lines.join(' &&\n')}`;
  });
  return [style.bold(`${number}. ${title}`), ...blocks].join('\n');
}

function regrowthText({ voters, lines }: NonNullable<ManualPlan['regrowth']>, style: Style): string {
  const heading = style.bold(`Then return to ${voters} voters, when you have the machines`);
  return [heading, ...lines.map((line) => `  ${escapeControl(line)}`)].join('\n');
}

/** Gives each flag with a `=` in a long command its own line. Quoted text stays whole. */
function continued(command: string, width: number): string {
  if (command.length < width - 8) return command;
  return command.replaceAll(/'[^']*'|\\.| (?=--[a-z-]+=)/g, (match) => (match === ' ' ? ' \\\n      ' : match));
}
