import { RaftctlError } from '../../base/errors.js';
import type { ClusterView } from '../../client/index.js';
import { STOPPED } from '../../membership/tolerance.js';
import { judgeSituation, type Outcome, type Situation, smallLosses, without } from '../../membership/what-if.js';
import { describeCuts } from '../../membership/words.js';
import type { Style } from '../terminal/style.js';
import { renderTable, type TableOptions } from '../terminal/table.js';
import { counted, formatIds } from '../terminal/units.js';
import { type Assumption, describeAssumption, phasesUnder, situationOf } from './assumption.js';

/** One row: a phase, or one side of a partition in it. */
export interface WhatIfPhase {
  readonly name: string;
  readonly sets: readonly { readonly size: number; readonly needed: number; readonly live: number }[];
  readonly writes: boolean;
  /** Whether a leader can be elected. */
  readonly election: boolean;
  /** Whether the leader of now goes on. */
  readonly keepsLeader: boolean;
  /** Who may win an election. */
  readonly mayWin: readonly number[];
  /** Null where writes have stopped. */
  readonly tolerates: number | null;
  readonly minimalCuts: readonly (readonly number[])[];
}

/** Losses that come to the same. */
export interface LossGroup {
  readonly failures: number;
  readonly writes: boolean;
  readonly tolerates: number | null;
  readonly losses: readonly (readonly number[])[];
}

/** `data` of `what-if`. */
export interface WhatIfData {
  readonly assume: readonly string[];
  readonly phases: readonly WhatIfPhase[];
  /** With `--matrix`: every loss of one voter and of two. */
  readonly matrix: readonly LossGroup[];
  readonly verdict: 'safe' | 'no-margin' | 'too-little-margin' | 'writes-stop';
  /** The least of all phases; null where writes stop. */
  readonly tolerates: number | null;
}

/** How the answer is wanted. */
export interface WhatIfWishes {
  readonly matrix: boolean;
  /** Failures that must still be tolerated. */
  readonly requireTolerance: number;
}

/** What would be, as data. @throws RaftctlError E_NOT_FOUND for a node or zone that there is not, E_JOINT where no change can begin */
export function toWhatIfData(view: ClusterView, assumption: Assumption, wishes: WhatIfWishes): WhatIfData {
  const phases = phasesUnder(view, assumption);
  // Of a partition the side that goes on counts: a majority can be on one side alone.
  const best = phases.map(({ sides }) => sides.find(({ outcome }) => outcome.writes) ?? sides[0]);
  const outcomes = best.flatMap((side) => (side === undefined ? [] : [side.outcome]));
  const writes = outcomes.every((outcome) => outcome.writes);
  const tolerates = writes ? Math.min(...outcomes.map((outcome) => outcome.tolerates)) : null;
  return {
    assume: describeAssumption(view, assumption),
    phases: phases.flatMap(({ sides }) => sides.map(({ name, outcome }) => toPhase(name, outcome))),
    matrix: wishes.matrix ? matrixOf(best.flatMap((side) => (side === undefined ? [] : [side.situation]))) : [],
    verdict:
      tolerates === null
        ? 'writes-stop'
        : tolerates < wishes.requireTolerance
          ? 'too-little-margin'
          : tolerates === 0
            ? 'no-margin'
            : 'safe',
    tolerates,
  };
}

/** What the command ends with; undefined where the answer is yes. */
export function whatIfError({ verdict, tolerates }: WhatIfData, required: number): RaftctlError | undefined {
  if (verdict === 'writes-stop') return new RaftctlError('E_UNHEALTHY', 'writes would stop');
  if (verdict !== 'too-little-margin') return undefined;
  return new RaftctlError('E_UNHEALTHY', `would tolerate ${tolerates} more failures, ${required} required`);
}

/** The verdict, for people. */
export function verdictWords({ verdict, tolerates }: Pick<WhatIfData, 'verdict' | 'tolerates'>): string {
  switch (verdict) {
    case 'safe':
      return `SAFE, tolerates ${counted(tolerates ?? 0, 'more failure')}`;
    case 'no-margin':
      return 'SAFE, NO MARGIN';
    case 'too-little-margin':
      return `TOO LITTLE MARGIN, tolerates ${counted(tolerates ?? 0, 'more failure')}`;
    case 'writes-stop':
      return 'WRITES STOP';
  }
}

function matrixOf(situations: readonly Situation[]): LossGroup[] {
  const [first] = situations;
  if (first === undefined) return [];
  const groups = new Map<string, { failures: number; writes: boolean; tolerates: number | null; losses: number[][] }>();
  for (const loss of smallLosses({ ...first, sets: situations.flatMap(({ sets }) => sets) })) {
    const outcomes = situations.map((situation) => judgeSituation(without(situation, loss)));
    const writes = outcomes.every((outcome) => outcome.writes);
    const tolerates = writes ? Math.min(...outcomes.map((outcome) => outcome.tolerates)) : null;
    const key = `${loss.length} ${tolerates}`;
    const group = groups.get(key) ?? { failures: loss.length, writes, tolerates, losses: [] };
    group.losses.push(loss);
    groups.set(key, group);
  }
  return [...groups.values()].sort((a, b) => a.failures - b.failures || (b.tolerates ?? -1) - (a.tolerates ?? -1));
}

function toPhase(name: string, outcome: Outcome): WhatIfPhase {
  const { quorums, writes, winners, keepsLeader, tolerates, minimalCuts } = outcome;
  return {
    name,
    sets: quorums.map(({ voters, needed, live }) => ({ size: voters.length, needed, live })),
    writes,
    election: winners.length > 0,
    keepsLeader,
    mayWin: winners,
    tolerates: tolerates === STOPPED ? null : tolerates,
    minimalCuts,
  };
}

/** How a supposition is shown. */
export interface WhatIfTextOptions extends TableOptions {
  readonly style: Style;
  readonly exitCode: number;
  /** When the cluster was looked at. */
  readonly seenAt: Date;
}

/** A supposition and what would come of it. */
export async function whatIfText(data: WhatIfData, options: WhatIfTextOptions): Promise<string> {
  const { assume, phases, matrix } = data;
  const time = options.seenAt.toTimeString().slice(0, 8);
  const supposed = assume.length === 0 ? 'ASSUME nothing' : `ASSUME ${assume.join('; ')}`;
  const columns = ['', 'QUORUM', 'LIVE', 'WRITES', 'ELECTION', 'TOLERATES', 'THEN FATAL'].map((head) => ({ head }));
  const blocks = [
    `${supposed}; everything else as seen at ${time}`,
    await renderTable(columns, phases.map(phaseRow), { ...options, indent: '  ' }),
  ];
  if (matrix.length > 0) {
    const heads = ['LOSS', 'WRITES', 'TOLERATES', 'OF'].map((head) => ({ head }));
    blocks.push('', await renderTable(heads, matrix.map(lossRow), { ...options, indent: '  ' }));
  }
  const elections = phases.filter(({ writes, keepsLeader }) => writes && !keepsLeader);
  const winners = [...new Set(elections.flatMap(({ mayWin }) => mayWin))].sort((a, b) => a - b);
  if (winners.length > 0) blocks.push(`Writes go on after an election; ${winners.join(' or ')} may win it.`);
  blocks.push(verdictText(data, options));
  return blocks.join('\n');
}

function verdictText(data: WhatIfData, { style, exitCode }: WhatIfTextOptions): string {
  const paint = {
    safe: String,
    'no-margin': style.yellow,
    'too-little-margin': style.yellow,
    'writes-stop': style.red,
  };
  return `${paint[data.verdict](verdictWords(data))} — exit ${exitCode}`;
}

function phaseRow({ name, sets, writes, election, tolerates, minimalCuts }: WhatIfPhase): string[] {
  return [
    name,
    sets.map(({ size, needed }) => `${needed}/${size}`).join(' and '),
    sets.map(({ live }) => live).join(' and '),
    writes ? 'yes' : 'NO',
    election ? 'yes' : 'NO',
    tolerates === null ? '-' : String(tolerates),
    minimalCuts.length === 0 ? '-' : fatalText(minimalCuts),
  ];
}

/** `1 or 2`, `any 2 of 1,2,3`, `1+2, 2+3`. */
function fatalText(cuts: readonly (readonly number[])[]): string {
  return cuts.every(({ length }) => length === 1) ? cuts.flat().join(' or ') : describeCuts(cuts);
}

function lossRow({ failures, writes, tolerates, losses }: LossGroup): string[] {
  return [
    failures === 1 ? 'one' : 'two',
    writes ? 'yes' : 'NO',
    tolerates === null ? '-' : String(tolerates),
    losses.map((ids) => ids.join('+')).join(', '),
  ];
}

/** `data` of `node ok-to-stop`. */
export interface OkToStopData {
  readonly ok: boolean;
  /** Why not; or what to know before. */
  readonly reasons: readonly string[];
  /** Failures that are tolerated now, and without the nodes; null where there is no majority. */
  readonly toleratesNow: number | null;
  readonly toleratesThen: number | null;
  /** Whether one of them leads: it hands over before it stops, or there is an election. */
  readonly movesLeader: boolean;
}

/**
 * Whether writes go on when these nodes stop.
 * @param requireTolerance failures that must be tolerated while they are down
 * @throws RaftctlError E_NOT_FOUND for a node that there is not
 */
export function toOkToStopData(view: ClusterView, ids: readonly number[], requireTolerance = 0): OkToStopData {
  const unknown = ids.find((id) => !view.nodes.some((node) => node.id === id));
  if (unknown !== undefined) {
    throw new RaftctlError('E_NOT_FOUND', `there is no node ${unknown}`, { hint: 'raftctl member list' });
  }
  const now = situationOf(view);
  const before = judgeSituation(now);
  const after = judgeSituation(without(now, ids));
  const movesLeader = view.ledBy !== undefined && ids.includes(view.ledBy.id);
  const obstacles = obstaclesTo(view, ids, before.writes, after, requireTolerance);
  const margin = (tolerates: number) => (tolerates === STOPPED ? null : tolerates);
  const then = margin(after.tolerates);
  const notes = [
    `${counted(then ?? 0, 'more failure')} tolerated meanwhile${then === 0 ? ': no margin is left' : ''}`,
    ...(movesLeader ? [`node ${view.ledBy?.id} leads: raftctl node drain ${view.ledBy?.id} hands over first`] : []),
  ];
  return {
    ok: obstacles.length === 0,
    reasons: obstacles.length === 0 ? notes : obstacles,
    toleratesNow: margin(before.tolerates),
    toleratesThen: then,
    movesLeader,
  };
}

function obstaclesTo(
  view: ClusterView,
  ids: readonly number[],
  writesNow: boolean,
  after: ReturnType<typeof judgeSituation>,
  requireTolerance: number,
): string[] {
  const reachable = view.nodes.filter(({ status }) => status !== undefined).map(({ id }) => id);
  const left = reachable.filter((id) => !ids.includes(id));
  if (!writesNow) return ['writes have stopped already'];
  if (left.length === 0) return ['nobody else is in reach'];
  if (after.tolerates === STOPPED) return [`without ${formatIds(ids)} there is no majority`];
  if (!after.writes) return ['no remaining node can lead: they are drained, or lack entries that others have'];
  if (after.tolerates >= requireTolerance) return [];
  return [`${counted(after.tolerates, 'more failure')} would be tolerated meanwhile, ${requireTolerance} required`];
}

/** The answer in words. */
export function okToStopText({ ok, reasons }: OkToStopData): string {
  return [ok ? 'ok to stop' : 'NOT ok to stop', ...reasons.map((reason) => `  ${reason}`)].join('\n');
}

/** What the command ends with; undefined where the answer is yes. */
export function okToStopError({ ok, reasons }: OkToStopData): RaftctlError | undefined {
  return ok ? undefined : new RaftctlError('E_UNHEALTHY', 'not ok to stop', { facts: reasons });
}
