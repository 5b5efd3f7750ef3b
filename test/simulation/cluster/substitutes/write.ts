import type { Handle } from './fs-promises.js';

/** `write` of `node:fs` for a simulated disk, on which the handle serves as the descriptor. */
export function write(
  file: Handle,
  bytes: Uint8Array,
  offset: number,
  length: number,
  at: number,
  onWritten: (error: Error | null, written: number) => void,
): void {
  file.write(bytes.subarray(offset, offset + length), at).then(
    () => onWritten(null, length),
    (error: Error) => onWritten(error, 0),
  );
}
