import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { RaftctlError, usageError } from '../../base/errors.js';
import { shellWord } from '../terminal/shell.js';

/** The position of a snapshot in the log. Null for etcd, which has it only inside the database. */
export interface Checked {
  readonly info: { readonly index: number | null; readonly term: number | null };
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
const ownFormat = () => import('../../daemon/offline/snapshot-files.js');

/** The check for the snapshot that begins with these bytes. */
export async function checkFor(head: Uint8Array): Promise<SnapshotCheck> {
  return isBolt(head) ? etcdCheck('the snapshot') : new (await ownFormat()).SnapshotDecoder();
}

/** Verifies a snapshot file of raftctl or etcd. @throws RaftctlError E_USAGE if it is unreadable, E_CORRUPT if damaged */
export async function checkSnapshotFile(path: string): Promise<Checked> {
  if (!(await isEtcdFile(path))) return (await ownFormat()).verifySnapshotFile(path);
  const check = etcdCheck(path);
  for await (const bytes of createReadStream(path)) check.push(bytes);
  return check.end();
}

/** For commands that read only raftctl's format, and would call the file damaged. @throws RaftctlError E_USAGE */
export async function refuseEtcdFile(path: string, instead: 'status' | 'restore'): Promise<void> {
  if (!(await isEtcdFile(path))) return;
  const hint = `etcdutl snapshot ${instead} ${shellWord(path)}`;
  throw usageError(`${path} is a snapshot of etcd, which raftctl can only verify`, hint);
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
  let tail = Buffer.alloc(0);
  return {
    push(bytes) {
      const unhashed = Buffer.concat([tail, bytes]);
      hash.update(unhashed.subarray(0, -sha256Bytes));
      tail = unhashed.subarray(-sha256Bytes);
    },
    end() {
      if (hash.digest().equals(tail)) return { info: { index: null, term: null } };
      throw new RaftctlError('E_CORRUPT', `${name} does not end with its SHA-256`, {
        facts: ['it is damaged, cut short, or was copied from a data directory'],
      });
    },
  };
}
