/**
 * The rule of the commands that prove a backup or a restore: exit 0 means that it was proven. A fault exits with its
 * own code. If no fault was found, but a check could not be made, the exit code is 12.
 *
 * A limit of a format is not such a gap. For example, no command can check the bytes of etcd's values.
 */
import { RaftctlError } from '../../base/errors.js';
import type { NotChecked } from '../../model/observation.js';
import type { Warning } from '../../output/result.js';

/** A check that the command promises, and could not make. */
export interface Gap extends NotChecked {
  readonly hint?: string;
  /**
   * The file is of a release that gave it no means for this check, and the next backup ends the gap. That is only a
   * warning, so that an upgrade does not fail the monitoring of sound backups.
   */
  readonly isOfOldRelease?: boolean;
}

/** A command's verdict on one file or folder. */
export interface Evidence {
  /** Such as `prod.snap`, or `the restore of prod.snap`. */
  readonly subject: string;
  readonly fault?: RaftctlError | undefined;
  readonly gaps?: readonly Gap[];
}

export function isProven({ fault, gaps = [] }: Evidence): boolean {
  return fault === undefined && gaps.length === 0;
}

/** How a command ends. A fault of any subject comes before the gaps of the others. */
export function verdictOf(all: readonly Evidence[]): { error: RaftctlError | undefined; warnings: Warning[] } {
  const gaps = all.flatMap(({ subject, gaps = [] }) => gaps.map((gap) => ({ ...gap, subject })));
  const warnings = gaps
    .filter(({ isOfOldRelease }) => isOfOldRelease)
    .map(({ subject, reason }): Warning => ({ code: 'W_NOT_PROVEN', message: `${subject} is not proven: ${reason}` }));
  const open = gaps.filter(({ isOfOldRelease }) => !isOfOldRelease);
  const fault = all.find((evidence) => evidence.fault !== undefined)?.fault;
  if (fault !== undefined || open.length === 0) return { error: fault, warnings };
  const subjects = [...new Set(open.map(({ subject }) => subject))];
  const message = `${subjects.join(', ')} ${subjects.length === 1 ? 'is' : 'are'} not proven`;
  const facts = [...new Set(open.map(({ check, reason }) => `not checked: ${check}: ${reason}`))];
  const hint = open.find((gap) => gap.hint !== undefined)?.hint;
  return { error: new RaftctlError('E_PARTIAL', message, { facts, hint }), warnings };
}
