import type { Interfaces } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import type { Client } from '../../client/index.js';
import { newClusterId } from '../../credentials/index.js';
import { type NewCluster, type RestorePlan, replacesCluster } from '../../recovery/index.js';
import { openClient } from '../command/cluster-command.js';
import { chooseCluster, isClusterNamed, toClientOptions } from '../command/connection.js';
import type { Warning } from '../command/documents.js';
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

const { endpoints: _1, timeout: _2, 'no-discover': _3, 'token-file': _4, ...otherFlags } = wholeClusterFlags;

/** Flags of a command that uses `probeAddresses`. */
export const probeFlags = otherFlags;

type ProbeFlags = Interfaces.InferredFlags<typeof probeFlags>;

/** The identity of a restored copy. */
export function newCluster(name: string | undefined): NewCluster {
  return { id: newClusterId(), name };
}

/**
 * Finds out what is running at these addresses, within `--dial-timeout`. It sends no token, because an old address may
 * now belong to another cluster.
 */
export async function probeAddresses(nodes: readonly { address: string }[], flags: ProbeFlags): Promise<Answering[]> {
  const addresses = [...new Set(nodes.map(({ address }) => address))].filter((address) => address !== '');
  if (addresses.length === 0) return [];
  const connection = { ...flags, endpoints: addresses, timeout: flags['dial-timeout'], 'no-discover': true };
  // The certificates of a context apply, even if the old addresses are not among its endpoints.
  const cluster = { ...(await chooseCluster(isClusterNamed(flags) ? flags : connection)), endpoints: addresses };
  const { token: _, clusterId: __, ...options } = await toClientOptions(connection, cluster);
  const client = await openClient(options);
  const answers = await Promise.all(addresses.map((address) => probe(client, address))).finally(() => client.close());
  return answers.flat();
}

/** Empty if nothing listens at the address. */
async function probe(client: Client, address: string): Promise<Answering[]> {
  try {
    const status = await client.statusIfUp(address);
    if (status === undefined) return [];
    const { id, clusterId, incarnation, leader } = status;
    return [{ address, node: id, clusterId: clusterId || null, incarnation, leader: leader || null, reason: null }];
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
    return [{ address, node: null, clusterId: null, incarnation: 0, leader: null, reason: thrown.message }];
  }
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
  const leader = running.find((one) => one.leader !== null)?.leader;
  if (leader !== undefined) {
    throw new RaftctlError('E_REFUSED', `cluster ${clusterName || clusterId} runs: node ${leader} leads it`, {
      facts: running.map(({ node, address }) => `node ${node} runs at ${address}`),
      hint: 'stop all its nodes, then plan; or, to make a separate copy, omit --same-cluster',
    });
  }
  const silent = found.filter(({ reason }) => reason !== null);
  if (silent.length > 0 && !accepted.includes('unidentified-node')) {
    throw new RaftctlError('E_REFUSED', `cluster ${clusterName || clusterId} may still be running`, {
      facts: silent.map(({ address, reason }) => `a program at ${address} does not identify itself: ${reason}`),
      hint: 'give --cacert, --cert and --key so that it answers, or stop it; if it is not a node of this cluster: --accept-risk unidentified-node',
    });
  }
  return [
    ...(running.length === 0 ? [] : [leaderless(running)]),
    ...silent.map(({ address, reason }) => ({
      code: 'W_STILL_RUNNING',
      message: `a program runs at ${address}, and does not say whether it is a node of this cluster: make sure that all its nodes are stopped (${reason})`,
    })),
  ];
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
