/** Checks of the quorums, the leader, and whether the cluster is ready for a change. */

import { majority } from '../../base/majority.js';
import { counted, formatDuration } from '../../base/words.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import { type CheckInput, fail, maxLagOf, ok, type Verdict, warn } from './check-input.js';
import { flappingLinksOf, idsIn, isSplit } from './placement/distances.js';
import {
  atHandOver,
  describeTooFar,
  dialFailures,
  expected,
  isTooFarToWin,
  preferredVoters,
  successor,
} from './placement/successors.js';
import { lagOf, type PlanningFacts } from './planning-facts.js';
import { except, memberIds } from './target.js';
import { evenVotersWarning, quorumMargin, quorumSets, STOPPED, tolerance, voterSets } from './tolerance.js';
import { braces, describeCuts, listIds, nodeName, nounWithIds } from './words.js';

export function toleranceLoss({ facts, safety }: CheckInput): Verdict {
  const [now, ...ahead] = safety;
  const before = now?.tolerates ?? STOPPED;
  const worst = ahead.find((phase) => phase.tolerates === Math.min(...ahead.map(({ tolerates }) => tolerates)));
  if (worst === undefined || worst.tolerates >= before) {
    // A low disk, a pause or a broken link lowers the tolerance now. That must not hide a lasting loss.
    const [margin = 0, ...margins] = safety.map(({ sets }) => quorumMargin(sets));
    const least = Math.min(...margins);
    if (least >= 0 && least < margin)
      return warn(`once all live voters can lead, the failure tolerance is ${least} instead of ${margin}`);
    return ok(`every phase tolerates ${counted(Math.max(before, 0), 'failure')} or more, as now`);
  }
  const when =
    worst.phase === 'joint' ? 'during the change' : `with ${nounWithIds('voter', worst.sets[0]?.voters ?? [])}`;
  if (worst.tolerates === STOPPED) return warn(`${when}, too few voters are live, and writes stop`);
  const drop = `failure tolerance drops ${before} -> ${worst.tolerates}`;
  const cuts = worst.minimalCuts.map(({ ids }) => ids);
  const single = cuts.filter((cut) => cut.length === 1).flat();
  const lost = single.length > 0 ? single.map((id) => nodeName(facts, id)).join(' or ') : describeCuts(cuts);
  const loss = `${drop}: ${when}, ${cuts.length === 0 ? 'no voter may lead' : `losing ${lost} stops writes`}`;
  const lacksLeaders = cuts.length === 0 || quorumMargin(worst.sets) > worst.tolerates;
  const voters = worst.sets.flatMap((set) => set.voters).filter((id) => facts.live.has(id));
  return warn(lacksLeaders ? `${loss}; ${leaderAdvice(facts, voters)}` : loss);
}

/** How to get another possible leader among these voters. */
function leaderAdvice(facts: PlanningFacts, voters: readonly number[]): string {
  const paused = voters.find((id) => facts.said.get(id)?.electionsPaused);
  if (paused !== undefined) return `let a paused voter lead: raftctl node election resume ${paused}`;
  const low = voters.find((id) => facts.said.get(id)?.space === SpaceLevel.LOW);
  if (low !== undefined) return `free disk space on ${nodeName(facts, low)}, so that it can lead`;
  return 'let the voters reach each other: raftctl check net';
}

export function evenVoters({ now, target }: CheckInput): Verdict {
  const count = target.voters.length;
  const warning = evenVotersWarning(count);
  if (warning === undefined) return ok(`${counted(count, 'voter')}, an odd number`);
  if (target.voters.join() === now.voters.join()) return ok(`${count} voters, an even number, as now`);
  return warn(warning);
}

/** Whether a majority of the new voters is live, caught up and linked. New nodes count, as the change waits for them. */
export function incomingQuorumLive(input: CheckInput): Verdict {
  const { facts, now, target, awaited } = input;
  const isCaughtUp = (id: number) => facts.live.has(id) && (lagOf(facts, id) ?? 0) <= maxLagOf(input);
  const ready = target.voters.filter((id) => awaited.includes(id) || isCaughtUp(id));
  const needed = majority(target.voters.length);
  const problem = (id: number) =>
    facts.live.has(id) ? `is ${lagOf(facts, id)} entries behind` : whyNotLive(facts, id);
  const missing = except(target.voters, ready).map((id) => `${nodeName(facts, id)} ${problem(id)}`);
  const counts = `the new voters ${braces(target.voters)} need ${needed}, ${ready.length} are live and caught up`;
  const notes = [...missing, ...(awaited.length > 0 ? [`${listIds(awaited)} to be waited for`] : [])];
  const message = notes.length === 0 ? counts : `${counts}: ${notes.join(', ')}`;
  if (ready.length < needed) return fail(message);
  const cannotElect = `${message}, but they do not reach each other, and could not elect a leader`;
  if (splitsVoters(input)) return fail(cannotElect);
  if (hasSteadyMajority(facts, ready, needed)) return ok(message);
  // A cluster that already depends on a flapping link may grow, because more voters can end that.
  const live = now.voters.filter((id) => facts.live.has(id));
  const wasSteady = hasSteadyMajority(facts, live, majority(now.voters.length));
  const isWorse = wasSteady || except(now.voters, target.voters).length > 0;
  return isWorse ? fail(`${message}, but their links keep breaking`) : ok(message);
}

/** Whether one of these voters reaches `needed` of them, itself included, without a flapping link. */
function hasSteadyMajority(facts: PlanningFacts, voters: readonly number[], needed: number): boolean {
  const flapping = flappingLinksOf(facts, voters);
  return voters.some((id) => voters.length - flapping.filter((pair) => pair.includes(id)).length >= needed);
}

function whyNotLive(facts: PlanningFacts, id: number): string {
  if (facts.said.get(id)?.space === SpaceLevel.FULL) return 'has a full disk';
  return facts.progress.get(id)?.answers ? 'answers, but does not keep up with the log' : 'is not live';
}

/** Whether the target has no live majority, even with the nodes that the change waits for. */
export function stopsWrites({ facts, target, awaited }: CheckInput): boolean {
  return tolerance([target.voters], new Set([...facts.live, ...awaited])) === STOPPED;
}

/** Whether the voters of the target answer the leader, but do not reach each other. */
export function splitsVoters(input: CheckInput): boolean {
  return isSplit(expected(input), input.target.voters);
}

export function outgoingQuorumLive({ facts }: CheckInput): Verdict {
  const sets = quorumSets(voterSets(facts.confState), facts.live);
  const message = sets
    .map(({ voters, needed, live }) => `the current voters ${braces(voters)} need ${needed}, ${live} are live`)
    .join('; ');
  return sets.every(({ needed, live }) => live >= needed) ? ok(message) : fail(message);
}

/** Whether the change promotes a learner with an empty log. */
export function promotesEmptyNode({ facts, now, changes }: CheckInput): boolean {
  return changes.catchUp.some((id) => now.learners.includes(id) && isEmpty(facts, id));
}

/** Whether a member has never acknowledged an entry. As a voter, its peers would refuse it for having lost data. */
function isEmpty(facts: PlanningFacts, id: number): boolean {
  const isKnown = facts.members.some((member) => member.id === id && member.instance !== undefined);
  const peer = facts.progress.get(id);
  return !isKnown && peer !== undefined && (peer.match ?? 0) === 0;
}

/** Whether the learners to promote have caught up. With a promotion policy, the change waits for them instead. */
export function learnerReady(input: CheckInput): Verdict {
  const { facts, request, now, changes, awaited } = input;
  const maxLag = maxLagOf(input);
  const learners = [...except(changes.catchUp, awaited).filter((id) => now.learners.includes(id)), ...oldSpares(input)];
  if (learners.length === 0) return ok('no learner has to be ready now');
  const problems = learners.flatMap((id) => {
    const peer = facts.progress.get(id);
    const name = nodeName(facts, id);
    if (!facts.live.has(id) && isEmpty(facts, id)) return `${name} has an empty log and cannot become a voter`;
    if (!facts.live.has(id)) return `${name} ${whyNotLive(facts, id)}`;
    if (peer === undefined) return `${name} is not tracked by the leader`;
    if (peer.match === undefined) return `the progress of ${name} is not known yet`;
    if (peer.state !== 'replicate')
      return `${name} is in state ${peer.state}, at index ${peer.match} of ${facts.commit}`;
    const lag = lagOf(facts, id) ?? 0;
    return lag > maxLag ? `${name} is ${lag} entries behind, ${maxLag} are allowed` : [];
  });
  if (problems.length > 0 && request.promotion !== undefined) {
    return ok(`${problems.join('; ')}: the change waits until ${learners.length === 1 ? 'it is' : 'they are'} ready`);
  }
  if (problems.length > 0) return fail(problems.join('; '));
  return ok(
    `${nounWithIds('learner', learners)} replicating, within ${counted(maxLag, 'entry', 'entries')} of the leader`,
  );
}

/** Spares that are learners already, as in the repeat of a failed change. A change waits only for those it adds. */
export function oldSpares({ request, now }: CheckInput): number[] {
  return request.keepSpare ? request.peers.map(({ id }) => id).filter((id) => now.learners.includes(id)) : [];
}

/** A new leader may soon be replaced. That only delays the change, so it is a warning. */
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
  if (request.ifConfigIndex === 0)
    return ok(`the configuration is that of index ${configIndex}; the request expects no particular one`);
  return request.ifConfigIndex === configIndex
    ? ok(`the configuration is that of index ${configIndex}, as expected`)
    : fail(`the configuration is that of index ${configIndex}, not ${request.ifConfigIndex}`);
}

/** Always passes: `resolveTarget` refuses a target without voters. */
export function targetNonempty({ target }: CheckInput): Verdict {
  return ok(`${counted(target.voters.length, 'voter')}: ${listIds(target.voters)}`);
}

/** Always passes: `resolveTarget` refuses a node without an address. */
export function targetKnown({ target }: CheckInput): Verdict {
  return ok(`the addresses of all ${counted(memberIds(target).length, 'node')} are known`);
}

/** Whether the leader can hand over, if it leaves the voters or the request names a successor. */
export function leaderRemoved(input: CheckInput): Verdict {
  const { facts, target, changes, awaited } = input;
  const { leader } = facts;
  if (leader === 0) return ok('there is no leader to be removed');
  const stays = target.voters.includes(leader);
  const transferee = successor(input);
  const asVoter = transferee === undefined ? 'stays a voter' : 'is to become a follower';
  const does = `the leader, ${nodeName(facts, leader)}, ${stays ? asVoter : 'leaves the voters'}`;
  if (transferee !== undefined) {
    const name = nodeName(facts, transferee);
    if (!awaited.includes(transferee) && !facts.live.has(transferee))
      return fail(`${does}; ${name}, the successor, ${whyNotLive(facts, transferee)}`);
    if (facts.said.get(transferee)?.declinesLeadership) {
      const message = `${does}; ${name}, the successor, declines leadership`;
      return stays ? warn(message) : fail(message);
    }
    const obstacle = handOverObstacle(input, transferee);
    if (obstacle !== undefined) {
      const message = `${does}; ${obstacle}`;
      return transferee === input.request.leaderAfter ? fail(message) : warn(message);
    }
    return ok(
      `${does}; it hands over to ${name} ${changes.joint ? 'before the joint configuration is left' : 'first'}`,
    );
  }
  if (stays) return ok(does);
  return fail(`${does}, and none of those that could take over, ${listIds(target.voters)}, is live and willing`);
}

/** Describes the problem if members cannot connect to the successor, or if it lags or is too far from a majority. */
function handOverObstacle(input: CheckInput, id: number): string | undefined {
  const succession = atHandOver(input);
  const name = `${nodeName(input.facts, id)}, the successor`;
  const cutOff = dialFailures(succession, id).map(({ from }) => from);
  if (cutOff.length > 0) return `${nounWithIds('node', cutOff)} cannot connect to ${name}`;
  if (isTooFarToWin(succession, id)) {
    return `${name}, ${describeTooFar(succession, id)}; another voter may lead instead; see raftctl check net`;
  }
  const { facts, awaited } = input;
  if (awaited.includes(id) || !facts.progress.get(id)?.isTooLateToLead) return undefined;
  return `${name}, lags more than ${formatDuration(facts.electionTimeoutMs)} behind; another voter may lead instead`;
}

/** Warns if the change takes the last voter from the zone that the leader should be in. */
export function preferredZone(input: CheckInput): Verdict {
  const { facts, now, target } = input;
  const zone = facts.preferredZone;
  if (zone === '') return ok('no zone is preferred');
  if (preferredVoters(input).length > 0) return ok(`the preferred zone ${zone} has a voter`);
  if (!idsIn(facts, zone).some((id) => now.voters.includes(id)))
    return ok(`the preferred zone ${zone} has no voter, as now`);
  const loss = `no voter remains in the preferred zone ${zone}`;
  const unplaced = target.members.filter((one) => !one.zone && target.voters.includes(one.id)).map(({ id }) => id);
  return warn(unplaced.length === 0 ? loss : `${loss}; no zone is set for ${nounWithIds('voter', unplaced)}`);
}
