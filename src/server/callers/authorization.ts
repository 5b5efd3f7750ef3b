import { RaftctlError } from '../../base/errors.js';
import { isAllowed, permissionOf } from '../../base/permissions.js';
import { type Caller, type Callers, type IncomingCall, unauthenticated } from './callers.js';

/** Why a call is not allowed. */
export interface Denial {
  readonly error: RaftctlError;
  /** Delay of the response, to slow down the guessing of tokens. */
  readonly delayMs?: number;
  /** Close the connection instead of answering. The client then shows its renewed certificate, and keeps its watches. */
  readonly disconnects?: boolean;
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
  } catch (thrown) {
    const denial = denialOf(thrown);
    const caller = { ...unauthenticated(call.getPeer()), name: 'unknown' };
    return permission === 'anyone' ? { caller } : { caller, denial };
  }
}

/** The denial for an error of `Callers`. Any other error is thrown again. */
export function denialOf(error: unknown): Denial {
  if (!(error instanceof RaftctlError)) throw error;
  return { error, delayMs: 'delayMs' in error ? Number(error.delayMs) : 0, disconnects: 'disconnects' in error };
}

/** The methods that need more than the role viewer, in plain words. The first match counts. */
const actions: readonly (readonly [path: RegExp, action: string])[] = [
  [/Bootstrap$/, 'bootstrap a cluster'],
  [/BeginStateHash$/, 'verify the cluster'],
  [/MemberService/, 'change members'],
  [/LeaderService|MoveLeader$/, 'move the leadership'],
  [/SetElections$/, 'pause or resume elections'],
  [/GetDiagnostics$/, 'read settings and logs'],
  [/NodeService/, 'drain or undrain nodes'],
  [/SnapshotService/, 'take or save snapshots'],
  [/KvService|\.KV\//, 'write keys'],
  [/ProposalService|RegisterService/, 'write data'],
];

function permissionError(path: string, { name, role, identity, from }: Caller): RaftctlError {
  const permission = permissionOf(path);
  const method = path.slice(1);
  const facts = [`you are ${name}: ${identity}`, ...(role === undefined ? [] : [`from ${from}`])];
  const denied = (message: string, hint?: string) => new RaftctlError('E_PERMISSION', message, { facts, hint });
  if (permission === undefined) return denied(`${method} is not allowed for any role`);
  if (permission === 'node') return denied(`${method} is only for the nodes of the cluster`);
  if (role === undefined) {
    return denied(
      `this needs ${permission === 'known' ? 'a role' : `the role ${permission}`}, and you sent no credentials`,
      'use a certificate (--cert FILE --key FILE) or a token (--token-file FILE)',
    );
  }
  const action = permission === 'viewer' ? 'read' : actions.find(([pattern]) => pattern.test(path))?.[1];
  const why = `that needs the role ${permission}, and ${name} has the role ${role}`;
  return denied(`${name} may not ${action ?? `call ${method}`}: ${why}`, 'raftctl auth can-i --list');
}
