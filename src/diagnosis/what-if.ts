import { RaftctlError } from '../base/errors.js';
import { counted } from '../base/words.js';
import type { MemberId, Observation } from '../model/observation.js';
import { STOPPED } from '../planning/members/tolerance.js';
import { isUnsteady, judgeSituation, type Situation, smallLosses, without } from '../planning/members/what-if.js';
import { type Assumption, applyAssumption, describeAssumption } from './assumption.js';
import { isUncertain } from './cluster-rules.js';
import { requireMembers } from './members.js';
import { unknownVoters } from './quorum.js';

export type WhatIfData = ReturnType<typeof toWhatIfData>;

const unprovenText = 'the live voters reach each other (not checked: no quorum is proven)';
const uncertainText = 'writes would need a voter that is not known to run';
const unsteadyText = 'writes need a link that keeps breaking';

export const uncertainElectionText = 'An election fails if a voter with broken links has the newest log.';

/** `data` of `what-if`. `tolerates` is null if writes stop. @throws RaftctlError as `applyAssumption` */
export function toWhatIfData(seen: Observation, assumption: Assumption, { matrix = false, requireTolerance = 0 } = {}) {
  requireMembers(seen);
  const phases = applyAssumption(seen, assumption);
  // At most one side of a partition has a quorum, and that side decides the result.
  const deciding = phases.flatMap((sides) => sides.find((side) => judgeSituation(side).writes) ?? sides.slice(0, 1));
  const tolerates = worstTolerance(deciding);
  return {
    assume: [...describeAssumption(seen, assumption), ...(isUncertain(seen) ? [unprovenText] : [])],
    phases: phases.flat().map((side) => ({ name: side.name, ...toOutcomeData(side) })),
    matrix: matrix ? lossMatrix(deciding) : [],
    verdict: verdictOf(tolerates, requireTolerance, deciding),
    tolerates,
    /** Writes stop only because voters of unknown liveness count as down. */
    isUncertain: tolerates === null && continuesIfAllRun(seen, assumption),
  };
}

function continuesIfAllRun(seen: Observation, assumption: Assumption): boolean {
  if (unknownVoters(seen).length === 0) return false;
  const members = seen.members.map((member) =>
    member.liveness === 'unknown' ? { ...member, liveness: 'live' as const } : member,
  );
  return applyAssumption({ ...seen, members }, assumption).every((sides) =>
    sides.some((side) => judgeSituation(side).writes),
  );
}

/** The outcome of one situation. `tolerates` is null if writes stop. */
export function toOutcomeData(situation: Situation<MemberId>) {
  const { quorums, writes, winners, keepsLeader, tolerates, minimalCuts } = judgeSituation(situation);
  return {
    sets: quorums.map(({ voters, needed, live }) => ({ size: voters.length, needed, live })),
    writes,
    election: winners.length > 0,
    keepsLeader,
    mayWin: winners,
    tolerates: tolerates === STOPPED ? null : tolerates,
    minimalCuts,
  };
}

function worstTolerance(situations: readonly Situation<MemberId>[]): number | null {
  const outcomes = situations.map(judgeSituation);
  return outcomes.every(({ writes }) => writes) ? Math.min(...outcomes.map(({ tolerates }) => tolerates)) : null;
}

function verdictOf(tolerates: number | null, required: number, situations: readonly Situation<MemberId>[]) {
  if (tolerates === null) return 'writes-stop';
  if (situations.some(isUnsteady)) return 'unsteady';
  if (tolerates < required) return 'too-little-margin';
  return tolerates === 0 ? 'no-margin' : 'safe';
}

/** Every loss of one or two voters, grouped by its result. */
function lossMatrix(situations: readonly Situation<MemberId>[]) {
  const groups: { failures: number; writes: boolean; tolerates: number | null; losses: MemberId[][] }[] = [];
  if (situations[0] === undefined) return groups;
  for (const loss of smallLosses({ ...situations[0], sets: situations.flatMap(({ sets }) => sets) })) {
    const tolerates = worstTolerance(situations.map((situation) => without(situation, loss)));
    const group = groups.find((other) => other.failures === loss.length && other.tolerates === tolerates);
    if (group !== undefined) group.losses.push(loss);
    else groups.push({ failures: loss.length, writes: tolerates !== null, tolerates, losses: [loss] });
  }
  return groups.sort((a, b) => a.failures - b.failures || (b.tolerates ?? -1) - (a.tolerates ?? -1));
}

/** The error to exit with, if writes would stop or the margin is too small. */
export function whatIfError(data: WhatIfData, required: number): RaftctlError | undefined {
  const { verdict, tolerates } = data;
  if (data.isUncertain) return new RaftctlError('E_UNHEALTHY', `cannot tell: ${uncertainText}`);
  if (verdict === 'writes-stop') return new RaftctlError('E_UNHEALTHY', 'writes would stop');
  if (verdict === 'unsteady') return new RaftctlError('E_UNHEALTHY', unsteadyText, { hint: 'raftctl doctor' });
  if (verdict !== 'too-little-margin') return undefined;
  return new RaftctlError('E_UNHEALTHY', `would tolerate ${tolerates} more failures, ${required} required`);
}

/** The verdict in words. */
export function verdictText(data: WhatIfData): string {
  const { verdict, tolerates } = data;
  if (data.isUncertain) return `CANNOT TELL: ${uncertainText}`;
  if (tolerates === null) return 'WRITES STOP';
  if (verdict === 'unsteady') return `UNSTEADY: ${unsteadyText}`;
  if (verdict === 'no-margin') return 'Writes continue; the next failure stops them';
  const margin = `the cluster tolerates ${counted(tolerates, 'more failure')}`;
  return verdict === 'safe' ? `Writes continue; ${margin}` : `TOO LITTLE MARGIN: ${margin}`;
}
