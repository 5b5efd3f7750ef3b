import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { RaftctlError, usageError } from '../../base/errors.js';
import { shellWord } from '../terminal/shell.js';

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
/** A bbolt database has this number after its first page header, in the byte order of its machine. */
const bolt = { magic: ['edda0ced', 'ed0cdaed'], start: 16, end: 20 };

const isBolt = (head: Uint8Array) => bolt.magic.includes(Buffer.from(head).toString('hex', bolt.start, bolt.end));

/** The check for the snapshot that begins with these bytes. @param own the check for raftctl's format */
export function checkFor(head: Uint8Array, own: SnapshotCheck): SnapshotCheck {
  return isBolt(head) ? etcdCheck('the snapshot') : own;
}

/**
 * Verifies a snapshot file of either format.
 * @param verifyOwn verifies raftctl's format
 * @throws RaftctlError E_USAGE if the file is unreadable, E_CORRUPT if it is damaged
 */
export async function checkSnapshotFile(path: string, verifyOwn: (path: string) => Promise<Checked>): Promise<Checked> {
  if (!(await isEtcdFile(path))) return verifyOwn(path);
  const check = etcdCheck(path);
  for await (const bytes of createReadStream(path)) check.push(bytes);
  return check.end();
}

/** For commands that read only raftctl's format, and would call the file damaged. @throws RaftctlError E_USAGE */
export async function refuseEtcdFile(path: string, instead: 'status' | 'restore'): Promise<void> {
  if (!(await isEtcdFile(path))) return;
  const hint = `etcdutl snapshot ${instead} ${shellWord(path)}`;
  throw usageError(`${path} is a snapshot of etcd, which this command cannot read`, hint);
}

/** False also for an unreadable file: the check of our own format gives the reason. */
async function isEtcdFile(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isFile() && isBolt(await buffer(createReadStream(path, { end: bolt.end })));
  } catch {
    return false;
  }
}

/** An etcd snapshot is a database, followed by its SHA-256. */
function etcdCheck(name: string): SnapshotCheck {
  const hash = createHash('sha256');
  let total = 0;
  let tail = Buffer.alloc(0);
  return {
    push(bytes) {
      total += bytes.length;
      const unhashed = Buffer.concat([tail, bytes]);
      hash.update(unhashed.subarray(0, -sha256Bytes));
      tail = unhashed.subarray(-sha256Bytes);
    },
    end() {
      if (hash.digest().equals(tail)) return { info: { index: null, term: null, bytes: total } };
      throw new RaftctlError('E_CORRUPT', `${name} does not end with its SHA-256`, {
        facts: ['it is damaged, cut short, or was copied from a data directory'],
      });
    },
  };
}
