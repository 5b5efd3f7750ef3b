/** Compares the keys of a restored cluster with the file that it was restored from: values, revisions and versions. */
import { orError, RaftctlError } from '../../base/errors.js';
import { counted } from '../../base/words.js';
import { KeyPager } from '../../clusters/keys/key-pager.js';
import type { Keys } from '../../clusters/keys/keys.js';
import { reportingPairs, unequalPairs } from '../../snapshots/key-differences.js';
import type { KeyFile, KeyPair, OnProgress } from '../../snapshots/key-file.js';
import { recordName } from '../../snapshots/key-groups.js';
import { beganAt, isCompacted, oldestRevision } from './beginning.js';
import type { Gap } from './proof.js';

export interface Comparison {
  readonly fileRevision: number;
  /** The current revision of the cluster. */
  readonly revision: number;
  /** The current keys of the file. */
  readonly keys: number;
  /** The keys that were found as saved, now or when the cluster began. */
  readonly equal: number;
  /** Keys with a lease that are gone. A lease ends if its owner does not renew it. */
  readonly expired: number;
  /** Keys that were written after the jump of the revision, at which the cluster was compared. */
  readonly writtenSince: number;
  /** Keys without a lease that were deleted after it. */
  readonly deletedSince: number;
  /** Keys that differ, either because of a client or because of the restore. A compaction has removed the proof. */
  readonly undecided: number;
  readonly missing: number;
  readonly changed: number;
  readonly surplus: number;
  /** The first few of these three, such as `missing: app/colour`. */
  readonly examples: readonly string[];
}

const faults = ['missing', 'changed', 'surplus'] as const;
type Outcome = (typeof faults)[number] | 'expired' | 'writtenSince' | 'deletedSince' | 'undecided';
/** Explains a key that differs. One side may lack it. */
type Judge = (saved: KeyPair | undefined, found: KeyPair | undefined) => Outcome;

const EXAMPLES_MAX = 5;
/** A jump follows the clock, with a million revisions for each second. No restore takes less than a second. */
const JUMP_MIN = 1_000_000;
const allKeys = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const asFault: Judge = (saved, found) =>
  found === undefined ? 'missing' : saved === undefined ? 'surplus' : 'changed';
const isExpired = (saved?: KeyPair, found?: KeyPair) => found === undefined && saved?.lease !== '0';
const asOldData: Judge = (saved, found) => (isExpired(saved, found) ? 'expired' : asFault(saved, found));
const asLater: Judge = (saved, found) =>
  isExpired(saved, found) ? 'expired' : found === undefined ? 'deletedSince' : 'writtenSince';

/**
 * Compares a cluster that is known to have been restored, at the revision at which it began. Any difference is a fault.
 * @param keepsRevisions the restore has made no jump, so that is the revision of the file
 */
export async function compareAsRestored(
  cluster: Pick<Keys, 'range'>,
  file: KeyFile,
  keepsRevisions: boolean,
  onProgress?: OnProgress,
): Promise<Comparison> {
  const revision = await currentRevision(cluster);
  const saved = Math.min(file.revision, revision);
  const at = keepsRevisions ? saved : await oldestRevision(cluster, saved, revision);
  return { ...(await compareAt(cluster, file, at, asFault, onProgress)), revision };
}

/**
 * Compares a cluster whose clients may have written since its restore. Only the jump of the revision tells their writes
 * from old data that the restore has failed to replace. So a difference is judged at the revision of the jump.
 */
export async function compareWithFile(
  cluster: Pick<Keys, 'range' | 'watch'>,
  file: KeyFile,
  onProgress?: OnProgress,
): Promise<Comparison> {
  const revision = await currentRevision(cluster);
  const compare = (at: number, judge: Judge) => compareAt(cluster, file, at, judge, onProgress);
  const now = await compare(revision, byRevisions(file.revision, revision));
  if (now.equal === now.keys && now.surplus + now.undecided === 0) return now;
  const oldest = await oldestRevision(cluster, file.revision, revision);
  // A jump would have compacted the revision of the file.
  if (oldest <= file.revision) return now.undecided === 0 ? now : compare(revision, asOldData);
  // The restore may have lacked a key with a lease too, so its absence is no longer excused.
  if (!(await beganAt(cluster, oldest, revision)))
    return { ...now, expired: 0, undecided: now.undecided + now.expired };
  const atFirst = await compare(oldest, asFault);
  if (countFaults(atFirst) > 0) return { ...atFirst, revision };
  return { ...(await compare(revision, asLater)), equal: atFirst.equal };
}

/** The judge if the beginning cannot be read. A later write hides what the restore had put there, so it proves nothing. */
function byRevisions(fileRevision: number, revision: number): Judge {
  return (saved, found) => {
    if (isExpired(saved, found)) return 'expired';
    const distance = (found?.modRevision ?? revision) - fileRevision;
    return distance < JUMP_MIN ? asFault(saved, found) : 'undecided';
  };
}

async function currentRevision(cluster: Pick<Keys, 'range'>): Promise<number> {
  return (await cluster.range({ ...allKeys, rangeEnd: new Uint8Array() }, 1)).header?.revision ?? 0;
}

async function compareAt(
  cluster: Pick<Keys, 'range'>,
  file: KeyFile,
  revision: number,
  judge: Judge,
  onProgress: OnProgress | undefined,
): Promise<Comparison> {
  const later = { expired: 0, writtenSince: 0, deletedSince: 0, undecided: 0 };
  const counts = { keys: 0, ...later, missing: 0, changed: 0, surplus: 0 };
  const examples: string[] = [];
  let unequal = 0;
  const saved = reportingPairs(file.pairs(), (done) => {
    counts.keys = done;
    onProgress?.(done, file.keys);
  });
  for await (const { before, after, fields } of unequalPairs(saved, pairsAt(cluster, revision))) {
    // A key whose lease the file lacks is restored without one.
    if (fields.length === 1 && fields[0] === 'lease' && after?.lease === '0') continue;
    const outcome = judge(before, after);
    counts[outcome]++;
    if (before !== undefined) unequal++;
    if (examples.length < EXAMPLES_MAX && faults.some((fault) => fault === outcome))
      examples.push(`${outcome}: ${recordName((before ?? after)!.key)}`);
  }
  return { fileRevision: file.revision, revision, ...counts, equal: counts.keys - unequal, examples };
}

const tooLateHint =
  'it is too late for this proof; to see what differs now, save the cluster and see: raftctl snapshot diff --help';

async function* pairsAt(cluster: Pick<Keys, 'range'>, revision: number): AsyncGenerator<KeyPair[]> {
  const pages = new KeyPager((...page) => cluster.range(...page)).pages({ ...allKeys, revision });
  for (;;) {
    const step = await orError(pages.next());
    if (step instanceof RaftctlError) throw isCompacted(step) ? step.with({ hint: tooLateHint }) : step;
    if (step.done) return;
    if (step.value.kvs.length > 0) yield [...step.value.kvs];
  }
}

const countFaults = ({ missing, changed, surplus }: Comparison) => missing + changed + surplus;

/** E_DIFFERS, unless the cluster has the data of the file. @param subject such as `the cluster` */
export function comparisonError(found: Comparison, subject: string, name: string): RaftctlError | undefined {
  const { revision, fileRevision, missing, changed, surplus, examples } = found;
  const isEarlier = revision < fileRevision;
  if (countFaults(found) === 0 && !isEarlier) return undefined;
  const facts = [
    ...(isEarlier ? [`it is at revision ${revision}, and the file at ${fileRevision}`] : []),
    `${counted(missing, 'key')} missing, ${changed} changed, ${surplus} not in the file`,
    ...examples,
  ];
  return new RaftctlError('E_DIFFERS', `${subject} does not have the data of ${name}`, { facts });
}

/** Expired leases and later writes are excused, but they prove nothing if no other key is left. */
export function comparisonGaps(found: Comparison): Gap[] {
  const open = found.equal === 0 ? Math.max(found.keys, found.undecided) : found.undecided;
  if (open === 0 || countFaults(found) > 0) return [];
  const reason =
    found.undecided > 0
      ? 'written or deleted since, and a compaction has removed the revision at which the cluster began'
      : 'clients may have made the difference, and the cluster cannot be read as it began';
  return [{ check: counted(open, 'key'), reason, hint: tooLateHint }];
}

/** For a comparison that is proven. */
export function comparisonText({ keys, fileRevision, expired, writtenSince, deletedSince }: Comparison): string {
  const others = [
    expired > 0 && `${expired} whose lease has ended`,
    writtenSince > 0 && `${writtenSince} written since`,
    deletedSince > 0 && `${deletedSince} deleted since`,
  ].filter(Boolean);
  const but = others.length === 0 ? '' : `, but for ${others.join(' and ')}`;
  return `${counted(keys, 'key')} as saved at revision ${fileRevision}${but}`;
}
