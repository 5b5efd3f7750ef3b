/** Finds the revision at which a restored cluster began. The jump has compacted all earlier ones. */
import { Subcode } from '../../base/error-codes.js';
import { orError, RaftctlError } from '../../base/errors.js';
import type { Keys } from '../../clusters/keys/keys.js';

/** Only silence shows that an idle cluster has no event. A server sends old events within about 100 ms. */
const SILENCE_MS = 2000;
/** The wait for an event that must exist. */
const EVENT_MS_MAX = 60_000;

export const isCompacted = (result: unknown) => result instanceof RaftctlError && result.subcode === Subcode.compacted;

/** The first revision from `from` to `to` that is not compacted. No API tells it, so this is a binary search. */
export async function oldestRevision(cluster: Pick<Keys, 'range'>, from: number, to: number): Promise<number> {
  let [low, high] = [from, to];
  while (low < high) {
    const revision = low + Math.floor((high - low) / 2);
    const page = await orError(cluster.range({ key: Uint8Array.of(0), rangeEnd: new Uint8Array(), revision }, 1));
    if (isCompacted(page)) low = revision + 1;
    else if (page instanceof RaftctlError) throw page;
    else high = revision;
  }
  return high;
}

/**
 * Whether a jump has made the oldest revision of a cluster, and not a compaction since. Every other revision is that of
 * a write, so a watch tells them apart.
 * @param revision the current one
 */
export async function beganAt(cluster: Pick<Keys, 'watch'>, oldest: number, revision: number): Promise<boolean> {
  const isIdle = oldest === revision;
  const written = await orError(firstWriteFrom(cluster, oldest, isIdle ? SILENCE_MS : EVENT_MS_MAX));
  if (!(written instanceof RaftctlError)) return written === undefined ? isIdle : written > oldest;
  if (written.code === 'E_NO_REVISION') return false;
  throw written;
}

async function firstWriteFrom(cluster: Pick<Keys, 'watch'>, fromRevision: number, waitMs: number) {
  const stop = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const onStart = () => {
    timer ??= setTimeout(() => stop.abort(), waitMs);
  };
  try {
    for await (const { version } of cluster.watch({ prefix: '' }, { fromRevision, onStart, signal: stop.signal })) {
      return version;
    }
  } catch (thrown) {
    if (!stop.signal.aborted) throw thrown;
  } finally {
    clearTimeout(timer);
    stop.abort();
  }
  return undefined;
}
