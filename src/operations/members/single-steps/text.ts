import { shellWord } from '../../../base/shell-word.js';
import type { Start } from '../../../clusters/membership.js';
import { escapeControl } from '../../../output/style.js';
import { fitSentence, usualWidth } from '../../../output/table.js';
import type { Step, StepPlan } from '../../../planning/members/single-steps/plan.js';
import type { Plan } from '../engine.js';

/** The parts of the plan that the operator reads. */
export function outlineOf(plan: StepPlan): Pick<Plan, 'members' | 'steps' | 'safety' | 'checks'> {
  const { members, now, steps, checks } = plan;
  const handOver = ({ actor }: Step) =>
    actor === 'command' ? 'move the leadership, then ' : 'after this command has moved the leadership, ';
  return {
    members,
    steps: steps.map((step) => ({
      actor: step.actor,
      text: (step.movesLeader ? handOver(step) : '') + stepText(step),
    })),
    safety: [now, ...steps].map(({ voters, needed, live, tolerates }, at) => ({
      phase: at === 0 ? 'now' : `after ${at}`,
      sets: [{ voters, needed, live: live.length }],
      tolerates: tolerates < 0 ? null : tolerates,
      cuts: `any ${tolerates + 1} of ${live.join(', ')}`,
      isLeftAtOnce: at === 0 && steps.length > 0,
    })),
    checks,
  };
}

/** A step in words. */
export function stepText({ action, actor, member: { name, peerUrl } }: Step): string {
  switch (action) {
    case 'add':
      return actor === 'command'
        ? `add ${name} at ${peerUrl} as a learner`
        : `start ${name} at ${peerUrl}, and let it join`;
    case 'promote':
      return actor === 'command'
        ? `promote ${name} when the operator has started it, and it has caught up`
        : `promote ${name} when it has caught up and is stable`;
    case 'demote':
      return `demote ${name}, and keep it without a vote`;
    case 'stop':
      return `stop ${name} for good, or it would join again`;
    case 'remove':
      return `remove ${name}`;
  }
}

/** How to start a new member. Flags and lines are ready to be pasted. */
export function startText(start: Start & { readonly name: string }): string {
  const { name, flags = {}, configuration = [], afterwards, command } = start;
  const sentence = (text: string) => fitSentence(escapeControl(`  ${text}`), usualWidth, '  ');
  const words = Object.entries(flags).map(([flag, value]) => escapeControl(`    --${flag} ${shellWord(value)}`));
  const usual = words.length > 0 ? 'flags' : 'configuration';
  return [
    sentence(`Now start ${name} with an empty data directory, your usual ${usual}, and:`),
    words.join(' \\\n'),
    ...configuration.map((line) => escapeControl(`    ${line}`)),
    afterwards && sentence(afterwards),
    command && escapeControl(`    ${command}`),
  ]
    .filter(Boolean)
    .join('\n');
}

/** The members at the end of a plan. */
export function resultText({ members, steps }: StepPlan): string {
  const names = (role: string) => members.flatMap(({ name, after }) => (after === role ? name : [])).join(', ');
  const sets = `voters ${names('voter')}; learners ${names('learner') || 'none'}`;
  return fitSentence(escapeControl(`${steps.length === 0 ? 'nothing to change' : 'done'}: ${sets}`), usualWidth, '  ');
}
