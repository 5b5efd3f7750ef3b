import { fileURLToPath } from 'node:url';
import type { Mutant } from '../simulation/cluster/mutants.js';

/** Bugs that are patched into the compiled modules of real nodes. The torture test must find each. */
export const plantedBugs: readonly Mutant[] = [
  {
    name: 'early-promises',
    what: 'votes and entries are promised at once, and written a moment later',
    changes: [
      {
        file: 'node/loop/driver',
        from: 'if (!mustWrite)\n            this.release();',
        to: 'own.flushed = true;\n        queueMicrotask(() => this.release());\n        if (!mustWrite)\n            this.release();',
      },
      {
        file: 'storage/journal/journal',
        from: 'return writeThrough(file.handle, record, position);',
        to: 'return new Promise((resolve) => setTimeout(resolve, 300)).then(() => writeThrough(file.handle, record, position));',
      },
    ],
  },
  {
    name: 'late-reads',
    what: 'reads are answered from the database, which is behind what is applied',
    changes: [
      {
        file: 'storage/lmdb-store',
        from: 'view() {\n        return this.#applyTxn;',
        to: 'view() {\n        return this.#applyTxn.flushed;',
      },
    ],
  },
  {
    name: 'unconfirmed-reads',
    what: 'a node that believes it leads answers reads without asking a quorum',
    changes: [
      {
        file: 'node/calls/reading',
        from: 'if (consistency !== Consistency.LOCAL)\n',
        to: 'if (consistency !== Consistency.LOCAL && !this.context.isLeader)\n',
      },
    ],
  },
  {
    name: 'retries-applied',
    what: 'a change that is sent again is applied again',
    changes: [
      {
        file: 'node/state/sessions',
        from: 'const before = isNew ? undefined : readResult(txn, client, session.sequence);',
        to: 'const before = undefined;',
      },
    ],
  },
];

/** The environment variable that selects the bug. */
export const plantedBugVariable = 'PLANTED_BUG';

/** Returns shell commands that plant a bug in the node started after them. */
export function setupWithBug(name: string): string {
  // The hooks run outside vitest, so they must be the compiled files.
  const hooks = fileURLToPath(new URL('../../dist/test/torture/plant.js', import.meta.url)).replace(
    '/dist/dist/',
    '/dist/',
  );
  return `export NODE_OPTIONS='--import=${hooks}' ${plantedBugVariable}=${name}`;
}
