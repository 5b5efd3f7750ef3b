import { isSilent } from '../base/limits.js';
import { judgeShortage, runsInOtherIncarnation } from '../base/lost-quorum.js';
import type { ChangeRecord, ClusterView, ConfState, NodeStatus, NodeView, PeerProgress } from '../client/index.js';
import { mayDistrust } from '../client/routing/status-error.js';
import { spaceNames } from '../client/wire-names.js';
import { quorumSets, STOPPED, tolerance, voterSets } from '../planning/members/tolerance.js';
import { marginOf, type Situation, withLowDisks, without } from '../planning/members/what-if.js';

/** A configuration in JSON output. */
export type ConfigData = ReturnType<typeof toConfigData>;

/** The part of a configuration that a node belongs to; `-` if it is not a member. */
export type SetName = 'voter' | 'learner' | 'voter(in)' | 'voter(out)' | 'learner(next)' | '-';

/**
 * Converts a configuration, with all sets in ascending order.
 * @param change the running change. It leaves its joint configuration automatically, unless it was told not to.
 */
export function toConfigData(index: number, confState: ConfState | undefined, change?: ChangeRecord) {
  const sorted = (ids: readonly number[] = []): readonly number[] => ids.toSorted((a, b) => a - b);
  const joint = confState !== undefined && confState.votersOutgoing.length > 0;
  return {
    index,
    phase: joint ? 'joint' : 'stable',
    joint,
    voters: sorted(confState?.voters),
    votersOutgoing: sorted(confState?.votersOutgoing),
    learners: sorted(confState?.learners),
    learnersNext: sorted(confState?.learnersNext),
    autoLeave: confState?.autoLeave || (joint && change?.request?.explicitLeave === false),
  } as const;
}

/** The set of a node. In a joint configuration, `voter` means that it is in both halves. */
export function setOf(id: number, config: ConfigData): SetName {
  const isOutgoing = config.votersOutgoing.includes(id);
  if (config.voters.includes(id)) return config.joint && !isOutgoing ? 'voter(in)' : 'voter';
  if (config.learnersNext.includes(id)) return 'learner(next)';
  if (isOutgoing) return 'voter(out)';
  return config.learners.includes(id) ? 'learner' : '-';
}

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

/** `stable @118`. The index is 0 if the cluster does not tell it. */
export function phaseText({ phase, index }: ConfigData): string {
  return index === 0 ? phase : `${phase} @${index}`;
}

/** `stable @118   voters 1,2,3   learners 4`. */
export function configText(config: ConfigData): string {
  const { joint, voters, votersOutgoing, learners, learnersNext, autoLeave } = config;
  const parts = [phaseText(config), `voters ${voters.join(',')}`];
  if (joint) parts.push(`old voters ${votersOutgoing.join(',')}`);
  if (learners.length > 0) parts.push(`learners ${learners.join(',')}`);
  if (learnersNext.length > 0) parts.push(`learners next ${learnersNext.join(',')}`);
  if (joint) parts.push(autoLeave ? 'left automatically' : 'to be left by hand');
  return parts.join('   ');
}

/** How many voters each majority needs, how many are live, and how many may fail. */
export function toQuorumData(view: ClusterView) {
  const { sets, live } = situationOf(view);
  const names = sets.length === 1 ? ['voters'] : ['incoming', 'outgoing'];
  const margin = marginOf(writeSituationOf(view));
  return {
    sets: quorumSets(sets, live).map((set, at) => {
      return { name: names[at] ?? '', size: set.voters.length, needed: set.needed, live: set.live };
    }),
    available: tolerance(sets, live) !== STOPPED,
    /** The number of live voters that may fail, in the worst case, before writes stop. */
    tolerates: Math.max(0, margin.tolerates),
    /** The same if all voters were up. */
    toleratesNominal: tolerance(sets, new Set(sets.flat())),
    /** The smallest sets of live voters whose loss stops writes. */
    minimalCuts: margin.minimalCuts,
  };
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

/**
 * The input for quorum arithmetic. A node is live if it answers the leader. If the leader's status is missing, a
 * running node is live unless it has no data, cannot vote, or does not follow the leader.
 */
export function situationOf({ confState, leader, ledBy, nodes, strangers, etcd }: ClusterView): Situation {
  const takesPart = (status: NodeStatus) =>
    status.lost === undefined && status.supersededBy === undefined && (!ledBy || status.leader === ledBy.id);
  const isEmpty = (id: number, address: string) =>
    strangers.some((node) => node.id === id && node.address === address && node.clusterId === '');
  // A fenced node keeps its links, so the leader still hears it.
  const isFenced = (id: number) => nodes.some((node) => node.id === id && node.status?.supersededBy !== undefined);
  const live = leader
    ? [leader, ...leader.progress.filter((peer) => isActive(peer, leader) && !isFenced(peer.id))]
    : nodes.filter(
        ({ id, address, isRunning, status }) => isRunning && (status ? takesPart(status) : !isEmpty(id, address)),
      );
  // The leader knows the logs of the nodes that do not answer this client.
  const matched = (leader?.progress ?? []).flatMap(({ id, match }) =>
    match === undefined ? [] : [[id, { term: leader?.log?.lastTerm ?? 0, index: match }] as const],
  );
  const logs = nodes.flatMap(({ id, status }) =>
    status?.log === undefined ? [] : [[id, { term: status.log.lastTerm, index: status.log.last }] as const],
  );
  const pairsWith = (test: (link: NodeStatus['links'][number]) => boolean) =>
    nodes.flatMap(({ id, status }) => (status?.links ?? []).filter(test).map((link) => [id, link.id] as const));
  return {
    sets: voterSets(confState),
    live: new Set(live.map(({ id }) => id)),
    leader: ledBy?.id ?? 0,
    // etcd does not tell where its logs end. Any of its voters may lead, so a majority always finds a winner.
    logs: new Map(etcd ? nodes.map(({ id }) => [id, { term: 0, index: 0 }] as const) : [...matched, ...logs]),
    declining: new Set(nodes.filter(({ status }) => status?.electionsPaused).map(({ id }) => id)),
    brokenLinks: pairsWith(({ connected }) => !connected),
    flappingLinks: pairsWith(({ flaps }) => flaps !== undefined),
  };
}

/** `situationOf` for writes. Nodes that do not keep up are left out, and nodes with a low disk cannot lead. */
export function writeSituationOf(view: ClusterView): Situation {
  const { nodes, leader } = view;
  const idsOf = (test: (node: NodeView) => unknown) => nodes.filter(test).map(({ id }) => id);
  const spaceOf = ({ id, status }: NodeView) =>
    spaceNames[status?.space?.level ?? leader?.links.find((link) => link.id === id)?.space ?? 0];
  const isBehind = (id: number) => leader?.progress.some((peer) => peer.id === id && peer.farBehind);
  const unable = idsOf(
    (node) =>
      spaceOf(node) === 'full' ||
      node.status?.diskStalledMs ||
      node.status?.applyStalled ||
      node.status?.receivesSnapshot ||
      isBehind(node.id),
  );
  const low = idsOf((node) => spaceOf(node) === 'low');
  return withLowDisks(without(situationOf(view), unable), low);
}

/** Whether a node answers the leader. `recentActive` changes only once per election timeout, so the link comes first. */
export function isActive({ id, recentActive }: PeerProgress, leader: NodeStatus): boolean {
  const link = leader.links.find((peer) => peer.id === id);
  if (link?.connected === false) return false;
  if (link?.lastSeenMs === undefined) return recentActive;
  return !isSilent(link.lastSeenMs, recentActive, leader.electionTimeoutMs);
}
