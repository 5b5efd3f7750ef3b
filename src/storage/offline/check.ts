import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { unsealRecord } from '../database/sealed-record.js';
import { readRecoveryNote, readRetiredIds, readSettings } from '../directory/identity.js';
import { SNAPSHOT_FOLDER } from '../open-store.js';
import { COMPLETE } from '../snapshots/catalog.js';
import type { OfflineReading } from './reading.js';
import { verifySnapshotFile } from './snapshot-file.js';

/** Findings that are named; further ones are counted. */
const NAMED_MAX = 100;
/** Records that are looked at before other work, such as Ctrl-C, has its turn. */
const RECORDS_PER_TURN = 1000;

/** What was looked at, and what is wrong with it. */
export interface DirectoryCheck {
  readonly entries: number;
  readonly stateRecords: number;
  readonly snapshotFiles: number;
  /** What is damaged, each in a sentence; the first hundred. */
  readonly damaged: readonly string[];
  readonly damagedCount: number;
}

/**
 * Reads everything in a data directory and holds it against its checksums: notes, settings, the log with its chain, the applied state,
 * the snapshot files. Goes on behind what is damaged, as far as that can be.
 */
export async function checkDirectory(reading: OfflineReading, clusterId: string): Promise<DirectoryCheck> {
  return new Checking(reading, clusterId).run();
}

class Checking {
  readonly #damaged: string[] = [];
  #damagedCount = 0;

  constructor(
    private readonly reading: OfflineReading,
    private readonly clusterId: string,
  ) {}

  async run(): Promise<DirectoryCheck> {
    const { dataDir } = this.reading;
    await this.#attempt(() => readSettings(dataDir));
    await this.#attempt(() => readRecoveryNote(dataDir));
    await this.#attempt(() => readRetiredIds(dataDir));
    const isReadable = await this.#attempt(() => this.reading.stored);
    if (isReadable) await this.#attempt(() => this.#checkMeta());
    const entries = isReadable ? await this.#checkLog() : 0;
    const stateRecords = isReadable ? await this.#checkState() : 0;
    const snapshotFiles = await this.#checkSnapshots();
    return { entries, stateRecords, snapshotFiles, damaged: this.#damaged, damagedCount: this.#damagedCount };
  }

  /** A record whose name is damaged is one that nobody asks for. */
  #checkMeta(): void {
    for (const { key, value } of this.reading.environment.meta.range()) {
      if (unsealRecord(key, value) === undefined) {
        this.#name(`the record ${Buffer.from(key).toString()} of the database is damaged`);
      }
    }
  }

  async #checkLog(): Promise<number> {
    const { truncatedIndex, lastIndex } = this.reading.stored.bounds;
    for (let index = truncatedIndex + 1; index <= lastIndex; index++) {
      const isSound = await this.#attempt(() => this.reading.entry(index));
      // If LMDB cannot read a page, it cannot read the entries after it either.
      if (!isSound && !this.#isReadable(index)) return index - truncatedIndex - 1;
      if (index % RECORDS_PER_TURN === 0) await nextTurn();
    }
    return lastIndex - truncatedIndex;
  }

  #isReadable(index: number): boolean {
    try {
      this.reading.record(index);
      return true;
    } catch {
      return false;
    }
  }

  async #checkState(): Promise<number> {
    const table = this.reading.environment.states[this.reading.stored.keyspace];
    let checked = 0;
    for (let after: Uint8Array | undefined; ; await nextTurn()) {
      const start = after ?? new Uint8Array();
      const options = { start, exclusiveStart: after !== undefined, limit: RECORDS_PER_TURN };
      let records = 0;
      const isReadable = await this.#attempt(() => {
        for (const { key, value } of table.range(options)) {
          records++;
          after = key;
          if (unsealRecord(key, value) === undefined) {
            this.#name(`the record ${Buffer.from(key).toString('hex')} of the state is damaged`);
          }
        }
      });
      checked += records;
      if (!isReadable || records < RECORDS_PER_TURN) return checked;
    }
  }

  async #checkSnapshots(): Promise<number> {
    const folder = join(this.reading.dataDir, SNAPSHOT_FOLDER);
    const names = (await readdir(folder).catch(() => [])).filter((name) => name.endsWith(COMPLETE));
    for (const name of names) {
      await this.#attempt(async () => {
        const { header } = await verifySnapshotFile(join(folder, name));
        if (header.clusterId === this.clusterId) return;
        throw new RaftctlError('E_CORRUPT', `${join(folder, name)} is of cluster ${header.clusterId}`);
      });
    }
    return names.length;
  }

  /** @returns whether it went well; what is damaged is named */
  async #attempt(look: () => unknown): Promise<boolean> {
    try {
      await look();
      return true;
    } catch (thrown) {
      this.#name(messageOf(thrown));
      return false;
    }
  }

  #name(sentence: string): void {
    this.#damagedCount++;
    if (this.#damaged.length < NAMED_MAX) this.#damaged.push(sentence);
  }
}
