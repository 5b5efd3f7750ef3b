import { RaftctlError } from '../../../src/base/errors.js';
import type { Random } from '../../../src/base/random.js';
import type { RaftNode } from '../../../src/node/raft-node.js';
import type { ClientWorld } from './client.js';

/** An attempt without a result. `refused` means that this attempt had no effect. */
export interface Failure {
  readonly kind: 'refused' | 'unknown';
  /** The leader's id, as far as the node knew it. */
  readonly leader: number | undefined;
  /** Whether a retry is pointless. */
  readonly isFinal: boolean;
}

/** The result of one attempt. */
export type Outcome<T> = { readonly kind: 'answered'; readonly answer: T } | Failure;

/**
 * Sends a request to one node. The request or the response may be lost.
 * @param target index into the nodes
 * @param attemptMs timeout
 */
export async function attempt<T>(
  { time, nodes, settings }: ClientWorld,
  random: Random,
  target: number,
  attemptMs: number,
  ask: (node: RaftNode, signal: AbortSignal) => Promise<T>,
): Promise<Outcome<T>> {
  const node = nodes[target];
  const timedOut: Failure = { kind: 'unknown', leader: undefined, isFinal: false };
  await time.sleep(1 + random() * 2);
  // A node of another cluster may be a quorum alone. Its answers do not belong to this history.
  const running = node?.damage === 'foreign' ? undefined : node?.running;
  if (node === undefined || running === undefined || random() < settings.lose) {
    await time.sleep(random() * 50);
    return { kind: 'refused', leader: undefined, isFinal: false };
  }
  const abort = new AbortController();
  const isLost = random() < settings.lose;
  const asked = new Promise<Outcome<T>>((resolve) => {
    node.machine.in(0, () => {
      ask(running.node, abort.signal).then(
        (answer) => !isLost && node.machine.in(0, () => resolve({ kind: 'answered', answer })),
        (thrown: unknown) => !isLost && node.machine.in(0, () => resolve(failureOf(thrown))),
      );
    });
  });
  const late = time.sleep(attemptMs).then(() => timedOut);
  const outcome = await Promise.race([asked, late]);
  if (outcome === timedOut && node.running === running) abort.abort();
  await time.sleep(1 + random() * 2);
  return outcome;
}

/** Classifies the error of an attempt. */
export function failureOf(thrown: unknown): Failure {
  if (!(thrown instanceof RaftctlError)) throw thrown;
  const leader = thrown.leaderHint?.id === 0 ? undefined : thrown.leaderHint?.id;
  const isFinal = thrown.code === 'E_SESSION_EXPIRED';
  return { kind: thrown.changed === 'no' ? 'refused' : 'unknown', leader, isFinal };
}
