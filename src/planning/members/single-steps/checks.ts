/** The checks of a plan in single steps. Only those that warn or fail are listed. */
import { RaftctlError } from '../../../base/errors.js';
import { counted } from '../../../base/words.js';
import { evenVotersWarning, STOPPED, tolerance } from '../tolerance.js';
import type { Goal, GoalMember } from './goal.js';
import { type SingleStep, type StepFacts, weakestOf } from './order.js';
import { counts, productRisks, type Roster, type RosterMember, type StepRules } from './roster.js';

export interface StepCheck {
  readonly id: string;
  readonly status: 'warn' | 'fail';
  readonly message: string;
}

interface Draft {
  readonly order: readonly SingleStep[];
  /** The order, and the stops of the operator. */
  readonly steps: readonly { readonly action: string; readonly member: GoalMember; readonly tolerates: number }[];
  readonly facts: StepFacts;
  readonly goal: Goal;
  readonly roster: Roster;
}

const fail = (id: string, message: string): StepCheck => ({ id, status: 'fail', message });
const warn = (id: string, message: string): StepCheck => ({ id, status: 'warn', message });
const namesOf = (members: readonly { readonly name: string }[]) => members.map(({ name }) => name).join(', ');

export function checksOf(draft: Draft): StepCheck[] {
  return [quorumChecks, reachChecks, leaderChecks, joinChecks, shapeChecks].flatMap((checks) => [...checks(draft)]);
}

function* quorumChecks({ order, steps, facts: { now, target, live }, goal, roster }: Draft): Iterable<StepCheck> {
  const names = (ids: readonly number[]) => namesOf(ids.map((id) => goal[id - 1]!));
  const dead = now.voters.filter((id) => !live.has(id) && target.voters.includes(id));
  const running = dead.filter((at) =>
    roster.members.some(({ id, liveness }) => id === goal[at - 1]!.id && liveness !== 'down'),
  );
  const down = dead.filter((id) => !running.includes(id));
  const remedy = [
    ...(down.length > 0 ? [`first start or remove ${names(down)}`] : []),
    ...(running.length > 0 ? [`${names(running)} may run, but not be replicating`] : []),
  ].join('; ');
  const [before, weakest] = [tolerance([now.voters], live), weakestOf(steps)];
  const broken = order.flatMap(({ breaks }) => breaks);
  const fatal = steps.find(({ tolerates }) => tolerates === STOPPED);

  if (before === STOPPED) {
    yield fail('quorum-live', 'too few voters are known to replicate: name the leader or the other members with -e');
  } else if (fatal !== undefined) {
    const when = fatal.action === 'stop' ? ` while ${fatal.member.name} is stopped and still a voter` : '';
    yield fail('quorum-live', `writes would stop${when}: ${remedy || 'first add a voter'}`);
  } else if (weakest < before) yield warn('tolerance-loss', `failure tolerance drops ${before} -> ${weakest}`);

  if (broken.includes('voters-connected')) {
    yield fail('voters-connected', `the cluster refuses additions with a voter down: ${remedy}`);
  } else {
    if (down.length > 0) yield warn('voters-live', `no answer from ${names(down)}`);
    if (running.length > 0) yield warn('voters-live', `not known to replicate, and not counted: ${names(running)}`);
  }

  if (broken.includes('learner-limit')) {
    const kept = now.learners.filter((id) => target.learners.includes(id));
    const advice = kept.length > 0 ? `promote or remove ${names(kept)}` : 'add only one learner';
    yield fail('learner-limit', `each member joins as a learner, and the default limit is one: ${advice}`);
  }
  const deadSuccessors = dead.filter((id) => goal[id - 1]!.isNew);
  const leaving = now.voters.filter((id) => live.has(id) && !target.voters.includes(id));
  if (deadSuccessors.length > 0 && leaving.length > 0) {
    yield fail('successor-live', `start ${names(deadSuccessors)} before the removal of ${names(leaving)}`);
  }
}

/** The command must still reach the cluster after the operator has stopped a member. */
function* reachChecks({ steps, roster }: Draft): Iterable<StepCheck> {
  const answering = roster.members.filter(({ answers }) => answers);
  const isStopped = (id: string) => steps.some(({ action, member }) => action === 'stop' && member.id === id);
  if (answering.length === 0 || !answering.every(({ id }) => isStopped(id))) return;
  const message = `this client reaches only ${namesOf(answering)}, which must stop: name the other members with -e`;
  yield fail('endpoint-stays', message);
}

/** A leader sends its data to new members and to those that lag. */
function* leaderChecks({ steps, goal, roster }: Draft): Iterable<StepCheck> {
  const leader = roster.members.find(({ id }) => id === roster.leader)!;
  const fills = steps.some(({ action }) => action === 'add' || action === 'promote');
  const isLeaving = (member: RosterMember) => goal.some(({ id, after }) => id === member.id && after === null);
  const leaves = isLeaving(leader);
  const voters = roster.members.filter((member) => member.role === 'voter' && counts(member));
  const sound = voters.filter(({ dataProblem }) => dataProblem === undefined);
  const [heir] = voters.filter((voter) => !isLeaving(voter));
  const losesSoundData = sound.every(isLeaving) && (leaves || sound.length > 0);
  if (fills && leader.dataProblem && sound.length === 0) {
    yield fail('leader-data', `${leader.dataProblem}, and no sound voter can take over: a new member would copy it`);
  } else if (heir && losesSoundData && !steps.some(({ action }) => action === 'promote')) {
    yield fail('leader-data', `no voter with sound data would be left to lead: ${heir.dataProblem}`);
  } else if (fills && roster.hasDiverged) {
    yield warn('data-differs', "the members' data differs, and a new member copies the leader's: verify it afterwards");
  }
  if (leaves && roster.rules.successorBy === 'nobody') {
    yield warn('leader-election', `${leader.name} leads and cannot hand over: writes pause for an election`);
  }
}

/** Obstacles to the start of a new member. It connects to every member, at the listed address. */
function* joinChecks({ steps, goal, roster }: Draft): Iterable<StepCheck> {
  const isStarted = ({ id }: GoalMember) => roster.members.some((member) => member.id === id && member.name !== '');
  if (steps.every(({ member }) => member.after === null || isStarted(member))) return;
  for (const { id, message } of roster.rules.joinObstacles ?? []) yield fail(id, message);
  const staying = roster.members.filter(({ id }) => goal.some((member) => member.id === id && member.after !== null));
  for (const { name, restartProblem } of staying) {
    if (restartProblem) yield warn('peer-reachable', `a new member may not reach ${name}: ${restartProblem}`);
  }
  const schemeOf = ({ peerUrl }: GoalMember) => /^(\w+):\/\//.exec(peerUrl)?.[1];
  const schemes = goal.filter(({ id }) => id !== null).map(schemeOf);
  for (const member of goal.filter((other) => !schemes.includes(schemeOf(other)))) {
    yield warn('peer-scheme', `${member.name} would use ${schemeOf(member)}, but its peers use ${schemes[0]}`);
  }
}

function* shapeChecks({ facts: { now, target }, goal }: Draft): Iterable<StepCheck> {
  const staying = goal.filter(({ after }) => after !== null);
  for (const [name, members] of Map.groupBy(staying, (member) => member.name)) {
    const ids = members.map(({ id }) => id).join(', ');
    if (members.length > 1) yield warn('names-unique', `members ${ids} have the same name, ${name}: use their ids`);
  }
  const even = evenVotersWarning(target.voters.length);
  if (even !== undefined && target.voters.length !== now.voters.length) yield warn('even-voters', even);
}

/** The values of `--accept-risk`. `lag-unknown` is not a check, because it shows only after a learner has started. */
export function risksOf({
  risks,
  joinsItself,
  setsRoles,
}: Pick<StepRules, 'risks' | 'joinsItself' | 'setsRoles'>): string[] {
  return [
    ...Object.keys(risks),
    'successor-live',
    ...(joinsItself ? [] : ['leader-data']),
    ...(joinsItself && !setsRoles ? [] : ['lag-unknown']),
  ];
}

/** The risks of all products. */
export const stepRisks = [...productRisks, ...risksOf({ risks: {}, joinsItself: false })];

/** E_REFUSED if a check has failed and is not accepted as a risk. */
export function stepRefusal(checks: readonly StepCheck[], accepted: readonly string[], rules: StepRules) {
  const risks = risksOf(rules);
  const failed = checks.filter(({ id, status }) => status === 'fail' && !(accepted.includes(id) && risks.includes(id)));
  if (failed.length === 0) return undefined;
  const ids = failed.map(({ id }) => id);
  const cases = ids.flatMap((id) => Object.entries(rules.risks).find(([risk]) => risk === id)?.[1] ?? []).join(' and ');
  return new RaftctlError('E_REFUSED', `${counted(ids.length, 'check')} failed: ${ids.join(', ')}`, {
    facts: failed.map(({ message }) => message),
    hint: ids.every((id) => risks.includes(id))
      ? `fix the cause, or ${cases ? `if ${cases}` : 'accept the risk'}: --accept-risk ${ids.join()}`
      : ids.includes('quorum-live')
        ? 'raftctl doctor'
        : 'fix the cause, and run the command again',
  });
}
