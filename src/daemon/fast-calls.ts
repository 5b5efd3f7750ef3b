import { setFlagsFromString } from 'node:v8';

/**
 * V8 aborts the process if a garbage collection inside a "fast call" discards the code of the caller. Node makes such
 * calls with small arrays, as in `zlib.crc32` and `Buffer.compare`. Ordinary calls cost a few nanoseconds more.
 * Call it after the code is loaded, because cached code is valid only for the flags that it was compiled with.
 */
export function avoidFastCalls(): void {
  setFlagsFromString('--no-turbo-fast-api-calls');
}
