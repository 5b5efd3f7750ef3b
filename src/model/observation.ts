/**
 * The result of one look at a cluster, in the same terms for every kind. A fact that is not known is absent, or has
 * the value `unknown`. It is never 0, and no rule reads it as "down" or as "fine".
 */

import type { X509Certificate } from 'node:crypto';
import type { RaftctlError } from '../base/errors.js';
import type { MemberId } from '../base/member-id.js';
import type { WarningCode } from '../base/warning-codes.js';
import type {
  ClockData,
  ClusterDetails,
  ClusterFigures,
  CommitMark,
  Latency,
  MemberDetails,
  MemberFigures,
} from './figures.js';
import type { FindingId } from './finding-ids.js';
import type { Vitals } from './vitals.js';

export type { MemberId };

/** A whole cluster as this client sees it, with or without a leader. */
export interface Observation {
  /** The id is empty if the product does not tell one. */
  readonly cluster: { readonly id: string; readonly name: string; readonly incarnation?: number };
  /** The leader, by its own word or by that of a voter that hears it. A learner's word does not count. */
  readonly leader?: Leader | undefined;
  /**
   * `proven`: a majority has confirmed the leader during this look, as in a linearizable read.
   * `lost`: a voter says that it has no leader, and the voters that are not `down` make no majority.
   */
  readonly quorum: 'proven' | 'lost' | 'unknown';
  /** Why the quorum is not proven, if the kind knows more than the liveness of the members shows. */
  readonly outage?: Outage | undefined;
  /** The error of `status` if no leader answers this client. By default it is made from the outage. */
  readonly absence?: RaftctlError | undefined;
  /** Alarms that stop writes although there is a quorum, such as `NOSPACE`. Each needs a finding too. */
  readonly alarms?: readonly string[] | undefined;
  /** The voters whose majority is needed. A joint configuration has two sets. */
  readonly voterSets: readonly (readonly MemberId[])[];
  /** The list of members could not be read, so `members` has only those that this client found. No quorum is counted. */
  readonly isPartial?: boolean | undefined;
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
  /** Nodes of other clusters that answered at an endpoint, and are left out. Commands warn of them. */
  readonly foreigners?: readonly { readonly address: string; readonly id: MemberId; readonly clusterId: string }[];
  /** The checks `network` and `storage` of `cluster health`, if the kind has made them. */
  readonly measurements?: readonly Measurement[] | undefined;
  /** How far the time of the cluster is ahead of this machine's, if that is more than an error of reading. */
  readonly clockAheadMs?: number | undefined;
  readonly clocks?: { readonly reference: MemberId | null; readonly clocks: readonly ClockData[] } | undefined;
  readonly latency?: Latency | undefined;
  readonly figures?: Partial<ClusterFigures> | undefined;
  /** Further fields of `status --json`. They replace general fields of the same name, and no table shows them. */
  readonly details: ClusterDetails;
}

/** The cause of an outage. Its fields replace those of the general finding. */
export interface Outage extends Partial<Finding> {
  /** The cause alone: `2 of 3 voters are sealed`. */
  readonly what: string;
  /** The words for the effect, if the kind is sure of it. By default they follow from `quorum`. */
  readonly effect?: string | undefined;
  /** Why the missing voters may be running after all. */
  readonly caution?: string | undefined;
}

/** The figures that a check of `cluster health` shows. Whether it passes is up to the findings. */
export interface Measurement {
  readonly id: CheckId;
  /** The message if there is no finding. */
  readonly ok: string;
  /** Why the check cannot be judged, if so. The cluster is then not healthy, unlike with `notChecked`. */
  readonly unknown?: string | false;
  readonly value: number | string | null;
  readonly threshold?: number | string;
  readonly nodes?: readonly MemberId[];
  readonly forMs?: number | null;
}

export interface Leader {
  readonly id: MemberId;
  readonly term?: number | undefined;
  readonly forMs?: number | undefined;
}

/** One member. Each fact comes from the member itself, unless `seenBy` names another source. */
export interface Member<Id extends MemberId = MemberId> {
  readonly id: Id;
  /** Need not be unique. A member without a name has its id here. */
  readonly name: string;
  /** `none`: it has been removed, and still answers. */
  readonly role: 'voter' | 'learner' | 'none';
  /** The cluster keeps it without a vote on purpose, as the standby of a redundancy zone. */
  readonly staysLearner?: boolean | undefined;
  /** Its address for clients. A live member without an address cannot be asked, which is not a fault. */
  readonly address?: string | undefined;
  /** Its addresses for peers, as the configuration lists them. */
  readonly peerAddresses: readonly string[];
  /** Whether its process runs. A timeout of this client alone proves nothing. */
  readonly liveness: 'live' | 'down' | 'unknown';
  /** The source of `liveness`. `port`: its peer port refuses this client, or accepts it, which leaves it `unknown`. */
  readonly seenBy: 'itself' | 'leader' | 'peers' | 'port' | 'nobody';
  /** Why it does not answer this client. A member answers if it is seen by `itself` and has no error. */
  readonly error?: RaftctlError | undefined;
  /** Its address has timed out, and nothing shows that the network is the cause: a known peer port is open. */
  readonly mayHang?: boolean | undefined;
  /**
   * Whether it leads, or follows the leader. If false, it counts for no majority, like a member that is sealed or cut
   * off. Without a leader, it is absent for a member that could vote.
   */
  readonly replicates?: boolean | undefined;
  /** The member follows the leader and could vote, but writes cannot count on it. A finding of the kind must say why. */
  readonly isStalled?: boolean | undefined;
  /** The member acknowledges writes, but would accept none as a leader. */
  readonly isLowOnSpace?: boolean | undefined;
  /** Why it would not serve a client now, although it replicates. */
  readonly notReady?: string | undefined;
  /** Why it fails the calls of clients until it is repaired. It counts for the quorum, but must not lead. */
  readonly servingProblem?: string | undefined;
  /** The end of its log. Without it, any voter may win an election. */
  readonly lastEntry?: { readonly term: number; readonly index: number } | undefined;
  /** The product's word for an unusual state, such as `sealed` or `not started`. It is shown as the role. */
  readonly state?: string | undefined;
  readonly term?: number | undefined;
  readonly commit?: number | undefined;
  readonly commitMark?: CommitMark | undefined;
  readonly applied?: number | undefined;
  /** The number of the leader's entries that it lacks. */
  readonly lag?: number | undefined;
  readonly version?: string | undefined;
  readonly zone?: string | undefined;
  /** As the member has measured it, unless it tells `startedMs`. */
  readonly uptimeMs?: number | undefined;
  /** The start of its process in Unix milliseconds, by the clock of its machine. */
  readonly startedMs?: number | undefined;
  /** The members that it is known not to reach. */
  readonly unreached?: readonly Id[] | undefined;
  /** The members to which its link keeps breaking. */
  readonly unsteady?: readonly Id[] | undefined;
  /** Why it might not come back after a restart. */
  readonly restartProblem?: string | undefined;
  /** Why its data cannot be trusted. Such a member must not lead, feed a backup or fill a learner. */
  readonly dataProblem?: string | undefined;
  /** The chains that it has presented. */
  readonly certificates: readonly Certificate[];
  /** Its separate ports for peers that use TLS, or may, with a certificate that the operator must renew. */
  readonly securePeerPorts?: readonly SecurePort[] | undefined;
  /** The URLs that it advertises, if the product lists them. `member list` and `member show` print them. */
  readonly clientUrls?: readonly string[] | undefined;
  readonly figures?: Partial<MemberFigures> | undefined;
  /** Only if the command has measured them, which takes seconds. */
  readonly vitals?: Vitals | undefined;
  /** Further fields of this member in `status --json`, as in `Observation`. */
  readonly details: MemberDetails;
}

/** The settings of a cluster that promotes and removes members by itself. */
export interface Automation {
  readonly promotesAfterMs?: number | undefined;
  readonly removesDead?: boolean | undefined;
  /** The cluster removes no voter below this number. */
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
  /** Absent if only its dates were told. */
  readonly x509?: X509Certificate | undefined;
}

/** The certificates that a port has presented. */
export interface SecurePort {
  readonly address: string;
  /** Its own first, then its issuers. Empty if they could not be read. */
  readonly certificates: readonly Certificate[];
  /** Set if the chain ends before a root. */
  readonly lacksRoot?: true | undefined;
  /** Why there are none. It follows the address: `refused the connection`. */
  readonly problem?: string | undefined;
}

/** A check that could not run: `{ check: 'peer certificates of m2', reason: '10.0.0.2:2380 did not answer' }`. */
export interface NotChecked {
  readonly check: string;
  readonly reason: string;
}

/** Something that is wrong with a cluster, or worth knowing. */
export interface Finding {
  /** The stable name in `doctor --json`. */
  readonly id: FindingId;
  /** The stable code in `status --json` and `cluster health --json`. */
  readonly code: WarningCode;
  /** `acts-now` does harm now, and a `warning` may do so later. A `note` is not a fault. */
  readonly severity: 'acts-now' | 'warning' | 'note';
  /** `doctor` omits notes, except those that help to explain slowness or an outage. */
  readonly isBackground?: boolean;
  /** One sentence, without a period. */
  readonly what: string;
  readonly evidence?: readonly string[];
  /** Commands or actions that help, in order. */
  readonly next?: readonly string[];
  readonly nodes?: readonly MemberId[];
  /** The codes of its effects. Findings with such a code about one of its `nodes` are not shown separately. */
  readonly explains?: readonly Finding['code'][];
  /** Like `explains`, but such general findings are dropped from JSON too, because this one says the same. */
  readonly replaces?: readonly Finding['code'][];
  /** Why a peer may fail to connect to its `nodes`. A plan that starts a member shows this. */
  readonly peerProblem?: string;
  /** The checks of `cluster health` that do not pass because of this finding. */
  readonly checks?: Readonly<Partial<Record<CheckId, 'warn' | 'fail'>>>;
  /** How long this has been the case. */
  readonly forMs?: number | null;
}

/** A check of `cluster health`. */
export type CheckId =
  'leader' | 'quorum' | 'members' | 'replication' | 'network' | 'configuration' | 'storage' | 'versions' | 'tolerance';

/**
 * A product's words for the remedies that the general rules suggest. Each step is a command or an action.
 * In a command, `memberWord` names a member.
 */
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
  handOver(leader: Member, seen: Observation): string;
  /** A value for `cluster restart --exec`, if it is known how the members are run. */
  readonly restart?: string;
  /** The command that shows the past, if the cluster records it. */
  readonly history?: string;
  /** What the next start of a member needs, if the operator must provide it. */
  startNeeds?(member: Member, seen: Observation): string | undefined;
  /** Adds what only this kind knows to a general finding, such as evidence or better steps. Undefined drops it. */
  refine?(finding: Finding, seen: Observation): Finding | undefined;
}
