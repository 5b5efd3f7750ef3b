/** Verifies etcd's file. etcd hashes whatever it reads from its disk, so the SHA-256 alone proves little. */

import { createHash, type Hash, hash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { setImmediate } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { messageOf, usageError } from '../../base/errors.js';
import { cannotRead, damagedInput, type SnapshotInput } from '../../input/snapshot-input.js';
import type { SnapshotMember, StoredVersion } from '../key-file.js';
import { type FullLineage, MARKED_MEMBERS_MAX, markOf, memberMarks } from '../lineage.js';
import { BoltWalk, Damage, type PlacedRecord, readAt } from './bolt-reader.js';
import { KeySet } from './key-set.js';
import {
  decodeAlarm,
  decodeChange,
  decodeLease,
  decodeMember,
  decodeMemberId,
  decodeSetting,
  otherBuckets,
  type Settings,
} from './records.js';

const SHA256_BYTES = 32;
/** Every page size is a multiple of this, so the size of a file tells whether it ends with a hash. */
const SECTOR_BYTES = 512;
const MEMBERS_MAX = 1000;
/** Signal handlers run between batches. Larger ones would outlive the garbage collector's young generation. */
const BATCH_RECORDS = 500;
const BATCH_BYTES = 1024 * 1024;

/** The contents of a verified file. */
export class Contents {
  sha256 = '';
  pages = 0;
  /** The number of current keys. Undefined if they are too many to count. */
  keys: number | undefined;
  readonly memberRecords: SnapshotMember[] = [];
  /** The ids of a cluster follow from its peer URLs, so a mark has the name and the client URLs too. */
  readonly marks: string[] = [];
  /** The types of the alarms. A restore keeps them. */
  readonly alarms = new Set<string>();
  /** See `BoltWalk`. */
  badMetaPage: number | undefined;
  lastChange: StoredVersion | undefined;
  /** See `FullLineage`. */
  oldestWrite: string | undefined;
  bumpedTo: number | undefined;
  readonly removedIds: string[] = [];
  /** The marks of the changes at the revisions that the caller wants. */
  readonly writes: Map<number, string[]>;
  /** The CRC-32 of the records of keys so far, and its value after each of those revisions. */
  crc = 0;
  readonly crcs = new Map<number, number>();
  readonly settings: Settings = {};
  /** A new store is at revision 1. */
  lastRevision = 1;
  leases = 0;
  leaseBytes = 0;
  /** Counts of records. A later etcd may have added the unknown ones. */
  decoded = 0;
  unknown = 0;

  constructor(revisions: readonly number[] = []) {
    this.writes = new Map(revisions.map((revision) => [revision, []]));
  }

  /** etcd 3.5.1 to 3.5.19 never update the record of a member. A later member has no name there, and stays a learner. */
  get mayHaveOldRecords(): boolean {
    return this.settings.clusterVersion?.startsWith('3.5.') ?? false;
  }

  get members(): SnapshotMember[] {
    return this.memberRecords.map((member) => {
      const isDoubtful = this.mayHaveOldRecords && member.role === 'learner' && member.name === null;
      return isDoubtful ? { ...member, role: this.settings.confState?.get(member.id) ?? 'unknown' } : member;
    });
  }

  get lineage(): FullLineage {
    const { revision: position, lastChange, compactedRevision } = this;
    const known = this.writes.entries().filter(([at]) => at <= position && at > compactedRevision);
    const lastWrite = lastChange?.modRevision === position ? writeMark(lastChange) : undefined;
    return {
      ...{ position, lastWrite, content: lastWrite && markOf(this.crc), writes: new Map(known) },
      contents: new Map(this.crcs.entries().map(([at, crc]) => [at, markOf(crc)])),
      hasWholeHistory: compactedRevision === 0,
      ...memberMarks(this.marks),
      ...{ oldestWrite: this.oldestWrite, keptWrites: this.writes, bumpedTo: this.bumpedTo },
      ids: this.memberRecords.slice(0, MARKED_MEMBERS_MAX).map(({ id }) => markOf(id)),
      removedIds: this.removedIds,
    };
  }

  /** etcd finishes a scheduled compaction when it starts. */
  get compactedRevision(): number {
    return Math.max(this.settings.scheduledCompactRev ?? 0, this.settings.finishedCompactRev ?? 0);
  }

  /** A compaction may have removed the last revisions. */
  get revision(): number {
    return Math.max(this.lastRevision, this.compactedRevision);
  }
}

function writeMark({ key, value, createRevision, lease }: StoredVersion): string {
  return markOf(hash('sha256', key), hash('sha256', value), createRevision, lease);
}

/** An open file. Its methods throw RaftctlError E_CORRUPT; E_USAGE if it is unreadable, or another program's database. */
export class Database {
  readonly hasHash: boolean;
  readonly #databaseBytes: number;

  constructor(
    private readonly input: SnapshotInput,
    private readonly file: FileHandle,
    readonly bytes: number,
  ) {
    this.hasHash = bytes % SECTOR_BYTES === SHA256_BYTES;
    this.#databaseBytes = this.hasHash ? bytes - SHA256_BYTES : bytes;
  }

  /** Checks the whole file. */
  async verify(revisions?: readonly number[]): Promise<Contents> {
    const contents = new Contents(revisions);
    using keys = new KeySet();
    for await (const versions of this.verifying(contents)) {
      for (const { key, version } of versions) keys.set(key, version > 0);
    }
    contents.keys = keys.size;
    return contents;
  }

  /** Checks the whole file, fills `contents` but for the number of keys, and yields the versions on the way. */
  async *verifying(contents: Contents): AsyncGenerator<StoredVersion[]> {
    // The hash and the walk are the halves of one pass.
    const report = (bytes: number) => this.input.onProgress?.(bytes / 2, this.#databaseBytes);
    try {
      contents.sha256 = await this.#checkHash(report);
      const walk = new BoltWalk(this.file.fd, this.#databaseBytes);
      contents.badMetaPage = walk.badMetaPage;
      if (walk.badMetaPage !== undefined && (this.hasHash || !this.input.isSurvivor)) {
        throw new Damage(`meta page ${walk.badMetaPage} is invalid`);
      }
      if (!this.hasHash) await this.#refusePadding(walk.databaseBytes);
      // Every etcd has these buckets.
      const missing = new Set(['key', 'meta']);
      for (const { name, records } of walk.buckets()) {
        missing.delete(name);
        for await (const versions of decoded(name, records, (record) => addRecord(contents, name, record))) {
          report(this.#databaseBytes + walk.bytesInUse);
          yield versions;
        }
      }
      walk.checkFreeList();
      contents.pages = walk.pagesInUse;
      if (missing.size === 2 && !this.hasHash)
        throw usageError(`${this.input.name} is a bbolt database, but not etcd's`);
      if (missing.size > 0) throw new Damage(`it lacks the bucket ${[...missing].join(' and ')}`);
      if (walk.isCopy && !this.hasHash && !this.input.isSurvivor)
        throw new Damage('it is a snapshot that has lost its SHA-256');
    } catch (cause) {
      this.#fail(cause);
    }
  }

  /** Yields the records of one bucket, in batches. @param decode returns undefined to leave a record out */
  async *bucket<Item>(wanted: string, decode: (record: PlacedRecord) => Item | undefined): AsyncGenerator<Item[]> {
    try {
      const walk = new BoltWalk(this.file.fd, this.#databaseBytes);
      const records = walk.buckets().find(({ name }) => name === wanted)?.records ?? [];
      for await (const items of decoded(wanted, records, decode)) {
        this.input.onProgress?.(walk.bytesInUse, this.#databaseBytes);
        yield items;
      }
    } catch (cause) {
      this.#fail(cause);
    }
  }

  /** Yields the pages that hold no record. They keep the bytes that they had when they were freed. */
  async *unusedPages(): AsyncGenerator<Buffer> {
    try {
      const walk = new BoltWalk(this.file.fd, this.#databaseBytes);
      for (const { name, records } of walk.buckets()) await Array.fromAsync(decoded(name, records, () => undefined));
      for (const pages of walk.unusedPages(this.#databaseBytes)) {
        yield pages;
        await setImmediate();
      }
    } catch (cause) {
      this.#fail(cause);
    }
  }

  read(position: number, length: number): Buffer {
    try {
      return readAt(this.file.fd, position, length);
    } catch (cause) {
      this.#fail(cause);
    }
  }

  /** Compares the hash at the end of the file with the database before it. Returns the SHA-256 of the whole file. */
  async #checkHash(report: (bytes: number) => void): Promise<string> {
    const hash = await this.#hashUpTo(this.#databaseBytes, report);
    if (!this.hasHash) return hash.digest('hex');
    const stored = readAt(this.file.fd, this.#databaseBytes, SHA256_BYTES);
    if (!hash.copy().digest().equals(stored)) throw new Damage('it does not end with its SHA-256');
    return hash.update(stored).digest('hex');
  }

  /** A snapshot that was padded to whole pages has the size of a member's database, whose spare pages are zeros. */
  async #refusePadding(end: number): Promise<void> {
    if (end === this.bytes) return;
    const next = readAt(this.file.fd, end, SHA256_BYTES);
    if (next.some(Boolean) && (await this.#hashUpTo(end)).digest().equals(next)) {
      throw new Damage('it has bytes after its SHA-256');
    }
  }

  async #hashUpTo(end: number, report?: (bytes: number) => void): Promise<Hash> {
    const hash = createHash('sha256');
    const buffer = Buffer.allocUnsafe(1024 * 1024);
    for (let at = 0; at < end;) {
      const { bytesRead } = await this.file.read(buffer, 0, Math.min(buffer.length, end - at), at);
      if (bytesRead === 0) throw new Damage('it is cut short');
      hash.update(buffer.subarray(0, bytesRead));
      at += bytesRead;
      report?.(at);
    }
    return hash;
  }

  #fail(cause: unknown): never {
    if (cause instanceof Damage) throw damagedInput(this.input, cause.message);
    cannotRead(this.input, cause);
  }
}

async function* decoded<Item>(
  bucket: string,
  records: Iterable<PlacedRecord>,
  decode: (record: PlacedRecord) => Item | undefined,
): AsyncGenerator<Item[]> {
  let [items, count, bytes]: [Item[], number, number] = [[], 0, 0];
  for (const record of records) {
    try {
      const item = decode(record);
      if (item !== undefined) items.push(item);
    } catch (cause) {
      const key = record.key.toString('hex', 0, 18);
      throw new Damage(`record 0x${key} of the bucket ${bucket} does not decode: ${messageOf(cause)}`);
    }
    bytes += record.key.length + record.value.length;
    if (++count < BATCH_RECORDS && bytes < BATCH_BYTES) continue;
    if (items.length > 0) yield items;
    [items, count, bytes] = [[], 0, 0];
    await setImmediate();
  }
  if (items.length > 0) yield items;
}

/** A record of the bucket `key`. Undefined if it only raises the revision. */
export function versionOf(record: PlacedRecord, contents?: Contents): StoredVersion | undefined {
  const change = decodeChange(record);
  if (contents) contents.lastRevision = change.modRevision;
  return change.key.length > 0 ? change : undefined;
}

function addRecord(contents: Contents, bucket: string, record: PlacedRecord): StoredVersion | undefined {
  if (bucket !== 'key') return void contents[addOther(contents, bucket, record) ? 'decoded' : 'unknown']++;
  contents.decoded++;
  const change = versionOf(record, contents);
  contents.crc = crc32(record.value, contents.crc);
  if (change !== undefined && contents.writes.has(change.modRevision)) {
    contents.writes.get(change.modRevision)?.push(writeMark(change));
    contents.crcs.set(change.modRevision, contents.crc);
  }
  if (change === undefined) contents.bumpedTo = contents.lastRevision;
  else if (change.version > 0) contents.oldestWrite ??= markOf(writeMark(change), change.modRevision);
  contents.lastChange = change;
  return change;
}

/** Returns false for a record of an unknown type. */
function addOther(contents: Contents, bucket: string, record: PlacedRecord): boolean {
  switch (bucket) {
    case 'lease':
      decodeLease(record);
      contents.leases++;
      contents.leaseBytes += record.key.length + record.value.length;
      return true;
    case 'members': {
      const { clientUrls, ...member } = decodeMember(record);
      if (contents.memberRecords.push(member) > MEMBERS_MAX) throw new Error('there are too many members');
      contents.marks.push(markOf(member.name, member.peerAddresses, clientUrls));
      return true;
    }
    case 'members_removed':
      contents.removedIds.push(markOf(decodeMemberId(record.key)));
      return true;
    case 'alarm':
      contents.alarms.add(decodeAlarm(record));
      return true;
    case 'auth':
    case 'cluster':
    case 'meta': {
      const setting = decodeSetting(record);
      Object.assign(contents.settings, setting);
      return setting !== undefined;
    }
    default:
      otherBuckets.get(bucket)?.(record);
      return otherBuckets.has(bucket);
  }
}
