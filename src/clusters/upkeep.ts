/** The abilities of `cluster verify` and `cluster maintain`, and the rule for a defragmentation. */
import type { Member, MemberId } from '../model/observation.js';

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
  /** @throws RaftctlError without a quorum, or if data differs */
  inspect(): Promise<SpaceFacts>;
  /** Whether a compaction up to this revision would delete history. */
  hasHistoryBefore(revision: bigint): Promise<boolean>;
  /** Makes these voters count the pages that a compaction has freed. It changes no key, but each member needs room. */
  refreshSizes(ids: readonly MemberId[], timeoutMs: number): Promise<void>;
  /** Deletes the cluster's history before a revision, and waits until this voter has done so. */
  compact(id: MemberId, revision: bigint, timeoutMs: number): Promise<void>;
  /** Rewrites a voter's file without its free pages. The voter serves no requests meanwhile. */
  defragment(id: MemberId, timeoutMs: number): Promise<void>;
  /** Waits until a voter serves linearizable reads. Fails at once if it is down. */
  awaitServing(id: MemberId, timeoutMs: number): Promise<void>;
  clearAlarms(): Promise<void>;
}

export interface SpaceFacts {
  readonly revision: bigint;
  /** Whether NOSPACE is raised. */
  readonly isFull: boolean;
  /** Undefined if the keys cannot be read. */
  readonly hasKubernetesKeys: boolean | undefined;
}

/** A database above this share of its quota is close to it. */
export const quotaShareMax = 0.8;
const freeBytesMin = 100 * 1024 ** 2;
/** Close to the quota, a gain of this share of it is worth a defragmentation. */
const smallGainShare = 0.01;
/** etcd's default. */
const assumedQuotaBytes = 2 * 1024 ** 3;

type Sized = Pick<Member, 'figures'>;

/** The size of a member's free pages, which a defragmentation gains. Null if unknown. */
export function freeBytesOf({ figures }: Sized): number | null {
  return figures?.dbBytes && figures.dbInUseBytes ? Math.max(0, figures.dbBytes - figures.dbInUseBytes) : null;
}

/** Whether more than half of the file is free, and that is more than 100 MiB or a quarter of the quota. */
export function isMostlyFree(member: Sized): boolean {
  const { dbInUseBytes, quotaBytes } = member.figures ?? {};
  return (freeBytesOf(member) ?? 0) > Math.max(dbInUseBytes ?? 0, Math.min(freeBytesMin, (quotaBytes ?? Infinity) / 4));
}

/** Whether a defragmentation is worth blocking the member. Free pages are reused without one. True if unknown. */
export function defragmentationPays(member: Sized): boolean {
  const freeBytes = freeBytesOf(member);
  if (freeBytes === null || isMostlyFree(member)) return true;
  const quotaBytes = member.figures?.quotaBytes ?? assumedQuotaBytes;
  return (member.figures?.dbBytes ?? 0) > quotaShareMax * quotaBytes && freeBytes >= smallGainShare * quotaBytes;
}

/** A number for JSON, or decimal text if a number would round it. */
export function exactNumber(value: bigint): number | string {
  return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
}
