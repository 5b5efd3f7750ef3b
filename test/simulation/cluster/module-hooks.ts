import { readFileSync } from 'node:fs';
import type { LoadHookSync, ResolveHookSync } from 'node:module';
import { type Mutant, mutate } from './mutants.js';

/** The imports of `src/storage` and their replacements. */
const SUBSTITUTES: Readonly<Record<string, string>> = {
  lmdb: 'lmdb.js',
  'node:fs': 'fs.js',
  'node:fs/promises': 'fs-promises.js',
  'node:timers/promises': 'timers-promises.js',
};

/** A loader hook that runs the unchanged storage code on simulated disks, by redirecting its imports. */
export const resolveSimulated: ResolveHookSync = (specifier, context, next) => {
  const substitute = context.parentURL?.includes('/src/storage/') === true ? SUBSTITUTES[specifier] : undefined;
  if (substitute === undefined) return next(specifier, context);
  return { url: new URL(`./substitutes/${substitute}`, import.meta.url).href, shortCircuit: true };
};

/** A loader hook that patches the modules of a mutant, if there is one. */
export function loadMutated(mutant: Mutant | undefined): LoadHookSync {
  return (url, context, next) => {
    const changes = mutant?.changes.filter(({ file }) => url.endsWith(`/dist/src/${file}.js`)) ?? [];
    if (changes.length === 0) return next(url, context);
    return { format: 'module', source: mutate(readFileSync(new URL(url), 'utf8'), changes), shortCircuit: true };
  };
}
