import { RaftctlError } from '../base/errors.js';
import { withNames } from '../base/node-names.js';
import { counted } from '../base/words.js';
import type { ClusterView } from '../client/index.js';
import { STOPPED, tolerance } from '../planning/members/tolerance.js';
import { isUnsteady, judgeSituation, type Situation, smallLosses, without } from '../planning/members/what-if.js';
import { type Assumption, applyAssumption, describeAssumption, requireNodes, uncheckedVoters } from './assumption.js';
import { statusesOf } from './cluster-data.js';
import { shortageOf, situationOf, writeSituationOf } from './configuration.js';
import { restartProblem } from './credential-rules.js';
import { votes } from './finding.js';

export type WhatIfData = ReturnType<typeof toWhatIfData>;

const unsteadyText = 'writes need a link that keeps breaking';

export const uncertainElectionText = 'An election fails if a voter with broken links has the newest log.';

/** `data` of `what-if`. `tolerates` is null if writes stop. @throws RaftctlError as `applyAssumption` */
export function toWhatIfData(view: ClusterView, assumption: Assumption, { matrix = false, requireTolerance = 0 } = {}) {
  const phases = applyAssumption(view, assumption);
  // At most one side of a partition has a quorum, and that side decides the result.
  const deciding = phases.flatMap((sides) => sides.find((side) => judgeSituation(side).writes) ?? sides.slice(0, 1));
  const tolerates = worstTolerance(deciding);
  return {
    assume: [...describeAssumption(view, assumption)],
    phases: phases.flat().map((side) => ({ name: side.name, ...toOutcomeData(side) })),
    matrix: matrix ? lossMatrix(deciding) : [],
    verdict: verdictOf(tolerates, requireTolerance, deciding),
    tolerates,
  };
}

function toOutcomeData(situation: Situation) {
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

function worstTolerance(situations: readonly Situation[]): number | null {
  const outcomes = situations.map(judgeSituation);
  return outcomes.every(({ writes }) => writes) ? Math.min(...outcomes.map(({ tolerates }) => tolerates)) : null;
}

function verdictOf(tolerates: number | null, required: number, situations: readonly Situation[]) {
  if (tolerates === null) return 'writes-stop';
  if (situations.some(isUnsteady)) return 'unsteady';
  if (tolerates < required) return 'too-little-margin';
  return tolerates === 0 ? 'no-margin' : 'safe';
}

/** Every loss of one or two voters, grouped by its result. */
function lossMatrix(situations: readonly Situation[]) {
  const groups: { failures: number; writes: boolean; tolerates: number | null; losses: number[][] }[] = [];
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
export function whatIfError({ verdict, tolerates }: WhatIfData, required: number): RaftctlError | undefined {
  if (verdict === 'writes-stop') return new RaftctlError('E_UNHEALTHY', 'writes would stop');
  if (verdict === 'unsteady') return new RaftctlError('E_UNHEALTHY', unsteadyText, { hint: 'raftctl doctor' });
  if (verdict !== 'too-little-margin') return undefined;
  return new RaftctlError('E_UNHEALTHY', `would tolerate ${tolerates} more failures, ${required} required`);
}

/** The verdict in words. */
export function verdictText({ verdict, tolerates }: WhatIfData): string {
  if (tolerates === null) return 'WRITES STOP';
  if (verdict === 'unsteady') return `UNSTEADY: ${unsteadyText}`;
  if (verdict === 'no-margin') return 'Writes continue; the next failure stops them';
  const margin = `the cluster tolerates ${counted(tolerates, 'more failure')}`;
  return verdict === 'safe' ? `Writes continue; ${margin}` : `TOO LITTLE MARGIN: ${margin}`;
}

/**
 * `data` of `node ok-to-stop`: whether writes continue without these nodes, and with what margin.
 * @throws RaftctlError E_NOT_FOUND for an unknown node
 */
export function toOkToStopData(view: ClusterView, ids: readonly number[], requireTolerance = 0) {
  requireNodes(view, ids);
  const now = writeSituationOf(view);
  const [before, after] = [toOutcomeData(now), toOutcomeData(without(now, ids))];
  const leader = view.ledBy?.id ?? 0;
  const movesLeader = ids.includes(leader);
  const margins = { toleratesNow: before.tolerates, toleratesThen: after.tolerates, movesLeader };
  const no = (reason: string) => ({ ok: false, reasons: [withNames(reason, view.nodes)], ...margins });

  const unchecked = uncheckedVoters(view).join(', ');
  if (unchecked !== '') return no(`cannot tell: this client reaches neither the leader nor ${unchecked}`);
  const [caution] = shortageOf(view)?.cautions ?? [];
  if (caution !== undefined) return no(`no majority answers here; ${caution}`);
  if (!before.writes) return no('writes have stopped already');
  if (statusesOf(view).every(({ id }) => ids.includes(id))) return no('no other node is reachable');
  if (after.tolerates === null) return no(`without ${ids} there is no majority${whyUncounted(view, now)}`);
  const drained = neededDrained(view, now, ids);
  if (drained !== undefined)
    return no(`a majority needs node ${drained}, which is drained: raftctl node undrain ${drained}`);
  if (!after.writes)
    return no('no remaining node can lead, because of paused elections, low disks or broken links: raftctl status');
  if (isUnsteady(without(now, ids)) && ids.some((id) => votes(id, view) && now.live.has(id)))
    return no('the remaining majority needs a link that keeps breaking: see raftctl doctor');
  for (const id of view.etcd ? [] : ids) {
    const problem = restartProblem(id, view);
    if (problem !== undefined) return no(`node ${id} might not come back after a restart: ${problem}`);
  }
  const margin = `the cluster would tolerate ${counted(after.tolerates, 'more failure')}`;
  if (after.tolerates < requireTolerance) return no(`${margin}, ${requireTolerance} required`);
  const reasons = [after.tolerates === 0 ? `${margin}: no margin is left` : margin];
  const handOver = view.etcd ? 'raftctl leader transfer' : `raftctl node drain ${leader}`;
  if (movesLeader) reasons.push(withNames(`node ${leader} leads; hand over first: ${handOver}`, view.nodes));
  if (view.etcd?.alarms.length) reasons.push('an alarm stops writes meanwhile: raftctl doctor');
  return { ok: true, reasons, ...margins };
}

/** Names a running voter that does not count for writes. Empty if all of them count. */
function whyUncounted(view: ClusterView, { live }: Situation): string {
  const running = [...situationOf(view).live, ...statusesOf(view).map(({ id }) => id)];
  const uncounted = running.find((id) => votes(id, view) && !live.has(id));
  return uncounted === undefined ? '' : `; node ${uncounted} runs, but does not count: see raftctl status`;
}

/** A drained voter that the remaining majority would need. Another operator may be about to stop it. */
function neededDrained(view: ClusterView, now: Situation, ids: readonly number[]): number | undefined {
  if (!ids.some((id) => votes(id, view))) return undefined;
  const others = statusesOf(view).filter(({ id }) => votes(id, view) && !ids.includes(id));
  const drained = others.filter((status) => status.drained).map(({ id }) => id);
  return tolerance(now.sets, without(now, [...ids, ...drained]).live) === STOPPED ? drained[0] : undefined;
}
