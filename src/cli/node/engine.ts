import { setFlagsFromString } from 'node:v8';

/** Loads the code of a node, and sets up V8 for a process that runs for months. */
export async function loadTuned<Module>(load: () => Promise<Module>): Promise<Module> {
  // An election runs hundreds of functions for the first time, while writers wait. So all are compiled now, and kept.
  setFlagsFromString('--no-lazy');
  const module = await load();
  setFlagsFromString('--lazy');
  setFlagsFromString('--no-flush-bytecode');
  // V8 aborts if a collection inside a fast call, such as zlib.crc32 of a small array, discards the caller's code.
  setFlagsFromString('--no-turbo-fast-api-calls');
  return module;
}
