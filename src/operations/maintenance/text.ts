/** The output of `cluster maintain`. */

import { orUnknown } from '../../base/units.js';
import { formatBytes, listed, sentenceOf } from '../../base/words.js';
import { freeBytesOf } from '../../clusters/upkeep.js';
import type { Member, MemberId, Observation } from '../../model/observation.js';
import { escapeControl } from '../../output/style.js';
import { fitMessage, renderTable, type TableOptions } from '../../output/table.js';
import type { MaintenancePlan, Step } from './plan.js';

/** The result of a run. */
interface Outcome {
  readonly after: Observation;
  readonly taken: readonly Step[];
  /** Each member's free bytes just before its turn. */
  readonly freeBytes: ReadonlyMap<MemberId, number | null>;
}

/** The database sizes before and after a run. Null if unknown. */
export function toSizes(before: Observation, outcome?: Outcome) {
  return before.members.map((member) => {
    const { id, name, figures } = member;
    const beforeBytes = figures?.dbBytes ?? null;
    const afterBytes = outcome?.after.members.find((other) => other.id === id)?.figures?.dbBytes ?? null;
    const defragmented = outcome?.taken.some((step) => step.action === 'defragment' && step.id === id) ?? false;
    return {
      id,
      name,
      beforeBytes,
      afterBytes,
      quotaBytes: figures?.quotaBytes ?? null,
      expectedGainBytes: outcome?.freeBytes.get(id) ?? freeBytesOf(member),
      gainBytes: beforeBytes === null || afterBytes === null ? null : Math.max(0, beforeBytes - afterBytes),
      defragmented,
    };
  });
}

type Sizes = ReturnType<typeof toSizes>;

const size = (bytes: number | null | undefined) => orUnknown(bytes, formatBytes);

/** The expected gains, the steps, the notes and the warnings. */
export async function planText(plan: MaintenancePlan, sizes: Sizes, options: TableOptions): Promise<string> {
  const { steps, notes, warnings, refusal } = plan;
  const more = steps[0]?.action === 'compact' ? ' + history' : '';
  const rows = sizes.map(({ id, name, beforeBytes, quotaBytes, expectedGainBytes }) => [
    name,
    size(beforeBytes),
    size(quotaBytes),
    plan.serving.includes(id) ? `${size(expectedGainBytes)}${more}` : '-',
  ]);
  return [
    [await renderTable(['NAME', 'SIZE', 'QUOTA', 'EXPECTED GAIN'], rows, options)],
    steps.map((step, at) => `  ${at + 1}  ${escapeControl(stepText(step))}`),
    [
      ...notes.map((note) => fitMessage(escapeControl(note), 0)),
      ...warnings.map((warning) => fitMessage(`warning: ${escapeControl(warning)}`, 9)),
    ],
    steps.length === 0 && refusal === undefined ? ['nothing to do'] : [],
  ]
    .flatMap((lines) => (lines.length > 0 ? lines.join('\n') : []))
    .join('\n\n');
}

export function stepText(step: Step): string {
  if (step.action === 'compact') return `compact: delete the history before revision ${step.revision}`;
  if (step.action === 'clear-alarm') return 'clear NOSPACE, if every member has room';
  const leader = step.handsOver ? ', the leader, after it has handed over' : '';
  return `${step.onlyIfItPays ? 'if it is worth it, ' : ''}defragment ${step.name}${leader}`;
}

export function skipText(name: string, member: Pick<Member, 'figures'>): string {
  return `skip ${name}: a gain of ${size(freeBytesOf(member))} in ${size(member.figures?.dbBytes)} is not worth it`;
}

/** The sizes after a run. */
export function resultText(sizes: Sizes, options: TableOptions): Promise<string> {
  const rows = sizes.map((row) => [
    row.name,
    ...[row.beforeBytes, row.afterBytes, row.quotaBytes, row.expectedGainBytes].map(size),
    row.defragmented ? size(row.gainBytes) : 'skipped',
  ]);
  return renderTable(['NAME', 'BEFORE', 'AFTER', 'QUOTA', 'EXPECTED', 'GAIN'], rows, options);
}

/** The steps as the beginning of a question: `Compact the history, and defragment m1 and m2`. */
export function changeText(steps: readonly Step[]): string {
  const names = steps.flatMap((step) => (step.action === 'defragment' ? step.name : []));
  return sentenceOf([
    ...(steps.some(({ action }) => action === 'compact') ? ['compact the history'] : []),
    ...(names.length > 0 ? [`defragment ${listed(names)}`] : []),
    ...(steps.some(({ action }) => action !== 'compact' && action !== 'defragment') ? ['clear NOSPACE'] : []),
  ]);
}
