/** Backups in terms that fit every kind: the ability to download one, and the formats of the files. */

import type { Format } from '../input/formats.js';
import type { SnapshotInput } from '../input/snapshot-input.js';
import type { KeySource, SnapshotMember } from './key-file.js';
import type { FullLineage } from './lineage.js';
import type { Details, MemberId, NotChecked } from './observation.js';

export type { SnapshotMember };

/** The ability of a cluster to send a backup. */
export interface Snapshots {
  /** Chooses a source, and starts the download. @throws RaftctlError E_USAGE if the product cannot do what is asked */
  download(request: SnapshotRequest): Promise<Download>;
  /** Tells the cluster from others, once a download has started. It needs no further right. */
  identify(): Promise<SnapshotOrigin>;
}

export interface SnapshotOrigin {
  /** In lower-case letters, such as `etcd`. */
  readonly product: string;
  /** The id of the cluster. Undefined for a product without cluster ids, whose member ids are random. */
  readonly id: string | undefined;
}

export interface SnapshotRequest {
  /** The source. By default the kind chooses one. */
  readonly from?: MemberId | undefined;
  /** Skip the quorum check, so that acknowledged writes may be missing. */
  readonly stale: boolean;
  /** For the cluster's audit trail, if it has one. */
  readonly reason: string;
  /** Reports a change that the backup has needed. */
  warn(code: `W_${string}`, message: string): void;
}

export const STALE_HINT = 'without a quorum, add --stale; recent writes may be missing';

/** A snapshot on its way. */
export interface Download {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Closes the connection, whether or not the chunks were read. */
  cancel(): void;
  /** The name of the member that sends it, if it is known. */
  readonly source?: string | undefined;
  /** The size and the SHA-256 in hex, if the source announces them. */
  readonly bytes?: number | undefined;
  readonly sha256?: string | undefined;
  /** Checks what this kind needs beyond a sound file. @throws RaftctlError E_CORRUPT */
  accept?(snapshot: VerifiedSnapshot): void;
  /** Compares the source with the other members, for a kind that stores no checksums. Call it after the last chunk. */
  compare?(): Promise<Partial<Pick<VerifiedSnapshot, 'checked' | 'notChecked'>> & { readonly mismatch?: Mismatch }>;
  /** What to do if the snapshot is damaged. */
  readonly damageHint?: string | undefined;
}

/** Members have different data at the same revision. */
export interface Mismatch {
  /** A clause: `the data of m2 differs from that of m1`. */
  readonly message: string;
  readonly facts: readonly string[];
  readonly hint: string;
  /** No majority agrees with the source. */
  readonly isSuspect: boolean;
}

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
  /** Further fields of JSON output. */
  readonly details: Details;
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
