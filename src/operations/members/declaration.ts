/** A member file as the request of `member plan -f` and `member apply -f`. */
import { RaftctlError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { inputName, STANDARD_INPUT } from '../../input/read-input.js';
import type { Declaration, Dialogue } from './engine.js';
import { compareMembers, namesOf } from './member-diff.js';
import { readSpec } from './member-file.js';

/** Reads a member file. @throws RaftctlError as `readSpec` */
export async function readDeclaration(path: string, caution: Dialogue['caution']): Promise<Declaration> {
  const spec = await readSpec(path);
  const name = inputName(path);
  return (cluster, membership) => {
    const comparison = compareMembers(cluster, spec, membership);
    const { differences, doubts, manualSteps } = comparison;
    const hint = `to see all differences: ${fileCommand('diff', path)}`;
    if (doubts.length > 0) {
      throw new RaftctlError('E_REFUSED', `${name} cannot be applied as it is`, { facts: doubts, hint });
    }
    if (manualSteps.length > 0) {
      throw new RaftctlError('E_REFUSED', `${name} has differences that need work by hand first`, {
        facts: manualSteps,
        hint: `for the commands: ${fileCommand('diff', path)}`,
      });
    }
    const leaving = differences.filter(({ kind }) => kind === 'remove');
    if (leaving.length > 0)
      caution({ code: 'W_REMOVES', message: `not in ${name}, and so to be removed: ${namesOf(leaving)}` });
    return comparison;
  };
}

/** The command that reads the same file. */
export function fileCommand(verb: 'apply' | 'diff', path: string): string {
  return `raftctl member ${verb} -f ${path === STANDARD_INPUT ? 'FILE' : shellWord(path)}`;
}
