/** The one judgement of an election timeout, for changes, `status`, `doctor` and `check net`. */

import { formatDuration } from '../../../base/words.js';
import { CheckStatus, PromoteWhen } from '../../../gen/raftctl/v1/member.js';
import { type CheckInput, fail, ok, type Verdict, warn } from '../check-input.js';
import { watchedVoters } from '../promotion.js';
import { combinations, liveOf, type VoterSets } from '../tolerance.js';
import { without } from '../what-if.js';
import { nodeName } from '../words.js';
import { isTooFar, roundTripMs, type Topology } from './distances.js';
import { expected, type Succession } from './successors.js';

/** Paper §5.6: a round trip should be an order of magnitude shorter than the election timeout. */
const roundTripsWanted = 10;
/** An election takes two round trips: the pre-vote and the vote. */
const roundTripsNeeded = 2;
/** A suggested tick is a multiple of this. */
const tickStepMs = 50;
/** One rolling restart may raise the tick by this factor. A slower leader would send too few heartbeats. */
const tickFactorMax = 5;

/** The longest round trips that a timeout suits. Above `shortMs` elections are likelier; above `criticalMs` they fail. */
export function roundTripLimits(electionTimeoutMs: number): { shortMs: number; criticalMs: number } {
  return { shortMs: electionTimeoutMs / roundTripsWanted, criticalMs: electionTimeoutMs / roundTripsNeeded };
}

interface Timing {
  readonly tickMs: number;
  readonly electionTimeoutMs: number;
}

/** The tick that suits a round trip, and its price. */
export function tickAdvice(rttMs: number, { tickMs, electionTimeoutMs }: Timing): string {
  const ticks = electionTimeoutMs / tickMs;
  // The extra tenth keeps jitter from bringing the warning back.
  const newTickMs = Math.ceil((1.1 * roundTripsWanted * rttMs) / ticks / tickStepMs) * tickStepMs;
  const steps: number[] = [];
  for (let ms = tickMs * tickFactorMax; ms < newTickMs; ms *= tickFactorMax) steps.push(ms);
  const flags = [...steps, newTickMs].map((ms) => `--tick ${ms}ms`).join(', then again with ');
  const failover = (ms: number) => `${formatDuration(ms)} to ${formatDuration(2 * ms)}`;
  const price = `a silent leader is then replaced after ${failover(newTickMs * ticks)} instead of ${failover(electionTimeoutMs)}`;
  return `restart the nodes one at a time with ${flags}; ${price}`;
}

/** The cluster before and after a change. */
interface Move {
  readonly before: Topology & { readonly voters: readonly number[] };
  readonly after: Move['before'];
  readonly joint: boolean;
  readonly promoteWhen: PromoteWhen | undefined;
}

/** The check of a plan. */
export function electionTimeout(input: CheckInput): Verdict {
  const { facts, now, changes, request } = input;
  const before = { ...facts, voters: now.voters };
  const move = { before, after: expected(input), joint: changes.joint, promoteWhen: request.promotion?.when };
  const verdict = judgeMove(move, facts);
  return verdict.status === CheckStatus.OK ? (oddTimeout(input, move.after) ?? verdict) : verdict;
}

/** Warns if a new voter has a timeout that no present voter has. It was probably started without their `--tick`. */
function oddTimeout({ facts, now, target }: CheckInput, { electionTimeoutMsOf }: Succession): Verdict | undefined {
  const present = now.voters.map(electionTimeoutMsOf);
  const odd = target.voters.filter((id) => !present.includes(electionTimeoutMsOf(id)));
  if (odd.length === 0) return undefined;
  const { tickMs, electionTimeoutMs } = facts;
  const others = odd.map((id) => `${nodeName(facts, id)} has ${formatDuration(electionTimeoutMsOf(id))}`).join(' and ');
  const flags = `--tick ${tickMs}ms --election-ticks ${electionTimeoutMs / tickMs}`;
  const advice = `restart ${odd.length === 1 ? 'it' : 'them'} with ${flags}`;
  return warn(`the leader has an election timeout of ${formatDuration(electionTimeoutMs)}, but ${others}; ${advice}`);
}

/** Warns if the move takes a round trip between voters over a limit. Fails if every election would be too slow. */
export function judgeMove(move: Move, timing: Timing): Verdict {
  const { before, after } = move;
  const { shortMs, criticalMs } = roundTripLimits(timing.electionTimeoutMs);
  const slowPhase = slowPhaseOf(move, criticalMs);
  const longest = longestLink(after, slowPhase?.flat() ?? after.voters);
  if (longest === undefined) return ok('no round trip between the new voters is known');

  const timeout = `the election timeout of ${formatDuration(timing.electionTimeoutMs)}`;
  if (longest.ms <= shortMs) return ok(`${timeout} suits the known round trips of up to ${formatDuration(longest.ms)}`);

  const ends = longest.ids.map((id) => nodeName(after, id)).join(' and ');
  const short = `${timeout} is short for the round trip of ${formatDuration(longest.ms)} between ${ends}`;
  const when = before.voters.every((id) => before.live.has(id)) ? 'first' : 'once all voters are live,';
  const advice = `${when} ${tickAdvice(longest.ms, timing)}`;
  if (slowPhase !== undefined) return fail(`${short}, so elections could keep failing; ${advice}`);
  const beforeMs = longestLink(before, before.voters)?.ms ?? 0;
  const getsWorse = [shortMs, criticalMs].some((limitMs) => beforeMs <= limitMs && longest.ms > limitMs);
  return getsWorse ? warn(`${short}; ${advice}`) : ok(`${short}, as it is now`);
}

/** The voters of a phase in which every election would be too slow, unless elections are too slow before the move. */
function slowPhaseOf({ before, after, joint, promoteWhen }: Move, limitMs: number): VoterSets | undefined {
  // In a joint configuration, an election also needs a majority of the old voters.
  const phases = joint ? [[before.voters, after.voters], [after.voters]] : [[after.voters]];
  // A spare is promoted while a watched voter is down.
  const watched = promoteWhen === PromoteWhen.VOTER_DOWN ? watchedVoters(before, after) : [];
  const mayFail = watched.every((id) => before.live.has(id)) ? watched : [];
  const losses = [[], ...mayFail.map((id) => [id])];
  const tolerated = losses.filter((lost) => !isQuorumBeyond(limitMs, without(before, lost), [before.voters]));
  return phases.find((sets) => tolerated.some((lost) => isQuorumBeyond(limitMs, without(after, lost), sets)));
}

function longestLink(topology: Topology, voters: readonly number[]) {
  return [...combinations(voters, 2)]
    .map((ids) => ({ ids, ms: roundTripMs(topology, ids[0]!, ids[1]!) }))
    .filter(({ ms }) => Number.isFinite(ms))
    .sort((a, b) => b.ms - a.ms)[0];
}

/** Whether every live voter is known to be more than `limitMs` from a majority of one of the sets. */
function isQuorumBeyond(limitMs: number, topology: Topology, sets: VoterSets): boolean {
  const live = liveOf(sets.flat(), topology.live);
  return (
    live.length > 0 && live.every((leader) => sets.some((voters) => isTooFar(topology, { leader, voters }, limitMs)))
  );
}
