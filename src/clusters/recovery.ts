/** Restores and recoveries that the operator runs with the product's own tools. Nothing here runs them. */

import type { AgeIdentity } from '../input/age.js';
import type { OnProgress } from '../input/snapshot-input.js';
import type { SnapshotMember } from '../snapshots/key-file.js';

/** Both methods change nothing. @throws RaftctlError E_REFUSED if a check fails; E_USAGE; E_CORRUPT */
export interface Recovery {
  /** Plans a new cluster from one file. @param peers `NAME=URL` of each new member; by default the old voters */
  planRestore(file: string, peers: readonly string[] | undefined, options: PlanOptions): Promise<ManualPlan>;
  /** Plans a new cluster of the survivors, from the newest data that they or the files have. */
  planRecovery(request: RecoveryRequest, options: PlanOptions): Promise<ManualPlan>;
}

export interface RecoveryRequest {
  /** Snapshots, and copies of databases or data directories. */
  readonly files: readonly string[];
  /** Members as they were typed. */
  readonly lost: readonly string[];
  readonly voters: readonly string[] | undefined;
  /** The member or the file to take. By default the newest. */
  readonly base: string | undefined;
}

export interface PlanOptions {
  /** The data directory on the members' machines. By default the product's usual one. */
  readonly dataDir: string | undefined;
  /** The distribution that runs the members. By default, the one that the data shows. */
  readonly distribution?: string | undefined;
  /** For encrypted files. */
  readonly identity?: AgeIdentity | undefined;
  readonly acceptedRisks: readonly string[];
  /** False if no endpoints were named. The members in the files are still checked. */
  readonly asksEndpoints: boolean;
  readonly now: Date;
  readonly onProgress?: OnProgress | undefined;
}

export const Risk = {
  notLatest: 'not-latest-base',
  running: 'running-node',
  unreachable: 'unreachable-node',
} as const;

export interface ManualPlan {
  /** The keys with which Kubernetes has encrypted the values of the chosen file, such as `aescbc:key1`. */
  readonly encryptionKeys?: readonly string[];
  /** Newest first. */
  readonly sources: readonly PlanSource[];
  readonly oldMembers: readonly OldMember[];
  /** The voters of the new cluster. */
  readonly members: readonly NewMember[];
  readonly mayBeLost: readonly string[];
  readonly notes: readonly string[];
  /** The risks that this plan has needed. */
  readonly acceptedRisks: readonly { readonly id: string; readonly facts: readonly string[] }[];
  readonly steps: readonly ManualStep[];
  /** After a recovery: the old number of voters, and the commands and `#` comments that return to it. */
  readonly regrowth?: { readonly voters: number; readonly lines: readonly string[] };
}

export interface PlanSource {
  /** A member's name, or a path. */
  readonly name: string;
  readonly type: 'member' | 'snapshot' | 'database' | 'directory';
  readonly revision: number;
  /** Of the last entry that it has applied; null if it does not tell. */
  readonly index: number | null;
  readonly isChosen: boolean;
  /** Why it cannot be used. */
  readonly problem: string | null;
}

export interface NewMember {
  readonly name: string;
  readonly peerAddresses: readonly string[];
}

export interface OldMember extends NewMember {
  readonly id: string;
  readonly role: SnapshotMember['role'];
  /** `stopped` needs a refused connection on this machine. Elsewhere, a firewall may have refused it. */
  readonly state: 'running' | 'stopped' | 'unknown';
  readonly evidence: string;
}

/** A step ends on all its machines before the next one begins. */
export interface ManualStep {
  readonly title: string;
  readonly machines: readonly {
    /** Null for the machine that has made the plan. */
    readonly member: string | null;
    /** For a POSIX shell. Each may run only if the one before it has succeeded. */
    readonly commands: readonly string[];
  }[];
}
