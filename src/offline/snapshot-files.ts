import { isUtf8 } from 'node:buffer';
import { isDeepStrictEqual } from 'node:util';
import type { SnapshotFileHeader } from '../gen/raftctl/v1/storage.js';
import { type KeyGroup, KeyGroups } from '../input/key-groups.js';
import { openOwnSnapshot, openSnapshotTwice, type SnapshotInput, withSha256 } from '../input/snapshot-input.js';
import type { Change } from '../kv/machine/records.js';
import type { StateRecord } from '../node/ports.js';
import { decodeStoredRecord, type StoredRecord } from '../node/state/offline-records.js';
import { type SnapshotOrPath, verifySnapshotFile } from '../storage/offline/snapshot-file.js';
import { SnapshotDecoder, type SnapshotSummary } from '../storage/snapshots/snapshot-file.js';
import { decodeMachineRecord, type MachineRecord } from './machine-records.js';
import { readUpgraded } from './restored-snapshot.js';

// Work on snapshot files outside a data directory. This entry point loads neither LMDB nor gRPC. All functions throw
// RaftctlError E_USAGE if a file is unreadable or has another format, and E_CORRUPT if it is damaged.
export { verifySnapshotFile } from '../storage/offline/snapshot-file.js';
export { readRestorable, restoredSha256 } from './restored-snapshot.js';

/** The result of `inspectSnapshot`. */
type InspectedSnapshot = SnapshotSummary & { readonly groups: readonly KeyGroup[]; readonly sha256: string };

/**
 * Verifies a snapshot file and counts its records. Groups are sorted by type, then by size.
 * @param depth how many slash-separated parts of a `kv` key form its prefix
 */
export async function inspectSnapshot(source: SnapshotOrPath, depth: number): Promise<InspectedSnapshot> {
  const groups = new KeyGroups(depth);
  const markCurrent = currentPairs();
  const decoder = new SnapshotDecoder();
  const input = withSha256(typeof source === 'string' ? await openOwnSnapshot(source) : source);
  for await (const record of recordsOf(input, decoder)) {
    const { bytes, content } = markCurrent(readableRecord(decoder.header, record));
    if (content.type === 'kv') groups.addKey(content.key, bytes);
    else groups.add(content.type, bytes);
  }
  return { ...decoder.summary, groups: groups.sorted(), sha256: input.sha256() };
}

/** Yields the decoded records of a snapshot file, without indexes. Yields nothing from a damaged file. */
export async function* decodeSnapshot(path: string): AsyncGenerator<ReadableRecord> {
  const { first, second, close } = await openSnapshotTwice(path);
  try {
    const { header } = await verifySnapshotFile(first);
    const markCurrent = currentPairs();
    for await (const stored of recordsOf(await second())) {
      const record = markCurrent(readableRecord(header, stored));
      if (record.content.type !== 'kv-index') yield record;
    }
  } finally {
    await close();
  }
}

/**
 * Returns a function for the records of one file, in order. It gives the type `kv` to the changes that hold the current
 * values. The keys come earlier in the file, and name the positions of those changes.
 */
function currentPairs(): (record: ReadableRecord) => ReadableRecord {
  const positions = new Set<string>();
  return (record) => {
    const { content } = record;
    if (content.type !== 'kv-key' && content.type !== 'kv-change') return record;
    const position = `${content.at.revision}.${content.at.sub}`;
    if (content.type === 'kv-change') {
      return positions.delete(position) ? { ...record, content: { ...content, type: 'kv' } } : record;
    }
    positions.add(position);
    return { ...record, content: { type: 'kv-index' } };
  };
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
}

/**
 * Yields the keys in which two snapshot files differ, in key order, and returns the summaries of both. It holds one
 * chunk of each file at a time, so it may find damage after it has yielded differences.
 */
export async function* diffSnapshots(
  pathBefore: string,
  pathAfter: string,
): AsyncGenerator<KeyDifference, Record<'before' | 'after', SnapshotSummary>> {
  const [before, after] = [new SnapshotDecoder(), new SnapshotDecoder()];
  await using lefts = recordsAt(pathBefore, before);
  await using rights = recordsAt(pathAfter, after);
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

async function* recordsOf(input: SnapshotInput, decoder?: SnapshotDecoder): AsyncGenerator<StateRecord, undefined> {
  for await (const records of readUpgraded(input, decoder)) yield* records;
}

async function* recordsAt(path: string, decoder: SnapshotDecoder): AsyncGenerator<StateRecord, undefined> {
  return yield* recordsOf(await openOwnSnapshot(path), decoder);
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
      return isUtf8(content.key)
        ? Buffer.from(content.key).toString()
        : `0x${Buffer.from(content.key).toString('hex')}`;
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
