import { hostname, userInfo } from 'node:os';

const userCharsMax = 64;

/** `user@host`, for the record of a change. It is not verified. */
export function localUser(): string {
  return `${userName()}@${hostname()}`.replaceAll(/\p{C}/gu, '').slice(0, userCharsMax);
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // A container may run under a user id that has no name.
    return String(process.getuid?.() ?? 'unknown');
  }
}
