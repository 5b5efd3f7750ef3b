import { RaftctlError } from '../../../base/errors.js';
import { isMapping } from '../../../input/yaml-file.js';
import { progressOf } from '../../../planning/members/single-steps/goal.js';
import { weakestOf } from '../../../planning/members/single-steps/order.js';
import { planSteps, type StepPlan } from '../../../planning/members/single-steps/plan.js';
import type { Roster } from '../../../planning/members/single-steps/roster.js';

/** The flags that are saved with a plan. */
export interface StepSettings {
  readonly acceptRisks: readonly string[];
  /** In entries. A learner with more lag is not promoted yet. */
  readonly maxLag: number;
  readonly reason: string;
}

/** The content of a plan file for a cluster that changes in single steps. */
export interface StepPlanFile extends StepPlan, StepSettings {
  readonly kind: 'StepPlanFile';
}

/** Checks the fields that `member apply` reads. */
export function isStepPlanFile(value: unknown): value is StepPlanFile {
  if (!isMapping(value)) return false;
  const { kind, clusterId, members, steps, acceptRisks, maxLag, reason } = value;
  const isText = (text: unknown) => typeof text === 'string';
  const isRole = (role: unknown) => role === null || role === 'voter' || role === 'learner';
  const all = (list: unknown, test: (item: Readonly<Record<string, unknown>>) => boolean) =>
    Array.isArray(list) && list.every((item) => isMapping(item) && test(item));
  return (
    kind === 'StepPlanFile' &&
    Array.isArray(acceptRisks) &&
    [clusterId, reason, ...acceptRisks].every(isText) &&
    Number.isSafeInteger(maxLag) &&
    all(members, ({ id, name, peerUrl }) => (id === null || isText(id)) && isText(name) && isText(peerUrl)) &&
    all(members, ({ now, after }) => isRole(now) && isRole(after)) &&
    all(steps, ({ action, tolerates }) => isText(action) && Number.isSafeInteger(tolerates))
  );
}

/** The steps of a saved plan that are left. @throws RaftctlError E_CONFLICT if they differ now, or are less safe */
export function restOf(saved: StepPlan, roster: Roster): StepPlan {
  const plan = planSteps(progressOf(saved.members, roster), roster);
  // Only the actions are compared: the order of two removals depends on the present leader.
  const actions = ({ steps }: StepPlan) => steps.map(({ action }) => action).join(', ');
  if (actions(saved).endsWith(actions(plan)) && weakestOf(plan.steps) >= weakestOf(saved.steps)) return plan;
  const summary = (of: StepPlan) => `${actions(of)}; lowest failure tolerance ${Math.max(0, weakestOf(of.steps))}`;
  throw new RaftctlError('E_CONFLICT', 'the plan would be different now', {
    facts: [`planned: ${summary(saved)}`, `now:     ${summary(plan)}`],
    hint: 'make a new one: raftctl member plan --help',
  });
}
