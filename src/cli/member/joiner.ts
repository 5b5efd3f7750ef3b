import { setTimeout as pause } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import { formatMismatch, replaceCommand, sameReleaseHint } from '../../base/peer-facts.js';
import {
  type Client,
  type ClusterView,
  foundersOf,
  isJoining,
  type ListMembersResponse,
  type Member,
  mayShareBootstrap,
  type NodeStatus,
} from '../../client/index.js';
import { statusIfUp } from '../command/cluster-command.js';

/** Time for two announcements of a waiting node, which are 2 s apart. */
const announcementWaitMs = 5000;
/** Time for a first announcement that meets three silent seeds. */
const silentSeedsWaitMs = 15_000;
const pollMs = 100;

/** A new node, as the command line describes it. */
export interface Joiner {
  readonly address: string;
  readonly id?: number | undefined;
  readonly name?: string | undefined;
  readonly zone?: string | undefined;
  /** Id of the member that it replaces. The two may have the same address. */
  readonly replaces?: number | undefined;
}

/**
 * Completes a new member. A missing id comes from the node itself, or else from the member with this address. Otherwise
 * the node gets an unused id.
 * @throws RaftctlError E_CONFLICT if the node is a member that has lost its data
 */
export async function resolveJoiner(
  client: Client,
  given: Joiner,
  current: ListMembersResponse,
  log: (line: string) => void,
): Promise<Member> {
  const { address, zone } = given;
  const status = await statusIfUp(client, address);
  const others = current.members.filter((member) => member.id !== given.replaces);
  const id = given.id ?? status?.id ?? others.find((member) => member.address === address)?.id ?? freshId(current);
  const known = current.members.find((member) => member.id === id);
  if (status?.id === id && status.clusterId === '' && known?.address === address && !isJoining(status, known)) {
    throw new RaftctlError('E_CONFLICT', `node ${id} at ${address} is a member, but its data is gone`, {
      facts: [
        'first check its --data-dir and the mount',
        `if the data is lost, restart it with --id ${freshId(current)} and a new --data-dir`,
      ],
      hint: `after that: ${replaceCommand(id, address)}`,
    });
  }
  if (status === undefined && known?.instance === undefined) {
    const seeds = others.map((member) => member.address).filter((seed) => seed !== address);
    const join = seeds.length === 0 ? '' : ` --join ${seeds.slice(0, 3).join(',')}`;
    const usesTls = (await client.whoAmI()).clusterId !== undefined;
    const tls = usesTls ? ' --tls-ca FILE --tls-cert FILE --tls-key FILE' : '';
    log(`no node answers at ${address} yet; the id is ${id}. Start it with:`);
    log(`  raftctl node start --id ${id} --data-dir DIR --listen ${address}${join}${tls}`);
  }
  // A member keeps its name, so that a repeated command makes the same request after the node has started.
  const name = given.name ?? (known === undefined ? status?.name : undefined) ?? '';
  return { id, name, address, addedIndex: 0, ...(zone === undefined ? {} : { zone }) };
}

/** An id above all that are in use, were in use, or were announced. */
function freshId({ members, announced, removed }: ListMembersResponse): number {
  const taken = [...members, ...announced, ...removed.flatMap(({ member }) => member ?? [])];
  return Math.max(0, ...taken.map(({ id }) => id)) + 1;
}

/**
 * Checks new nodes before a change is requested. Once the change is in the log, a wrong node can only be removed.
 * @returns the nodes that are not running yet; the change may start, and waits for them
 * @throws RaftctlError E_WRONG_NODE, E_WRONG_CLUSTER or E_NOT_RAFTNODE; E_REFUSED for another data format, or
 * a `--join` that does not reach the cluster
 */
export async function checkJoiners(client: Client, joiners: readonly Member[]): Promise<readonly Member[]> {
  if (joiners.length === 0) return [];
  const cluster = await client.listMembers();
  const up = await Promise.all(joiners.map((joiner) => checkJoiner(client, joiner, cluster)));
  return joiners.filter((_, place) => !up[place]);
}

/** @returns whether it answers */
async function checkJoiner(client: Client, { id, address }: Member, cluster: ListMembersResponse): Promise<boolean> {
  const { clusterId, dataFormat } = cluster;
  const status = await statusIfUp(client, address);
  if (status === undefined) return false;
  if (status.id !== id) {
    throw new RaftctlError('E_WRONG_NODE', `node ${status.id} answers at ${address}, not node ${id}`);
  }
  if (status.clusterId !== '' && status.clusterId !== clusterId) {
    throw new RaftctlError('E_WRONG_CLUSTER', `node ${id} at ${address} belongs to another cluster`, {
      facts: [`its cluster is ${status.clusterId}`, `this one is ${clusterId}`],
      hint: 'start it with an empty data directory and a new id',
    });
  }
  const mismatch = formatMismatch(`node ${id}`, status.dataFormat, 'the cluster', dataFormat);
  if (mismatch !== undefined) throw new RaftctlError('E_REFUSED', mismatch, { hint: sameReleaseHint });
  if (status.clusterId !== '') await checkHistory(client, status, cluster);
  else if (clusterId !== '' && !hasHadData(id, cluster)) await checkSeeds(client, { ...status, address }, clusterId);
  return true;
}

/** Whether a member has had data. If it was wiped since, its `--join` always fails, which must not block a change. */
function hasHadData(id: number, { members }: ListMembersResponse): boolean {
  return members.some((member) => member.id === id && member.instance !== undefined);
}

/**
 * A fresh node with `--join` takes data only from the cluster that has accepted its announcement. After a start, an
 * election or a restore, that may need one more attempt.
 */
async function checkSeeds(client: Client, first: NodeStatus, clusterId: string): Promise<void> {
  const { address } = first;
  const startMs = performance.now();
  for (let status = first; status.seeds.length > 0 && status.seedClusterId !== clusterId; ) {
    const hasTried = (status.seedClusterId ?? status.joinError) !== undefined;
    if (performance.now() - startMs > (hasTried ? announcementWaitMs : silentSeedsWaitMs)) {
      throw seedError({ ...status, address }, await client.view());
    }
    await pause(pollMs);
    status = await client.identify(address);
  }
}

function seedError({ id, address, seeds, seedClusterId, joinError }: NodeStatus, view: ClusterView): RaftctlError {
  if (seedClusterId !== undefined) {
    return new RaftctlError('E_WRONG_CLUSTER', `node ${id} at ${address} asks to join another cluster`, {
      facts: [`its --join last reached ${seedClusterId}`, `this cluster is ${view.clusterId}`],
      hint: 'check --endpoints, or restart the node with another --join',
    });
  }
  const running = view.nodes
    .filter((node) => node.member && node.isRunning && node.id !== id)
    .map((node) => node.address);
  const runningSeed = seeds.find((seed) => running.includes(seed));
  return new RaftctlError('E_REFUSED', `node ${id} at ${address} has not reached the cluster`, {
    facts: [`it takes no data until --join ${seeds.join(',')} succeeds`, joinError ?? 'no address has answered yet'],
    hint: runningSeed
      ? `check the certificates and the network from node ${id} to ${runningSeed}`
      : `restart node ${id} with --join ${running.slice(0, 3).join(',')}`,
  });
}

/** A node with the cluster's id would still never answer if it missed a recovery, or had a bootstrap of its own. */
async function checkHistory(client: Client, status: NodeStatus, { members }: ListMembersResponse): Promise<void> {
  const { id, address } = status;
  const { incarnation } = await client.view();
  if (status.incarnation !== incarnation) {
    throw new RaftctlError('E_WRONG_CLUSTER', `node ${id} at ${address} has incarnation ${status.incarnation}`, {
      facts: [`the cluster was recovered without it, and has incarnation ${incarnation}`],
      hint: 'stop it, empty its directory, and start it under a new id: raftctl node reset --help',
    });
  }
  if (mayShareBootstrap(foundersOf(status), foundersOf({ incarnation, members }))) return;
  throw new RaftctlError('E_WRONG_CLUSTER', `node ${id} at ${address} belongs to another cluster with the same id`, {
    facts: ['it was bootstrapped separately, and may hold data that this cluster lacks'],
    hint: `raftctl status --endpoints ${address}`,
  });
}
