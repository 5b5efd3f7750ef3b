/** The ability to download a backup, in terms that fit every kind. */

import type { WarningCode } from '../base/warning-codes.js';
import type { MemberId } from '../model/observation.js';
import type { VerifiedSnapshot } from '../snapshots/format.js';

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
  warn(code: WarningCode, message: string): void;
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
  /** For the progress bar, if the chunks check their own size. */
  readonly estimatedBytes?: number | undefined;
  /** Its format can be verified while it arrives, without a file. */
  readonly isReadInOrder?: boolean;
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
