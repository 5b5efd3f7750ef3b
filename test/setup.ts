import * as fc from 'fast-check';
import { afterAll, expect, vi } from 'vitest';
import { registerCleanUp } from './clean-up.js';
import { seed } from './harness/environment.js';

// Runs before each test file, even if files share a process.
registerCleanUp();

// A variable or a spy that one file leaves behind would reach whichever file its process runs next.
afterAll(() => {
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

// Outside production, oclif looks for TypeScript sources.
process.env['NODE_ENV'] = 'production';

fc.configureGlobal({ seed });

// Expected texts do not depend on the ports that test servers get.
const chosenPort = /(?<=127\.0\.0\.1:)\d{5}/g;
expect.addSnapshotSerializer({
  test: (value) => typeof value === 'string' && value.search(chosenPort) >= 0,
  serialize: (text: string, config, indent, depth, refs, print) =>
    print(text.replace(chosenPort, '<port>'), config, indent, depth, refs),
});
