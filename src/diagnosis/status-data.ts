import { compareIds, type MemberId } from '../base/member-id.js';
import { isoTime } from '../base/units.js';
import type { ConfigData, LogData } from '../model/figures.js';
import type { Member, Observation } from '../model/observation.js';
import { answers } from './members.js';
import { toQuorumData, unknownVoters } from './quorum.js';

/** The cluster as `status --json` prints it, with the same fields for every kind. Unknown values are null. */
export type StatusData = ReturnType<typeof toStatusData>;
/** One member in `status`. */
export type MemberRow = ReturnType<typeof withDetails>['nodes'][number];

/** The part of a configuration that a node belongs to; `-` if it is not a member. */
export type SetName = 'voter' | 'learner' | 'voter(in)' | 'voter(out)' | 'learner(next)' | '-';

/** The general fields of `status --json`. */
export function toStatusData(seen: Observation, now: Date) {
  const { leader, figures } = seen;
  const config = figures?.config ?? configOf(seen);
  const since = isoTime(leader?.forMs === undefined ? undefined : now.getTime() - leader.forMs);
  return {
    /** `since` and `forMs` are null if the leader does not tell them to this client. */
    leader: leader ? { id: leader.id, term: leader.term ?? null, since, forMs: leader.forMs ?? null } : null,
    config,
    /** If there are `unknown` voters, `live` and `tolerates` are lower bounds. */
    quorum: { ...toQuorumData(seen), state: seen.quorum, unknown: unknownVoters(seen) },
    log: null as LogData | null,
    change: null,
    changeState: null,
    transferee: null,
    preferredZone: null,
    stateMachine: null,
    electionTimeoutMs: null,
    heartbeatIntervalMs: null,
    ...figures,
    nodes: seen.members.map((member) => toMemberRow(member, seen, setOf(member.id, config))),
    copies: [],
    notChecked: seen.notChecked,
  };
}

/** Adds the fields that only this kind has. */
export function withDetails(data: StatusData, { details, members }: Observation) {
  return { ...data, ...details, nodes: data.nodes.map((row, at) => ({ ...row, ...members[at]?.details })) };
}

function configOf({ voterSets: [voters = [], outgoing = []], members }: Observation): ConfigData<MemberId> {
  const joint = outgoing.length > 0;
  return {
    index: 0,
    phase: joint ? 'joint' : 'stable',
    joint,
    voters: voters.toSorted(compareIds),
    votersOutgoing: outgoing.toSorted(compareIds),
    learners: members.flatMap(({ id, role }) => (role === 'learner' ? id : [])).sort(compareIds),
    learnersNext: [],
    autoLeave: false,
  };
}

function toMemberRow(member: Member, { leader }: Observation, set: SetName) {
  const { id, error, certificates } = member;
  const ends = certificates.flatMap(({ use, endsMs }) => (use === 'server' ? endsMs : []));
  return {
    id,
    name: member.name,
    role: id === leader?.id ? 'leader' : (member.state ?? roleOf(member)),
    set,
    address: member.address ?? '',
    /** The member answers this client. */
    reachable: answers(member),
    /** The member is known to run. */
    running: member.liveness === 'live',
    term: member.term ?? null,
    commit: member.commit ?? null,
    applied: member.applied ?? null,
    log: null,
    progress: null,
    lastSeenMs: null,
    rttMs: null,
    dbBytes: null,
    fsyncP99Ms: null,
    applyP99Ms: null,
    cpuShare: null,
    diskFreeBytes: null,
    space: null,
    spaceSince: null,
    snapshotIndex: null,
    uptimeMs: member.uptimeMs ?? null,
    version: member.version ?? null,
    zone: member.zone ?? null,
    drained: null,
    electionsPaused: null,
    cooldownMs: null,
    clockAheadMs: null,
    credentialsProblem: null,
    certificateEndsAt: isoTime(ends.length === 0 ? undefined : Math.min(...ends)),
    lost: null,
    error: error === undefined ? null : { code: error.code, message: error.message },
    ...member.figures,
    liveness: member.liveness,
    seenBy: member.seenBy,
    lag: member.lag ?? (id === leader?.id ? 0 : null),
  };
}

function roleOf(member: Member): string {
  if (!answers(member)) return 'unknown';
  return { voter: 'follower', learner: 'learner', none: 'removed' }[member.role];
}

/** The set of a node. In a joint configuration, `voter` means that it is in both halves. */
export function setOf(id: MemberId, config: ConfigData<MemberId>): SetName {
  const isOutgoing = config.votersOutgoing.includes(id);
  if (config.voters.includes(id)) return config.joint && !isOutgoing ? 'voter(in)' : 'voter';
  if (config.learnersNext.includes(id)) return 'learner(next)';
  if (isOutgoing) return 'voter(out)';
  return config.learners.includes(id) ? 'learner' : '-';
}

/** A member as a line of evidence: `n2  10.0.0.2:7400  refused the connection`. */
export function nodeLine(row: Pick<MemberRow, 'name' | 'address' | 'reachable' | 'role' | 'term' | 'error'>): string {
  const { name, address, reachable, role, term, error } = row;
  const state = reachable ? `up, term ${term ?? '?'}, ${role}` : (error?.message ?? 'does not answer as a member');
  return `${name}  ${address}  ${state.startsWith(`${address} `) ? state.slice(address.length + 1) : state}`;
}
