import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../../base/errors.js';
import { recordName } from '../damage.js';
import { unsealRecord } from '../database/sealed-record.js';
import type { Table } from '../database/table.js';
import { readRecoveryNote, readRetiredIds, readSettings } from '../directory/identity.js';
import type { OfflineReading } from './reading.js';
import { verifySnapshotFile } from './snapshot-file.js';

/** Further findings are only counted. */
const LISTED_MAX = 100;
/** Records that are checked before the event loop runs again, for example to handle Ctrl-C. */
const RECORDS_PER_TURN = 1000;

/**
 * Verifies all checksums in a data directory: small files, log, state and snapshot files. Continues after damage if it
 * can. Returns how much it checked, and one sentence for each finding. `isDataSound` ignores the snapshot files.
 */
export async function checkDirectory(reading: OfflineReading, clusterId: string) {
  const { dataDir, environment } = reading;
  const findings = new Findings();
  for (const read of [readSettings, readRecoveryNote, readRetiredIds]) await findings.attempt(() => read(dataDir));
  const isReadable = await findings.attempt(() => reading.stored);
  // Reading meta records by name misses one whose name is damaged.
  if (isReadable) await checkTable(environment.meta, findings);
  const entries = isReadable ? await checkLog(reading, findings) : 0;
  const stateRecords = isReadable ? await checkTable(environment.states[reading.stored.keyspace], findings) : 0;
  const isDataSound = findings.count === 0;
  const paths = await reading.snapshotPaths();
  for (const path of paths) {
    await findings.attempt(async () => {
      const { header } = await verifySnapshotFile(path);
      if (header.clusterId !== clusterId) findings.add(`${path} belongs to cluster ${header.clusterId}`);
    });
  }
  const { listed: damaged, count: damagedCount } = findings;
  return { entries, stateRecords, snapshotFiles: paths.length, damaged, damagedCount, isDataSound };
}

async function checkLog(reading: OfflineReading, findings: Findings): Promise<number> {
  const { truncatedIndex, lastIndex } = reading.stored.bounds;
  let checked = 0;
  await findings.attempt(async () => {
    for (let index = truncatedIndex + 1; index <= lastIndex; index++) {
      // If LMDB cannot read a page, it cannot read the later entries either. This throws then, and ends the check.
      reading.record(index);
      await findings.attempt(() => reading.entry(index));
      if (++checked % RECORDS_PER_TURN === 0) await nextTurn();
    }
  });
  return checked;
}

async function checkTable(table: Table, findings: Findings): Promise<number> {
  let checked = 0;
  await findings.attempt(async () => {
    for (const { key, value } of table.range({ start: new Uint8Array() })) {
      if (unsealRecord(key, value) === undefined) findings.add(`${recordName(table.name, key)} is damaged`);
      if (++checked % RECORDS_PER_TURN === 0) await nextTurn();
    }
  });
  return checked;
}

class Findings {
  readonly listed: string[] = [];
  count = 0;

  add(sentence: string): void {
    if (this.count++ < LISTED_MAX) this.listed.push(sentence);
  }

  /** Runs a check and records its error. Returns whether it passed. */
  async attempt(check: () => unknown): Promise<boolean> {
    try {
      await check();
      return true;
    } catch (thrown) {
      this.add(messageOf(thrown));
      return false;
    }
  }
}
