import { poll } from '../base/poll.js';

/** Heartbeats come every 100 ms by default, and often every 500 ms on slow networks. */
const catchUpMs = 1500;

/**
 * Whether a member reaches an index of the log in time. The goal stays fixed, so steady writes raise no alarm.
 * @param first the index that the member has told already
 * @param read asks for that index again
 */
export async function reachesIndex(
  goal: number,
  first: number,
  read: () => Promise<number | undefined>,
  timeoutMs = catchUpMs,
): Promise<boolean> {
  return first >= goal || poll(async () => ((await read()) ?? 0) >= goal, { intervalMs: 150, timeoutMs });
}
