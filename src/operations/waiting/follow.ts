import { RaftctlError } from '../../base/errors.js';
import { untilAborted } from '../../base/until-aborted.js';
import type { Cluster, LookOptions } from '../../clusters/model.js';
import { assess, outageOf } from '../../diagnosis/assess.js';
import { leaderOf, ofOneCluster } from '../../diagnosis/members.js';
import type { Observation } from '../../model/observation.js';
import { pause } from '../load/index.js';

const pollMs = 500;

/** Like `observations`. Each observation comes with its cluster, whose kind may be unknown at the start. */
export type Follow = (
  signal: AbortSignal,
  options?: Pick<LookOptions, 'isFresh'>,
) => AsyncGenerator<{ seen: Observation; cluster: Cluster } | RaftctlError>;

export function following(cluster: Cluster): Follow {
  return async function* (signal, options) {
    for await (const seen of observations(cluster, signal, options))
      yield seen instanceof RaftctlError ? seen : { seen, cluster };
  };
}

/** @param open is repeated until it gives the cluster, and not the reason why no endpoint answers */
export function followingOnceUp(open: () => Promise<Cluster | RaftctlError>): Follow {
  return async function* (signal, options) {
    while (!signal.aborted) {
      const cluster = await unlessAborted(signal, open);
      if (cluster === undefined) return;
      if (!(cluster instanceof RaftctlError)) return yield* following(cluster)(signal, options);
      yield cluster;
      await pause(pollMs, signal);
    }
  };
}

/** Yields an observation, or the error that prevented it, until the signal is aborted. The first one always comes. */
async function* observations(
  cluster: Cluster,
  signal: AbortSignal,
  options: Pick<LookOptions, 'isFresh'> = {},
): AsyncGenerator<Observation | RaftctlError> {
  if (cluster.watch) return yield* cluster.watch(signal, options);
  const observe = () =>
    cluster.observe(options).catch((thrown: unknown) => {
      if (thrown instanceof RaftctlError) return thrown;
      throw thrown;
    });
  yield await observe();
  for (;;) {
    await pause(pollMs, signal);
    // A silent member must not keep a wait beyond its timeout.
    const seen = await unlessAborted(signal, observe);
    if (seen === undefined) return;
    yield seen;
  }
}

async function unlessAborted<Result>(signal: AbortSignal, work: () => Promise<Result>): Promise<Result | undefined> {
  return untilAborted(signal, work).catch((thrown: unknown) => {
    if (signal.aborted) return undefined;
    throw thrown;
  });
}

/** Observes until a quorum confirms a leader. @throws RaftctlError at once for a lost quorum, else after the timeout */
export async function awaitLeader(cluster: Cluster, timeoutMs: number) {
  const deadline = AbortSignal.timeout(timeoutMs);
  for (; ; await pause(pollMs, deadline)) {
    const seen = ofOneCluster(await cluster.observe());
    const leader = leaderOf(seen);
    if (seen.quorum === 'proven' && leader !== undefined) return { seen, leader };
    if (seen.quorum === 'lost' || deadline.aborted) {
      throw outageOf(assess(seen, cluster.advice)) ?? new RaftctlError('E_NO_LEADER', 'the leader is not known');
    }
  }
}
