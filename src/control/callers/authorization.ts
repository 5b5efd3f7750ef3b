import { RaftctlError } from '../../base/errors.js';
import { isAllowed, permissionOf } from '../../base/permissions.js';
import { type Caller, type Callers, type IncomingCall, unauthenticated } from './callers.js';

/** Why a call is not allowed. */
export interface Denial {
  readonly error: RaftctlError;
  /** Delay of the response, to slow down the guessing of tokens. */
  readonly delayMs?: number;
}

/** Errors for callers without credentials, by path. Cached because such callers can cause any number of them. */
const unauthenticatedErrors = new Map<string, RaftctlError>();

/** Identifies the caller and checks its permission. A method that is not in the table of permissions is denied. */
export function authorize(path: string, call: IncomingCall, callers: Callers): { caller: Caller; denial?: Denial } {
  const permission = permissionOf(path);
  try {
    const caller = callers.of(call);
    // Without TLS a node cannot prove its identity, so the methods for nodes are open.
    const isOpen = permission === 'node' && callers.clusterId === undefined;
    if (isOpen || isAllowed(caller.role, permission)) return { caller };
    if (caller.role !== undefined) return { caller, denial: { error: permissionError(path, caller) } };
    const error = unauthenticatedErrors.get(path) ?? permissionError(path, caller);
    unauthenticatedErrors.set(path, error);
    return { caller, denial: { error } };
  } catch (error) {
    if (!(error instanceof RaftctlError)) throw error;
    const caller = { ...unauthenticated(call.getPeer()), name: 'unknown' };
    if (permission === 'anyone') return { caller };
    return { caller, denial: { error, delayMs: 'delayMs' in error ? Number(error.delayMs) : 0 } };
  }
}

function permissionError(path: string, { name, role, identity, from }: Caller): RaftctlError {
  const permission = permissionOf(path);
  const facts = [`you are ${name}: ${identity}`, ...(role === undefined ? [] : [`from ${from}`])];
  const denied = (why: string, more?: { hint: string }) =>
    new RaftctlError('E_PERMISSION', `${path.slice(1)} ${why}`, { facts, ...more });
  if (permission === undefined) return denied('is not allowed for any role');
  if (permission === 'node') return denied('is only for the nodes of the cluster');
  if (role !== undefined) {
    return denied(`needs the role ${permission}, and ${name} has ${role}`, { hint: 'raftctl auth can-i --list' });
  }
  return denied(`needs the role ${permission}, and you sent no credentials`, {
    hint: 'use a certificate (--cert FILE --key FILE) or a token (--token-file FILE)',
  });
}
