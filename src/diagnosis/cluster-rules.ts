import { cutHint, mayBeCutOff, startAdvice } from '../base/lost-quorum.js';
import { memberName, memberWord } from '../base/member-id.js';
import { counted, quorumShortage } from '../base/words.js';
import type { Member, Observation, Outage } from '../model/observation.js';
import { evenVotersWarning, quorumSets, STOPPED, tolerance } from '../planning/members/tolerance.js';
import type { Facts, Rules } from './facts.js';
import { answers, membersOf, namesOf, votersOf } from './members.js';
import { situationOf } from './quorum.js';
import type { StatusData } from './status-data.js';

/** The words for a quorum that is neither proven nor known to be missing. */
export const cannotTellText = 'cannot tell whether writes continue';

/** Findings about the cluster as a whole: quorum, margin, size, versions. */
export const clusterRules: Rules = {
  *noQuorum(facts) {
    const { seen, data } = facts;
    if (seen.quorum === 'proven') return;
    const { effect, caution: _, ...cause } = seen.outage ?? causeOfOutage(facts);
    const fails = !data.quorum.available || seen.leader !== undefined;
    yield {
      id: seen.quorum === 'lost' ? 'no-quorum' : 'no-leader',
      code: 'W_NO_LEADER',
      severity: 'acts-now',
      ...cause,
      what: `${effect ?? (isUncertain(seen) ? cannotTellText : 'writes have stopped')}: ${cause.what}`,
      checks: { ...(seen.leader === undefined && { leader: 'fail' }), ...(fails && { quorum: 'fail' }) },
    };
  },

  /** With a voter of unknown liveness, there may be a margin. */
  *noMargin({ seen, data: { quorum } }) {
    if (seen.quorum !== 'proven' || quorum.tolerates > 0 || quorum.unknown.length > 0) return;
    const needed = quorum.minimalCuts.filter(({ length }) => length === 1).flat();
    const nodes = seen.members.flatMap(({ id }) => (needed.includes(id) ? id : []));
    // Full disks or stalled members have stopped writes already, and have findings of their own.
    if (nodes[0] === undefined || quorum.toleratesNominal === 0) return;
    yield {
      id: 'no-margin',
      code: 'W_NO_MARGIN',
      severity: 'note',
      what: `one more voter failure (${nodes.map((id) => memberName(id, seen.members)).join(' or ')}) stops writes`,
      next: [`raftctl what-if --down ${memberWord(nodes[0], seen.members)}`],
      nodes,
      checks: { quorum: 'warn' },
    };
  },

  *requiredTolerance({ data: { quorum }, requireTolerance }) {
    if (requireTolerance === undefined || (quorum.available && quorum.tolerates >= requireTolerance)) return;
    const what = `${toleranceText(quorum, 'failure')}, ${requireTolerance} required`;
    yield { id: 'tolerance', code: 'W_TOLERANCE', severity: 'note', what, checks: { tolerance: 'fail' } };
  },

  *shrunk({ seen, members, advice }) {
    if (!hasShrunk(seen)) return;
    const { votersExpected = 0, removesDead } = seen.automation ?? {};
    const learners = members.filter((one) => one.role === 'learner' && one.liveness !== 'down' && !one.staysLearner);
    const next = [
      ...(learners.length > 0 ? [`wait for the promotion of ${namesOf(learners, seen)}: raftctl wait healthy`] : []),
      ...(settledCount(seen) + learners.length < votersExpected ? advice.grow(seen) : []),
    ];
    yield {
      id: 'shrunk',
      code: 'W_SHRUNK',
      severity: 'warning',
      what: `the cluster has ${counted(votersOf(seen).length, 'voter')}, but was set up for ${votersExpected}`,
      evidence: removesDead ? ['it removes dead members by itself, and then counts only the rest'] : [],
      // No member can join without a quorum.
      next: seen.quorum === 'proven' ? next : [],
      checks: { quorum: 'warn' },
    };
  },

  /** A missing member or a learner is about to change the number anyway. */
  *evenVoters({ seen, members, advice }) {
    const what = evenVotersWarning(members.length);
    const isSettled = members.every(({ liveness, role }) => liveness === 'live' && role === 'voter');
    if (what === undefined || !isSettled || hasShrunk(seen)) return;
    const spare = members.length > 2 ? members.findLast(({ id }) => id !== seen.leader?.id) : undefined;
    const shrink = spare ? [`or: raftctl member remove ${memberWord(spare.id, seen.members)}`] : [];
    yield {
      id: 'even-voters',
      code: 'W_EVEN_VOTERS',
      severity: 'warning',
      what,
      next: [...advice.grow(seen), ...shrink],
    };
  },

  *versionSkew({ seen, members }) {
    const known = members.filter(({ version }) => version !== undefined);
    const versions = [...new Set(known.map(({ version }) => version))].sort();
    if (versions.length < 2) return;
    yield {
      id: 'version-skew',
      code: 'W_VERSIONS',
      severity: 'warning',
      what: `the nodes run different versions: ${versions.join(', ')}`,
      evidence: known.map(({ id, version }) => `${memberName(id, seen.members)} ${version}`),
      next: ['bring all nodes to the same version, one at a time'],
      checks: { versions: 'warn' },
    };
  },
};

function hasShrunk(seen: Observation): boolean {
  return settledCount(seen) < (seen.automation?.votersExpected ?? 0);
}

/** The number that a cluster is set up for includes the members that are meant to have no vote. */
function settledCount(seen: Observation): number {
  return membersOf(seen).filter(({ role, staysLearner }) => role === 'voter' || staysLearner).length;
}

/** `tolerates 1 more failure`, or `tolerates at least …` if a voter is of unknown liveness. */
export function toleranceText({ tolerates, unknown }: StatusData['quorum'], noun: string): string {
  return `tolerates ${unknown.length > 0 ? 'at least ' : ''}${counted(tolerates, noun)}`;
}

/** Whether writes may work although no quorum is proven. They do not if a majority answers and has no leader. */
export function isUncertain(seen: Observation): boolean {
  if (seen.isPartial) return true;
  if (seen.quorum !== 'unknown' || seen.outage?.effect !== undefined) return false;
  const answering = new Set(seen.members.filter(answers).map(({ id }) => id));
  return seen.leader !== undefined || tolerance(seen.voterSets, answering) === STOPPED;
}

/** The cause of an outage, as far as the liveness of the members shows it. Only a lost quorum leads to a recovery. */
function causeOfOutage({ seen, advice }: Facts): Outage {
  const { sets, live } = situationOf(seen);
  const voters = votersOf(seen);
  const missing = voters.filter(({ id }) => !live.has(id));
  const short = quorumSets(sets, live).filter((set) => set.live < set.needed);
  // A voter that answers is reachable, whether or not it replicates.
  const shortageOf = ({ live: count, voters: all, needed }: (typeof short)[number]) =>
    missing.some((one) => all.includes(one.id) && answers(one) && one.state === undefined)
      ? `only ${count} of ${all.length} voters ${count === 1 ? 'is' : 'are'} known to replicate, and ${needed} are needed`
      : quorumShortage(count, all.length);
  const shortage = short.map(shortageOf).join('; ');
  const mayBeCut = missing.some(
    ({ liveness, address = '', error }) => liveness === 'unknown' || mayBeCutOff({ address, error }),
  );
  const stopped = short.flatMap((set) => {
    const down = missing.filter(({ id, liveness }) => liveness === 'down' && set.voters.includes(id));
    const names = down.map(({ id }) => memberName(id, seen.members));
    return names.length === 0 ? [] : { names, count: set.needed - set.live };
  });
  const first = [...(mayBeCut ? [cutHint] : []), ...(stopped.length > 0 ? [startAdvice(stopped)] : [])];
  const nodes = missing.map(({ id }) => id);
  if (seen.quorum === 'lost') return { what: shortage, nodes, next: [...new Set([...first, ...advice.recover(seen)])] };

  const wait = 'raftctl wait leader --timeout 30s';
  const cause = { nodes, evidence: voters.map((voter) => stateLine(voter, seen)) };
  if (short.length > 0) return { ...cause, what: shortage, next: [...first, wait] };
  const next = [wait, 'check that the voters reach each other at their peer addresses'];
  if (seen.leader)
    return { ...cause, next, what: `no majority has confirmed the leader ${namesOf([seen.leader], seen)}` };
  if (isUncertain(seen)) return { ...cause, next, what: 'enough voters run, but those that answer know no leader' };
  return { ...cause, next, what: 'enough voters run, but they have not agreed on a leader' };
}

/** `m2  10.0.0.2:2379  up, term 7` */
function stateLine(member: Member, seen: Observation): string {
  const { address, peerAddresses, error, liveness, state, term } = member;
  const where = address ?? peerAddresses.join(',');
  const own = [state ?? 'up', ...(term === undefined ? [] : [`term ${term}`])].join(', ');
  const other = error?.message ?? (liveness === 'live' ? 'runs' : liveness);
  const reason = other.startsWith(`${where} `) ? other.slice(where.length + 1) : other;
  return `${namesOf([member], seen)}  ${where}  ${answers(member) ? own : reason}`;
}
