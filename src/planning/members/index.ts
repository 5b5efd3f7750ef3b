/**
 * Plans membership changes: pure functions from the current state and a request to steps, risks and checks.
 *
 * ```
 *   PlanningFacts ──┐                                  ┌─► steps          in words
 *                   ├─► target ─► transition ─► phases ┼─► safety         quorums, tolerance, minimal cuts
 *   the request ────┘    sets     changes      voters  ├─► checks         ok, warn or fail, by stable ids
 *                                                      └─► instead        a target that tolerates more
 *
 *   now ──► learners first ──► caught up ──► joint ──► after
 *           one simple change  waiting       a majority of both sets decides
 *           for each new node
 * ```
 *
 * A configuration takes effect when its entry is applied. The old voters alone commit the joint configuration. Every
 * later commit needs both majorities (Thesis §4.3). So a change can start and then block all writes. The checks predict
 * that, for a dry run and a real one alike.
 *
 * This folder has no I/O, clock or state. `src/node/changes` executes the plan, asking `next-step.ts` what to do.
 * Start reading at `plan-change.ts`. `single-steps` plans for clusters that change one member at a time, such as etcd.
 * `placement` chooses the next leader, estimates the latency of writes, and judges the election timeout.
 */
export type { CheckId } from './checks.js';
export {
  type ChangeSituation,
  type ElectionObstacle,
  isBeyondAbort,
  isTarget,
  type NextStep,
  nextStep,
  wayOf,
} from './next-step.js';
export {
  brokenLinksOf,
  idsIn,
  isSplit,
  isUndialable,
  lacksRoundTrips,
  reachesMajority,
  unreached,
} from './placement/distances.js';
export { judgeMove, roundTripLimits } from './placement/election-timeout.js';
export {
  countCutOff,
  describeTooFar,
  dialFailures,
  isDialUntested,
  isTooFarToWin,
  rankSuccessors,
  reportedTimeoutMs,
  type Succession,
} from './placement/successors.js';
export { type PlannedChange, planChange } from './plan-change.js';
export type { PlanningFacts, SaidFacts } from './planning-facts.js';
export { differingOptions, forbidsTransfer, sparesOf, waitsForPromotion, watchedVoters } from './promotion.js';
export {
  addressConflict,
  describeTransition,
  memberIds,
  sameSets,
  settledSets,
  type TargetSets,
  wantedSets,
} from './target.js';
export { minimalCuts, quorumSets, STOPPED, tolerance, type VoterSets, voterSets } from './tolerance.js';
