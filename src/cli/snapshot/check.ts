import { createHash } from 'node:crypto';
import { RaftctlError, usageError } from '../../base/errors.js';
import { binaryFormatOf, etcdSnapshot } from '../../input/formats.js';
import { openSnapshot, type SnapshotInput, withSha256 } from '../../input/snapshot-input.js';

/** A verified snapshot. Index and term are null for etcd, which has them only inside the database. */
interface Checked {
  readonly info: { readonly index: number | null; readonly term: number | null; readonly bytes: number };
}

/** Verifies a snapshot as its bytes arrive. Both methods throw E_CORRUPT. */
export interface SnapshotCheck {
  push(bytes: Uint8Array): unknown;
  end(): Checked;
}

const sha256Bytes = 32;

/** The check for the snapshot that begins with these bytes. @param own the check for raftctl's format */
export function checkFor(head: Uint8Array, own: SnapshotCheck): SnapshotCheck {
  return binaryFormatOf(head) === etcdSnapshot ? etcdCheck('the snapshot') : own;
}

/**
 * Verifies a snapshot of either format, in one pass.
 * @param verifyOwn verifies raftctl's format
 * @throws RaftctlError E_USAGE if the file is unreadable or has another format, E_CORRUPT if it is damaged
 */
export async function checkSnapshotFile(path: string, verifyOwn: (input: SnapshotInput) => Promise<Checked>) {
  const input = withSha256(await openSnapshot(path));
  const { info } = await (input.isEtcd ? verifyEtcd(input) : verifyOwn(input));
  return { info, sha256: input.sha256() };
}

async function verifyEtcd({ name, chunks }: SnapshotInput): Promise<Checked> {
  const check = etcdCheck(name);
  for await (const bytes of chunks) check.push(bytes);
  return check.end();
}

/** An etcd snapshot is a database, followed by its SHA-256. */
function etcdCheck(name: string): SnapshotCheck {
  const hash = createHash('sha256');
  let total = 0;
  let head: Buffer | undefined;
  let tail = Buffer.alloc(0);
  return {
    push(bytes) {
      total += bytes.length;
      const unhashed = Buffer.concat([tail, bytes]);
      head ??= unhashed;
      hash.update(unhashed.subarray(0, -sha256Bytes));
      tail = unhashed.subarray(-sha256Bytes);
    },
    end() {
      if (hash.digest().equals(tail)) return { info: { index: null, term: null, bytes: total } };
      if (head !== undefined && isBareDatabase(head, total)) {
        const message = `${name} is a database of etcd, as in member/snap/db: it has no checksum to verify`;
        throw usageError(message, 'for a backup with a checksum: raftctl snapshot save FILE');
      }
      throw new RaftctlError('E_CORRUPT', `${name} does not end with its SHA-256`, {
        facts: ['it is damaged or cut short'],
      });
    },
  };
}

/** Offsets in the first meta page of bbolt. */
const meta = { pageSize: 24, pageCount: 56, end: 64 };

/** Whether a file has all the pages that its database uses, and nothing but whole pages. */
function isBareDatabase(head: Buffer, bytes: number): boolean {
  if (head.length < meta.end) return false;
  const pages = bytes / head.readUInt32LE(meta.pageSize);
  return Number.isInteger(pages) && pages >= head.readBigUInt64LE(meta.pageCount);
}
