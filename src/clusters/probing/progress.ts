import { poll } from '../../base/poll.js';

/** Heartbeats come every 100 ms by default, and often every 500 ms on slow networks. */
const catchUpMs = 1500;

/**
 * Whether a member reaches an index of the log in time. The goal stays fixed, so steady writes raise no alarm.
 * @param first the index that the member has told already
 * @param read asks for that index again
 * @returns undefined if the member has not told its index again, which proves nothing
 */
export async function reachesIndex(
  goal: number,
  first: number,
  read: () => Promise<number | undefined>,
  timeoutMs = catchUpMs,
): Promise<boolean | undefined> {
  if (first >= goal) return true;
  let last: number | undefined;
  const hasReached = async () => {
    last = (await read()) ?? last;
    return last !== undefined && last >= goal;
  };
  return (await poll(hasReached, { intervalMs: 150, timeoutMs })) || (last === undefined ? undefined : false);
}
