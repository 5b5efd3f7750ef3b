import { randomBytes } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { damagedData, diskError, rebuildHint } from '../damage.js';
import { type Environment, openEnvironment, WriteBatch } from '../database/environment.js';
import { type BootRecord, bootRecord, type JournalMark, journalMark } from '../database/meta-records.js';
import { readIfExists } from '../directory/small-files.js';
import { JOURNAL_FILES, removeJournal } from './journal.js';
import { JOURNAL_PAGE_BYTES, type JournalRecord, readWrites, recordAt } from './record.js';

/**
 * Writes the unsettled records of the journal, and `boot` if given, to the database in one flushed transaction.
 * @returns the id of the next journal; the records now in the files no longer count
 * @throws RaftctlError E_CORRUPT if the journal is damaged or missing
 */
export async function replayJournal(dataDir: string, environment: Environment, boot?: BootRecord): Promise<number> {
  const records = await unsettledRecords(dataDir, journalMark.read(environment));
  const replayed = records.flatMap((record) => [...readWrites(record, environment.tables)]);
  const id = randomBytes(6).readUIntBE(0, 6);
  const batch = new WriteBatch();
  journalMark.write(batch, environment, { id, settled: 0, hasFiles: false });
  if (boot !== undefined) bootRecord.write(batch, environment, boot);
  await environment.write([...replayed, ...batch.writes]);
  return id;
}

/**
 * Replays and removes the journal that a killed node has left. The caller holds the lock of the directory.
 * @throws RaftctlError as `replayJournal`; E_DISK
 */
export async function settleJournal(dataDir: string): Promise<void> {
  const names = await readdir(dataDir);
  const hasFiles = JOURNAL_FILES.some((name) => names.includes(name));
  const environment = openEnvironment(dataDir, hasFiles ? 'writing' : 'reading');
  try {
    if (!hasFiles && !journalMark.read(environment)?.hasFiles) return;
    await replayJournal(dataDir, environment);
  } catch (thrown) {
    const hint = 'make space, or copy the whole directory to another disk; do not delete the journal';
    throw diskError(`the journal in ${dataDir} cannot be written to the database`, thrown, { hint });
  } finally {
    await environment.close();
  }
  await removeJournal(dataDir);
}

/**
 * The durable records that the database lacks, in order.
 *
 * A record that was in flight at the crash may be missing or torn. Neither it nor a later one was acknowledged, so they
 * are dropped. But a record that was flushed before another one started must be intact.
 */
async function unsettledRecords(dataDir: string, mark: JournalMark | undefined): Promise<JournalRecord[]> {
  if (mark === undefined) return [];
  const records: JournalRecord[] = [];
  for (const name of JOURNAL_FILES) {
    const file = await readIfExists(join(dataDir, name));
    if (file !== undefined) records.push(...unsettledIn(file, mark));
    else if (mark.hasFiles) throw missingJournal(dataDir, name);
  }
  records.sort((a, b) => a.sequence - b.sequence);
  const gap = records.findIndex(({ sequence }, position) => sequence !== mark.settled + position);
  if (gap === -1) return records;
  const missing = mark.settled + gap;
  if (records.slice(gap).some(({ sequence, inFlight }) => sequence - inFlight > missing)) {
    throw damagedData(`the journal in ${dataDir} is damaged: record ${missing} was flushed, but cannot be read`);
  }
  return records.slice(0, gap);
}

function missingJournal(dataDir: string, name: string): Error {
  return damagedData(`${join(dataDir, name)} is missing, but the node did not stop cleanly`, {
    facts: [
      'the journal had the latest writes and votes of this node',
      `only if no other node is left: accept that loss by creating ${name} as an empty file`,
    ],
    hint: `put the file back, or ${rebuildHint()}`,
  });
}

/** Searches every page of a file, so that it also finds records after a gap. */
function* unsettledIn(file: Buffer, { id, settled }: JournalMark): Generator<JournalRecord> {
  for (let at = 0; at < file.length;) {
    const record = recordAt(file, at);
    const isUnsettled = record?.id === id && record.sequence >= settled;
    if (isUnsettled) yield record;
    at = isUnsettled ? record.end : at + JOURNAL_PAGE_BYTES;
  }
}
