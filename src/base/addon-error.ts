import { codeOf, messageOf, RaftctlError } from './errors.js';

/** A plain error if LMDB's addon, the only native code of this package, could not be loaded. Otherwise undefined. */
export function addonError(thrown: unknown): RaftctlError | undefined {
  const [reason = ''] = messageOf(thrown).trim().split('\n');
  const isMissing = /^No native build was found|Cannot find (?:module|package) '(?:lmdb'|@lmdb\/)/.test(reason);
  if (codeOf(thrown) !== 'ERR_DLOPEN_FAILED' && !isMissing) return undefined;
  const glibc = /GLIBC_([\d.]+)' not found/.exec(reason)?.[1];
  const [why, hint] = glibc
    ? [`it needs glibc ${glibc} or newer`, 'use a newer system, or a container: see docs/install.md']
    : ['its addon is missing, or does not work here', 'install the build for this system: see docs/install.md'];
  const facts = [reason, 'nodes and their data directories need LMDB; commands that only call a cluster do not'];
  return new RaftctlError('E_USAGE', `LMDB cannot be loaded: ${why}`, { facts, hint, cause: thrown });
}
