import { majority } from '../base/majority.js';
import { type CheckInput, fail, maxLagOf, ok, type Verdict, warn } from './check-input.js';
import { lagOf, type PlanningFacts } from './planning-facts.js';
import { successor } from './steps.js';
import { quorumSets, STOPPED, voterSets } from './tolerance.js';
import { amount, braces, counted, describeCuts, listIds, nodeName } from './words.js';

/** Checks of what the change does to the quorums, and of whether the nodes that it needs are there. */

export function toleranceLoss({ safety }: CheckInput): Verdict {
  const [now, ...ahead] = safety;
  const before = now?.tolerates ?? STOPPED;
  const worst = ahead.find((phase) => phase.tolerates === Math.min(...ahead.map(({ tolerates }) => tolerates)));
  if (worst === undefined || worst.tolerates >= before) {
    return ok(`every phase tolerates ${amount(Math.max(before, 0), 'failure')} or more, as now`);
  }
  const where = worst.phase === 'joint' ? 'while joint' : `with ${counted('voter', worst.sets[0]?.voters ?? [])}`;
  const drop = `failure tolerance drops ${before} -> ${Math.max(worst.tolerates, 0)}`;
  if (worst.tolerates === STOPPED) return warn(`${drop}: ${where} too few voters are live, and writes stop`);
  return warn(`${drop}: ${where} the loss of ${describeCuts(worst.minimalCuts.map(({ ids }) => ids))} stops writes`);
}

/** A voter that makes the number even costs an acknowledgement and adds nothing. */
export function evenVoters({ now, target }: CheckInput): Verdict {
  const count = target.voters.length;
  if (count % 2 === 1) return ok(`${amount(count, 'voter')}, an odd number`);
  if (target.voters.join() === now.voters.join()) return ok(`${count} voters, an even number, as now`);
  const lost = count - majority(count);
  return warn(`${count} voters, an even number, tolerate ${amount(lost, 'failure')}, no more than ${count - 1} do`);
}

/**
 * Whether the new voters can decide once they have to: live, and within the lag that is allowed. Nodes that are not voters yet must
 * catch up before the change needs them, so they count where nothing speaks against them.
 */
export function incomingQuorumLive(input: CheckInput): Verdict {
  const { facts, now, target } = input;
  const maxLag = maxLagOf(input);
  const isNew = (id: number) => !now.voters.includes(id) && !now.learners.includes(id);
  const behind = (id: number) => (lagOf(facts, id) ?? 0) > maxLag;
  const ready = target.voters.filter((id) => isNew(id) || (facts.live.has(id) && !behind(id)));
  const needed = majority(target.voters.length);
  const missing = target.voters
    .filter((id) => !ready.includes(id))
    .map(
      (id) => `${nodeName(facts, id)} ${facts.live.has(id) ? `is ${lagOf(facts, id)} entries behind` : 'is not live'}`,
    );
  const awaited = target.voters.filter(isNew);
  const counts = `the new voters ${braces(target.voters)} need ${needed}, ${ready.length} are live and caught up`;
  const notes = [...missing, ...(awaited.length > 0 ? [`${listIds(awaited)} to be waited for`] : [])];
  const message = notes.length === 0 ? counts : `${counts}: ${notes.join(', ')}`;
  return ready.length >= needed ? ok(message) : fail(message);
}

export function outgoingQuorumLive({ facts }: CheckInput): Verdict {
  const sets = quorumSets(voterSets(facts.confState), facts.live);
  const message = sets
    .map(({ voters, needed, live }) => `the voters of now ${braces(voters)} need ${needed}, ${live} are live`)
    .join('; ');
  return sets.every(({ needed, live }) => live >= needed) ? ok(message) : fail(message);
}

/** Whether a learner that is to vote has nothing on its disk. */
export function promotesNothing({ facts, now, way }: CheckInput): boolean {
  return way.catchUp.some((id) => now.learners.includes(id) && hasNothing(facts, id));
}

/**
 * Whether a member has never acknowledged anything, to this leader or to one before it. Such a node is taken in as a learner; to the others
 * a voter with an empty disk is one that has forgotten its votes, which they refuse for good.
 */
function hasNothing(facts: PlanningFacts, id: number): boolean {
  const isKnown = facts.members.some((member) => member.id === id && member.instance !== undefined);
  const peer = facts.progress.get(id);
  return !isKnown && peer !== undefined && (peer.match ?? 0) === 0;
}

/** Learners of now that are to vote; new nodes are waited for, and learners where the request says when they are to be promoted. */
export function learnerReady(input: CheckInput): Verdict {
  const { facts, request, now, way } = input;
  const maxLag = maxLagOf(input);
  const learners = way.catchUp.filter((id) => now.learners.includes(id));
  if (learners.length === 0) return ok('no learner of now is promoted');
  const problems = learners.flatMap((id) => {
    const peer = facts.progress.get(id);
    const name = nodeName(facts, id);
    if (!facts.live.has(id)) {
      return hasNothing(facts, id)
        ? `${name} has never had anything of the log, and cannot vote without`
        : `${name} is not live`;
    }
    if (peer === undefined) return `${name} is not followed by the leader`;
    if (peer.match === undefined) return `how far ${name} is, the leader does not know yet`;
    if (peer.state !== 'replicate')
      return `${name} is in state ${peer.state}, at index ${peer.match} of ${facts.commit}`;
    const lag = lagOf(facts, id) ?? 0;
    return lag > maxLag ? `${name} is ${lag} entries behind, ${maxLag} are allowed` : [];
  });
  if (problems.length > 0 && request.promotion !== undefined) {
    return ok(`${problems.join('; ')}: the change waits until ${learners.length === 1 ? 'it is' : 'they are'} ready`);
  }
  if (problems.length > 0) return fail(problems.join('; '));
  return ok(`${counted('learner', learners)} replicating, within ${amount(maxLag, 'entry', 'entries')} of the leader`);
}

/** Checks whether this is the moment for a change, and of what the leader itself is in it. */

/** A leader that has just been elected may be gone again soon, which delays the change but does no harm to it. */
export function leaderStable({ facts }: CheckInput): Verdict {
  const { leader, leaderForMs, electionTimeoutMs } = facts;
  if (leader === 0) return fail('there is no leader');
  const since = `${nodeName(facts, leader)} has led for ${Math.round(leaderForMs)} ms`;
  return leaderForMs < electionTimeoutMs
    ? warn(`${since}, less than the election timeout of ${electionTimeoutMs} ms`)
    : ok(since);
}

export function noChangeInFlight({ facts }: CheckInput): Verdict {
  const { confState, configIndex, unappliedConfIndex, applied, runningChange } = facts;
  if (runningChange !== '') return fail(`change ${runningChange} is running`);
  if (unappliedConfIndex > 0) {
    return fail(`the configuration change at index ${unappliedConfIndex} is not applied yet (applied to ${applied})`);
  }
  if (confState.votersOutgoing.length === 0) return ok(`the configuration is stable since index ${configIndex}`);
  const halves = `${braces(confState.votersOutgoing)} and ${braces(confState.voters)}`;
  return fail(`the configuration is joint since index ${configIndex}: ${halves}`);
}

export function noTransferInFlight({ facts }: CheckInput): Verdict {
  return facts.transferee === 0
    ? ok('no transfer of leadership is running')
    : fail(`leadership is being handed over to ${nodeName(facts, facts.transferee)}`);
}

export function configIndex({ facts, request }: CheckInput): Verdict {
  const { configIndex } = facts;
  if (request.ifConfigIndex === 0) return ok(`the configuration is that of index ${configIndex}, whichever is meant`);
  return request.ifConfigIndex === configIndex
    ? ok(`the configuration is that of index ${configIndex}, as expected`)
    : fail(`the configuration is that of index ${configIndex}, not ${request.ifConfigIndex}`);
}

/** A target without voters is refused before there is a plan. */
export function targetNonempty({ target }: CheckInput): Verdict {
  return ok(`${amount(target.voters.length, 'voter')}: ${listIds(target.voters)}`);
}

/** A node without an address is refused before there is a plan. */
export function targetKnown({ target }: CheckInput): Verdict {
  const count = target.voters.length + target.learners.length;
  return ok(`the addresses of all ${amount(count, 'node')} are known`);
}

/**
 * A leader that leaves, or that another one is to follow, hands over; that it can is what is checked. Where all that remain have been told
 * not to campaign, nobody would lead any more.
 */
export function leaderRemoved({ facts, request, now, target, way }: CheckInput): Verdict {
  const { leader } = facts;
  if (leader === 0) return ok('there is no leader to be removed');
  const stays = target.voters.includes(leader);
  const does = `the leader, ${nodeName(facts, leader)}, ${stays ? 'stays a voter' : 'leaves the voters'}`;
  const heir = successor({ facts, request, now, target, joint: way.joint });
  const before = [...now.voters, ...now.learners];
  if (heir !== undefined) {
    const name = nodeName(facts, heir);
    if (before.includes(heir) && !facts.live.has(heir)) return fail(`${does}; ${name}, which is to lead, is not live`);
    if (facts.said.get(heir)?.declinesLeadership === true) {
      const message = `${does}; ${name}, which is to lead, does not want to`;
      return stays ? warn(message) : fail(message);
    }
    return ok(`${does}; it hands over to ${name} ${way.joint ? 'before the joint configuration is left' : 'first'}`);
  }
  if (stays) return ok(does);
  return fail(`${does}, and none of those that could take over, ${listIds(target.voters)}, is live and willing`);
}
