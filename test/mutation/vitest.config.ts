import { defineConfig } from 'vitest/config';
import { QuickestFirst } from './quickest-first.js';

/** The tests of `npm run mutate`: the quick tests of the core, in one process, because they run again for each mutant. */
export default defineConfig({
  test: {
    include: ['test/raft/**/*.test.ts', 'test/transcripts/**/*.test.ts'],
    exclude: [
      // These exhaustive and random searches take too long to run for each mutant.
      'test/raft/{malformed,random-histories,unchanged}.test.ts',
      '**/*.long.test.ts',
    ],
    setupFiles: ['test/mutation/one-seed.ts'],
    isolate: false,
    fileParallelism: false,
    sequence: { sequencer: QuickestFirst },
    disableConsoleIntercept: true,
    testTimeout: 60_000,
  },
});
