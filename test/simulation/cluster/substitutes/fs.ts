/* `node:fs` for `src/storage`. */

import * as fs from 'node:fs';
import { systemError } from '../machine.js';

export * from 'node:fs';
export { write } from './write.js';

/** A simulated database has no pages. Without the code of the thread that reads them, the store uses a cursor. */
export function readFileSync(path: string, encoding: BufferEncoding): string {
  if (path.endsWith('/scan/worker.cjs')) throw systemError('ENOENT', path);
  return fs.readFileSync(path, encoding);
}
