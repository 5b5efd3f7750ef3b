import { existsSync, readdirSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';

/** Linux lists the open files of this process here. */
const descriptors = '/proc/self/fd';

/** Whether `openFiles` can tell. */
export const canListOpenFiles = existsSync(descriptors);

/** Paths of the files that this process has open. */
export function openFiles(): string[] {
  return readdirSync(descriptors).flatMap((number) => {
    try {
      return [readlinkSync(join(descriptors, number))];
    } catch {
      // The descriptor of the listing itself is already closed.
      return [];
    }
  });
}
