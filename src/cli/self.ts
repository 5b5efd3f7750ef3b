import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { isSea } from 'node:sea';

/** The arguments of `process.execPath` that start this program again. The single executable needs none. */
export function selfArguments(script = process.argv[1] ?? ''): string[] {
  return isSea() ? [] : [resolve(script)];
}

/** The build collects them. Those of the single executable include Node's. */
export function readLicences(): Promise<string> {
  const root = dirname(createRequire(import.meta.url).resolve('raftctl/package.json'));
  return readFile(join(root, 'dist/bundle/LICENSES.txt'), 'utf8');
}
