import { type ErrorCode, errorCodes } from './error-codes.js';

/** Whether a call that failed changed anything. */
export type Changed = 'no' | 'yes' | 'unknown';

/** The leader, as far as the responding node knows. */
export interface LeaderHint {
  readonly id: number;
  /** HOST:PORT; empty if unknown. */
  readonly address: string;
  readonly term: number;
}

/** The optional parts of an operating error. */
export interface ErrorDetails {
  /** Tells apart errors with the same code. Most errors have none. */
  readonly subcode?: string | undefined;
  /** Supporting facts, one line each. */
  readonly facts?: readonly string[];
  /** Default: `no`. */
  readonly changed?: Changed;
  /** Whether the same call may succeed a moment later. Default: false. */
  readonly retryable?: boolean;
  readonly leaderHint?: LeaderHint | undefined;
  /** The next command to try. */
  readonly hint?: string | undefined;
  readonly cause?: unknown;
}

/** An operating error, with a stable code, a one-sentence message, facts and a hint. Bugs are `AssertionError`s. */
export class RaftctlError extends Error {
  override readonly name = 'RaftctlError';
  readonly code: ErrorCode;
  readonly subcode: string | undefined;
  readonly facts: readonly string[];
  readonly changed: Changed;
  readonly retryable: boolean;
  readonly leaderHint: LeaderHint | undefined;
  readonly hint: string | undefined;

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = code;
    this.subcode = details.subcode;
    this.facts = details.facts ?? [];
    this.changed = details.changed ?? 'no';
    this.retryable = details.retryable ?? false;
    this.leaderHint = details.leaderHint;
    this.hint = details.hint;
  }

  /** The bundle has its own copy of this class, and must recognize errors from a user's state machine too. */
  static override [Symbol.hasInstance](value: unknown): value is RaftctlError {
    return value instanceof Error && value.name === 'RaftctlError';
  }

  /** A copy with the given details replaced. */
  with(details: ErrorDetails): RaftctlError {
    return new RaftctlError(this.code, this.message, { ...this, cause: this.cause, ...details });
  }

  /** Exit code of a command that ends with this error. */
  get exitCode(): number {
    return errorCodes[this.code].exit;
  }
}

/** The message of any thrown value. */
export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}

/** Log fields for any thrown value. */
export function failureFields(thrown: unknown): { reason: string; code: ErrorCode; stack: string | undefined } {
  return {
    reason: messageOf(thrown),
    code: thrown instanceof RaftctlError ? thrown.code : 'E_INTERNAL',
    stack: thrown instanceof Error ? thrown.stack : undefined,
  };
}

/** An E_USAGE error: the caller's input is invalid. */
export function usageError(message: string, hint?: string): RaftctlError {
  return new RaftctlError('E_USAGE', message, { hint });
}

/**
 * npm only warns about an older Node. On one, a single HTTP/2 packet can abort the program that uses the library.
 * @throws RaftctlError E_USAGE
 */
export function refuseOldNode(version: string): void {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major < 26 || (major === 26 && minor < 10)) {
    throw usageError(
      `this package needs Node 26.10 or newer, not ${version}`,
      'run your program with the latest Node 26',
    );
  }
}

/** @throws RaftctlError E_USAGE if a path is the content of a key or certificate. The error does not show it. */
export function refusePemAsPath(path: string): void {
  if (path.includes('-----BEGIN')) throw usageError('a key or certificate is given instead of the name of its file');
}

/** EDQUOT on Linux and on macOS. Node has no name for it. */
const quotaErrnos: readonly unknown[] = [-122, -69];

/** The code of a thrown error, such as `ENOENT`; undefined for an error without a code. */
export function codeOf(thrown: unknown): string | undefined {
  if (!(thrown instanceof Error && 'code' in thrown)) return undefined;
  return 'errno' in thrown && quotaErrnos.includes(thrown.errno) ? 'EDQUOT' : String(thrown.code);
}

const diskFaults: Readonly<Record<string, string>> = {
  ENOSPC: 'no space is left on the disk',
  EDQUOT: 'the disk quota is exceeded',
  EROFS: 'the file system is read-only',
  EIO: 'the device cannot be read or written',
};

const fileReasons: Readonly<Record<string, string>> = {
  ...diskFaults,
  ENOENT: 'there is no such file',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EISDIR: 'it is a directory',
  EPIPE: 'the pipe is closed',
  ENOTDIR: 'a part of the path is not a directory',
};

/** Whether a file system error is due to the disk, and not to the path. */
export function isDiskFault(thrown: unknown): boolean {
  return Object.hasOwn(diskFaults, codeOf(thrown) ?? '');
}

/** A file system error in plain words. */
export function reasonOf(thrown: unknown): string {
  return fileReasons[codeOf(thrown) ?? ''] ?? messageOf(thrown);
}

/** The answer to a request that the caller can do without; undefined if it fails with a `RaftctlError`. */
export async function optional<Answer>(request: Promise<Answer> | undefined): Promise<Answer | undefined> {
  return request?.catch((thrown) => (thrown instanceof RaftctlError ? undefined : Promise.reject(thrown)));
}

/** Resolves to the operating error of a request instead of rejecting. Bugs still reject. */
export function orError<Answer>(request: Promise<Answer>): Promise<Answer | RaftctlError> {
  return request.catch((thrown) => (thrown instanceof RaftctlError ? thrown : Promise.reject(thrown)));
}

/** Rethrows the error of a step that follows durable changes, so that it does not claim that nothing was changed. */
export function rethrowAfterChanges(thrown: unknown): never {
  throw thrown instanceof RaftctlError && thrown.changed === 'no' ? thrown.with({ changed: 'unknown' }) : thrown;
}

/** The cluster that has answered at an endpoint. */
export interface EndpointCluster {
  readonly address: string;
  readonly clusterId: string;
  readonly clusterName?: string;
  /** False for the client's own cluster, which is usually the first that answered. */
  readonly isOther: boolean;
}

/** E_WRONG_CLUSTER if the endpoints lead to two clusters. It lists both sides, because either may be the right one. */
export function twoClusters(endpoints: readonly EndpointCluster[]): RaftctlError | undefined {
  const own = endpoints.filter(({ isOther }) => !isOther);
  const others = endpoints.filter(({ isOther }) => isOther);
  if (others.length === 0) return undefined;
  const facts = [...own, ...others].map(({ address, clusterId, clusterName, isOther }) => {
    if (isOther && clusterId === own[0]?.clusterId) return `${address} belongs to another cluster with the same id`;
    return `${address} belongs to cluster ${clusterId}${clusterName ? ` (${clusterName})` : ''}`;
  });
  const hint = 'give only the endpoints of the cluster that you mean';
  return new RaftctlError('E_WRONG_CLUSTER', 'the endpoints belong to two clusters', { facts, hint });
}

/** The error for a call that is over a limit. */
export const overloaded = (reason: string) => new RaftctlError('E_OVERLOADED', reason, { retryable: true });
