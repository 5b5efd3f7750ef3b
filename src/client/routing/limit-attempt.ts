import { TIMEOUT_MS_MAX } from '../../base/limits.js';
import { onAbort } from '../../base/until-aborted.js';
import { timeoutError } from '../../rpc/status-error.js';
import type { Connection } from './connection.js';

/**
 * Calls `giveUp` at the deadline or the abort of an attempt that has no gRPC call of its own. Returns a function that
 * cancels this.
 * @throws RaftctlError E_CONN_TIMEOUT if the deadline has passed; or the reason of the signal
 */
export function limitAttempt(
  node: Connection,
  deadlineMs: number,
  signal: AbortSignal | undefined,
  giveUp: () => void,
): () => void {
  signal?.throwIfAborted();
  const leftMs = deadlineMs - performance.now();
  if (leftMs <= 0) throw timeoutError(node.address, 'no');
  // A timer may fire a millisecond early, and the call would then try again.
  const timer = setTimeout(giveUp, Math.min(Math.ceil(leftMs) + 1, TIMEOUT_MS_MAX));
  const ignoreSignal = onAbort(signal, giveUp);
  return () => {
    clearTimeout(timer);
    ignoreSignal();
  };
}
