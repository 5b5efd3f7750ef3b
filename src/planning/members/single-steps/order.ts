/** Orders the steps of a change for a cluster without joint consensus, such as etcd (Thesis §4.1). */
import { majority } from '../../../base/majority.js';
import { ascending, except, memberIds, type TargetSets } from '../target.js';
import { STOPPED, tolerance } from '../tolerance.js';
import type { StepRules } from './roster.js';

/** The present state of a cluster, and the wanted one. */
export interface StepFacts extends Pick<StepRules, 'additionNeeds' | 'learnersMax'> {
  readonly now: TargetSets;
  readonly target: TargetSets;
  /** The members that count for a quorum. */
  readonly live: ReadonlySet<number>;
  /** The members that run, but are not known to count. The cluster may still add a member. */
  readonly doubtful?: readonly number[];
  /** 0 without a leader. */
  readonly leader: number;
  /** New members that take the address or the name of an old member, which must leave first. */
  readonly reuses: readonly { readonly id: number; readonly old: number }[];
}

/** One change of the configuration. `add` always adds a learner, so a member that never starts costs no quorum. */
interface Move {
  readonly action: 'add' | 'promote' | 'demote' | 'remove';
  readonly id: number;
}

/** A move and its consequences. */
export interface SingleStep extends Move {
  readonly after: TargetSets;
  /** How many voters may fail after the step, or `STOPPED`. */
  readonly tolerates: number;
  /** The rules by which a cluster with default settings refuses the step. */
  readonly breaks: readonly ('voters-connected' | 'learner-limit')[];
}

/** The members that count as live during a change. A promotion waits for its learner, so new voters count. */
export function expectedLive({ now, target, live }: StepFacts): ReadonlySet<number> {
  return new Set([...live, ...except(target.voters, now.voters)]);
}

/**
 * Searches all orders for the one whose weakest moment tolerates most failures. An order that stops writes or breaks a
 * rule is returned only if every order does. All orders have the same length.
 * @returns undefined if every order passes through a cluster without voters
 */
export function safestOrder(facts: StepFacts): readonly SingleStep[] | undefined {
  const live = expectedLive(facts);
  const known = new Map<string, SingleStep[] | undefined>();
  const bestFrom = (sets: TargetSets): SingleStep[] | undefined => {
    const key = `${sets.voters}/${sets.learners}`;
    if (known.has(key)) return known.get(key);
    const moves = movesFrom(sets, facts);
    let best: SingleStep[] | undefined = moves.length === 0 ? [] : undefined;
    for (const move of moves) {
      const after = applied(sets, move);
      const rest = after.voters.length === 0 ? undefined : bestFrom(after);
      if (rest === undefined) continue;
      const breaks = move.action === 'add' ? rulesAgainstAddition(sets, live, facts) : [];
      const order = [{ ...move, after, tolerates: tolerance([after.voters], live), breaks }, ...rest];
      if (best === undefined || isBetter(order, best)) best = order;
    }
    known.set(key, best);
    return best;
  };
  return bestFrom(facts.now);
}

/** The lowest tolerance after any of the steps; infinite without steps. */
export function weakestOf(steps: readonly { readonly tolerates: number }[]): number {
  return Math.min(...steps.map(({ tolerates }) => tolerates));
}

function isBetter(order: readonly SingleStep[], other: readonly SingleStep[]): boolean {
  const stops = (steps: readonly SingleStep[]) => steps.filter(({ tolerates }) => tolerates === STOPPED).length;
  const broken = (steps: readonly SingleStep[]) => steps.flatMap(({ breaks }) => breaks).length;
  return (stops(other) - stops(order) || broken(other) - broken(order) || weakestOf(order) - weakestOf(other)) > 0;
}

/** The possible moves. Their order breaks ties: dead members leave first, live ones last, and the leader after them. */
function movesFrom({ voters, learners }: TargetSets, { target, live, leader, reuses }: StepFacts): Move[] {
  const members = [...voters, ...learners];
  const leaving = except(members, memberIds(target));
  const dead = leaving.filter((id) => !live.has(id));
  const living = leaving.filter((id) => live.has(id)).sort((a, b) => Number(a === leader) - Number(b === leader));
  const promoted = learners.filter((id) => target.voters.includes(id));
  const demoted = voters
    .filter((id) => target.learners.includes(id))
    .sort((a, b) => Number(a === leader) - Number(b === leader));
  const isBlocked = (id: number) => reuses.some((reuse) => reuse.id === id && leaving.includes(reuse.old));
  const added = except(memberIds(target), members).filter((id) => !isBlocked(id));
  // Members of the same kind are interchangeable. Trying only the first keeps the search small.
  const kindOf = (id: number) =>
    reuses.some(({ old }) => old === id) ? id : voters.includes(id) || target.voters.includes(id);
  const moves = (action: Move['action'], ids: readonly number[]) =>
    ids.filter((id) => id === ids.find((other) => kindOf(other) === kindOf(id))).map((id) => ({ action, id }));
  return [
    ...moves('remove', dead),
    ...moves(
      'demote',
      demoted.filter((id) => !live.has(id)),
    ),
    ...moves('promote', promoted),
    ...moves('add', added),
    ...moves(
      'demote',
      demoted.filter((id) => live.has(id)),
    ),
    ...moves('remove', living),
  ];
}

function applied({ voters, learners }: TargetSets, { action, id }: Move): TargetSets {
  const set = (ids: readonly number[], hasIt: boolean) => (hasIt ? ascending([...ids, id]) : except(ids, [id]));
  return {
    voters: set(voters, action === 'promote'),
    learners: set(learners, action === 'add' || action === 'demote'),
  };
}

function rulesAgainstAddition({ voters, learners }: TargetSets, live: ReadonlySet<number>, facts: StepFacts) {
  const { additionNeeds, learnersMax = Infinity, doubtful = [] } = facts;
  const needed = additionNeeds === 'all' ? voters.length : Math.min(voters.length, majority(voters.length + 1));
  const running = voters.filter((id) => live.has(id) || doubtful.includes(id));
  const rules: SingleStep['breaks'][number][] = [];
  if (additionNeeds !== undefined && running.length < needed) rules.push('voters-connected');
  if (learners.length >= learnersMax) rules.push('learner-limit');
  return rules;
}
