import { RaftctlError } from '../../base/errors.js';
import type { NodeStatus } from '../../client/index.js';
import { newClusterId } from '../../credentials/index.js';
import { type NewCluster, type RestorePlan, replacesCluster } from '../../recovery/index.js';
import { type ConnectionFlags, chooseCluster, isClusterNamed, toClientOptions } from '../command/connection.js';
import type { Warning } from '../command/documents.js';
import { connectionFlags, outputFlags } from '../command/flags.js';
import { notUpYet } from '../member/joiner.js';

/** The program that answers at an address. */
export interface Answering {
  readonly address: string;
  /** The node there; null if it does not say which it is. */
  readonly node: number | null;
  /** Null if it does not say, or belongs to none. */
  readonly clusterId: string | null;
  /** 0 if it does not say. */
  readonly incarnation: number;
  /** The leader that it follows, or itself; null if it knows none, or does not say. */
  readonly leader: number | null;
  /** Why it does not say which node it is; null if it does. */
  readonly reason: string | null;
}

const {
  context,
  'dial-timeout': dialTimeout,
  cacert,
  cert,
  key,
  'tls-server-name': serverName,
  insecure,
} = connectionFlags;

/** Flags of a command that knows the addresses of the nodes that it asks. */
export const memberLookFlags = {
  ...outputFlags,
  ...{ context, 'dial-timeout': dialTimeout, cacert, cert, key, 'tls-server-name': serverName, insecure },
};

/** Their values. */
type LookFlags = Omit<ConnectionFlags, 'endpoints' | 'timeout' | 'no-discover' | 'node' | 'token-file'>;

/** The cluster that a copy becomes. */
export function newCluster(name: string | undefined): NewCluster {
  return { id: newClusterId(), name };
}

/**
 * Asks where these nodes are, all at once, which node runs there. Takes no longer than `--dial-timeout`. Sends no token: an old address may
 * belong to another cluster by now.
 */
export async function lookAt(
  nodes: readonly { readonly address: string }[],
  flags: LookFlags,
): Promise<readonly Answering[]> {
  const addresses = [...new Set(nodes.map(({ address }) => address))].filter((address) => address !== '');
  if (addresses.length === 0) return [];
  const connection = { ...flags, endpoints: addresses, timeout: flags['dial-timeout'], 'no-discover': true };
  // Old addresses need not be among the endpoints of a context, but its certificates are for them.
  const cluster = { ...(await chooseCluster(isClusterNamed(flags) ? flags : connection)), endpoints: addresses };
  const { createClient } = await import('../../client/index.js');
  // Node warns of TLS to an address without a host name; the user of a command can do nothing about it.
  process.noDeprecation = true;
  const { token: _, clusterId: __, ...options } = await toClientOptions(connection, cluster);
  const client = createClient(options);
  try {
    const answers = await Promise.all(
      addresses.map((address) =>
        client.identify(address).then(
          (status) => [answering(address, status)],
          (thrown: unknown) => notAnswering(address, thrown),
        ),
      ),
    );
    return answers.flat();
  } finally {
    client.close();
  }
}

function answering(address: string, { id, clusterId, incarnation, leader }: NodeStatus): Answering {
  return { address, node: id, clusterId: clusterId || null, incarnation, leader: leader || null, reason: null };
}

/** Empty if nothing listens there. */
function notAnswering(address: string, thrown: unknown): Answering[] {
  if (!(thrown instanceof RaftctlError)) throw thrown;
  if (notUpYet.has(thrown.code)) return [];
  return [{ address, node: null, clusterId: null, incarnation: 0, leader: null, reason: thrown.message }];
}

/**
 * Refuses a plan that replaces a cluster while that cluster has a leader.
 * @returns what is to be known before the plan is carried out
 * @throws RaftctlError E_REFUSED
 */
export function checkOldMembers(plan: RestorePlan, found: readonly Answering[]): readonly Warning[] {
  return replacesCluster(plan) ? checkReplaced(plan, found) : checkAddressesFree(plan, found);
}

function checkReplaced({ clusterId, clusterName }: RestorePlan, found: readonly Answering[]): Warning[] {
  const running = found.filter((one) => one.clusterId === clusterId);
  const leader = running.find((one) => one.leader !== null)?.leader;
  if (leader !== undefined) {
    throw new RaftctlError('E_REFUSED', `cluster ${clusterName || clusterId} runs: node ${leader} leads it`, {
      facts: running.map(({ node, address }) => `node ${node} runs at ${address}`),
      hint: 'stop all its nodes, then plan; or, to make a copy beside it, leave --same-cluster out',
    });
  }
  const silent = found.filter(({ reason }) => reason !== null);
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
  const flags = members.map(({ id, role }) => `--${role === 'voter' ? 'node' : 'learner'} ${id}=HOST:PORT`).join(' ');
  const message = `addresses of this plan are in use, by ${who.join(', ')}; a copy needs free ones: ${flags}`;
  return [{ code: 'W_ADDRESS_TAKEN', message, nodes: taken.map(({ id }) => id) }];
}
