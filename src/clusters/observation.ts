/**
 * What one look at a cluster has shown, in the same terms for every kind. A fact that is not known is absent, or has
 * the value `unknown`. It is never 0, and no rule reads it as "down" or as "fine".
 */
import type { RaftctlError } from '../base/errors.js';

/** An id as people type it and as `--json` prints it: a number for raftctl's own nodes, and text for all others. */
export type MemberId = number | string;

/** A whole cluster as this client sees it, with or without a leader. */
export interface Observation {
  /** The id is empty if the product does not tell one. */
  readonly cluster: { readonly id: string; readonly name: string };
  /** The leader, by its own word or by that of a voter that hears it. A learner's word does not count. */
  readonly leader?: Leader | undefined;
  /**
   * `proven`: a majority has confirmed the leader during this look, as in a linearizable read.
   * `lost`: a voter says that it has no leader, and the voters that are not `down` make no majority.
   */
  readonly quorum: 'proven' | 'lost' | 'unknown';
  /** The voters whose majority is needed. A joint configuration has two sets. */
  readonly voterSets: readonly (readonly MemberId[])[];
  /** In the order in which they are shown. */
  readonly members: readonly Member[];
  /** Present if the cluster changes its members by itself. */
  readonly automation?: Automation | undefined;
  /** The certificates of this client, and the authorities that it trusts. */
  readonly certificates: readonly Certificate[];
  /** Only the findings of this kind, such as NOSPACE or a sealed server. `src/diagnosis` adds the general ones. */
  readonly findings: readonly Finding[];
  /** The checks that could not run. They change neither a verdict nor an exit code. */
  readonly notChecked: readonly NotChecked[];
  /** Set if an endpoint leads to a second cluster, so that either may be meant. */
  readonly twoClustersError?: RaftctlError | undefined;
  /** Further fields of `status --json`. */
  readonly details: Details;
}

export interface Leader {
  readonly id: MemberId;
  readonly term?: number | undefined;
  readonly forMs?: number | undefined;
}

/** One member. Each fact comes from the member itself, unless `seenBy` names another source. */
export interface Member {
  readonly id: MemberId;
  /** Need not be unique. A member without a name has its id here. */
  readonly name: string;
  /** `none`: it has been removed, and still answers. */
  readonly role: 'voter' | 'learner' | 'none';
  /** Where it serves clients. */
  readonly address?: string | undefined;
  /** Where it serves its peers, as the configuration lists it. */
  readonly peerAddresses: readonly string[];
  /** Whether its process runs. A timeout of this client alone proves nothing. */
  readonly liveness: 'live' | 'down' | 'unknown';
  /** The source of `liveness`. `port`: its peer port accepts or refuses a connection of this client. */
  readonly seenBy: 'itself' | 'leader' | 'peers' | 'port' | 'nobody';
  /** Why it does not answer this client. */
  readonly error?: RaftctlError | undefined;
  /** Whether it leads, or gets the leader's entries and keeps up. A live member may be sealed, stalled or cut off. */
  readonly replicates?: boolean | undefined;
  /** The product's word for an unusual state, such as `sealed` or `not started`. It is shown as the role. */
  readonly state?: string | undefined;
  readonly term?: number | undefined;
  readonly commit?: number | undefined;
  readonly applied?: number | undefined;
  /** The number of the leader's entries that it lacks. */
  readonly lag?: number | undefined;
  readonly version?: string | undefined;
  readonly zone?: string | undefined;
  readonly uptimeMs?: number | undefined;
  /** The members that it is known not to reach. */
  readonly unreached?: readonly MemberId[] | undefined;
  /** Why it might not come back after a restart. */
  readonly restartProblem?: string | undefined;
  /** Why its data cannot be trusted. Such a member must not lead, feed a backup or fill a learner. */
  readonly dataProblem?: string | undefined;
  /** The chains that it has presented. */
  readonly certificates: readonly Certificate[];
  /** Further fields of this member in `status --json`. */
  readonly details: Details;
}

/** The settings of a cluster that promotes and removes members by itself. */
export interface Automation {
  readonly promotesAfterMs?: number | undefined;
  readonly removesDead?: boolean | undefined;
  /** It removes no voter below this number. */
  readonly votersMin?: number | undefined;
  /** The number of voters that the cluster was set up for. */
  readonly votersExpected?: number | undefined;
}

/** The dates of one certificate, in Unix milliseconds. */
export interface Certificate {
  readonly use: 'server' | 'peer' | 'client' | 'authority';
  readonly subject?: string | undefined;
  readonly startsMs?: number | undefined;
  readonly endsMs: number;
}

/** A check that could not run: `{ check: 'peer certificates of m2', reason: '10.0.0.2:2380 did not answer' }`. */
export interface NotChecked {
  readonly check: string;
  readonly reason: string;
}

/** Plain data that only one kind has. */
export type Details = Readonly<Record<string, unknown>>;

/** Something that is wrong with a cluster, or worth knowing. */
export interface Finding {
  /** The stable name in `doctor --json`. */
  readonly id: string;
  /** The stable code in `status --json` and `cluster health --json`. */
  readonly code: `W_${string}`;
  /** `acts-now` does harm now, and a `warning` may do so later. A `note` is not a cause, so `doctor` omits it. */
  readonly severity: 'acts-now' | 'warning' | 'note';
  /** One sentence, without a period. */
  readonly what: string;
  readonly evidence?: readonly string[];
  /** Commands or actions that help, in order. */
  readonly next?: readonly string[];
  readonly nodes?: readonly MemberId[];
  /** The codes of its effects. Findings with such a code about one of its `nodes` are not shown separately. */
  readonly explains?: readonly Finding['code'][];
  /** The checks of `cluster health` that do not pass because of this finding. */
  readonly checks?: Readonly<Partial<Record<CheckId, 'warn' | 'fail'>>>;
  /** How long this has been the case. */
  readonly forMs?: number | null;
}

/** A check of `cluster health`. */
export type CheckId =
  'leader' | 'quorum' | 'members' | 'replication' | 'network' | 'configuration' | 'storage' | 'versions' | 'tolerance';

/** A product's words for the remedies that the general rules suggest. Each step is a command or an action. */
export interface Advice {
  /** Bring back a member that is down. */
  start(member: Member, seen: Observation): readonly string[];
  /** Replace a member that is gone for good, while there is a quorum. */
  replace(member: Member, seen: Observation): readonly string[];
  /** Recover if too many voters are gone for good. It is asked only if the quorum is `lost`. */
  recover(seen: Observation): readonly string[];
  /** Add one voter. */
  grow(seen: Observation): readonly string[];
  renew(certificate: Certificate, owner: Member | undefined): readonly string[];
  /** Move the leadership away from a leader that is about to stop. */
  handOver(leader: Member): string;
}
