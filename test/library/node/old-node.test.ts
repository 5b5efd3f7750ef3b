import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createClient } from '../../../src/client/library/index.js';
import { startNode } from '../../../src/library/node/index.js';
import { temporaryFolder } from '../../end-to-end/binary.js';

test('on an older Node, the library refuses to start and creates no data directory', async () => {
  const { path, remove } = temporaryFolder();
  const { node } = process.versions;
  onTestFinished(() => {
    Object.defineProperty(process.versions, 'node', { value: node });
    remove();
  });
  Object.defineProperty(process.versions, 'node', { value: '24.11.0' });
  const refusal = { code: 'E_USAGE', message: 'this package needs Node 26 or newer, not 24.11.0' };
  const dataDir = join(path, 'data');

  await expect(startNode({ id: 1, dataDir, listen: '127.0.0.1:0' })).rejects.toMatchObject(refusal);
  expect(existsSync(dataDir)).toBe(false);
  expect(() => createClient({ endpoints: ['127.0.0.1:7401'] })).toThrow(expect.objectContaining(refusal));
});
