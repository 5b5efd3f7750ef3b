/** The plan for the rest of a goal: its steps, the safety after each step, and the checks. */
import { RaftctlError } from '../../../base/errors.js';
import { majority } from '../../../base/majority.js';
import { tolerance } from '../tolerance.js';
import { checksOf } from './checks.js';
import { collide, type Goal, type GoalMember } from './goal.js';
import { expectedLive, type SingleStep, type StepFacts, safestOrder } from './order.js';
import { counts, type Roster, type RosterMember } from './roster.js';

export type StepPlan = ReturnType<typeof planSteps>;
export type Step = StepPlan['steps'][number];

/** The one that takes a step. The command waits for the steps of the others. */
export type Actor = 'command' | 'operator' | 'cluster';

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
      hint: `give the new member another name and another ${roster.rules.addressName}`,
    });
  }
  const safety = (voters: readonly number[], live: ReadonlySet<number>) => ({
    voters: voters.length,
    needed: majority(voters.length),
    live: voters.filter((id) => live.has(id)).map((id) => goal[id - 1]!.name),
    tolerates: tolerance([voters], live),
  });
  const live = expectedLive(facts);
  const stages = order.flatMap((step, at) => {
    const { action, id, after } = step;
    const done = { action, id, ...safety(after.voters, live) };
    if (!needsStop(step, goal, roster)) return done;
    // A stopped member keeps its place in the quorum until it is removed.
    const { voters } = order[at - 1]?.after ?? facts.now;
    return [{ action: 'stop' as const, id, ...safety(voters, live.difference(new Set([id]))) }, done];
  });
  const movesAt = stages.findIndex(({ action, id }) =>
    action === 'add' || action === 'promote' ? hasBetterLeader(goal, roster) : id === facts.leader,
  );
  const steps = stages.map(({ action, id, ...after }, at) => ({
    action,
    actor: actorOf(action, goal[id - 1]!, roster),
    member: goal[id - 1]!,
    /** Whether the command moves the leadership first. Without a leader, writes would stop for an election. */
    movesLeader: at === movesAt && roster.rules.successorBy !== 'nobody',
    ...after,
  }));
  return {
    clusterId: roster.clusterId,
    leader: roster.leader,
    members: goal,
    now: safety(facts.now.voters, facts.live),
    steps,
    /** Only the checks that warn or fail. */
    checks: order.length === 0 ? [] : checksOf({ order, steps, facts, goal, roster }),
  };
}

function needsStop({ action, id }: SingleStep, goal: Goal, { members, rules }: Roster): boolean {
  const leaving = members.find((member) => member.id === goal[id - 1]!.id);
  return action === 'remove' && rules.rejoins && leaving?.liveness !== 'down';
}

function actorOf(action: SingleStep['action'] | 'stop', { id }: GoalMember, { rules, members }: Roster): Actor {
  if (action === 'stop') return 'operator';
  if (action === 'remove' || !rules.joinsItself) return 'command';
  const staysLearner = members.some((member) => member.id === id && member.staysLearner);
  if (action === (staysLearner ? 'promote' : 'demote')) return 'command';
  return action === 'add' ? 'operator' : 'cluster';
}

/** The best other voter to lead; undefined if none is live and has sound data. */
export function successorOf(goal: Goal, { members, leader }: Roster): RosterMember | undefined {
  const lagOf = ({ lag = Number.MAX_SAFE_INTEGER }: RosterMember) => lag;
  return members
    .filter((member) => member.id !== leader && member.role === 'voter' && counts(member) && !member.dataProblem)
    .sort((a, b) => doubtsAbout(a, goal) - doubtsAbout(b, goal) || lagOf(a) - lagOf(b))[0];
}

/** A new member copies the leader's data. If the leader is corrupt or is being replaced, that data may be wrong. */
function hasBetterLeader(goal: Goal, roster: Roster): boolean {
  const leader = roster.members.find(({ id }) => id === roster.leader);
  const successor = successorOf(goal, roster);
  if (leader === undefined || successor === undefined || roster.rules.successorBy !== 'command') return false;
  // A leader that is out of reach cannot be asked to hand over, so that alone is not a reason.
  return doubtsAbout(successor, goal) < doubtsAbout({ ...leader, answers: true }, goal);
}

/** Lower is better for a leader. Wrong data weighs most, then being out of reach, then being about to leave. */
function doubtsAbout({ id, dataProblem, answers }: RosterMember, goal: Goal): number {
  const leaves = goal.some((member) => member.id === id && member.after === null);
  return 4 * Number(dataProblem !== undefined) + 2 * Number(!answers) + Number(leaves);
}

/** The search knows a member by its place in the goal, from 1. */
function factsOf(goal: Goal, { members, leader, rules }: Roster): StepFacts {
  const ids = (test: (member: GoalMember) => boolean) => goal.flatMap((member, at) => (test(member) ? at + 1 : []));
  const having = (test: (member: RosterMember) => boolean) =>
    ids(({ id }) => members.some((member) => member.id === id && test(member)));
  const sets = (when: 'now' | 'after') => ({
    voters: ids((member) => member[when] === 'voter'),
    learners: ids((member) => member[when] === 'learner'),
  });
  return {
    now: sets('now'),
    target: sets('after'),
    live: new Set(having(counts)),
    doubtful: having(({ liveness, follows, answers }) => liveness === 'live' && !follows && !answers),
    leader: ids(({ id }) => id === leader)[0] ?? 0,
    reuses: ids(({ id }) => id === null).flatMap((id) =>
      ids((old) => old.after === null && collide(old, goal[id - 1]!)).map((old) => ({ id, old })),
    ),
    additionNeeds: rules.additionNeeds,
    learnersMax: rules.learnersMax,
  };
}
