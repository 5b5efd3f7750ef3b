import { majority } from '../../base/majority.js';
import { counted } from '../../base/words.js';
import { type ConfChangeSingle, ConfChangeType } from '../../gen/raft/v1/raft.js';
import { ChangePhase, type PlanStep } from '../../gen/raftctl/v1/member.js';
import { type CheckInput, maxLagOf } from './check-input.js';
import { handsOverFirst, successor } from './placement/successors.js';
import { promotionText, watchedVoters } from './promotion.js';
import { changedFields, except, memberIds, type TargetSets } from './target.js';
import { braces, listIds, nodeName, nounWithIds } from './words.js';

/** Describes the steps of a change, in order. */
export function stepsOf(input: CheckInput): PlanStep[] {
  return [...preparationSteps(input), ...changeSteps(input), ...closingSteps(input)];
}

function* preparationSteps(input: CheckInput): Iterable<PlanStep> {
  const { request, now, target, changes } = input;
  const ids = changes.learnersFirst.flatMap((change) => change.changes.map((single) => single.nodeId));
  if (ids.length > 0) {
    const how = `${counted(ids.length, 'simple change')}, committed by ${quorum(now.voters)}`;
    const what = [`add ${nounWithIds('learner', ids)}`, ...(changes.final ? [] : describeUpdates(input))].join('; ');
    yield { phase: ChangePhase.ADDING_LEARNERS, text: `${what}: ${how}` };
  }
  if (changes.catchUp.length > 0) {
    const text = `wait until ${listIds(changes.catchUp)} ${caughtUp(input, changes.catchUp)}`;
    yield { phase: ChangePhase.CATCHING_UP, text };
  }
  const until = promotionText(request, changes.catchUp, watchedVoters(now, target));
  if (until !== undefined) yield { phase: ChangePhase.READY, text: `wait ${until}` };
}

function changeSteps(input: CheckInput): PlanStep[] {
  const { request, now, target, changes } = input;
  const transfer = handOver(input);
  if (changes.final === undefined) return transfer;
  const what = [...describeChanges(changes.final.changes, now), ...describeUpdates(input)].join('; ');
  const text = `${what}: one ${changes.joint ? 'joint' : 'simple'} change, committed by ${quorum(now.voters)}`;
  if (!changes.joint) {
    const change = { phase: ChangePhase.CHANGING, text };
    return handsOverFirst(input) ? [...transfer, change] : [change, ...transfer];
  }
  const both = `${quorum(now.voters)} AND ${quorum(target.voters)}`;
  const how = request.explicitLeave ? 'when it is asked for: raftctl member change leave' : 'automatic';
  return [
    { phase: ChangePhase.ENTERING_JOINT, text },
    { phase: ChangePhase.JOINT, text: `joint: commits and elections need ${both}` },
    ...transfer,
    { phase: ChangePhase.LEAVING_JOINT, text: `leave joint (${how}): committed by both` },
  ];
}

function* closingSteps(input: CheckInput): Iterable<PlanStep> {
  const { facts, request, now, target } = input;
  if (request.keepSpare === true) {
    const spares = except(target.learners, memberIds(now));
    const wait = `wait until ${nounWithIds('spare', spares)} ${caughtUp(input, spares)}`;
    yield { phase: ChangePhase.CATCHING_UP, text: `${wait}: promoted later, by raftctl member promote` };
  }
  for (const id of except(memberIds(now), memberIds(target))) {
    yield { phase: ChangePhase.DONE, text: `${nodeName(facts, id)} stops receiving entries, and may be stopped` };
  }
}

function handOver(input: CheckInput): PlanStep[] {
  const { facts } = input;
  const transferee = successor(input);
  if (transferee === undefined) return [];
  const text = `hand leadership over from ${nodeName(facts, facts.leader)} to ${nodeName(facts, transferee)}`;
  return [{ phase: ChangePhase.HANDING_OVER, text }];
}

function caughtUp(input: CheckInput, ids: readonly number[]): string {
  return `${ids.length === 1 ? 'is' : 'are'} within ${counted(maxLagOf(input), 'entry', 'entries')} of the leader`;
}

function describeChanges(changes: readonly ConfChangeSingle[], now: TargetSets): string[] {
  const idsOf = (type: ConfChangeType, isIn: (id: number) => boolean) =>
    changes.filter((single) => single.changeType === type && isIn(single.nodeId)).map((single) => single.nodeId);
  const isVoter = (id: number) => now.voters.includes(id);
  const parts: readonly (readonly [string, readonly number[]])[] = [
    ['promote learner', idsOf(ConfChangeType.ADD_NODE, () => true)],
    ['add learner', idsOf(ConfChangeType.ADD_LEARNER_NODE, (id) => !isVoter(id))],
    ['demote voter', idsOf(ConfChangeType.ADD_LEARNER_NODE, isVoter)],
    ['remove voter', idsOf(ConfChangeType.REMOVE_NODE, isVoter)],
    ['remove learner', idsOf(ConfChangeType.REMOVE_NODE, (id) => !isVoter(id))],
  ];
  return parts.flatMap(([what, ids]) => (ids.length === 0 ? [] : nounWithIds(what, ids)));
}

/** The new details of existing members: `set the zone of n2 to paris`. */
function describeUpdates({ facts, target }: CheckInput): string[] {
  return facts.members.flatMap((before) => {
    const after = target.members.find(({ id }) => id === before.id) ?? before;
    const name = nodeName(facts, before.id);
    return changedFields(before, after).map((field) =>
      after[field] === '' ? `clear the ${field} of ${name}` : `set the ${field} of ${name} to ${after[field]}`,
    );
  });
}

/** `2 of {1,2,3}` */
function quorum(voters: readonly number[]): string {
  return `${majority(voters.length)} of ${braces(voters)}`;
}
