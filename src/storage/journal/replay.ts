import { randomBytes } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import { REBUILD_HINT } from '../damage.js';
import { type Environment, openEnvironment, WriteBatch, writeToDatabase } from '../database/environment.js';
import { type JournalMark, journalMark } from '../database/meta-records.js';
import { JOURNAL_FILES, JOURNAL_PAGE_BYTES, type JournalRecord, recordAt, removeJournal, writesOf } from './journal.js';

/**
 * Brings the database up to what its journal has.
 * @param also is written in the same transaction, which is flushed when this resolves
 * @returns the id of the next journal: what is in the files now counts no more
 * @throws RaftctlError E_CORRUPT where the journal is damaged
 */
export async function replayJournal(
  dataDir: string,
  environment: Environment,
  also: (batch: WriteBatch) => void,
): Promise<number> {
  const records = await unsettledRecords(dataDir, journalMark.read(environment));
  const id = randomBytes(6).readUIntBE(0, 6);
  const batch = new WriteBatch();
  journalMark.write(batch, environment, { id, settled: 0 });
  also(batch);
  await writeToDatabase(environment, [...records.map((record) => writesOf(record, environment)), batch]);
  return id;
}

/** Whether there is one: a node that has ended in order leaves none. */
export async function hasJournal(dataDir: string): Promise<boolean> {
  const names = await readdir(dataDir);
  return JOURNAL_FILES.some((name) => names.includes(name));
}

/**
 * The same for a directory that nobody is going to write to: what a killed node has left in its journal is in the database from then on. The
 * caller holds the lock.
 * @throws RaftctlError E_CORRUPT
 */
export async function settleJournal(dataDir: string): Promise<void> {
  if (!(await hasJournal(dataDir))) return;
  const environment = openEnvironment(dataDir);
  try {
    await replayJournal(dataDir, environment, () => {});
  } finally {
    await environment.close();
  }
  await removeJournal(dataDir);
}

/**
 * What was durable and is not in the database, in the order in which it was written. A record that was under way may be missing, or not written to
 * its end: then nobody was told of it, nor of those behind it, and they count for nothing. One that was flushed before another was begun must be
 * whole.
 */
async function unsettledRecords(dataDir: string, mark: JournalMark | undefined): Promise<JournalRecord[]> {
  if (mark === undefined) return [];
  const records: JournalRecord[] = [];
  for (const name of JOURNAL_FILES) records.push(...unsettledIn(await readIfThere(join(dataDir, name)), mark));
  records.sort((a, b) => a.place - b.place);
  const whole = records.findIndex(({ place }, position) => place !== mark.settled + position);
  if (whole === -1) return records;
  const missing = mark.settled + whole;
  if (records.slice(whole).some(({ place, underWay }) => place - underWay > missing)) throw damaged(dataDir, missing);
  return records.slice(0, whole);
}

/** The records of a file that can be read and that the database does not have, wherever they begin. */
function* unsettledIn(file: Buffer, { id, settled }: JournalMark): Generator<JournalRecord> {
  for (let at = 0; at < file.length; ) {
    const record = recordAt(file, at);
    const isUnsettled = record?.id === id && record.place >= settled;
    if (isUnsettled) yield record;
    at = isUnsettled ? record.end : at + JOURNAL_PAGE_BYTES;
  }
}

function damaged(dataDir: string, place: number): RaftctlError {
  const reason = `record ${place} cannot be read, and was flushed before others that can`;
  return new RaftctlError('E_CORRUPT', `the journal in ${dataDir} is damaged: ${reason}`, { hint: REBUILD_HINT });
}

async function readIfThere(path: string): Promise<Buffer> {
  return readFile(path).catch((thrown: NodeJS.ErrnoException) => {
    if (thrown.code === 'ENOENT') return Buffer.alloc(0);
    throw new RaftctlError('E_DISK', `${path} cannot be read: ${thrown.message}`, { cause: thrown });
  });
}
