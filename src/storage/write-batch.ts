import type { Environment } from './database/environment.js';
import type { Table, Write } from './database/table.js';

/** Gathers writes in their order. Keys and values belong to the disk from then on, until the database has them. */
export class WriteBatch {
  readonly writes: Write[] = [];

  /**
   * @param isJournaled false for what can be had again, and goes to the database alone
   * @param onSettled called when the database has it
   */
  constructor(
    readonly isJournaled = true,
    readonly onSettled?: () => void,
  ) {}

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    this.writes.push({ table, key, value });
  }

  remove(table: Table, key: Uint8Array): void {
    this.writes.push({ table, key, value: undefined });
  }
}

/**
 * Hands writes to the database as one transaction. Resolves when it is flushed, and is what is read from then on. Of the records of the meta table, which are
 * written with each turn, it gets the last.
 */
export async function writeToDatabase(environment: Environment, batches: readonly WriteBatch[]): Promise<void> {
  const records: Write[] = [];
  const metaRecords = new Map<Uint8Array, Write>();
  for (const { writes } of batches) {
    for (const write of writes) {
      if (write.table === environment.meta) metaRecords.set(write.key, write);
      else records.push(write);
    }
  }
  records.push(...metaRecords.values());
  await environment.write(records);
}
