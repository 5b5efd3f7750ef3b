/**
 * The judgement of a missing majority, and the advice for it. A recovery beside a majority that still runs makes a
 * second cluster, so every command must take the same care before it suggests one.
 */

import { isLocalAddress, withoutScheme } from './address.js';

/** The result of a connection to a member. */
interface Attempt {
  /** `HOST:PORT`, or a URL of etcd. */
  readonly address: string;
  /** Absent if a node answers there. */
  readonly error?: { readonly code: string } | null | undefined;
}

/** A voter that a majority lacks. */
export interface MissingVoter extends Attempt {
  /** The voter may be running, and refuse the certificate of this client. */
  readonly mayDistrust: boolean;
  /** The voter runs in another incarnation of the same cluster. */
  readonly isOtherIncarnation: boolean;
}

/**
 * Judges a missing majority. Suggest a recovery only if `isSplit` is false and `cautions` is empty.
 * @param shortfall the number of voters that the majority lacks
 */
export function judgeShortage(missing: readonly MissingVoter[], shortfall: number) {
  return {
    /** Enough voters run, but only some have applied the plan of a recovery or restore. */
    isSplit: missing.filter(({ isOtherIncarnation }) => isOtherIncarnation).length >= shortfall,
    /** The advice that comes first, because the voters may be running. */
    cautions: [
      ...(missing.some(mayBeCutOff) ? [cutHint] : []),
      ...(missing.some(({ mayDistrust }) => mayDistrust) ? [distrustHint] : []),
    ],
  };
}

/** A cut causes a timeout, hides a name, or makes a proxy close a plain-text connection. */
const cutCodes: ReadonlySet<string | undefined> = new Set(['E_CONN_TIMEOUT', 'E_DNS', 'E_TLS_REQUIRED']);

/**
 * Whether a node may be running although the connection to it failed. A firewall can refuse a connection just as a
 * stopped node does, so a refusal is proof only on this machine.
 */
export function mayBeCutOff({ address, error }: Attempt): boolean {
  return cutCodes.has(error?.code) || (error?.code === 'E_CONN_REFUSED' && !isLocalAddress(withoutScheme(address)));
}

/** The advice for one member that does not answer. */
export function startOrReconnect(member: Attempt & { readonly name: string }): string {
  return `start ${member.name}${mayBeCutOff(member) ? ', or repair the network to it' : ''}`;
}

type Identity = { readonly clusterId: string; readonly incarnation: number };

/** Whether one of these nodes has the id, and belongs to another incarnation of the cluster. */
export function runsInOtherIncarnation(id: number, cluster: Identity, nodes: readonly (Identity & { id: number })[]) {
  return nodes.some(
    (node) => node.id === id && node.clusterId === cluster.clusterId && node.incarnation !== cluster.incarnation,
  );
}

type Witness = { readonly links: readonly { id: number; laterIncarnation?: number | undefined }[] };

/**
 * The later incarnation that these nodes last met at a member's address. Never advise starting such a member: clients
 * prefer the later incarnation, and would leave this one.
 */
export function laterIncarnationOf(id: number, nodes: readonly Witness[]): number | undefined {
  return nodes.flatMap(({ links }) => links).find((link) => link.id === id && link.laterIncarnation)?.laterIncarnation;
}

/** The stopped voters of one set, and how many of them its majority lacks. */
interface StoppedVoters {
  readonly names: readonly string[];
  readonly count: number;
}

/** The advice to start enough voters. A joint configuration has two sets, and needs a majority of each. */
export function startAdvice(sets: readonly StoppedVoters[]): string {
  return [...new Set(sets.map(startAdviceForSet))].join(', and also ');
}

function startAdviceForSet({ names, count }: StoppedVoters): string {
  if (count >= names.length) return `start ${names.join(' and ')}`;
  return count === 1 ? `start ${names.join(' or ')}` : `start ${count} of ${names.join(', ')}`;
}

/** The first advice if a majority may be cut off. */
export const cutHint = 'the network may be cut: check first whether the other side has a leader';

/** The advice if a majority closes its connections. */
const distrustHint = 'voters that close the connection may be running with another CA file: see their logs';

/** The last advice if a majority may still have its data, at other addresses or out of reach. */
export const destroyedHint = 'only if their machines are destroyed: see docs/lost-quorum.md';

/** A node may have missed a membership change. Only a leader is known to have them all. */
export const mayBeOutdated = 'there is no leader, so the member list may be outdated';

/**
 * Why a recovered or restored cluster has no leader yet, and what helps.
 * @param names the voters of its plan that have not met the others
 */
export function describeFirstElection(names: readonly string[]) {
  const [all, them] = [names.join(' and '), names.length === 1 ? 'it' : 'them'];
  return {
    what: `the first election after a recovery or restore needs all voters of the plan, and waits for ${all}`,
    next: [
      `start or reconnect ${all}, with the same plan applied`,
      `only if gone for good, make a new plan without ${them}: see docs/recovery.md`,
    ],
  };
}

/** The voters that hold up the first election. They are awaited, and are not among these nodes. */
export function missingFounders(nodes: readonly { id: number; awaitedVoters: readonly number[] }[]): number[] {
  const awaited = [...new Set(nodes.flatMap(({ awaitedVoters }) => awaitedVoters))].sort((a, b) => a - b);
  return awaited.filter((id) => !nodes.some((node) => node.id === id));
}
