import { RaftctlError } from './errors.js';

/** Owner, group and permissions of a file, from `stat`. */
export interface FileAccess {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/** The user and groups of a process. Both functions are missing on Windows. */
export type ProcessUser = Pick<NodeJS.Process, 'getuid' | 'getgroups'>;

/**
 * The mode bits that give access to other users. The file's group is trusted if this process belongs to it, because
 * Kubernetes opens each volume to a group of the pod (`fsGroup`).
 */
export function accessOfOthers({ gid, mode }: FileAccess, user: ProcessUser): number {
  return mode & (user.getgroups?.().includes(gid) ? 0o007 : 0o077);
}

/** Mode, owner and group, for an error message. */
export function accessText({ uid, gid, mode }: FileAccess): string {
  return `its mode is ${(mode & 0o7777).toString(8)}, its owner user ${uid}, its group ${gid}`;
}

/** Whether this process may change the permissions of a file. */
export function isOwner({ uid }: FileAccess, user: ProcessUser): boolean {
  const own = user.getuid?.();
  return own === 0 || own === uid;
}

const openSecret = 'is open to other users';

/** Whether `refuseOpenFile` has refused a secret with this error. */
export function isOpenSecret({ message }: RaftctlError): boolean {
  return message.endsWith(openSecret);
}

/** Throws `code` for a secret that other users can open, or a settings file that they can change. */
export function refuseOpenFile(
  path: string,
  file: FileAccess,
  user: ProcessUser,
  { code, isSecret }: { readonly code: 'E_TLS' | 'E_USAGE'; readonly isSecret: boolean },
): void {
  if ((accessOfOthers(file, user) & (isSecret ? 0o077 : 0o022)) === 0) return;
  const message = isSecret ? `${path} ${openSecret}` : `other users can change ${path}`;
  throw new RaftctlError(code, message, {
    facts: [accessText(file)],
    hint: isOwner(file, user)
      ? `chmod 600 ${path}`
      : `user ${file.uid} can restrict it: chmod 640. In Kubernetes, give the volume defaultMode: 0440 and the pod an fsGroup`,
  });
}
