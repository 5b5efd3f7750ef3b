import { readFileSync } from 'node:fs';
import { codeOf } from '../base/errors.js';

/**
 * Whether this process has a limit, as of `ulimit -v` or `ulimit -d`. It can be set while the process runs. If the limits
 * cannot be read for lack of files, there may be one.
 */
export function isLimited(resource: 'address space' | 'data size'): boolean {
  try {
    return new RegExp(`^Max ${resource} +\\d`, 'm').test(readFileSync('/proc/self/limits', 'latin1'));
  } catch (thrown) {
    return ['EMFILE', 'ENFILE'].includes(codeOf(thrown) ?? '');
  }
}
