import type { ChangeRecord, ClusterView, ConfState, NodeStatus, PeerProgress } from '../../client/index.js';
import { minimalCuts, quorumSets, STOPPED, tolerance, voterSets } from '../../membership/tolerance.js';
import { describeCuts } from '../../membership/words.js';

/** A configuration as documents carry it. */
export interface ConfigData {
  readonly index: number;
  readonly phase: 'stable' | 'joint';
  readonly joint: boolean;
  readonly voters: readonly number[];
  readonly votersOutgoing: readonly number[];
  readonly learners: readonly number[];
  readonly learnersNext: readonly number[];
  /** Whether a joint configuration is left without anybody asking for it. */
  readonly autoLeave: boolean;
}

/** Where a node stands in a configuration. */
export type SetName = 'voter' | 'learner' | 'voter(in)' | 'voter(out)' | 'learner(next)' | '-';

/**
 * A configuration and its index as data, every set ascending; a node without one has no members.
 * @param change the change that runs, which leaves the joint configuration that it entered unless that is to be done by hand
 */
export function toConfigData(index: number, given: ConfState | undefined, change?: ChangeRecord): ConfigData {
  const confState = given ?? emptyConfState;
  const sorted = (ids: readonly number[]) => [...ids].sort((a, b) => a - b);
  const joint = confState.votersOutgoing.length > 0;
  return {
    index,
    phase: joint ? 'joint' : 'stable',
    joint,
    voters: sorted(confState.voters),
    votersOutgoing: sorted(confState.votersOutgoing),
    learners: sorted(confState.learners),
    learnersNext: sorted(confState.learnersNext),
    autoLeave: confState.autoLeave || (joint && change?.request?.explicitLeave === false),
  };
}

const emptyConfState: ConfState = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/** The set that a node belongs to. While joint a voter is `voter` where it is in both halves. */
export function setOf(id: number, config: ConfigData): SetName {
  const incoming = config.voters.includes(id);
  const outgoing = config.votersOutgoing.includes(id);
  if (incoming) return config.joint && !outgoing ? 'voter(in)' : 'voter';
  if (config.learnersNext.includes(id)) return 'learner(next)';
  if (outgoing) return 'voter(out)';
  return config.learners.includes(id) ? 'learner' : '-';
}

/** `stable @118   voters 1,2,3   learners 4`. */
export function configText(config: ConfigData): string {
  return configParts(config).join('   ');
}

/** The same in its parts. */
export function configParts(config: ConfigData): string[] {
  const { phase, index, joint, voters, votersOutgoing, learners, learnersNext, autoLeave } = config;
  const parts = [`${phase} @${index}`, `voters ${voters.join(',')}`];
  if (joint) parts.push(`and of before ${votersOutgoing.join(',')}`);
  if (learners.length > 0) parts.push(`learners ${learners.join(',')}`);
  if (learnersNext.length > 0) parts.push(`learners next ${learnersNext.join(',')}`);
  if (joint) parts.push(autoLeave ? 'left automatically' : 'to be left by hand');
  return parts;
}

/** What a majority needs, has, and can lose. */
export interface QuorumData {
  readonly sets: readonly {
    readonly name: string;
    readonly size: number;
    readonly needed: number;
    readonly live: number;
  }[];
  readonly available: boolean;
  /** Live voters that may be lost, whichever they are, before writes stop. */
  readonly tolerates: number;
  /** The same if all were up. */
  readonly toleratesNominal: number;
  /** Smallest sets of live voters whose loss stops writes. */
  readonly minimalCuts: readonly (readonly number[])[];
}

/** Nodes that count as live: those that answer the leader. If the leader does not answer this client, those that run as far as is known. */
export function liveIds({ leader, nodes }: ClusterView): ReadonlySet<number> {
  if (leader === undefined) {
    return new Set(nodes.flatMap(({ id, isRunning, status }) => (isRunning && status?.lost === undefined ? id : [])));
  }
  const active = leader.progress.filter((peer) => isActive(peer, leader)).map(({ id }) => id);
  return new Set([leader.id, ...active]);
}

/**
 * Whether a node answers the leader. The leader forgets who has answered once in an election timeout, to see who does so again: just after
 * that its tracker says of nobody that he is active, and the connection says more.
 */
export function isActive({ id, recentActive }: PeerProgress, leader: NodeStatus): boolean {
  if (recentActive) return true;
  const link = leader.links.find((peer) => peer.id === id);
  return link?.connected === true && (link.lastSeenMs ?? Number.POSITIVE_INFINITY) < leader.electionTimeoutMs;
}

/** What the majorities of a view need, have, and can lose. */
export function toQuorumData(view: ClusterView): QuorumData {
  const halves = voterSets(view.confState);
  const live = liveIds(view);
  const names = halves.length === 1 ? ['voters'] : ['incoming', 'outgoing'];
  const tolerates = tolerance(halves, live);
  return {
    sets: quorumSets(halves, live).map((set, place) => ({
      name: names[place] ?? '',
      size: set.voters.length,
      needed: set.needed,
      live: set.live,
    })),
    available: tolerates !== STOPPED,
    tolerates: Math.max(0, tolerates),
    toleratesNominal: tolerance(halves, new Set(halves.flat())),
    minimalCuts: minimalCuts(halves, live),
  };
}

/** `needs 2 of 3, live 2 -> tolerates 0 more failures (1 when all are up)`. */
export function quorumText({ sets, available, tolerates, toleratesNominal, minimalCuts: cuts }: QuorumData): string {
  const needs = sets
    .map(
      ({ name, size, needed, live }) => `${sets.length > 1 ? `${name} ` : ''}needs ${needed} of ${size}, live ${live}`,
    )
    .join(' and ');
  if (!available) return `${needs} -> no majority: writes have stopped`;
  const nominal = tolerates === toleratesNominal ? '' : ` (${toleratesNominal} when all are up)`;
  const lost = sets.length > 1 ? `   stops if lost: ${describeCuts(cuts)}` : '';
  return `${needs} -> tolerates ${tolerates} more failure${tolerates === 1 ? '' : 's'}${nominal}${lost}`;
}
