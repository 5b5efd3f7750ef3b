import { STEADY_LINK_MS } from '../../../base/limits.js';
import { formatDuration } from '../../../base/words.js';
import type { NodeAbilities, PlanLatency } from '../../../gen/raftctl/v1/member.js';
import type { CheckInput } from '../check-input.js';
import { lagOf } from '../planning-facts.js';
import { memberIds } from '../target.js';
import type { VoterSets } from '../tolerance.js';
import {
  brokenLinksOf,
  commitMs,
  flappingLinksOf,
  idsIn,
  isTooFar,
  reachesMajority,
  type Topology,
  unreached,
  writeLatency,
} from './distances.js';

/** The input for the choice of a leader. */
export interface Succession extends Topology {
  /** The voters that the successor will lead. */
  readonly voters: readonly number[];
  /** The voters and learners that it will lead. */
  readonly staying: readonly number[];
  /** Empty: none. */
  readonly preferredZone: string;
  /** The number of entries that a node lacks. */
  lag(id: number): number;
  readonly maxLag: number;
  /** The present leader. */
  readonly leader: number;
  /** The sets of voters that must elect the successor at the hand-over. They may differ from `voters`. */
  readonly electors: VoterSets;
  /** The election timeout of a node. The timeouts differ during a rolling change of `--tick`. */
  electionTimeoutMsOf(id: number): number;
}

/** The election timeout in milliseconds that a node has reported, if any. */
export function reportedTimeoutMs(abilities: NodeAbilities | undefined): number | undefined {
  const { tickMs, electionTicks } = abilities ?? {};
  return tickMs && electionTicks ? tickMs * electionTicks : undefined;
}

/** Whether the votes for a successor would arrive after its election timeout, at the hand-over or after the change. */
export function isTooFarToWin(facts: Succession, leader: number): boolean {
  const timeoutMs = facts.electionTimeoutMsOf(leader);
  return [...facts.electors, facts.voters].some((voters) => isTooFar(facts, { leader, voters }, timeoutMs));
}

/** Explains why a node is too far to win. The caller puts the node's name in front. */
export function describeTooFar(facts: Succession, id: number): string {
  const timeout = formatDuration(facts.electionTimeoutMsOf(id));
  return `might not win an election: its round trip to a majority exceeds its election timeout of ${timeout}`;
}

/** The links that the live members report, except members that leave. */
function liveLinks({ staying, live, distances }: Succession) {
  const reporters = staying.filter((id) => live.has(id));
  return reporters.flatMap((from) => (distances.get(from) ?? []).map((link) => ({ ...link, from, to: link.id })));
}

const unsteadyError = `the link keeps breaking; this clears after ${formatDuration(STEADY_LINK_MS)} without a break`;

/**
 * The live voters and learners that have no steady link to `target`, or cannot open another connection to it.
 * A failed dial does not count if that member cannot dial the present leader either.
 */
export function dialFailures(facts: Succession, target: number): { from: number; error: string }[] {
  if (!facts.live.has(target)) return [];
  const unlinked = facts.staying.filter((id) => facts.live.has(id) && brokenLinksOf(facts, [id, target]).length > 0);
  const links = liveLinks(facts);
  const cutOff = links.filter(({ to, dialError }) => to === facts.leader && dialError).map(({ from }) => from);
  const failed = links.flatMap(({ from, to, dialError: error }) =>
    to === target && error && !cutOff.includes(from) ? { from, error } : [],
  );
  const unsteady = unsteadyPeers(facts, target).filter((from) => !unlinked.includes(from));
  return [
    ...unlinked.map((from) => ({ from, error: 'no connection' })),
    ...unsteady.map((from) => ({ from, error: unsteadyError })),
    ...failed,
  ];
}

/**
 * The members whose link to `target` keeps breaking. A member is left out if the fault may be its own: it has several
 * such links, and at least as many as `target`.
 */
function unsteadyPeers(facts: Succession, target: number): number[] {
  const pairs = flappingLinksOf(facts, facts.staying);
  const peersOf = (id: number) => pairs.flatMap(([a, b]) => (a === id ? b : b === id ? a : []));
  const peers = peersOf(target);
  return peers.filter((peer) => peersOf(peer).length === 1 || peersOf(peer).length < peers.length);
}

/** Whether a live member has not yet found out if it can dial `target`. */
export function isDialUntested(facts: Succession, target: number): boolean {
  return liveLinks(facts).some(({ to, dialUntested }) => to === target && dialUntested);
}

/**
 * How many live members would lose service under this leader. They need its stream, and dial it to pass on writes.
 * A voter without a link counts twice, because the quorum loses it too.
 */
export function countCutOff(facts: Succession, leader: number): number {
  const voters = facts.voters.filter((id) => facts.live.has(id));
  return unreached(facts, { leader, voters }).length + dialFailures(facts, leader).length;
}

/** Smaller differences between round trips are noise. */
const noiseMs = 5;

/**
 * Orders possible leaders, best first. Every plan and hand-over uses this order: near enough to win, able to take over
 * now, fewest nodes cut off, fewest failed dials to or from it, in the preferred zone, highest priority, nearest
 * majority, least lag, lowest id.
 */
export function rankSuccessors(facts: Succession, candidates: readonly number[]): number[] {
  const { voters, members } = facts;
  const preferred = idsIn(facts, facts.preferredZone);
  const commits = candidates.map((leader) => commitMs(facts, { leader, voters }));
  const failed = liveLinks(facts).filter(({ to, dialError }) => dialError && facts.staying.includes(to));
  return candidates
    .map((id, at) => ({
      id,
      tooFar: Number(isTooFarToWin(facts, id)),
      unfit: Number(facts.lag(id) > facts.maxLag || !reachesMajority(facts, { leader: id, voters })),
      cutOff: countCutOff(facts, id),
      failedDials: failed.filter(({ from, to }) => from === id || to === id).length,
      outside: Number(!preferred.includes(id)),
      priority: members.find((member) => member.id === id)?.priority ?? 0,
      faster: commits.filter((ms) => ms + noiseMs < commits[at]!).length,
      lag: facts.lag(id),
    }))
    .sort(
      (a, b) =>
        a.tooFar - b.tooFar ||
        a.unfit - b.unfit ||
        a.cutOff - b.cutOff ||
        a.failedDials - b.failedDials ||
        a.outside - b.outside ||
        b.priority - a.priority ||
        a.faster - b.faster ||
        a.lag - b.lag ||
        a.id - b.id,
    )
    .map(({ id }) => id);
}

/**
 * The voter that takes over during a change: the requested one or, if the leader leaves the voters, the best one.
 * Undefined if the leader stays, or if no voter can take over.
 */
export function successor(input: CheckInput): number | undefined {
  const { facts, request, now, target, changes } = input;
  const { leader } = facts;
  const isUnchanged = changes.final === undefined && changes.learnersFirst.length === 0;
  if (leader === 0 || isUnchanged) return undefined;
  if (request.leaderAfter !== undefined) return request.leaderAfter === leader ? undefined : request.leaderAfter;
  if (target.voters.includes(leader)) return undefined;
  // New voters can take over in a joint configuration, but not before a simple change.
  return rankTarget(input, atHandOver(input)).find((id) => changes.joint || now.voters.includes(id));
}

/** The voters of the target that are in the preferred zone. */
export function preferredVoters(input: CheckInput): number[] {
  return idsIn(expected(input), input.facts.preferredZone).filter((id) => input.target.voters.includes(id));
}

/** The latency of writes now, and after the change and any return to the preferred zone. */
export function plannedLatency(input: CheckInput): PlanLatency {
  const { facts, request, now, target } = input;
  const next = successor(input) ?? facts.leader;
  const preferred = preferredVoters(input);
  const isPinned = request.leaderAfter !== undefined || (facts.isPinned && next === facts.leader);
  const after = expected(input);
  const canReturn = (id: number) => preferred.includes(id) && countCutOff(after, id) === 0 && !isTooFarToWin(after, id);
  const returned = isPinned || preferred.includes(next) ? next : rankTarget(input, after).find(canReturn);
  const before = { leader: facts.leader, voters: now.voters };
  return writeLatency(after, before, { leader: returned ?? next, voters: target.voters });
}

/** Whether a simple change hands over before it takes effect. Only a current voter can take over that early. */
export function handsOverFirst({ request, now }: CheckInput): boolean {
  return request.leaderAfter === undefined || now.voters.includes(request.leaderAfter);
}

/** The cluster when the leader hands over. The old voters may still be needed for the election. */
export function atHandOver(input: CheckInput): Succession {
  const after = expected(input);
  return input.changes.joint || handsOverFirst(input) ? { ...after, electors: [input.now.voters] } : after;
}

function rankTarget(input: CheckInput, after: Succession): number[] {
  const isAble = (id: number) => after.live.has(id) && !input.facts.said.get(id)?.declinesLeadership;
  return rankSuccessors(after, after.voters.filter(isAble));
}

/** The cluster once the new voters have connected and caught up. */
export function expected({ facts, target, awaited }: CheckInput): Succession {
  const kept = facts.members.filter(({ id }) => !target.members.some((member) => member.id === id));
  const joined = awaited.map((id) => ({ id }));
  const lagNow = (id: number) => (facts.progress.get(id)?.isTooLateToLead ? Infinity : (lagOf(facts, id) ?? Infinity));
  return {
    ...facts,
    members: [...kept, ...target.members],
    voters: target.voters,
    staying: memberIds(target),
    live: new Set([...facts.live, ...awaited]),
    distances: new Map([...facts.distances].map(([id, peers]) => [id, [...peers, ...joined]])),
    lag: (id) => Math.min(lagNow(id), awaited.includes(id) ? facts.maxLag : Number.MAX_SAFE_INTEGER),
    electors: [target.voters],
    electionTimeoutMsOf: (id) => reportedTimeoutMs(facts.said.get(id)?.abilities) ?? facts.electionTimeoutMs,
  };
}
