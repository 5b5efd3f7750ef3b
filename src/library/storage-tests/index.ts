/**
 * `raftctl/raft/storage-tests`: tests for a custom `Storage`, for any test framework.
 *
 * ```ts
 * for (const { name, run } of storageTests({ create, reopen })) test(name, run);
 * ```
 *
 * `contract.ts` tests single calls. `faults.ts` runs a group on the storage (`group.ts`), with crashes between writes.
 * The tests cannot see whether a write is flushed, or what a crash inside one call leaves.
 * @module
 */
export type { StorageHarness, WritableStorage } from './group.js';
export { type StorageTest, storageTests } from './storage-tests.js';
