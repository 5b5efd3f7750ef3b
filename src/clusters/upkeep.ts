/** The abilities of `cluster verify` and `cluster maintain`. */
import type { MemberId } from './observation.js';

/** Compares the data of the members. */
export interface StateHashes {
  /** @param at a future index, or 0 @param bytesPerSecond 0 for no limit @throws RaftctlError */
  begin(at: number, bytesPerSecond: number): Promise<Hashing>;
}

/** One comparison. All members hash their state at the same point. */
export interface Hashing {
  readonly point: bigint;
  readonly unit: 'index' | 'revision';
  /** Waits for a member's hash, until `performance.now()` reaches the deadline. @throws RaftctlError */
  hashOf(id: MemberId, deadlineMs: number): Promise<StateHash | { readonly skipped: string }>;
}

export interface StateHash {
  readonly hash: string;
  readonly records?: number;
  readonly bytes?: number;
  /** The start of the hashed history. Hashes are comparable only if this is equal. */
  readonly compactedTo?: bigint;
  /** The member has applied the entries up to the point, but its state ends before it. */
  readonly lacksWrites?: boolean;
}

/** Reclaims the space of old revisions. All calls are safe to repeat. */
export interface Space {
  /** The current revision, and whether NOSPACE is raised. @throws RaftctlError without a quorum, or if data differs */
  inspect(): Promise<{ revision: bigint; isFull: boolean }>;
  /** Deletes the cluster's history before a revision, and waits until this voter has done so. */
  compact(id: MemberId, revision: bigint, timeoutMs: number): Promise<void>;
  /** Rewrites a voter's file without its free pages. The voter serves no requests meanwhile. */
  defragment(id: MemberId, timeoutMs: number): Promise<void>;
  /** Waits until a voter serves linearizable reads. Fails at once if it is down. */
  awaitServing(id: MemberId, timeoutMs: number): Promise<void>;
  clearAlarms(): Promise<void>;
}

/** A number for JSON, or decimal text if a number would round it. */
export function exactNumber(value: bigint): number | string {
  return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
}
