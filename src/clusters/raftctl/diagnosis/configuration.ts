import { isSilent } from '../../../base/limits.js';
import { judgeShortage, runsInOtherIncarnation } from '../../../base/lost-quorum.js';
import type { ClusterView, ConfState, NodeStatus, NodeView, PeerProgress } from '../../../client/index.js';
import { spaceNames } from '../../../client/wire-names.js';
import { situationOf as situationOfVoting, type Voting } from '../../../diagnosis/quorum.js';
import { quorumSets, voterSets } from '../../../planning/members/tolerance.js';
import type { Situation } from '../../../planning/members/what-if.js';
import { mayDistrust } from '../../../rpc/status-error.js';

/** Whether a node is in any set of a configuration. */
export function isMember(id: number, { voters, votersOutgoing, learners, learnersNext }: ConfState): boolean {
  return [voters, votersOutgoing, learners, learnersNext].flat().includes(id);
}

/** The nodes that belong to the configuration. A view also has removed nodes that still answer. */
export function membersIn({ nodes, confState }: ClusterView): NodeView[] {
  return nodes.filter(({ id }) => isMember(id, confState));
}

/** Whether the nodes that answer have certificates. */
export function usesTls({ nodes }: ClusterView): boolean {
  return nodes.some(({ status }) => status?.certificateEndsMs !== undefined);
}

/** The sets of voters that have no live majority, the voters that they lack, and why. Undefined if there is a quorum. */
export function shortageOf(view: ClusterView) {
  const { sets, live } = situationOf(view);
  const short = quorumSets(sets, live).filter((set) => set.live < set.needed);
  if (short.length === 0) return undefined;
  const missing = view.nodes.filter(({ id }) => !live.has(id) && short.some(({ voters }) => voters.includes(id)));
  const shortfall = Math.max(...short.map((set) => set.needed - set.live));
  const missingVoters = missing.map(({ id, address, error }) => ({
    address,
    error,
    mayDistrust: mayDistrust(error, usesTls(view)),
    isOtherIncarnation: runsInOtherIncarnation(id, view, view.strangers),
  }));
  return { sets: short, missing, ...judgeShortage(missingVoters, shortfall) };
}

/** The input for quorum arithmetic. */
export function situationOf(view: ClusterView): Situation {
  return situationOfVoting(votingOf(view));
}

/** The facts that elections and writes depend on, in the terms of every kind. */
export function votingOf(view: ClusterView): Voting<number> {
  const { leader, ledBy, confState } = view;
  const members = view.nodes.map((node) => {
    const { id, status } = node;
    const tracker = leader?.progress.find((peer) => peer.id === id);
    const space = spaceNames[status?.space?.level ?? leader?.links.find((link) => link.id === id)?.space ?? 0];
    const counts = takesPart(node, view);
    const links = status?.links ?? [];
    // The leader knows the logs of the nodes that do not answer this client.
    const matched =
      tracker?.match === undefined ? undefined : { term: leader?.log?.lastTerm ?? 0, index: tracker.match };
    return {
      id,
      liveness: node.isRunning ? 'live' : 'down',
      replicates: counts && (ledBy === undefined || (!leader && !status) ? undefined : true),
      isStalled: Boolean(
        space === 'full' ||
          status?.diskStalledMs ||
          status?.applyStalled ||
          status?.receivesSnapshot ||
          tracker?.farBehind,
      ),
      isLowOnSpace: space === 'low',
      lastEntry: status?.log ? { term: status.log.lastTerm, index: status.log.last } : matched,
      unreached: links.filter(({ connected }) => !connected).map((link) => link.id),
      unsteady: links.filter(({ flaps }) => flaps !== undefined).map((link) => link.id),
      figures: { electionsPaused: status?.electionsPaused ?? null },
    } as const;
  });
  return { leader: ledBy, voterSets: voterSets(confState), members };
}

/**
 * A node takes part if it answers the leader. If the leader's status is missing, a running node does so unless it has
 * no data, cannot vote, or does not follow the leader.
 */
function takesPart({ id, address, isRunning, status }: NodeView, { leader, ledBy, strangers }: ClusterView): boolean {
  if (id === leader?.id) return true;
  // A fenced node keeps its links, so the leader still hears it.
  if (status?.supersededBy !== undefined) return false;
  if (leader) return leader.progress.some((peer) => peer.id === id && isActive(peer, leader));
  if (status) return isRunning && status.lost === undefined && (!ledBy || status.leader === ledBy.id);
  return isRunning && !strangers.some((node) => node.id === id && node.address === address && node.clusterId === '');
}

/** Whether a node answers the leader. `recentActive` changes only once per election timeout, so the link comes first. */
export function isActive({ id, recentActive }: PeerProgress, leader: NodeStatus): boolean {
  const link = leader.links.find((peer) => peer.id === id);
  if (link?.connected === false) return false;
  if (link?.lastSeenMs === undefined) return recentActive;
  return !isSilent(link.lastSeenMs, recentActive, leader.electionTimeoutMs);
}
