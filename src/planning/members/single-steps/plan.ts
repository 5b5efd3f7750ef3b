/** The plan for the rest of a goal: its steps, the safety after each step, and the checks. */

import { RaftctlError } from '../../../base/errors.js';
import { majority } from '../../../base/majority.js';
import { counted } from '../../../base/words.js';
import { evenVotersWarning, STOPPED, tolerance } from '../tolerance.js';
import { collide, type Goal, type GoalMember, type Roster, type RosterMember } from './goal.js';
import { expectedLive, type SingleStep, type StepFacts, safestOrder, weakestOf } from './order.js';

export type StepPlan = ReturnType<typeof planSteps>;

/** The settings with which etcd allows what these checks refuse. A client cannot read them. */
const allowingSettings: Readonly<Record<string, string>> = {
  'voters-connected': '--strict-reconfig-check=false',
  'learner-limit': 'a higher --max-learners',
};

/** The failed checks that `--accept-risk` may name. */
export const stepRisks: readonly string[] = [...Object.keys(allowingSettings), 'successor-live'];

/**
 * Plans the steps that are left. A tolerance of -1 means that writes stop.
 * @param goal with the present roles, from `goalOf` or `progressOf`
 * @throws RaftctlError E_REFUSED if there is no possible order
 */
export function planSteps(goal: Goal, roster: Roster) {
  const facts = factsOf(goal, roster);
  const order = safestOrder(facts);
  if (order === undefined) {
    throw new RaftctlError('E_REFUSED', 'the only voter cannot leave before its successor has joined', {
      hint: 'give the new member another name and another peer URL',
    });
  }
  const safety = (voters: readonly number[], live: ReadonlySet<number>) => ({
    voters: voters.length,
    needed: majority(voters.length),
    live: voters.filter((id) => live.has(id)).map((id) => goal[id - 1]!.name),
    tolerates: tolerance([voters], live),
  });
  const movesAt = order.findIndex(({ action, id }) =>
    action === 'remove' ? id === facts.leader : hasBetterLeader(goal, roster),
  );
  return {
    clusterId: roster.clusterId,
    leader: roster.leader,
    members: goal,
    now: safety(facts.now.voters, facts.live),
    steps: order.map(({ action, id, after }, at) => ({
      action,
      member: goal[id - 1]!,
      /** Whether the leadership moves first. Removing a leader would stop writes for an election. */
      movesLeader: at === movesAt,
      ...safety(after.voters, expectedLive(facts)),
    })),
    /** Only the checks that warn or fail. */
    checks: order.length === 0 ? [] : checksOf(order, facts, goal, roster.hasDiverged),
  };
}

/** The best other voter to lead; undefined if the leader is the last live voter. */
export function successorOf(goal: Goal, { members, leader }: Roster): RosterMember | undefined {
  return members
    .filter((member) => member.id !== leader && member.role === 'voter' && counts(member))
    .sort((a, b) => doubtsAbout(a, goal) - doubtsAbout(b, goal) || a.lag - b.lag)[0];
}

/** A new member copies the leader's data. If the leader is corrupt or is being replaced, that data may be wrong. */
function hasBetterLeader(goal: Goal, roster: Roster): boolean {
  const leader = roster.members.find(({ id }) => id === roster.leader);
  const successor = successorOf(goal, roster);
  if (leader === undefined || successor === undefined) return false;
  // A leader that is out of reach cannot be asked to hand over, so that alone is not a reason.
  return doubtsAbout(successor, goal) < doubtsAbout({ ...leader, answers: true }, goal);
}

/** Lower is better for a leader. Corrupt data weighs most, then being out of reach, then being about to leave. */
function doubtsAbout({ id, isCorrupt, answers }: RosterMember, goal: Goal): number {
  const leaves = goal.some((member) => member.id === id && member.after === null);
  return 4 * Number(isCorrupt) + 2 * Number(!answers) + Number(leaves);
}

/** A voter that does not catch up gives no quorum. A learner is not promoted until it has caught up. */
function counts({ isLive, role, lag }: RosterMember): boolean {
  return isLive && (role === 'learner' || lag < Infinity);
}

/** The search knows a member by its place in the goal, from 1. */
function factsOf(goal: Goal, { members, leader, additionNeeds }: Roster): StepFacts {
  const ids = (test: (member: GoalMember) => boolean) => goal.flatMap((member, at) => (test(member) ? at + 1 : []));
  const sets = (when: 'now' | 'after') => ({
    voters: ids((member) => member[when] === 'voter'),
    learners: ids((member) => member[when] === 'learner'),
  });
  return {
    now: sets('now'),
    target: sets('after'),
    live: new Set(ids(({ id }) => members.some((member) => member.id === id && counts(member)))),
    leader: ids(({ id }) => id === leader)[0] ?? 0,
    reuses: ids(({ id }) => id === null).flatMap((id) =>
      ids((old) => old.after === null && collide(old, goal[id - 1]!)).map((old) => ({ id, old })),
    ),
    additionNeeds,
  };
}

function checksOf(order: readonly SingleStep[], { now, target, live }: StepFacts, goal: Goal, hasDiverged: boolean) {
  const checks: { id: string; status: 'warn' | 'fail'; message: string }[] = [];
  const fail = (id: string, message: string) => checks.push({ id, status: 'fail', message });
  const warn = (id: string, message: string) => checks.push({ id, status: 'warn', message });
  const names = (ids: readonly number[]) => ids.map((id) => goal[id - 1]!.name).join(', ');
  const dead = now.voters.filter((id) => !live.has(id) && target.voters.includes(id));
  const [before, weakest] = [tolerance([now.voters], live), weakestOf(order)];
  const broken = order.flatMap(({ breaks }) => breaks);

  if (before === STOPPED) fail('quorum-live', 'fewer than a majority of the voters answer');
  else if (weakest === STOPPED) fail('quorum-live', `writes would stop: first start or remove ${names(dead)}`);
  else if (weakest < before) warn('tolerance-loss', `failure tolerance drops ${before} -> ${weakest}`);

  if (broken.includes('voters-connected')) {
    fail('voters-connected', `the cluster refuses additions with a voter down: first start or remove ${names(dead)}`);
  } else if (dead.length > 0) warn('voters-live', `no answer from ${names(dead)}`);

  if (broken.includes('learner-limit')) {
    const kept = now.learners.filter((id) => target.learners.includes(id));
    const remedy = kept.length > 0 ? `promote or remove ${names(kept)}` : 'add only one learner';
    fail('learner-limit', `each member joins as a learner, and the default limit is one: ${remedy}`);
  }
  const deadSuccessors = dead.filter((id) => goal[id - 1]!.isNew);
  const leaving = now.voters.filter((id) => live.has(id) && !target.voters.includes(id));
  if (deadSuccessors.length > 0 && leaving.length > 0) {
    fail('successor-live', `start ${names(deadSuccessors)} before the removal of ${names(leaving)}`);
  }
  if (hasDiverged && order.some(({ action }) => action !== 'remove')) {
    warn('data-differs', "the alarm CORRUPT is set, and a new member copies the leader's data: verify it afterwards");
  }
  const schemeOf = ({ peerUrl }: GoalMember) => peerUrl.split(':')[0];
  const schemes = goal.filter(({ id }) => id !== null).map(schemeOf);
  for (const member of goal.filter((other) => !schemes.includes(schemeOf(other)))) {
    warn('peer-scheme', `${member.name} would use ${schemeOf(member)}, but its peers use ${schemes[0]}`);
  }
  const even = evenVotersWarning(target.voters.length);
  if (even !== undefined && target.voters.length !== now.voters.length) warn('even-voters', even);
  return checks;
}

/** E_REFUSED if a check has failed and is not accepted as a risk. */
export function stepRefusal({ checks }: StepPlan, accepted: readonly string[]): RaftctlError | undefined {
  const failed = checks.filter(
    ({ id, status }) => status === 'fail' && !(accepted.includes(id) && stepRisks.includes(id)),
  );
  if (failed.length === 0) return undefined;
  const ids = failed.map(({ id }) => id);
  const settings = ids.flatMap((id) => allowingSettings[id] ?? []).join(' and ');
  return new RaftctlError('E_REFUSED', `${counted(ids.length, 'check')} failed: ${ids.join(', ')}`, {
    facts: failed.map(({ message }) => message),
    hint: ids.every((id) => stepRisks.includes(id))
      ? `fix the cause, or ${settings ? `if etcd runs with ${settings}` : 'accept the risk'}: --accept-risk ${ids.join()}`
      : 'raftctl doctor',
  });
}
