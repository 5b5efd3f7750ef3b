import { resolve } from 'node:path';
import { isSea } from 'node:sea';

/** The arguments of `process.execPath` that start this program again. The single executable needs none. */
export function selfArguments(script = process.argv[1] ?? ''): string[] {
  return isSea() ? [] : [resolve(script)];
}
