import { isUtf8 } from 'node:buffer';
import { isDeepStrictEqual } from 'node:util';
import { DATA_FORMAT } from '../../base/peer-facts.js';
import type { SnapshotFileHeader } from '../../gen/raftctl/v1/storage.js';
import { inTwoPasses, openOwnSnapshot, type SnapshotInput, withSha256 } from '../../input/snapshot-input.js';
import { type Change, changeKey } from '../../kv/machine/records.js';
import type { StateRecord } from '../../node/ports.js';
import { decodeStoredRecord, type StoredRecord } from '../../node/state/offline-records.js';
import { type SnapshotOrPath, verifySnapshotFile } from '../../storage/offline/snapshot-file.js';
import { SnapshotDecoder, type SnapshotSummary } from '../../storage/snapshots/snapshot-file.js';
import { type KeyGroup, KeyGroups, recordName } from '../key-groups.js';
import { KeySorter } from '../sort.js';
import { decodeMachineRecord, type MachineRecord } from './machine-records.js';
import { SnapshotTally } from './tally.js';
import { readUpgraded } from './upgraded.js';

// Work on snapshot files outside a data directory. This entry point loads neither LMDB nor gRPC. All functions throw
// RaftctlError E_USAGE if a file is unreadable or has another format, and E_CORRUPT if it is damaged.
export { verifySnapshotFile } from '../../storage/offline/snapshot-file.js';

/** A verified snapshot file. */
export type TalliedSnapshot = SnapshotSummary & { readonly tally: SnapshotTally; readonly sha256: string };

/** Verifies a snapshot file, and counts its keys on the way. An old format is not converted. */
export async function tallySnapshot(source: SnapshotInput): Promise<TalliedSnapshot> {
  const [input, tally] = [withSha256(source), new SnapshotTally(source)];
  const summary = await verifySnapshotFile(input, (record, header) => tally.add(record, header));
  return { ...summary, tally, sha256: input.sha256() };
}

/** The result of `inspectSnapshot`. */
type InspectedSnapshot = TalliedSnapshot & { readonly groups: readonly KeyGroup[] };

/**
 * Verifies a snapshot file and counts its records. Groups are sorted by type, then by size.
 * @param depth how many slash-separated parts of a `kv` key form its prefix
 */
export async function inspectSnapshot(source: SnapshotOrPath, depth: number): Promise<InspectedSnapshot> {
  const groups = new KeyGroups(depth);
  const decoder = new SnapshotDecoder();
  const input = withSha256(await opened(source));
  const tally = new SnapshotTally(input);
  for await (const records of readableRecords(input, decoder, tally)) {
    for (const { bytes, content } of records) {
      if (content.type === 'kv') groups.addKey(content.key, bytes);
      else groups.add(content.type, bytes);
    }
  }
  return { ...decoder.summary, tally, groups: groups.sorted(), sha256: input.sha256() };
}

/** Yields the decoded records of a snapshot file, without indexes. Yields nothing from a damaged file. */
export async function* decodeSnapshot(source: SnapshotOrPath): AsyncGenerator<ReadableRecord> {
  const { first, second, close } = await inTwoPasses(await opened(source));
  try {
    await verifySnapshotFile(first);
    for await (const records of readableRecords(await second(), new SnapshotDecoder())) {
      yield* records.filter(({ content }) => content.type !== 'kv-index');
    }
  } finally {
    await close();
  }
}

async function opened(source: SnapshotOrPath): Promise<SnapshotInput> {
  return typeof source === 'string' ? openOwnSnapshot(source) : source;
}

/**
 * Gives the type `kv` to the changes that hold the current values. The keys come earlier in the file, and name the
 * positions of those changes. Once sorted, the positions are in the order of the changes.
 */
async function* readableRecords(input: SnapshotInput, decoder: SnapshotDecoder, tally?: SnapshotTally) {
  await using sorter = new KeySorter({ bytesOf: () => 0, write: () => {}, read: (position) => position });
  const positions = flattened(sorter.sorted());
  let next: Buffer | undefined = Buffer.alloc(0);
  for await (const stored of readUpgraded(input, decoder)) {
    const header = { ...decoder.header, formatVersion: DATA_FORMAT };
    for (const record of stored) tally?.add(record, header);
    const records = stored.map((record) => readableRecord(header, record));
    await sorter.add(
      records.flatMap(({ content }) => (content.type === 'kv-key' ? [{ key: changeKey(content.at) }] : [])),
    );
    for (const [at, record] of records.entries()) {
      const { content } = record;
      if (content.type === 'kv-key') records[at] = { ...record, content: { type: 'kv-index' } };
      if (content.type !== 'kv-change') continue;
      const position = changeKey(content.at);
      while (next !== undefined && next.compare(position) < 0) next = (await positions.next()).value;
      if (next?.equals(position)) records[at] = { ...record, content: { ...content, type: 'kv' } };
    }
    yield records;
  }
}

async function* flattened<Item>(batches: AsyncIterable<readonly Item[]>): AsyncGenerator<Item, undefined> {
  for await (const batch of batches) yield* batch;
}

/** A key in which two snapshots differ. */
export interface KeyDifference {
  readonly change: 'added' | 'removed' | 'changed';
  readonly type: string;
  readonly name: string;
  /** Present if the key is not UTF-8. The name is then `0x` and its bytes. */
  readonly nameEncoding?: 'hex';
  /** Size of key and value. Null on the side that lacks the key. */
  readonly bytesBefore: number | null;
  readonly bytesAfter: number | null;
  /** The fields that differ. Present only if the comparison covers just the keys. */
  readonly fields?: readonly string[];
}

/**
 * Yields the keys in which two snapshot files differ, in key order, and returns the summaries of both. It holds one
 * chunk of each file at a time, so it may find damage after it has yielded differences.
 */
export async function* diffSnapshots(
  sourceBefore: SnapshotOrPath,
  sourceAfter: SnapshotOrPath,
): AsyncGenerator<KeyDifference, Record<'before' | 'after', SnapshotSummary>> {
  const [before, after] = [new SnapshotDecoder(), new SnapshotDecoder()];
  await using lefts = recordsOf(sourceBefore, before);
  await using rights = recordsOf(sourceAfter, after);
  let [left, right] = [(await lefts.next()).value, (await rights.next()).value];
  while (left !== undefined || right !== undefined) {
    const order = left === undefined ? 1 : right === undefined ? -1 : Buffer.compare(left.key, right.key);
    const [old, now] = [order <= 0 ? left : undefined, order >= 0 ? right : undefined];
    if (old === undefined || now === undefined || Buffer.compare(old.value, now.value) !== 0) {
      yield* differenceOf(old && readableRecord(before.header, old), now && readableRecord(after.header, now));
    }
    if (order <= 0) left = (await lefts.next()).value;
    if (order >= 0) right = (await rights.next()).value;
  }
  return { before: before.summary, after: after.summary };
}

/** Of the key-value store it lists keys and leases, but not the history or its indexes. */
function differenceOf(before: ReadableRecord | undefined, after: ReadableRecord | undefined): KeyDifference[] {
  const record = after ?? before;
  if (record === undefined || record.content.type === 'kv-index') return [];
  const { content, name } = record;
  if (content.type === 'kv-change') {
    // Two clusters may hold different values under the same version. The records of their keys do not show that.
    const [old, now] = [before, after].map((side) => ({ ...side?.content, value: undefined }));
    if (!isDeepStrictEqual(old, now)) return [];
  }
  const change = after === undefined ? 'removed' : before === undefined ? 'added' : 'changed';
  const type = 'at' in content ? 'kv' : content.type;
  const encoding = 'key' in content && !isUtf8(content.key) ? ({ nameEncoding: 'hex' } as const) : {};
  return [{ change, type, name, ...encoding, bytesBefore: sizeOf(before), bytesAfter: sizeOf(after) }];
}

function sizeOf(record: ReadableRecord | undefined): number | null {
  if (record === undefined) return null;
  return 'at' in record.content ? record.content.key.length + record.content.at.valueBytes : record.bytes;
}

async function* recordsOf(source: SnapshotOrPath, decoder: SnapshotDecoder): AsyncGenerator<StateRecord, undefined> {
  for await (const records of readUpgraded(await opened(source), decoder)) yield* records;
}

/** A decoded record of a snapshot. */
export interface ReadableRecord {
  /** Identifies the record among those of its type. */
  readonly name: string;
  /** Size of key and value. */
  readonly bytes: number;
  readonly content:
    | MachineRecord
    | ({ readonly type: 'kv' } & Change)
    | Exclude<StoredRecord, { readonly type: 'machine' }>;
}

function readableRecord({ stateMachine }: SnapshotFileHeader, { key, value }: StateRecord): ReadableRecord {
  const stored = decodeStoredRecord({ key, value });
  const content = stored.type === 'machine' ? decodeMachineRecord(stateMachine, stored) : stored;
  return { name: nameOf(content), bytes: key.length + value.length, content };
}

function nameOf(content: ReadableRecord['content']): string {
  switch (content.type) {
    case 'kv-lease':
      return content.id;
    case 'kv':
    case 'kv-key':
    case 'kv-change':
    case 'machine':
    case 'unknown':
      return recordName(content.key);
    case 'session':
      return content.clientId;
    case 'session-use':
      return `${content.clientId} ${content.lastUsed}`;
    case 'session-result':
    case 'session-batch':
      return `${content.clientId} ${content.sequence}`;
    case 'member':
      return String(content.member.id);
    case 'change':
      return content.change.id;
    case 'tombstone':
      return String(content.tombstone.member?.id ?? 0);
    case 'event':
      return String(content.event.seq);
    default:
      return content.type;
  }
}
