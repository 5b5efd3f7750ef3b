import { type MemberId, memberWord } from '../base/member-id.js';
import { counted } from '../base/words.js';
import type { Advice, Member, Observation } from '../model/observation.js';
import { STOPPED, tolerance } from '../planning/members/tolerance.js';
import { isUnsteady, judgeSituation, without } from '../planning/members/what-if.js';
import { requireNodes, uncheckedVoters } from './assumption.js';
import { answers, cannotBeAsked, leaderOf, namesOf, unknownMembersText, votersOf } from './members.js';
import { situationOf, unknownVoters, withLive, writeSituationOf } from './quorum.js';
import { toOutcomeData } from './what-if.js';

/**
 * `data` of `node ok-to-stop`: whether writes continue without these members, and with what margin.
 * @throws RaftctlError E_NOT_FOUND for an unknown member
 */
export function toOkToStopData(seen: Observation, advice: Advice, ids: readonly MemberId[], requireTolerance = 0) {
  if (seen.isPartial) {
    const reasons = [`${unknownMembersText}; see raftctl doctor`];
    return {
      ok: false,
      reasons,
      toleratesNow: null,
      toleratesThen: null,
      movesLeader: false,
      notChecked: seen.notChecked,
    };
  }
  requireNodes(seen, ids);
  const now = writeSituationOf(seen);
  const toleratesThen = toOutcomeData(without(now, ids)).tolerates;
  const leader = leaderOf(seen);
  const movesLeader = leader !== undefined && ids.includes(leader.id);
  const { tolerates: toleratesNow } = toOutcomeData(now);
  const answer = (ok: boolean, ...reasons: string[]) => {
    return { ok, reasons, toleratesNow, toleratesThen, movesLeader, notChecked: seen.notChecked };
  };

  const obstacle = doubtAboutNow(seen) ?? obstacleToStop(seen, ids);
  if (obstacle !== undefined) return answer(false, obstacle);
  const isBound = unknownVoters(seen).some((id) => !ids.includes(id));
  const left = toleratesThen ?? 0;
  const margin = `the cluster would tolerate ${isBound ? 'at least ' : ''}${counted(left, 'more failure')}`;
  if (left < requireTolerance)
    return answer(false, `${isBound ? 'cannot tell: ' : ''}${margin}, ${requireTolerance} required`);
  const reasons = [left === 0 && !isBound ? `${margin}: no margin is left` : margin];
  if (movesLeader) {
    reasons.push(
      `node ${memberWord(leader.id, seen.members)} leads; hand over first: ${advice.handOver(leader, seen)}`,
    );
  }
  reasons.push(
    ...new Set(seen.members.flatMap((one) => (ids.includes(one.id) && advice.startNeeds?.(one, seen)) || [])),
  );
  if (seen.alarms?.length) reasons.push('an alarm stops writes meanwhile: raftctl doctor');
  return answer(true, ...reasons);
}

/** Why no member may stop. */
function doubtAboutNow(seen: Observation): string | undefined {
  const unchecked = namesOf(uncheckedVoters(seen), seen);
  if (unchecked !== '') return `cannot tell: this client reaches neither the leader nor ${unchecked}`;
  if (seen.outage?.caution !== undefined) return `no majority answers here; ${seen.outage.caution}`;
  const { writes } = judgeSituation(withLive(writeSituationOf(seen), unknownVoters(seen)));
  // Members that cannot write stop writes even under a proven quorum. Broken links do not.
  const hasUnable = seen.members.some(({ isStalled, isLowOnSpace }) => isStalled || isLowOnSpace);
  if (seen.quorum === 'lost' || (!writes && hasUnable)) return 'writes have stopped already';
  return seen.quorum === 'proven' ? undefined : 'cannot tell: no quorum is proven; see raftctl doctor';
}

/** Why these members may not stop, in a cluster that works now. */
function obstacleToStop(seen: Observation, ids: readonly MemberId[]): string | undefined {
  const word = (id: MemberId) => memberWord(id, seen.members);
  const now = writeSituationOf(seen);
  const then = without(now, ids);
  const { writes, tolerates } = judgeSituation(then);
  const others = seen.members.filter(({ id }) => !ids.includes(id));
  const unknown = others.filter(({ id }) => unknownVoters(seen).includes(id));
  const hoped = withLive(
    then,
    unknown.map(({ id }) => id),
  );
  if (!writes && judgeSituation(hoped).writes) {
    return `cannot tell: a majority would need ${namesOf(unknown, seen)}, and nothing shows whether ${unknown.length === 1 ? 'it runs' : 'they run'}`;
  }
  if (!others.some((member) => answers(member) || cannotBeAsked(member))) return 'no other node is reachable';
  if (tolerates === STOPPED) {
    const uncounted = votersOf(seen).find(
      (voter) => !now.live.has(voter.id) && (answers(voter) || situationOf(seen).live.has(voter.id)),
    );
    const why = uncounted ? `; node ${word(uncounted.id)} runs, but does not count: see raftctl status` : '';
    return `without ${ids.map(word)} there is no majority${why}`;
  }

  const stopping = votersOf(seen).filter(({ id }) => ids.includes(id));
  const needed = (test: (member: Member) => unknown) => {
    const matching = others.filter((member) => member.role === 'voter' && test(member)).map(({ id }) => id);
    return stopping.length > 0 && tolerance(then.sets, without(then, matching).live) === STOPPED
      ? matching[0]
      : undefined;
  };
  // Another operator may be about to stop a drained voter.
  const drained = needed(({ figures }) => figures?.drained);
  if (drained !== undefined)
    return `a majority needs node ${drained}, which is drained: raftctl node undrain ${drained}`;
  const unsound = needed(({ dataProblem }) => dataProblem);
  if (unsound !== undefined)
    return `a majority needs node ${word(unsound)}, whose data cannot be trusted: raftctl doctor`;
  if (!writes)
    return 'no remaining node can lead, because of paused elections, low disks or broken links: raftctl status';
  if (isUnsteady(then) && stopping.some(({ id }) => now.live.has(id))) {
    return 'the remaining majority needs a link that keeps breaking: see raftctl doctor';
  }
  const fragile = seen.members.find(({ id, restartProblem }) => ids.includes(id) && restartProblem !== undefined);
  return fragile && `node ${word(fragile.id)} might not come back after a restart: ${fragile.restartProblem}`;
}
