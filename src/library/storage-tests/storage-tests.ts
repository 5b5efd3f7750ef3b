import { contractCases } from './contract.js';
import { faultCases } from './faults.js';
import type { StorageHarness, WritableStorage } from './group.js';

/** One case. */
export interface StorageTest {
  readonly name: string;
  /** Rejects if the storage fails the case. */
  readonly run: () => Promise<void>;
}

/** The cases for one kind of storage. Each creates its own storages, and closes them at its end. */
export function storageTests<S extends WritableStorage>(harness: StorageHarness<S>): StorageTest[] {
  return Object.entries({ ...contractCases, ...faultCases }).map(([name, story]) => ({
    name,
    async run() {
      const open = new Set<S>();
      const opened = (storage: S) => {
        open.add(storage);
        return storage;
      };
      try {
        await story({
          create: async () => opened(await harness.create()),
          async reopen(storage: S) {
            open.delete(storage);
            return opened(await harness.reopen(storage));
          },
        });
      } finally {
        for (const storage of open) await harness.close?.(storage);
      }
    },
  }));
}
