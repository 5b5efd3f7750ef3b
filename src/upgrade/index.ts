/**
 * Takes over the data of formats 1 to 4.
 *
 *     format   differs from the next one in
 *     1        each key counts its own versions; sessions keep no digests
 *     2        the history has no groups, and drops its oldest event
 *     3        nothing that is converted here
 *     4        a key is one record with a JSON text; conditions compare JSON
 *
 * Each node converts its state at its first start, at its own applied index (convert.ts). Its log, or that of a leader,
 * may hold more old entries. These keep their old rules (old-machines.ts). So all replicas agree if this holds for every
 * old entry, byte for byte:
 *
 *     convert(apply in the old release(state)) = apply here(convert(state))
 *
 * The converted state names its old format. New commands carry a format, and the first one removes that mark
 * (src/node/state/revision.ts). Outside this folder, the old rules are the few lines that mention `oldFormat`.
 */
export { upgradeDirectory } from './convert.js';
export { UpgradedKvMachine, UpgradedRegisterMachine } from './old-machines.js';
