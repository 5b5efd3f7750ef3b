/** The interface of a format of snapshots, and the results of reading one. */

import type { Format } from '../input/formats.js';
import type { SnapshotInput } from '../input/snapshot-input.js';
import type { ConfigData } from '../model/figures.js';
import type { NotChecked } from '../model/observation.js';
import type { KeySource, SnapshotMember } from './key-file.js';
import type { FullLineage } from './lineage.js';

/** One kind's file. The methods read all of it, load their reader on demand, and throw E_CORRUPT at damage. */
export interface SnapshotFormat {
  /** `format` in JSON output. */
  readonly name: string;
  /** How its first bytes are recognised. */
  readonly signature: Format;
  /** @param revisions for `lineage.writes` */
  verify(input: SnapshotInput, revisions?: readonly number[]): Promise<VerifiedSnapshot>;
  /** @param depth how many slash-separated parts of a key form its group */
  describe(input: SnapshotInput, depth: number): Promise<SnapshotDescription>;
  /** Absent if the content of the file is not keys and values. */
  openKeys?(input: SnapshotInput): Promise<KeySource>;
}

export interface VerifiedSnapshot {
  /** The last entry of the log that it contains. Null if the format does not tell that reliably. */
  readonly index: number | null;
  readonly term: number | null;
  /** Size and hash are those of the file that the cluster sent, without any compression added later. */
  readonly bytes: number;
  readonly sha256: string;
  /** The main facts for people, such as `revision 12`. */
  readonly summary: readonly string[];
  readonly members?: readonly SnapshotMember[] | undefined;
  readonly lineage: FullLineage;
  /** The checks that "verified" rests on. */
  readonly checked: readonly string[];
  readonly notChecked: readonly NotChecked[];
  readonly details: SnapshotDetails;
}

/** The fields of JSON output that only some formats have. */
export interface SnapshotDetails {
  readonly revision?: number | null;
  readonly keys?: number | null;
  // Our own files, in `snapshot inspect`.
  readonly createdAt?: string;
  readonly clusterId?: string;
  readonly clusterName?: string | null;
  readonly incarnation?: number | null;
  readonly stateMachine?: string;
  readonly config?: ConfigData;
  // The files of etcd.
  readonly compactRevision?: number | null;
  readonly leases?: number;
  readonly consistentIndex?: number | null;
  readonly clusterVersion?: string | null;
  readonly authEnabled?: boolean;
  readonly alarms?: readonly string[];
  // The archives of Vault, Nomad and Consul.
  readonly stateBytes?: number;
  readonly hasSealedSums?: boolean;
}

/** The result of `snapshot inspect`. */
export interface SnapshotDescription extends VerifiedSnapshot {
  /** Tells it from the other snapshots of its cluster. */
  readonly id: string;
  /** Names and values for people. */
  readonly facts: readonly (readonly [name: string, value: string])[];
  readonly groups?: readonly RecordGroup[] | undefined;
}

export interface RecordGroup {
  readonly type: string;
  /** For example `app/`. Null for the keys whose prefixes are too many to list. */
  readonly prefix: string | null;
  readonly keys: number;
  /** Size of keys and values. */
  readonly bytes: number;
}
