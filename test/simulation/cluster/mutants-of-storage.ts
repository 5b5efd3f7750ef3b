import type { Mutant } from './mutants.js';

/** Bugs of the storage, and of what relies on it. */
export const storageMutants: readonly Mutant[] = [
  {
    name: 'X13',
    profile: 'disk',
    what: 'the applied index is written later than the state',
    changes: [
      {
        file: 'storage/lmdb-store',
        from: 'appliedRecord.write(batch, environment, appliedState(this.applied, this.keyspace));',
        to: 'appliedRecord.write(batch, environment, appliedState(this.writtenBefore ?? this.applied, this.keyspace));\n        this.writtenBefore = this.applied;',
      },
    ],
  },
  {
    name: 'X41',
    profile: 'snapshots',
    what: 'the log is compacted before the database has the state that follows from it',
    changes: [
      {
        file: 'storage/lmdb-store',
        from: 'if (index > this.#settledApplied)\n',
        to: 'if (false)\n',
      },
      // A snapshot is read from the database, so its index is a second guard against this bug.
      {
        file: 'node/snapshots',
        from: 'this.compact(snapshot.index - keepEntries, [...matches, ...commits])',
        to: 'this.compact(this.context.options.store.applied.index, matches)',
      },
    ],
  },
  {
    name: 'X17',
    profile: 'members',
    what: 'a snapshot does not bring the hard state along',
    changes: [
      {
        file: 'storage/lmdb-store',
        from: 'this.#setHardState(batch, { ...this.#hardState, commit: Math.max(this.#hardState.commit, index) });',
        to: '',
      },
      {
        file: 'storage/database/meta-records',
        from: 'commit: Math.max(hardState.commit, begun)',
        to: 'commit: hardState.commit',
      },
      {
        file: 'node/loop/driver',
        from: 'this.heldHardState = ready.hs ?? this.heldHardState;',
        to: 'this.heldHardState = snapshot === undefined ? (ready.hs ?? this.heldHardState) : undefined;',
      },
    ],
  },
  {
    name: 'X19',
    profile: 'disk',
    what: 'the log is compacted beyond what is applied',
    changes: [
      {
        file: 'node/snapshots',
        from: 'this.compact(snapshot.index - keepEntries, [...matches, ...commits])',
        to: 'this.compact(this.context.options.store.lastIndex(), [])',
      },
      {
        file: 'storage/lmdb-store',
        from: 'assert(index <= this.applied.index, `cannot compact',
        to: 'assert(true, `cannot compact',
      },
    ],
  },
  {
    name: 'X30',
    what: 'a page of entries is empty if the first one is larger than the limit',
    changes: [
      {
        file: 'storage/log/entry-log',
        from: 'if (entries.length > 0 && bytes > maxBytes)',
        to: 'if (bytes > maxBytes)',
      },
    ],
  },
  {
    name: 'X31',
    what: 'the term at the index of the snapshot is wrong',
    changes: [
      {
        file: 'storage/log/entry-log',
        from: 'return this.#bounds.truncatedTerm;',
        to: 'return this.#bounds.truncatedTerm + 1;',
      },
    ],
  },
  {
    name: 'X33',
    profile: 'disk',
    what: 'a damaged entry is taken for a torn end, and the log cut before it',
    changes: [
      {
        file: 'storage/log/entry-log',
        from: 'const loaded = this.#load(index);',
        to: `const previous = this.#checksumAt(index - 1);
            if (!isIntact(previous, index, this.#readRecord(index))) {
                this.#bounds = { ...this.#bounds, lastIndex: index - 1, lastChecksum: previous };
                verified.length = 0;
                continue;
            }
            const loaded = this.#load(index);`,
      },
      {
        file: 'storage/lmdb-store',
        from: 'return { hardState: this.#hardState, confState',
        to: 'return { hardState: { ...this.#hardState, commit: Math.min(this.#hardState.commit, this.lastIndex()) }, confState',
      },
    ],
  },
  {
    name: 'X36',
    profile: 'disk',
    what: 'a write to a full disk is acknowledged',
    changes: [
      {
        file: 'storage/journal/journal',
        from: 'if (error)\n',
        to: "if (error?.code === 'ENOSPC')\n                resolve();\n            else if (error)\n",
      },
    ],
  },
  {
    name: 'X37',
    profile: 'disk',
    what: 'a flush that failed is acknowledged',
    changes: [
      {
        file: 'storage/journal/journal',
        from: 'if (error)\n',
        to: "if (error?.code === 'EIO')\n                resolve();\n            else if (error)\n",
      },
    ],
  },
];
