/** The ability to change the members. A kind chooses one of two engines, and declares what it supports. */

import { RaftctlError } from '../base/errors.js';
import type { Member, Observation } from '../model/observation.js';
import type { MemberRequest } from '../planning/members/request.js';
import type { Role, Roster, RosterMember, StepRules } from '../planning/members/single-steps/roster.js';

export type Membership = JointMembership | StepMembership;

/** The leader plans, records and runs a whole change, through a joint configuration. It supports everything. */
export interface JointMembership {
  readonly engine: 'joint';
}

/**
 * The cluster changes one member at a time, and the command runs the steps. After an error that is `retryable` or of
 * unknown outcome, the command reads the roster again.
 */
export interface StepMembership {
  readonly engine: 'steps';
  /** The verbs that it cannot serve, each with what to do instead. */
  readonly lacks: Readonly<Partial<Record<Verb, string>>>;
  /** @throws RaftctlError as `rosterOf` */
  roster(): Promise<Roster>;
  /** @returns a task that is left for the operator, if any */
  remove(member: RosterMember, roster: Roster): Promise<string | undefined>;
  /** @param to the best successor. It is only a proposal unless `successorBy` is `command`. */
  handOver(to: RosterMember): Promise<unknown>;
  /** How the operator starts a new member. @param joiner without an id if it joins by itself */
  start(joiner: { readonly id: string | null; readonly name: string; readonly peerUrl: string }, roster: Roster): Start;
  /** The advice for renaming a member. Absent if it must be replaced. */
  rename?(from: string, to: string): string;
  /** Absent if new members join by themselves. */
  readonly learners?: Learners;
  /** Present if the cluster can be told to keep a member as a learner. It then promotes or demotes by itself. */
  setRole?(id: string, role: Role): Promise<void>;
  /** Absent if a member cannot get another address. */
  readonly addresses?: Addresses;
}

export type Verb = MemberRequest['verb'] | 'update';

/** The instructions for the start of a new member. */
export interface Start {
  /** Flags of its process, without their dashes. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Lines of its configuration file. */
  readonly configuration?: readonly string[];
  /** The operator's task after the start. */
  readonly afterwards?: string;
  /** A command that `afterwards` leads up to. */
  readonly command?: string;
}

interface Learners {
  add(peerUrl: string): Promise<void>;
  promote(id: string): Promise<void>;
}

interface Addresses {
  set(id: string, peerUrl: string): Promise<void>;
  /** Whether this client can open a connection to a peer URL. */
  listensAt(peerUrl: string): Promise<boolean>;
  /** The product's own command that gives a member several URLs. */
  commandForSeveral(id: string, peerUrls: string): string;
}

/** How plans and member files name their cluster. One that tells no id goes by its name. */
export function clusterIdOf({ cluster }: Observation): string {
  return cluster.id || cluster.name;
}

/** The members of an observation, for a plan. @throws RaftctlError E_NO_LEADER or E_NO_QUORUM without a proven quorum */
export function rosterOf(seen: Observation, rules: Omit<StepRules, 'removesDead'>): Roster {
  if (seen.twoClustersError) throw seen.twoClustersError;
  const { leader, quorum, outage, automation } = seen;
  const members = seen.members.flatMap((member) => toRosterMember(member, seen));
  if (quorum !== 'proven' || !members.some(({ id }) => id === leader?.id)) {
    const details = {
      retryable: true,
      facts: outage ? [outage.what, ...(outage.evidence ?? [])] : [],
      hint: 'raftctl doctor',
    };
    throw leader === undefined
      ? new RaftctlError('E_NO_LEADER', 'there is no leader', details)
      : new RaftctlError('E_NO_QUORUM', 'a change needs a quorum, and none could be proven', details);
  }
  // If the setting could not be read, the cluster may well remove the dead.
  const removesDead = automation !== undefined && automation.removesDead !== false;
  return {
    clusterId: clusterIdOf(seen),
    leader: String(leader?.id),
    members,
    hasDiverged: members.some(({ dataProblem }) => dataProblem !== undefined),
    rules: { ...rules, removesDead },
  };
}

function toRosterMember(member: Member, { findings }: Observation): RosterMember[] {
  const { id, name, role, state, liveness, address, lag, dataProblem, restartProblem, staysLearner } = member;
  if (role === 'none') return [];
  return [
    {
      id: String(id),
      name: state === 'not started' ? '' : name,
      peerUrls: member.peerAddresses,
      clientUrls: member.clientUrls ?? (address === undefined ? [] : [address]),
      role,
      liveness,
      follows: liveness === 'live' && member.replicates === true,
      isStalled: member.isStalled === true,
      answers: member.seenBy === 'itself' && member.error === undefined,
      lag,
      dataProblem,
      restartProblem:
        findings.find(({ nodes, peerProblem }) => peerProblem && nodes?.includes(id))?.peerProblem ?? restartProblem,
      staysLearner,
    },
  ];
}
