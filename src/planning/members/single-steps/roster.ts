/** The input of the planner for single steps: the members, and the rules by which their cluster changes them. */

export type Role = 'voter' | 'learner';

/** The members of a cluster whose quorum has just been proven. */
export interface Roster {
  readonly clusterId: string;
  readonly leader: string;
  readonly members: readonly RosterMember[];
  /** Whether the data of the members may differ. It need not be known whose is wrong. */
  readonly hasDiverged: boolean;
  readonly rules: StepRules;
}

export interface RosterMember {
  readonly id: string;
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly role: Role;
  /** The cluster keeps it as a learner, or is about to demote it for that. */
  readonly staysLearner?: boolean | undefined;
  /** Whether its process runs. */
  readonly liveness: 'live' | 'down' | 'unknown';
  /** Whether it is known to lead, or to follow the leader. */
  readonly follows: boolean;
  /** Whether it follows the leader, but does not catch up. */
  readonly isStalled: boolean;
  /** Whether it answers this client. */
  readonly answers: boolean;
  /** In entries. */
  readonly lag?: number | undefined;
  /** Why its data cannot be trusted, as a clause that names it. */
  readonly dataProblem?: string | undefined;
  /** Why it might not come back after a restart, or take a connection of a new member. */
  readonly restartProblem?: string | undefined;
}

/** How one cluster changes its members. */
export interface StepRules {
  /** A new member joins by itself when it is started, and the cluster promotes it. Otherwise the command does both. */
  readonly joinsItself: boolean;
  /** The command can tell the cluster to keep a member as a learner, or to promote it. */
  readonly setsRoles?: boolean | undefined;
  /** A removed member that still runs would join again, so the operator must stop it first. */
  readonly rejoins: boolean;
  /** The cluster may remove a dead member at any time. */
  readonly removesDead: boolean;
  /** Whether the command or the cluster chooses the next leader. The last value means that a hand-over is impossible. */
  readonly successorBy: 'command' | 'cluster' | 'nobody';
  /** The voters that must be live for an addition: all, or a majority of the enlarged cluster. */
  readonly additionNeeds?: 'all' | 'majority' | undefined;
  readonly learnersMax?: number | undefined;
  /** Why the cluster would not take a new member now. */
  readonly joinObstacles?: readonly { readonly id: string; readonly message: string }[] | undefined;
  /** The checks of this product that `--accept-risk` may name, each with the case in which that helps. */
  readonly risks: Readonly<Partial<Record<(typeof productRisks)[number], string>>>;
  /** The address that peers dial, in the product's words: `peer URL`. */
  readonly addressName: string;
  readonly usualPeerPort: number;
}

/** Whether a member counts for a quorum. A learner is not promoted until it has caught up. */
export function counts({ follows, isStalled, role }: RosterMember): boolean {
  return follows && (role === 'learner' || !isStalled);
}

/** The checks that a product may allow as risks. */
export const productRisks = ['voters-connected', 'learner-limit', 'downgrade'] as const;
