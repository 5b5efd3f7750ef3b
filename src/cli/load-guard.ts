import { messageOf, RaftctlError } from '../base/errors.js';
import type { ClusterView } from '../client/index.js';
import { pause } from '../load/index.js';
import { toStatusData } from './cluster/cluster-data.js';
import { statusWarnings } from './findings/warnings.js';

/** Time between two looks at a cluster under load. */
const lookIntervalMs = 500;

/** What was done under guard, and why it was stopped before its end; null where it was not. */
export interface Guarded<Result> {
  readonly result: Result;
  readonly stopped: string | null;
}

/**
 * Does work that a cluster must be well for, and stops it as soon as the cluster is not.
 * @throws RaftctlError E_REFUSED where it is not well to begin with
 */
export async function whileWell<Result>(
  look: () => Promise<ClusterView>,
  work: (stop: AbortSignal) => Promise<Result>,
): Promise<Guarded<Result>> {
  const start = await look();
  const trouble = troubleOf(start, start);
  if (trouble !== undefined) {
    throw new RaftctlError('E_REFUSED', `no load is put on a cluster that is not well: ${trouble}`, {
      hint: 'raftctl cluster doctor',
    });
  }
  const [stop, over] = [new AbortController(), new AbortController()];
  const watch = async () => {
    for (;;) {
      await pause(lookIntervalMs, over.signal);
      if (over.signal.aborted) return null;
      const found = await look().then((view) => troubleOf(view, start), messageOf);
      if (found === undefined || over.signal.aborted) continue;
      stop.abort();
      return found;
    }
  };
  const stopped = watch();
  try {
    const result = await work(stop.signal);
    over.abort();
    return { result, stopped: await stopped };
  } finally {
    over.abort();
  }
}

/** Why a cluster should have no load put on it; undefined where it is well, and led as at the start. */
function troubleOf(view: ClusterView, start: ClusterView): string | undefined {
  const now = new Date();
  const data = toStatusData(view, now);
  const [worst] = statusWarnings(data, now);
  const isFull = data.nodes.some(({ space }) => space === 'low' || space === 'full');
  if (data.health !== 'healthy' || isFull) return worst?.message ?? `it is ${data.health}`;
  if (view.ledBy?.id === start.ledBy?.id) return undefined;
  return `the leadership went from node ${start.ledBy?.id} to node ${view.ledBy?.id}`;
}
