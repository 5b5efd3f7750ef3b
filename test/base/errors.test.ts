import { expect, test, vi } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';

test('instanceof recognizes an error from another copy of the library', async () => {
  vi.resetModules();
  const copy = await import('../../src/base/errors.js');
  expect(copy.RaftctlError).not.toBe(RaftctlError);
  expect(new copy.RaftctlError('E_USAGE', 'no such query')).toBeInstanceOf(RaftctlError);
  expect(new Error('anything')).not.toBeInstanceOf(RaftctlError);
});
