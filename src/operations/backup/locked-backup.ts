/** Checks an encrypted backup without its identity, by the hash in its name. */
import { basename } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import { checkLocked } from '../../input/age.js';
import type { NotChecked } from '../../model/observation.js';
import { parseBackupName } from './backup-name.js';
import type { Gap } from './proof.js';

export interface LockedBackup {
  readonly bytes: number;
  /** Whether it still has the bytes that were verified when it was saved. False if its name cannot tell. */
  readonly isIntact: boolean;
  readonly checked: readonly string[];
  readonly notChecked: readonly NotChecked[];
  readonly gaps: readonly Gap[];
}

/** @throws RaftctlError E_CORRUPT, E_USAGE */
export async function checkLockedBackup(path: string): Promise<LockedBackup> {
  const { bytes, sha256 } = await checkLocked(path);
  const digest = parseBackupName(basename(path))?.digest;
  const checked = ['the date in its name', 'the header of age'];
  if (digest === undefined) {
    const reason = 'it is encrypted, and its name has no hash, so damage stays unseen; add --identity FILE';
    const missed = { check: 'its content', reason };
    return { bytes, isIntact: false, checked, notChecked: [missed], gaps: [{ ...missed, isOfOldRelease: true }] };
  }
  if (!sha256.startsWith(digest)) {
    throw new RaftctlError('E_CORRUPT', `${path} is damaged: it does not have the hash in its name`, {
      hint: 'save a new backup; if you have encrypted this one again, verify it with --identity FILE',
    });
  }
  const notChecked = [{ check: 'that your identity opens it', reason: 'add --identity FILE' }];
  return { bytes, isIntact: true, checked: [...checked, 'the hash of all its bytes'], notChecked, gaps: [] };
}
