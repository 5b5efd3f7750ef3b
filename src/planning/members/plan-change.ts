import { messageOf, RaftctlError } from '../../base/errors.js';
import {
  type ChangeMembersRequest,
  type ChangePlan,
  CheckStatus,
  type Member,
  type PlanSafety,
  SpaceLevel,
} from '../../gen/raftctl/v1/member.js';
import type { CheckInput } from './check-input.js';
import { checkAcceptedRisks, refusalOf, runChecks } from './checks.js';
import { brokenLinksOf, flappingLinksOf } from './placement/distances.js';
import { plannedLatency } from './placement/successors.js';
import type { PlanningFacts } from './planning-facts.js';
import { checkPromotion } from './promotion.js';
import { stepsOf } from './steps.js';
import {
  ascending,
  except,
  resolveTarget,
  sameSets,
  settledSets,
  type Target,
  type TargetSets,
  type Transition,
  transition,
} from './target.js';
import { quorumSets, type VoterSets, voterSets } from './tolerance.js';
import { marginOf, type Situation, toleratedFailures, withLowDisks } from './what-if.js';

/** A plan to show to the operator, and the transition that executes it. */
export interface PlannedChange extends Transition {
  /** `changeId` and `hash` are empty: the node sets them. */
  readonly plan: ChangePlan;
  readonly target: Target;
  /** The configuration already is the target, and is not joint. */
  readonly unchanged: boolean;
  /** Set if the change must not proceed. */
  readonly refusal: RaftctlError | undefined;
}

/**
 * Plans a membership change: its steps, the failure tolerance of each phase, and the checks.
 * @param acceptedBefore the accepted risks of the failed change that the request repeats
 * @throws RaftctlError E_USAGE for an invalid target or accepted risk; E_CONFLICT if the target was made for another
 * configuration and does not fit this one
 */
export function planChange(
  facts: PlanningFacts,
  request: ChangeMembersRequest,
  acceptedBefore: readonly string[] = [],
): PlannedChange {
  const target = targetOf(facts, request);
  checkSuccessor(request, target);
  const input = checkInputOf(facts, request, target);
  const { now, changes, safety } = input;
  const isJoint = facts.confState.votersOutgoing.length > 0;
  const unchanged = !isJoint && sameSets(now, target) && target.members.length === 0;
  if (!unchanged) checkPromotion(request, now, target);
  const checks = runChecks(input);
  checkAcceptedRisks(request.acceptRisks, checks, unchanged ? request.acceptRisks : acceptedBefore);
  // If there is nothing to do, only a wrong configuration index or a spare that is not ready can refuse the request.
  const decisive = unchanged ? checks.filter(({ id }) => id === 'config-index' || id === 'learner-ready') : checks;
  const plan: ChangePlan = {
    changeId: '',
    configIndex: facts.configIndex,
    from: facts.confState,
    to: {
      voters: [...target.voters],
      learners: [...target.learners],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    },
    steps: unchanged ? [] : stepsOf(input),
    safety,
    checks,
    members: namedMembers(facts, target),
    instead: unchanged ? '' : betterTarget(input),
    hash: '',
    latency: unchanged ? undefined : plannedLatency(input),
  };
  return { ...changes, plan, target, unchanged, refusal: refusalOf(input, decisive) };
}

function checkInputOf(facts: PlanningFacts, request: ChangeMembersRequest, target: Target) {
  const now = settledSets(facts.confState);
  const changes = transition(now, target, target.members, request.explicitLeave);
  const awaited = awaitedVoters(request, now, target);
  const safety = [currentPhase(facts), ...phasesAhead(facts, request, now, target, changes.joint)].map(safetyOf);
  return { facts, request, now, target, changes, awaited, safety } satisfies CheckInput;
}

/**
 * The new voters that need not be ready yet: new nodes, and learners whose address is in the request. A request that
 * added its learners and then failed can therefore be repeated.
 */
function awaitedVoters({ peers, acceptRisks }: ChangeMembersRequest, now: TargetSets, target: TargetSets): number[] {
  // With this risk accepted, the change does not wait for existing learners.
  const named = acceptRisks.includes('learner-ready') ? [] : peers.map(({ id }) => id);
  return except(target.voters, [...now.voters, ...except(now.learners, named)]);
}

/** A part of a change during which the same voters decide. */
interface Phase extends Situation {
  readonly name: 'now' | 'joint' | 'after';
}

/** The phases after the current one. The nodes that the change waits for count as live. */
function phasesAhead(
  facts: PlanningFacts,
  request: ChangeMembersRequest,
  now: TargetSets,
  target: TargetSets,
  joint: boolean,
): Phase[] {
  const later = { ...facts, live: new Set([...facts.live, ...awaitedVoters(request, now, target)]) };
  const after = phaseOf(later, 'after', [target.voters]);
  return joint ? [phaseOf(later, 'joint', [now.voters, target.voters]), after] : [after];
}

function currentPhase(facts: PlanningFacts): Phase {
  return phaseOf(facts, 'now', voterSets(facts.confState));
}

function phaseOf(facts: PlanningFacts, name: Phase['name'], sets: VoterSets): Phase {
  const { live, leader, said } = facts;
  const declining = new Set(sets.flat().filter((id) => said.get(id)?.electionsPaused));
  const low = sets.flat().filter((id) => said.get(id)?.space === SpaceLevel.LOW);
  const ids = facts.members.map(({ id }) => id);
  const links = { brokenLinks: brokenLinksOf(facts, ids), flappingLinks: flappingLinksOf(facts, ids) };
  return { name, ...withLowDisks({ sets, live, leader, declining, ...links, logs: new Map() }, low) };
}

function safetyOf(phase: Phase): PlanSafety {
  const { tolerates, minimalCuts } = marginOf(phase);
  const sets = quorumSets(phase.sets, phase.live);
  return { phase: phase.name, sets, tolerates, minimalCuts: minimalCuts.map((ids) => ({ ids: [...ids] })) };
}

function checkSuccessor({ leaderAfter }: ChangeMembersRequest, { voters }: TargetSets): void {
  if (leaderAfter === undefined || voters.includes(leaderAfter)) return;
  const message = `node ${leaderAfter} is to lead afterwards, but is not among the new voters: ${voters.join(', ')}`;
  throw new RaftctlError('E_USAGE', message);
}

/** If the request expects another configuration, an invalid target is a conflict and not a usage error. */
function targetOf(facts: PlanningFacts, request: ChangeMembersRequest): Target {
  try {
    return resolveTarget(facts, request);
  } catch (thrown) {
    if (request.ifConfigIndex === 0 || request.ifConfigIndex === facts.configIndex) throw thrown;
    const message = `the configuration is that of index ${facts.configIndex}, not ${request.ifConfigIndex}`;
    throw new RaftctlError('E_CONFLICT', message, { facts: [messageOf(thrown)], cause: thrown });
  }
}

function namedMembers(facts: PlanningFacts, target: Target): Member[] {
  const byId = new Map([...facts.members, ...target.members].map((member) => [member.id, member]));
  return ascending(byId.keys()).flatMap((id) => byId.get(id) ?? []);
}

/** Limits the search for a better target, which tries every subset of the learners. */
const LEARNERS_TRIED_MAX = 10;

/**
 * If the target lowers the failure tolerance, suggests one that does better by promoting as few of its learners as
 * possible. Returns command-line flags, or an empty string. A target that fails a check is not suggested.
 */
function betterTarget({ facts, request, now, target }: CheckInput): string {
  // A spare must stay a learner, and a risk was accepted only for the requested target.
  if (request.keepSpare || request.acceptRisks.length > 0) return '';
  const today = toleratedFailures(currentPhase(facts));
  let best = { target, worst: worstOf(facts, request, now, target) };
  if (best.worst >= today || target.learners.length > LEARNERS_TRIED_MAX) return '';
  const down = now.learners.filter((id) => !facts.live.has(id));
  for (const other of promotions(target, except(target.learners, down))) {
    const worst = worstOf(facts, request, now, other);
    const isBetter = worst > best.worst || (worst === best.worst && other.voters.length < best.target.voters.length);
    if (isBetter && !sameSets(other, now)) best = { target: other, worst };
  }
  if (best.target === target) return '';
  if (runChecks(checkInputOf(facts, request, best.target)).some(({ status }) => status === CheckStatus.FAIL)) return '';
  return `--voters ${best.target.voters.join()} --learners ${best.target.learners.join() || 'none'}`;
}

function worstOf(facts: PlanningFacts, request: ChangeMembersRequest, now: TargetSets, target: TargetSets): number {
  const ahead = phasesAhead(facts, request, now, target, transition(now, target).joint);
  return Math.min(...ahead.map(toleratedFailures));
}

/** The target with each non-empty subset of the candidates promoted. */
function* promotions(target: Target, candidates: readonly number[]): Iterable<Target> {
  for (let choice = 1; choice < 2 ** candidates.length; choice += 1) {
    const chosen = candidates.filter((_, at) => (choice & (1 << at)) !== 0);
    yield { ...target, voters: ascending([...target.voters, ...chosen]), learners: except(target.learners, chosen) };
  }
}
