import type { Interfaces } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import type { Client } from '../../client/index.js';
import { statusAt } from '../../client/node-calls.js';
import type { ChosenCluster } from '../../clusters/access/choice.js';
import { toClientOptions } from '../../clusters/access/client-options.js';
import { openNodes } from '../../clusters/choosing/connector.js';
import { chooseCluster, isClusterNamed, isOtherKind, mayBeOwnNodes } from '../../clusters/choosing/resolve.js';
import { newClusterId } from '../../credentials/index.js';
import type { Warning } from '../../output/result.js';
import {
  type NewCluster,
  type RecoveryPlan,
  type RestorePlan,
  replacesCluster,
} from '../../planning/recovery/index.js';
import { wholeClusterFlags } from '../command/flags.js';

/** A program that answers at an address. If it does not identify itself, only `address` and `reason` are set. */
export interface Answering {
  readonly address: string;
  readonly node: number | null;
  readonly clusterId: string | null;
  readonly incarnation: number;
  readonly leader: number | null;
  /** Why it did not identify itself. */
  readonly reason: string | null;
}

/** The result of `probeAddresses`. An address at which nothing listens is in neither list. */
export interface Probed {
  readonly found: readonly Answering[];
  /** Addresses without any answer. Their machines may be switched off, or only cut off. */
  readonly silent: readonly string[];
}

const nothing: Probed = { found: [], silent: [] };

const { endpoints: _1, timeout: _2, 'no-discover': _3, 'token-file': _4, ...otherFlags } = wholeClusterFlags;

/** Flags of a command that uses `probeAddresses`. */
export const probeFlags = otherFlags;

type ProbeFlags = Interfaces.InferredFlags<typeof probeFlags>;

/** The identity of a restored copy. */
export function newCluster(name: string | undefined): NewCluster {
  return { id: newClusterId(), name };
}

/**
 * Finds out what is running at these addresses, within `--dial-timeout`. It also asks the endpoints of the variables or
 * the context, because the cluster may have moved.
 */
export async function probeAddresses(nodes: readonly { address: string }[], flags: ProbeFlags): Promise<Probed> {
  const endpoints = [...new Set(nodes.map(({ address }) => address))].filter((address) => address !== '');
  if (endpoints.length === 0) return nothing;
  // The certificates of a context apply, even if the old addresses are not among its endpoints.
  const old = { ...(await chooseCluster(isClusterNamed(flags) ? flags : { ...flags, endpoints })), endpoints };
  return merge(await Promise.all([probeAll(old, flags), probeUsualEndpoints(flags)]));
}

/** An address may be asked twice, with different credentials. The answer that identifies it wins. */
function merge(results: readonly Probed[]): Probed {
  const byAddress = new Map<string, Answering>();
  for (const one of results.flatMap(({ found }) => found)) {
    if (byAddress.get(one.address)?.reason !== null) byAddress.set(one.address, one);
  }
  const silent = results.flatMap(({ silent }) => silent).filter((address) => !byAddress.has(address));
  return { found: [...byAddress.values()], silent: [...new Set(silent)] };
}

/** The current context may be meant for another cluster, or for another product. There, only identified nodes count. */
async function probeUsualEndpoints(flags: ProbeFlags): Promise<Probed> {
  try {
    const cluster = await chooseCluster(flags);
    if (!mayBeOwnNodes(cluster)) return nothing;
    const probed = await probeAll(cluster, flags);
    if (isClusterNamed(flags) && !isOtherKind(cluster)) return probed;
    return { found: probed.found.filter(({ reason }) => reason === null), silent: [] };
  } catch (thrown) {
    if (thrown instanceof RaftctlError) return nothing;
    throw thrown;
  }
}

/** Sends no token, because any of these addresses may belong to another cluster. */
async function probeAll(cluster: ChosenCluster, flags: ProbeFlags): Promise<Probed> {
  const { endpoints } = cluster;
  const connection = { ...flags, endpoints, timeout: flags['dial-timeout'], 'no-discover': true };
  const { token: _, clusterId: __, ...options } = await toClientOptions(connection, cluster);
  const client = await openNodes(options);
  const answers = await Promise.all(endpoints.map((address) => probe(client, address))).finally(() => client.close());
  return merge(answers);
}

async function probe(client: Client, address: string): Promise<Probed> {
  try {
    const { id, clusterId, incarnation, leader } = await statusAt(client.context, address);
    const one = { address, node: id, clusterId: clusterId || null, incarnation, leader: leader || null, reason: null };
    return { found: [one], silent: [] };
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
    if (thrown.code === 'E_CONN_TIMEOUT' || thrown.code === 'E_DNS') return { found: [], silent: [address] };
    const { hasHungUp, seemsDown } = await import('../../client/index.js');
    if (seemsDown(thrown) && !hasHungUp(thrown)) return nothing;
    const one = { address, node: null, clusterId: null, incarnation: 0, leader: null, reason: thrown.message };
    return { found: [one], silent: [] };
  }
}

/** The addresses at which a node may be running unseen: they are silent, or their program does not identify itself. */
export function unknownAddresses({ found, silent }: Probed): string[] {
  return [...silent, ...found.filter(({ reason }) => reason !== null).map(({ address }) => address)];
}

/** Silence is not a reason to refuse, because lost machines are silent too. */
export function silenceWarning(silent: readonly string[]): Warning {
  const message = `no status from ${silent.join(', ')}; make sure that no node runs there, or there may be two clusters`;
  return { code: 'W_UNREACHABLE', message };
}

/**
 * Returns warnings about programs that are running at the old or the new addresses.
 * @throws RaftctlError E_REFUSED if the plan would replace a cluster that has a leader, or may have one
 */
export function checkOldMembers(plan: RestorePlan, found: readonly Answering[], accepted: readonly string[] = []) {
  return replacesCluster(plan) ? checkReplaced(plan, found, accepted) : checkAddressesFree(plan, found);
}

function checkReplaced(
  { clusterId, clusterName }: RestorePlan,
  found: readonly Answering[],
  accepted: readonly string[],
): Warning[] {
  const running = found.filter((one) => one.clusterId === clusterId);
  const hint = 'stop all its nodes, then plan; or, to make a separate copy, omit --same-cluster';
  refuseLeader(clusterName || clusterId, running, hint);
  const warnings = checkIdentified(clusterName || clusterId, found, accepted);
  return running.length === 0 ? warnings : [leaderless(running), ...warnings];
}

/** The risk that `checkIdentified` asks for. */
export const UNIDENTIFIED_NODE = 'unidentified-node';

/**
 * A node that refuses this caller may be the leader. Returns a warning for each such program.
 * @throws RaftctlError E_REFUSED unless the risk is accepted
 */
export function checkIdentified(cluster: string, found: readonly Answering[], accepted: readonly string[]): Warning[] {
  const facts = found
    .filter(({ reason }) => reason !== null)
    .map(({ address, reason }) => `a program at ${address} does not identify itself: ${reason}`);
  if (facts.length > 0 && !accepted.includes(UNIDENTIFIED_NODE)) {
    throw new RaftctlError('E_REFUSED', `cluster ${cluster} may still be running`, {
      facts,
      hint: `stop it, or give --cacert, --cert and --key (no token is sent), or --insecure for plain text; if it is not a node of this cluster: --accept-risk ${UNIDENTIFIED_NODE}`,
    });
  }
  return facts.map((fact) => ({ code: 'W_STILL_RUNNING', message: `the cluster may still be running: ${fact}` }));
}

/** The risk of giving up a node that still answers. */
export const RUNNING_NODE = 'running-node';

/**
 * The survivors' files cannot show that the other nodes have carried on without them.
 * @throws RaftctlError E_REFUSED if the cluster has a leader or may have one, or if a lost node is running
 */
export function checkQuorumLost(
  plan: Pick<RecoveryPlan, 'clusterId' | 'clusterName' | 'incarnation' | 'lost'>,
  found: readonly Answering[],
  accepted: readonly string[],
): Warning[] {
  const { clusterId, clusterName, incarnation, lost } = plan;
  const running = found.filter((one) => one.clusterId === clusterId && one.incarnation >= incarnation.before);
  const hint = 'it needs no recovery; to give up these nodes and their writes, stop them first';
  refuseLeader(clusterName || clusterId, running, hint);
  const facts = running
    .filter(({ node }) => lost.some(({ id }) => id === node))
    .map(({ node, address }) => `node ${node} runs at ${address}`);
  if (facts.length > 0 && !accepted.includes(RUNNING_NODE)) {
    throw new RaftctlError('E_REFUSED', 'a node in --lost is running, and may have writes that the survivors lack', {
      facts,
      hint: `start the survivors if that makes a majority; otherwise stop it, and collect it too unless it is fenced; to give up its writes: --accept-risk ${RUNNING_NODE}`,
    });
  }
  const warnings = facts.map((fact): Warning => ({ code: 'W_STILL_RUNNING', message: `${fact}, but counts as lost` }));
  return [...warnings, ...checkIdentified(clusterName || clusterId, found, accepted)];
}

function refuseLeader(cluster: string, running: readonly Answering[], hint: string): void {
  const leader = running.find((one) => one.leader !== null)?.leader;
  if (leader === undefined) return;
  const facts = running.map(({ node, address }) => `node ${node} runs at ${address}`);
  throw new RaftctlError('E_REFUSED', `cluster ${cluster} runs: node ${leader} leads it`, { facts, hint });
}

/** The old cluster may need no restore at all. */
function leaderless(running: readonly Answering[]): Warning {
  const nodes = running.flatMap(({ node }) => node ?? []);
  const which = running.map(({ node, address }) => `node ${node} at ${address}`).join(', ');
  const message = `${which} still ${running.length === 1 ? 'runs' : 'run'}, without a leader. A restore loses what was written after the snapshot: if a majority of the disks is intact, start those nodes instead. Otherwise stop all nodes first`;
  return { code: 'W_STILL_RUNNING', message, nodes };
}

function checkAddressesFree({ members }: RestorePlan, found: readonly Answering[]): Warning[] {
  const taken = members.flatMap(({ id, address }) =>
    found.filter((one) => one.address === address).map((one) => ({ ...one, id })),
  );
  if (taken.length === 0) return [];
  const who = taken.map(({ address, node, clusterId }) =>
    clusterId === null ? `a program at ${address}` : `node ${node} of cluster ${clusterId} at ${address}`,
  );
  const flags = members.map(({ id, role }) => `--${role === 'voter' ? 'peer' : 'learner'} ${id}=HOST:PORT`).join(' ');
  const message = `addresses of this plan are in use, by ${who.join(', ')}; a copy needs free ones: ${flags}`;
  return [{ code: 'W_ADDRESS_TAKEN', message, nodes: taken.map(({ id }) => id) }];
}
