import { etcdSnapshot, type Format } from '../input/formats.js';
import type { StartCopy } from './copy.js';

/** The snapshots of other products that a drill can restore. */
export const copyStarters: ReadonlyMap<Format, () => Promise<{ startCopy: StartCopy }>> = new Map([
  [etcdSnapshot, () => import('./etcd/copy.js')],
]);
