import { defineConfig } from 'vitest/config';

// Checks that V8 still behaves as an optimisation assumes. Run it on a new version of Node.
export default defineConfig({ test: { include: ['bench/v8/*.test.ts'], pool: 'forks', testTimeout: 120_000 } });
