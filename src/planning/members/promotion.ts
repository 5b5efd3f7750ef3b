import { RaftctlError } from '../../base/errors.js';
import { formatDuration } from '../../base/words.js';
import { type ChangeMembersRequest, ChangePhase, type ChangeRecord, PromoteWhen } from '../../gen/raftctl/v1/member.js';
import { ascending, except, memberIds, settledSets, type TargetSets } from './target.js';
import { listIds, nounWithIds } from './words.js';

/** Whether the promotion policy lets new voters be promoted as soon as they have caught up. */
export function isReleased({ request, promotionRequested }: ChangeRecord): boolean {
  const when = request?.promotion?.when ?? PromoteWhen.READY;
  return promotionRequested === true || (when !== PromoteWhen.MANUAL && when !== PromoteWhen.VOTER_DOWN);
}

/** Whether the new voters are ready and wait only for their promotion. */
export function waitsForPromotion(record: ChangeRecord): boolean {
  return record.phase === ChangePhase.READY && !record.abortRequested && !isReleased(record);
}

/** A change forbids leadership transfers, unless it is only waiting for promotion. */
export function forbidsTransfer(running: ChangeRecord | undefined): boolean {
  return running !== undefined && !waitsForPromotion(running);
}

/** The voters whose failure triggers the promotion: those that leave, or all if none leaves. */
export function watchedVoters(from?: Pick<TargetSets, 'voters'>, to?: Pick<TargetSets, 'voters'>): readonly number[] {
  const voters = ascending(from?.voters ?? []);
  const leaving = except(voters, to?.voters ?? []);
  return leaving.length > 0 ? leaving : voters;
}

/** Describes the trigger of the promotion, as "until …"; undefined if it needs none. */
export function promotionText(
  { promotion }: ChangeMembersRequest,
  newVoters: readonly number[],
  watched: readonly number[],
): string | undefined {
  if (promotion?.when === PromoteWhen.MANUAL) {
    return `until an operator promotes ${listIds(newVoters)}: raftctl member promote ${newVoters.join(' ')}`;
  }
  if (promotion?.when !== PromoteWhen.VOTER_DOWN) return undefined;
  const voters = `${watched.length === 1 ? '' : 'one of '}${nounWithIds('voter', watched)}`;
  return `until ${voters} has been down for ${formatDuration(promotion.voterDownMs)}`;
}

/** The new learners that must have caught up before the change ends. */
export function sparesOf({ from, to, request }: Pick<ChangeRecord, 'from' | 'to' | 'request'>): number[] {
  if (request?.keepSpare !== true || to === undefined) return [];
  return except(settledSets(to).learners, memberIds(settledSets(from)));
}

/** @throws RaftctlError E_USAGE if the request has a policy but no node to promote, or no spare to keep */
export function checkPromotion(request: ChangeMembersRequest, now: TargetSets, target: TargetSets): void {
  const { promotion, keepSpare } = request;
  const newVoters = except(target.voters, now.voters);
  if (promotion !== undefined && newVoters.length === 0) {
    throw new RaftctlError('E_USAGE', 'the change makes no new voter: there is nothing to promote');
  }
  if (keepSpare !== true) return;
  if (newVoters.length > 0) {
    const message = `${nounWithIds('node', newVoters)} would become a voter: a spare stays a learner`;
    throw new RaftctlError('E_USAGE', message, { hint: 'name it among the learners' });
  }
  if (except(target.learners, memberIds(now)).length === 0) {
    throw new RaftctlError('E_USAGE', 'the change adds no learner: there is no spare to keep');
  }
}

/** The options that a later request gives, but that a running change did not begin with. Returns their flags. */
export function differingOptions({ request: first }: ChangeRecord, later: ChangeMembersRequest): string[] {
  const differs = (given?: number, recorded?: number) => given !== undefined && given !== recorded;
  return Object.entries({
    '--accept-risk': later.acceptRisks.some((risk) => !first?.acceptRisks.includes(risk)),
    '--leader-after': differs(later.leaderAfter, first?.leaderAfter),
    '--max-lag': differs(later.maxLag || undefined, first?.maxLag),
    '--max-rounds': differs(later.maxRounds, first?.maxRounds),
    '--stall': differs(later.stallMs, first?.stallMs),
  }).flatMap(([flag, isDifferent]) => (isDifferent ? [flag] : []));
}
