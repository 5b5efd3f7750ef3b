import type { ConfState } from '../../gen/raft/v1/raft.js';
import type { CollectedNode, ConfigurationAt, EntryFacts, EntryRange, NamedNode } from './collected-node.js';

/** The fields that recovery plans and restore plans share. */
export interface Plan {
  /** The resulting cluster. */
  readonly clusterId: string;
  readonly clusterName: string;
  /** RFC 3339. Every node records this same time in its history. */
  readonly createdAt: string;
  readonly by: string;
  readonly reason: string;
  readonly stateMachine: string;
  /** `before` is 0 for a new cluster. For `after`, see `laterStart`. */
  readonly incarnation: { readonly before: number; readonly after: number };
  /** The newest configuration in the base's log, or in the snapshot. */
  readonly lastConfiguration: ConfigurationAt;
  /** The position and configuration at which the new log starts. */
  readonly start: { readonly index: number; readonly term: number; readonly confState: ConfState };
}

/** A member of the resulting cluster. */
export interface RestoredMember extends NamedNode {
  readonly role: 'voter' | 'learner';
}

/** The plan for a cluster that has lost its quorum for good. */
export interface RecoveryPlan extends Plan {
  /** Whether `lastConfiguration` was the newest on all survivors. */
  readonly agreed: boolean;
  /** The majorities that a commit needs, and how many voters of each survive and can still vote. */
  readonly quorums: readonly Readonly<{ voters: readonly number[]; needed: number; surviving: number }>[];
  readonly survivors: readonly PlannedSurvivor[];
  readonly lost: readonly NamedNode[];
  readonly base: number;
  /** The highest commit index of any survivor. */
  readonly commit: number;
  /** The later entries of the base, which the recovery commits. */
  readonly willCommit: EntryRange | null;
  /** The newest of those entries. */
  readonly willCommitEntries: readonly EntryFacts[];
  /** Set if the last configuration was joint. Even committed membership changes may then be undone. */
  readonly fromJoint: JointChoice | null;
  readonly acceptedRisks: readonly string[];
  /** The preferred zone on the base, at its applied `index`. Later entries may change it, or the zone of a member. */
  readonly preference?: { readonly zone: string; readonly index: number };
}

/** Which voters of a joint configuration stay voters. */
export type JointChoice = 'incoming' | 'outgoing' | 'survivors';

/** A survivor: its collected log and its new role. */
export interface PlannedSurvivor extends RestoredMember {
  readonly last: number;
  readonly lastTerm: number;
  readonly commit: number;
  /** Whether its log is kept. All other survivors are rebuilt from it. */
  readonly isBase: boolean;
  /** As in `CollectedNode`. The recovery lets it vote again. */
  readonly hasLostEntries?: true;
  /** Its entries that the base lacks. No survivor knew them to be committed. */
  readonly dropped: EntryRange | null;
  /** `contentDigest`, and SHA-256 of the log alone. `recover apply` compares the directory with them. */
  readonly content: string;
  readonly logDigest: string;
}

/** The plan for creating a cluster from a snapshot file. */
export interface RestorePlan extends Plan {
  readonly snapshot: Omit<
    SnapshotFacts,
    'clusterName' | 'stateMachine' | 'configuration' | 'members' | 'preferredZone' | 'encryptionKeys'
  >;
  readonly members: readonly RestoredMember[];
  /** Members in the snapshot that the restored cluster does not have. */
  readonly dropped: readonly NamedNode[];
}

/** The expected result of a restore, stored with its plan. */
export interface RestoreResult {
  /** SHA-256, in hex, of the snapshot file that every node computes and starts from. */
  readonly resultSha256: string;
}

/** The facts about a snapshot file that a restore needs. */
export interface SnapshotFacts extends Pick<CollectedNode, 'clusterId' | 'clusterName' | 'stateMachine' | 'members'> {
  /** In hex. */
  readonly sha256: string;
  readonly bytes: number;
  readonly index: number;
  readonly term: number;
  /** RFC 3339. Null if the file does not tell. */
  readonly createdAt: string | null;
  /** Null in files of old versions. */
  readonly incarnation: number | null;
  readonly configuration: ConfigurationAt;
  /** The zone to which the leadership returns, also after the restore. */
  readonly preferredZone?: string | undefined;
  /** The keys with which Kubernetes has encrypted current values, such as `aescbc:key1`. */
  readonly encryptionKeys?: readonly string[];
  /** Set for the snapshot of another product. It has no members, its cluster id is empty, and its index is 0. */
  readonly imported?: ImportedKeys;
}

/** The content of another product's snapshot. */
export interface ImportedKeys {
  /** As in the output of `snapshot inspect`. */
  readonly format: string;
  readonly revision: number;
  /** The number of keys that are restored. */
  readonly keys: number;
  readonly leases: number;
  /** The keys that exceed a limit of the store. They are left out. */
  readonly oversized: KeySample;
  /** The keys whose lease is not in the file. They are restored without one. */
  readonly detached: KeySample;
}

/** A number of keys, and the first few. A long key is cut short, and one that is not UTF-8 is `0x` and its bytes. */
export interface KeySample {
  readonly count: number;
  readonly first: readonly { readonly key: string; readonly reason: string }[];
}

/** The result of applying a restore plan to one node. */
export interface RestoredNode extends Omit<RestoredMember, 'name'> {
  /** Nothing was done, because the plan had been applied before. */
  readonly already: boolean;
  readonly incarnation: number;
  readonly index: number;
  readonly term: number;
  /** Path of the backup; null if the directory was empty. */
  readonly backup: string | null;
}
