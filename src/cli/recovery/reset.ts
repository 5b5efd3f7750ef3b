import { RaftctlError, usageError } from '../../base/errors.js';
import { mayBeOutdated } from '../../base/lost-quorum.js';
import { replaceCommand } from '../../base/peer-facts.js';
import { shellWord } from '../../base/shell-word.js';
import type { ClusterView } from '../../client/index.js';
import { statusesOf } from '../../clusters/raftctl/diagnosis/cluster-data.js';
import { isMember } from '../../clusters/raftctl/diagnosis/configuration.js';
import { configText, toConfigData } from '../../model/configuration.js';
import type { ResetFacts, ResetNode } from '../../offline/reset.js';
import { type FencedNode, isRivalIncarnation } from '../../planning/recovery/index.js';
import type { Answering } from './old-members.js';

export const STILL_MEMBER = 'still-member';

/**
 * Refuses to reset a node that may still be a member: wiping a voter takes one vote from every quorum.
 * @param askCluster resolves to undefined if there is no cluster to ask
 * @throws RaftctlError E_REFUSED, E_WRONG_CLUSTER
 */
export async function checkRemoved(
  facts: ResetFacts,
  askCluster: () => Promise<ClusterView | undefined>,
  accepted: readonly string[],
): Promise<void> {
  const unknownRisk = accepted.find((risk) => risk !== STILL_MEMBER);
  if (unknownRisk !== undefined) throw usageError(`--accept-risk ${unknownRisk}: there is no such risk`);
  if (facts.isBegun || accepted.includes(STILL_MEMBER)) return;
  const { nodeId, membership } = facts;
  // A node may be fenced by mistake, or may have been added again since it stopped. So a named cluster is still asked.
  const hasLeft = membership === 'none' || facts.isFenced;
  if (hasLeft && facts.clusterId === '') return;
  const last = membership === 'unknown' ? 'its last role cannot be read' : `it was a ${membership} when it last ran`;
  const view = await askCluster().catch((thrown: unknown) => {
    if (!(thrown instanceof RaftctlError) || !['E_CONN_REFUSED', 'E_CONN_TIMEOUT'].includes(thrown.code)) throw thrown;
    throw thrown.with({ hint: `check the endpoints; if the cluster is gone, add --accept-risk ${STILL_MEMBER}` });
  });
  if (view === undefined) {
    if (hasLeft) return;
    throw new RaftctlError('E_REFUSED', `node ${nodeId} may still be a member of its cluster`, {
      facts: [last],
      hint: `ask the cluster whether it was removed: --endpoints HOST:PORT; or --accept-risk ${STILL_MEMBER}`,
    });
  }
  if (view.clusterId !== facts.clusterId) {
    const message = `the endpoints belong to cluster ${view.clusterId}, but node ${nodeId} to ${facts.clusterId}`;
    throw new RaftctlError('E_WRONG_CLUSTER', message);
  }
  const doubt = whyOutdated(view, facts);
  if (doubt !== undefined) {
    throw new RaftctlError('E_REFUSED', `node ${nodeId} may still be a member of its cluster`, {
      facts: [doubt],
      hint: `check the cluster first: raftctl status; or add --accept-risk ${STILL_MEMBER}`,
    });
  }
  if (view.incarnation > facts.incarnation || !isMember(nodeId, view.confState)) return;
  throw new RaftctlError('E_REFUSED', `node ${nodeId} is still a member of its cluster`, {
    facts: [configText(toConfigData(view.configIndex, view.confState))],
    hint: `remove it first: raftctl member remove ${nodeId}, or add --accept-risk ${STILL_MEMBER}`,
  });
}

/**
 * A repeated command must not empty the node that has taken over the directory since. Without the cluster's word that
 * this node was removed, the caller has to name it.
 * @param id the node that the caller has named
 * @throws RaftctlError E_REFUSED
 */
export function checkMeant(
  { nodeId, earlierIds, isBegun }: ResetFacts,
  id: number | undefined,
  accepted: readonly string[],
): void {
  if (id !== undefined && id !== nodeId) {
    throw new RaftctlError('E_REFUSED', `this is the directory of node ${nodeId}, not of node ${id}`);
  }
  if (id !== undefined || isBegun || earlierIds.length === 0 || !accepted.includes(STILL_MEMBER)) return;
  throw new RaftctlError(
    'E_REFUSED',
    `node ${earlierIds.at(-1)} was reset here already, and node ${nodeId} has run since`,
    {
      hint: `to reset node ${nodeId} too, add --id ${nodeId}`,
    },
  );
}

/** A node that is missing from an outdated member list may have been added later. */
function whyOutdated(view: ClusterView, { nodeId, incarnation, configIndex }: ResetFacts): string | undefined {
  if (isRivalIncarnation(incarnation, statusesOf(view))) {
    return `it was recovered or restored by another plan, and may have writes of its own (incarnation ${incarnation}, not ${view.incarnation})`;
  }
  if (view.incarnation < incarnation || (view.incarnation === incarnation && view.configIndex < configIndex)) {
    return `the nodes that answered have an older member list than node ${nodeId}`;
  }
  return view.ledBy === undefined ? mayBeOutdated : undefined;
}

/**
 * The result of `node reset`, and the next steps.
 * @param view undefined if no cluster was asked
 * @param suggest adds the connection flags to a command
 */
export function resetText(node: ResetNode, view: ClusterView | undefined, suggest: (command: string) => string) {
  const { dataDir, nodeId, clusterId, backup, isHalfEmpty } = node;
  const noCopy = isHalfEmpty ? 'this run made no copy; the interrupted one may have' : 'there is no copy';
  const copy = backup === null ? noCopy : `copy: ${backup}`;
  const result = `node ${nodeId}: its data is removed from ${dataDir}; ${copy}`;
  if (clusterId === '') return result;
  // A node that has missed a recovery or a restore may still be listed.
  const isListed = view !== undefined && isMember(nodeId, view.confState);
  const replace = suggest(replaceCommand(nodeId));
  return [
    result,
    `id ${nodeId} cannot be used here again. next:`,
    `  raftctl node start --id NEW --data-dir ${shellWord(dataDir)} --listen HOST:PORT`,
    `  ${isListed ? replace : suggest('raftctl member add HOST:PORT')}`,
    ...(isListed ? [] : ['it joins as a learner, unless you add --voter']),
    ...(view === undefined
      ? [`if the cluster still lists node ${nodeId}, use this instead of member add:`, `  ${replace}`]
      : []),
  ].join('\n');
}

/**
 * Refuses to unfence a node while the later incarnation is running. The node would be fenced off again, or two clusters
 * would run with the same id.
 * @param found the programs at the addresses of its members, and at the endpoints
 * @throws RaftctlError E_REFUSED
 */
export function checkSuperseded({ nodeId, clusterId, incarnation }: FencedNode, found: readonly Answering[]): void {
  const later = found.filter((one) => one.clusterId === clusterId && one.incarnation > incarnation);
  if (later.length === 0) return;
  throw new RaftctlError('E_REFUSED', `the cluster that was recovered or restored without node ${nodeId} runs`, {
    facts: later.map(({ node, address, incarnation: at }) => `node ${node} at ${address} has incarnation ${at}`),
    hint: 'if it is only a copy, stop it first; otherwise raftctl node reset --data-dir DIR, and add this node under a new id',
  });
}

/** The result of `node unfence`, and the next step. */
export function unfencedText({ nodeId, incarnation }: FencedNode): string {
  return `node ${nodeId} takes part again, in incarnation ${incarnation}\nnext: do the same on all nodes that were fenced off, start them, and raftctl status`;
}
