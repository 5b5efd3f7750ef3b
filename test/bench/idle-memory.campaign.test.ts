import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { checkout } from '../harness/environment.js';

test('an idle node needs some kilobytes', () => {
  // In a test's process, memory that earlier tests release would count against the nodes.
  const program = `import { idleMemory } from './dist/bench/core/idle-memory.js';
    process.stdout.write(String(idleMemory(1000).measure()));`;
  const bytes = Number(execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd: checkout }));
  expect(bytes).toBeGreaterThan(1000);
  expect(bytes).toBeLessThan(20_000);
});
