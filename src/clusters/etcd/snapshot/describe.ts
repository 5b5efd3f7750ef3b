/** Verifies etcd's file. etcd hashes whatever it reads from its disk, so the SHA-256 alone proves little. */
import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { setImmediate } from 'node:timers/promises';
import { messageOf, RaftctlError, reasonOf, usageError } from '../../../base/errors.js';
import { orUnknown } from '../../../base/units.js';
import { counted, formatBytes } from '../../../base/words.js';
import { asFile, damagedInput, type SnapshotInput } from '../../../input/snapshot-input.js';
import type { NotChecked } from '../../observation.js';
import type { SnapshotDescription, SnapshotMember } from '../../snapshots.js';
import { type BoltRecord, BoltWalk, Damage } from './bolt.js';
import { KeySet } from './key-set.js';
import { decodeChange, decodeLease, decodeMember, decodeSetting, otherBuckets, type Settings } from './records.js';

const SHA256_BYTES = 32;
/** Every page size is a multiple of this, so the size of a file tells whether it ends with a hash. */
const SECTOR_BYTES = 512;
const MEMBERS_MAX = 1000;
/** The walk lets signal handlers run after this many bytes of records. */
const TURN_BYTES = 4 * 1024 * 1024;

/** @throws RaftctlError E_CORRUPT; E_USAGE if the file is unreadable, or another program's database */
export async function describeEtcdFile(input: SnapshotInput): Promise<SnapshotDescription> {
  try {
    await using file = await asFile(input);
    const { size: bytes } = await file.stat();
    const hasHash = bytes % SECTOR_BYTES === SHA256_BYTES;
    const databaseBytes = hasHash ? bytes - SHA256_BYTES : bytes;
    const sha256 = await checkHash(file, databaseBytes, hasHash);
    const walk = new BoltWalk(file.fd, databaseBytes);
    const contents = await readContents(walk);
    if (contents.missing.size === 2 && !hasHash) throw usageError(`${input.name} is a bbolt database, but not etcd's`);
    if (contents.missing.size > 0) throw new Damage(`it lacks the bucket ${[...contents.missing].join(' and ')}`);
    return description(contents, { bytes, sha256, hasHash, pages: walk.pagesInUse });
  } catch (cause) {
    if (cause instanceof Damage) throw damagedInput(input, cause.message);
    if (cause instanceof Error && 'syscall' in cause) {
      throw new RaftctlError('E_USAGE', `cannot read ${input.name}: ${reasonOf(cause)}`, { cause });
    }
    throw cause;
  }
}

/** Compares the hash at the end of the file with the database before it. Returns the SHA-256 of the whole file. */
async function checkHash(file: FileHandle, databaseBytes: number, hasHash: boolean): Promise<string> {
  const hash = createHash('sha256');
  const buffer = Buffer.allocUnsafe(1024 * 1024);
  for (let at = 0; at < databaseBytes;) {
    const { bytesRead } = await file.read(buffer, 0, Math.min(buffer.length, databaseBytes - at), at);
    if (bytesRead === 0) throw new Damage('it is cut short');
    hash.update(buffer.subarray(0, bytesRead));
    at += bytesRead;
  }
  if (!hasHash) return hash.digest('hex');
  const { buffer: stored } = await file.read(Buffer.alloc(SHA256_BYTES), 0, SHA256_BYTES, databaseBytes);
  if (!hash.copy().digest().equals(stored)) throw new Damage('it does not end with its SHA-256');
  return hash.update(stored).digest('hex');
}

/** The totals of a database's records. */
class Contents {
  /** The buckets that every etcd has, until they are found. */
  readonly missing = new Set(['key', 'meta']);
  readonly keys = new KeySet();
  readonly members: SnapshotMember[] = [];
  readonly settings: Settings = {};
  /** A new store is at revision 1. */
  lastRevision = 1n;
  leases = 0;
  decoded = 0;
  unknown = 0;

  /** Returns false for a record that a later etcd may have added. */
  add(bucket: string, record: BoltRecord): boolean {
    switch (bucket) {
      case 'key': {
        const change = decodeChange(record);
        this.lastRevision = change.revision;
        if (change.type !== 'bump') this.keys.set(change.key, change.type === 'put');
        return true;
      }
      case 'lease':
        decodeLease(record);
        this.leases++;
        return true;
      case 'members':
        if (this.members.push(decodeMember(record)) > MEMBERS_MAX) throw new Error('there are too many members');
        return true;
      case 'auth':
      case 'cluster':
      case 'meta': {
        const setting = decodeSetting(record);
        Object.assign(this.settings, setting);
        return setting !== undefined;
      }
      default:
        otherBuckets.get(bucket)?.(record);
        return otherBuckets.has(bucket);
    }
  }
}

async function readContents(walk: BoltWalk): Promise<Contents> {
  const contents = new Contents();
  let turnBytes = 0;
  for (const { name, records } of walk.buckets()) {
    contents.missing.delete(name);
    for (const record of records) {
      try {
        contents[contents.add(name, record) ? 'decoded' : 'unknown']++;
      } catch (cause) {
        const key = record.key.toString('hex', 0, 18);
        throw new Damage(`record 0x${key} of the bucket ${name} does not decode: ${messageOf(cause)}`);
      }
      turnBytes += record.key.length + record.value.length;
      if (turnBytes > TURN_BYTES) turnBytes = await setImmediate(0);
    }
  }
  walk.checkFreeList();
  return contents;
}

interface FileFacts {
  readonly bytes: number;
  readonly sha256: string;
  readonly hasHash: boolean;
  readonly pages: number;
}

function description(contents: Contents, file: FileFacts): SnapshotDescription {
  const { settings, leases } = contents;
  // Members without a name have never started, and come last.
  const members = contents.members.toSorted(
    (a, b) => Number(!a.name) - Number(!b.name) || (a.name ?? '').localeCompare(b.name ?? '', 'en'),
  );
  const { bytes, sha256 } = file;
  const known = (number: bigint | undefined) => (number ? Number(number) : null);
  // A compaction may have removed the last revisions, and etcd finishes a scheduled one when it starts.
  const compacted = Math.max(Number(settings.scheduledCompactRev ?? 0), Number(settings.finishedCompactRev ?? 0));
  const revision = Math.max(Number(contents.lastRevision), compacted);
  const keys = contents.keys.size ?? null;
  const details = {
    revision,
    compactRevision: compacted || null,
    keys,
    leases,
    consistentIndex: known(settings.consistent_index),
    clusterVersion: settings.clusterVersion ?? null,
    authEnabled: settings.authEnabled ?? false,
  };
  return {
    id: String(revision),
    // Before 3.5, etcd stores no term, and advances its index only when it writes a key.
    index: null,
    term: null,
    bytes,
    sha256,
    summary: [`revision ${revision}`, keys === null ? '? keys' : counted(keys, 'key')],
    members,
    checked: [
      ...(file.hasHash ? ['the SHA-256'] : []),
      `the ${file.pages} pages in use`,
      counted(contents.decoded, 'record'),
    ],
    notChecked: notChecked(contents, file),
    details,
    facts: [
      ['FORMAT', file.hasHash ? 'snapshot of etcd' : 'database of etcd, without a SHA-256'],
      ['SIZE', formatBytes(bytes)],
      ['VERSION', orUnknown(details.clusterVersion)],
      ['REVISION', String(revision)],
      ['COMPACTED', compacted === 0 ? 'never' : `at revision ${compacted}`],
      ['KEYS', orUnknown(keys)],
      ['LEASES', String(leases)],
      ['AUTH', details.authEnabled ? 'enabled' : 'disabled'],
    ],
  };
}

function notChecked({ unknown, keys }: Contents, { hasHash }: FileFacts): NotChecked[] {
  return [
    ...(hasHash ? [] : [{ check: 'the SHA-256', reason: 'it is absent; restore with --skip-hash-check' }]),
    ...(unknown === 0 ? [] : [{ check: counted(unknown, 'record'), reason: 'their type is not known' }]),
    ...(keys.size === undefined ? [{ check: 'the number of keys', reason: 'there are too many to count' }] : []),
    { check: 'the bytes of keys and values', reason: 'etcd stores no checksums for them' },
  ];
}
