/** Compares the keys of a restored cluster with the file that it was restored from. */
import { Subcode } from '../../base/error-codes.js';
import { orError, RaftctlError } from '../../base/errors.js';
import { counted } from '../../base/words.js';
import { KeyPager } from '../../clusters/keys/key-pager.js';
import type { Keys } from '../../clusters/keys/keys.js';
import { reportingPairs, unequalPairs } from '../../snapshots/key-differences.js';
import type { KeyFile, KeyPair, OnProgress } from '../../snapshots/key-file.js';
import { recordName } from '../../snapshots/key-groups.js';
import { BUMP_MIN } from '../../snapshots/lineage.js';

export interface Comparison {
  readonly fileRevision: number;
  /** The current revision of the cluster. */
  readonly revision: number;
  /** The current keys of the file. */
  readonly keys: number;
  /** Keys with a lease that are gone. A lease ends if its owner does not renew it. */
  readonly expired: number;
  /** Keys that were written after the jump of the revision. */
  readonly writtenSince: number;
  readonly missing: number;
  readonly changed: number;
  readonly surplus: number;
  /** The first few of these three, such as `missing: app/colour`. */
  readonly examples: readonly string[];
}

const EXAMPLES_MAX = 5;
const allKeys = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/**
 * Compares values, revisions and versions. Only the jump of the revision tells a later write from old data that the
 * restore has failed to replace, so any other write is a difference.
 * @param isAsSaved read the cluster at the revision of the file, for a restore that makes no jump
 */
export async function compareWithFile(
  cluster: Pick<Keys, 'range'>,
  file: KeyFile,
  isAsSaved: boolean,
  onProgress?: OnProgress,
): Promise<Comparison> {
  const revision = (await cluster.range({ ...allKeys, rangeEnd: new Uint8Array() }, 1)).header?.revision ?? 0;
  const counts = { keys: 0, expired: 0, writtenSince: 0, missing: 0, changed: 0, surplus: 0 };
  const examples: string[] = [];
  const saved = reportingPairs(file.pairs(), (done) => {
    counts.keys = done;
    onProgress?.(done, file.keys);
  });
  const restored = pairsAt(cluster, isAsSaved ? Math.min(file.revision, revision) : revision);
  for await (const { before, after, fields } of unequalPairs(saved, restored)) {
    // A key whose lease the file lacks is restored without one.
    if (fields.length === 1 && fields[0] === 'lease' && after?.lease === '0') continue;
    if (after === undefined && before?.lease !== '0' && !isAsSaved) counts.expired++;
    else if (after !== undefined && after.modRevision >= file.revision + BUMP_MIN) counts.writtenSince++;
    else {
      const fault = after === undefined ? 'missing' : before === undefined ? 'surplus' : 'changed';
      counts[fault]++;
      if (examples.length < EXAMPLES_MAX) examples.push(`${fault}: ${recordName((before ?? after)!.key)}`);
    }
  }
  return { fileRevision: file.revision, revision, ...counts, examples };
}

async function* pairsAt(cluster: Pick<Keys, 'range'>, revision: number): AsyncGenerator<KeyPair[]> {
  const pages = new KeyPager((...page) => cluster.range(...page)).pages({ ...allKeys, revision });
  for (;;) {
    const step = await orError(pages.next());
    if (step instanceof RaftctlError) {
      const hint =
        'it is too late for this proof; to see what differs now, save the cluster and see: raftctl snapshot diff --help';
      throw step.subcode === Subcode.compacted ? step.with({ hint }) : step;
    }
    if (step.done) return;
    if (step.value.kvs.length > 0) yield [...step.value.kvs];
  }
}

/** E_DIFFERS, unless the cluster has the data of the file. @param subject such as `the cluster` */
export function comparisonError(found: Comparison, subject: string, name: string): RaftctlError | undefined {
  const { revision, fileRevision, missing, changed, surplus, examples } = found;
  const isEarlier = revision < fileRevision;
  if (missing + changed + surplus === 0 && !isEarlier) return undefined;
  const facts = [
    ...(isEarlier ? [`it is at revision ${revision}, and the file at ${fileRevision}`] : []),
    `${counted(missing, 'key')} missing, ${changed} changed, ${surplus} not in the file`,
    ...examples,
  ];
  return new RaftctlError('E_DIFFERS', `${subject} does not have the data of ${name}`, { facts });
}

/** For a comparison without an error. */
export function comparisonText({ keys, fileRevision, expired, writtenSince }: Comparison): string {
  const others = [
    expired > 0 && `${expired} whose lease has ended`,
    writtenSince > 0 && `${writtenSince} written since`,
  ];
  const but = expired + writtenSince === 0 ? '' : `, but for ${others.filter(Boolean).join(' and ')}`;
  return `${counted(keys, 'key')} as saved at revision ${fileRevision}${but}`;
}
