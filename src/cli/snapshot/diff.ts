import { counted } from '../../base/words.js';
import type { diffSnapshots, KeyDifference } from '../../offline/snapshot-files.js';
import { storedText } from '../kv/values.js';

/** A document lists this many differences, and only counts the rest. */
const LISTED_MAX = 1000;

type SnapshotDiffData = Awaited<ReturnType<typeof collectDifferences>>;

/** Builds `data` of `snapshot diff`. @param each awaited for every difference, listed or not */
export async function collectDifferences(
  paths: { readonly before: string; readonly after: string },
  found: ReturnType<typeof diffSnapshots>,
  each: (difference: KeyDifference) => Promise<void>,
) {
  const counts = { added: 0, removed: 0, changed: 0 };
  const differences: KeyDifference[] = [];
  let step = await found.next();
  for (; step.done !== true; step = await found.next()) {
    const difference = step.value;
    counts[difference.change]++;
    if (differences.length < LISTED_MAX) differences.push(difference);
    await each(difference);
  }
  const summaries = step.value;
  const file = (side: 'before' | 'after') => {
    const { header, info } = summaries[side];
    return { path: paths[side], clusterId: header.clusterId, index: info.index, term: info.term };
  };
  const total = counts.added + counts.removed + counts.changed;
  const truncated = total > differences.length;
  return { same: total === 0, ...counts, differences, truncated, before: file('before'), after: file('after') };
}

/** The name of a record, as `kv list` shows a key. */
export function nameText({ name, nameEncoding }: KeyDifference): string {
  return storedText(nameEncoding === 'hex' ? Buffer.from(name.slice(2), 'hex') : name);
}

/** `+ kv app/colour  12 -> 14 bytes`. */
export function differenceLine(difference: KeyDifference): string {
  const { change, type, bytesBefore, bytesAfter } = difference;
  const sign = { added: '+', removed: '-', changed: '~' }[change];
  const bytes = [bytesBefore, bytesAfter].filter((size) => size !== null).join(' -> ');
  return `${sign} ${type}  ${nameText(difference)}  ${bytes} bytes`;
}

/** The counts, in one line. */
export function diffSummary({ same, added, removed, changed, before, after }: SnapshotDiffData): string {
  const between = `index ${before.index} -> ${after.index}`;
  const strangers =
    before.clusterId === after.clusterId ? '' : `   of two clusters: ${before.clusterId}, ${after.clusterId}`;
  if (same) return `no differences   ${between}${strangers}`;
  return `${counted(added, 'record')} added, ${removed} removed, ${changed} changed   ${between}${strangers}`;
}
