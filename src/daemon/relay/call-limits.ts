import { RaftctlError, usageError } from '../../base/errors.js';
import { TIMEOUT_MS_MAX } from '../../base/limits.js';
import { onAbort } from '../../base/until-aborted.js';

/** Limits how long a call waits. */
export interface CallOptions {
  /** Includes all retries; `Infinity` for no limit. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait. It does not undo a command that was already sent. */
  readonly signal?: AbortSignal | undefined;
}

const defaultTimeoutMs = 10_000;

/**
 * Calls `onEnd` at the timeout or the abort. Returns a function that cancels this.
 * @param lastError why the last attempt failed; this says more than a timeout
 * @throws RaftctlError E_USAGE for an invalid timeout or signal, E_ABORTED if the signal is aborted already
 */
export function limitCall(
  { timeoutMs = defaultTimeoutMs, signal }: CallOptions,
  lastError: () => RaftctlError | undefined,
  onEnd: (error: RaftctlError) => void,
): () => void {
  if (!(timeoutMs > 0)) throw usageError(`timeoutMs ${timeoutMs}: must be more than 0`);
  if (signal !== undefined && !(signal instanceof AbortSignal)) throw usageError('signal: must be an AbortSignal');
  const aborted = () => new RaftctlError('E_ABORTED', 'the call was aborted', { cause: signal?.reason });
  if (signal?.aborted) throw aborted();
  const late = () => new RaftctlError('E_CONN_TIMEOUT', `no answer within ${timeoutMs} ms`, { retryable: true });
  const timer = timeoutMs > TIMEOUT_MS_MAX ? undefined : setTimeout(() => onEnd(lastError() ?? late()), timeoutMs);
  const ignoreSignal = onAbort(signal, () => {
    // The deadline of a gRPC read arrives through its signal.
    const isLate = signal?.reason instanceof RaftctlError && signal.reason.code === 'E_CONN_TIMEOUT';
    onEnd((isLate ? lastError() : undefined) ?? aborted());
  });
  return () => {
    clearTimeout(timer);
    ignoreSignal();
  };
}
