import { type ServerInterceptingCallInterface, status } from '@grpc/grpc-js';
import { RaftctlError } from '../../base/errors.js';
import { isAllowed, type Permission, permissionOf } from '../../base/permissions.js';
import type { QuietLog } from '../../base/quiet-log.js';
import { toStatus } from '../error-status.js';
import type { Caller, Callers, IncomingCall } from './callers.js';

/** Who judges calls, and who is told of those that are refused. */
export interface AuthorizationOptions {
  readonly callers: Callers;
  readonly log: QuietLog;
  /** Counts a refusal. */
  readonly onDenied: (code: string) => void;
}

/** The end of a call that gets no answer. */
export type Refusal = Parameters<ServerInterceptingCallInterface['sendStatus']>[0];

/** Ends a call with a refusal. @param lateMs how late, in milliseconds */
export function refuse(call: { sendStatus(refusal: Refusal): void }, refusal: Refusal, lateMs = 0): void {
  if (lateMs === 0) call.sendStatus(refusal);
  else setTimeout(() => call.sendStatus(refusal), lateMs).unref();
}

/** Why a caller may not make a call, as things are now; undefined if he may. */
export function objectionTo(path: string, call: IncomingCall, callers: Callers): RaftctlError | undefined {
  const permission = permissionOf(path);
  try {
    const caller = callers.of(call);
    return mayCall(caller, permission, callers) ? undefined : denialOf(path, caller, permission).error;
  } catch (thrown) {
    if (thrown instanceof RaftctlError) return thrown;
    throw thrown;
  }
}

/** What `judge` says of a call. */
interface Judgement {
  readonly caller?: Caller;
  /** Left out if the caller may make the call. */
  readonly refusal?: Refusal;
  /** How late that is to be told, in milliseconds. */
  readonly lateMs?: number;
}

/** Why a caller may not make a call, and what it is told. */
interface Denial {
  readonly error: RaftctlError;
  readonly refusal: Refusal;
}

/** What callers without a name are told, by method. Made once, because whoever reaches the port can cause any number of them. */
const denialsOfNobody = new Map<string, Denial>();

/**
 * Who makes a call, and why the caller may not make it. What is not in the table of permissions is refused to everybody. A caller without a name may make
 * calls that are open to anyone.
 */
export function judge(path: string, call: IncomingCall, options: AuthorizationOptions): Judgement {
  const { callers, log, onDenied } = options;
  const permission = permissionOf(path);
  let caller: Caller | undefined;
  let denial: Denial;
  try {
    caller = callers.of(call);
    if (mayCall(caller, permission, callers)) return { caller };
    denial = denialOf(path, caller, permission);
  } catch (thrown) {
    if (permission === 'anyone') return {};
    if (!(thrown instanceof RaftctlError)) throw thrown;
    denial = { error: thrown, refusal: endingOf(thrown, status.UNAUTHENTICATED) };
  }
  const { error, refusal } = denial;
  const who = caller?.name ?? 'unknown';
  const facts = { method: path, who, from: call.getPeer(), reason: error.message };
  log.warn(`denied ${who} ${path}`, 'call denied', facts);
  onDenied(error.code);
  const known = caller === undefined ? {} : { caller };
  return 'lateMs' in error ? { ...known, refusal, lateMs: Number(error.lateMs) } : { ...known, refusal };
}

/** Without TLS a node cannot show who it is: what nodes say to each other is then taken from anybody. */
function mayCall({ standing }: Caller, permission: Permission | undefined, { clusterId }: Callers): boolean {
  return isAllowed(standing, permission) || (permission === 'node' && clusterId === undefined);
}

function denialOf(path: string, caller: Caller, permission: Permission | undefined): Denial {
  const method = path.slice(1);
  const { name, standing, identity, from } = caller;
  if (standing !== undefined) {
    const error = errorOf(method, caller, permission, [`you are ${name}: ${identity}`, `from ${from}`]);
    return { error, refusal: endingOf(error) };
  }
  const known = denialsOfNobody.get(path);
  if (known !== undefined) return known;
  const error = errorOf(method, caller, permission, [`you are ${name}: ${identity}`]);
  const denial = { error, refusal: endingOf(error, status.UNAUTHENTICATED) };
  denialsOfNobody.set(path, denial);
  return denial;
}

function endingOf(error: RaftctlError, code?: status): Refusal {
  const { details = error.message, metadata, code: usual = status.PERMISSION_DENIED } = toStatus(error);
  return { code: code ?? usual, details, metadata: metadata ?? null };
}

function errorOf(
  method: string,
  { name, standing }: Caller,
  permission: Permission | undefined,
  facts: readonly string[],
): RaftctlError {
  if (permission === undefined) return new RaftctlError('E_PERMISSION', `${method} is nobody's to call`, { facts });
  if (permission === 'node') {
    return new RaftctlError('E_PERMISSION', `${method} is for the nodes of the cluster alone`, { facts });
  }
  if (standing === undefined) {
    return new RaftctlError(
      'E_PERMISSION',
      `${method} needs the role ${permission}, and you have not said who you are`,
      {
        facts,
        hint: 'show a certificate (--cert FILE --key FILE) or a token (--token-file FILE)',
      },
    );
  }
  return new RaftctlError('E_PERMISSION', `${method} needs the role ${permission}, and ${name} has ${standing}`, {
    facts,
    hint: 'raftctl auth can-i --list',
  });
}
