import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { refuseOldNode } from '../../../src/base/errors.js';
import { createClient } from '../../../src/client/library/index.js';
import { startNode } from '../../../src/library/node/index.js';
import { temporaryFolder } from '../../harness/binary.js';

test('on an older Node, the library refuses to start and creates no data directory', async () => {
  const { path, remove } = temporaryFolder();
  const { node } = process.versions;
  onTestFinished(() => {
    Object.defineProperty(process.versions, 'node', { value: node });
    remove();
  });
  Object.defineProperty(process.versions, 'node', { value: '26.9.0' });
  const refusal = { code: 'E_USAGE', message: 'this package needs Node 26.10 or newer, not 26.9.0' };
  const dataDir = join(path, 'data');

  await expect(startNode({ id: 1, dataDir, listen: '127.0.0.1:0' })).rejects.toMatchObject(refusal);
  expect(existsSync(dataDir)).toBe(false);
  expect(() => createClient({ endpoints: ['127.0.0.1:7401'] })).toThrow(expect.objectContaining(refusal));
});

test('the library accepts exactly the versions of `engines`', () => {
  expect(JSON.parse(readFileSync('package.json', 'utf8')).engines).toEqual({ node: '>=26.10' });
  for (const version of ['24.11.0', '26.2.0', '26.9.9']) expect(() => refuseOldNode(version)).toThrow(version);
  for (const version of ['26.10.0', '26.100.1', '27.0.0']) expect(() => refuseOldNode(version)).not.toThrow();
});
