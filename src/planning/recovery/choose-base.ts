import { RaftctlError } from '../../base/errors.js';
import { nodeList } from '../../base/words.js';
import type { CollectedNode } from './collected-node.js';
import { holdsCommitted, isMoreUpToDate } from './logs.js';

/** Id of the risk of choosing a base although another survivor has a more up-to-date log. */
export const NOT_LATEST_BASE = 'not-latest-base';

/**
 * Chooses the base: the survivor whose log the recovered cluster keeps. It must hold every entry that any survivor
 * knows to be committed. Of those survivors, it has the most up-to-date log.
 *
 * The most up-to-date log of all may not qualify. Say a leader of term 6 wrote an entry only to its own disk. A
 * follower's last entry is from term 5, but was committed in term 7 with nodes that are now lost.
 *
 * @param wanted the operator's own choice
 * @throws RaftctlError E_REFUSED
 */
export function chooseBase(
  survivors: readonly CollectedNode[],
  wanted: number | undefined,
  acceptedRisks: readonly string[],
): CollectedNode {
  const refuse = (message: string, hint: string) =>
    new RaftctlError('E_REFUSED', message, { facts: survivors.map(positionOf), hint });
  const complete = survivors.filter((node) => survivors.every((other) => holdsCommitted(node, other)));
  const best = complete.find((node) => !complete.some((other) => isMoreUpToDate(other.log, node.log)));
  if (best === undefined) {
    const excluded = survivors.filter(({ hasLostEntries }) => hasLostEntries).map(({ nodeId }) => nodeId);
    const hint =
      excluded.length > 0
        ? `name ${nodeList(excluded)} in --lost, and leave out the file of each node that no longer votes`
        : 'collect again from the nodes themselves: one of these files is outdated or comes from a copy';
    throw refuse('the survivors contradict each other: no log holds all committed entries', hint);
  }
  if (wanted === undefined) return best;
  const chosen = survivors.find(({ nodeId }) => nodeId === wanted);
  if (chosen === undefined) throw new RaftctlError('E_REFUSED', `node ${wanted} is not among the collected files`);
  const witness = survivors.find((other) => !holdsCommitted(chosen, other));
  if (witness !== undefined) {
    const reason = `it lacks entries that node ${witness.nodeId} knows to be committed`;
    throw refuse(`node ${wanted} cannot be the base: ${reason}`, 'leave --base out');
  }
  if (isMoreUpToDate(best.log, chosen.log) && !acceptedRisks.includes(NOT_LATEST_BASE)) {
    const hint = `leave --base out, or accept that they are lost: --accept-risk ${NOT_LATEST_BASE}`;
    throw refuse(`node ${wanted} is not the latest: node ${best.nodeId} has entries that it lacks`, hint);
  }
  return chosen;
}

/** `node 1: last 48, term 7, commit 44`. */
export function positionOf({ nodeId, log, hardState }: CollectedNode): string {
  return `node ${nodeId}: last ${log.last}, term ${log.lastTerm}, commit ${hardState.commit}`;
}
