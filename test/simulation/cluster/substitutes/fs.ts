/* `node:fs` for `src/storage`. Only the journal's `write` is replaced. */

export * from 'node:fs';
export { write } from './write.js';
