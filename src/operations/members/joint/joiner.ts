import { RaftctlError, usageError } from '../../../base/errors.js';
import { replaceCommand } from '../../../base/peer-facts.js';
import {
  type ChangeMembersRequest,
  type Client,
  isJoining,
  isTokenWithheld,
  type ListMembersResponse,
  type Member,
} from '../../../client/index.js';
import { checkJoiners, freshId, statusIfUp } from '../../../client/joiners.js';
import { listMembers, listMembersOfLeader } from '../../../client/member-changes.js';
import { memberIds, settledSets, wantedSets } from '../../../planning/members/index.js';
import type { ChangeTarget } from './request.js';

/** A new node, with its words resolved. */
interface Joiner {
  readonly address: string;
  readonly id?: number | undefined;
  readonly name?: string | undefined;
  readonly zone?: string | undefined;
  /** Id of the member that it replaces. The two may have the same address. */
  readonly replaces?: number | undefined;
}

/**
 * Completes a new member. A missing id comes from the node itself, or else from the member or announced node at
 * its address. Otherwise the node gets an unused id.
 * A replacement at the same address inherits the zone and the priority.
 * @throws RaftctlError E_CONFLICT if the node is a member that has lost its data; as `checkJoiners` if it only
 * has the id of a member
 */
export async function resolveJoiner(cluster: Client, given: Joiner, current: ListMembersResponse): Promise<Member> {
  const { address } = given;
  const old = current.members.find((member) => member.id === given.replaces && member.address === address);
  const status = await statusIfUp(cluster.context, address, given.id).catch((thrown: unknown) => {
    // At the address of a member, the client sends its token only to a node that it expects there.
    if (!old || given.id !== undefined || !isTokenWithheld(thrown)) throw thrown;
    throw thrown.with({ hint: `give the id of the new node: ${replaceCommand(old.id, `ID=${address}`)}` });
  });
  const resident = current.members.find((member) => member.id !== given.replaces && member.address === address);
  const id = given.id ?? status?.id ?? resident?.id ?? announcedId(address, current) ?? freshId(current);
  const known = current.members.find((member) => member.id === id);
  if (status && known && known.address !== address) await checkJoiners(cluster.context, [{ id, address }]);
  if (
    status?.id === id &&
    !status.isHidden &&
    status.clusterId === '' &&
    known?.address === address &&
    !isJoining(status, known)
  ) {
    throw new RaftctlError('E_CONFLICT', `node ${id} at ${address} is a member, but its data is gone`, {
      facts: [
        'first check its --data-dir and the mount',
        `if the data is lost, restart it with --id ${freshId(current)} and a new --data-dir`,
      ],
      hint: `after that: ${replaceCommand(id, address)}`,
    });
  }
  // A member keeps its name, so that a repeated command makes the same request after the node has started.
  const name = given.name ?? (known === undefined ? status?.name : undefined) ?? '';
  const zone = given.zone ?? (old && (known?.zone || old.zone));
  const priority = old && (known?.priority ?? old.priority);
  return { id, name, address, addedIndex: 0, zone, priority };
}

/**
 * Asks the unnamed new nodes of a target for their names. The leader knows a name only if the node was started with
 * `--join`. A name that is taken is ignored, because `--peer` cannot set another one.
 */
export async function withOwnNames(cluster: Client, target: ChangeTarget): Promise<ChangeTarget> {
  if (!target.peers?.length) return target;
  const { members, confState } = await listMembersOfLeader(cluster.context);
  const staying = memberIds(wantedSets(settledSets(confState), target));
  const taken = new Set([...members, ...target.peers].filter(({ id }) => staying.includes(id)).map(({ name }) => name));
  const ownName = async ({ id, name, address }: Member) =>
    name || members.some((member) => member.id === id)
      ? undefined
      : (await statusIfUp(cluster.context, address, id))?.name;
  const names = await Promise.all(target.peers.map(ownName));
  const peers = target.peers.map((peer, at) => {
    const name = names[at];
    return name && !taken.has(name) && names.indexOf(name) === at ? { ...peer, name } : peer;
  });
  return { ...target, peers };
}

/** The most addresses in a suggested `--join`. */
const seedsMax = 3;

/**
 * Checks the new nodes of a request, and returns lines that say how to start those that do not answer.
 * @throws RaftctlError as `checkJoiners`
 */
export async function checkNewNodes(cluster: Client, request: ChangeMembersRequest): Promise<string[]> {
  const { peers, voters, acceptRisks } = request;
  const silent = await checkJoiners(cluster.context, peers, acceptRisks);
  if (silent.length === 0) return [];
  const [{ members, announced, removed }, { clusterId }] = await Promise.all([
    listMembers(cluster.context),
    cluster.whoAmI(),
  ]);
  const known = [...members, ...removed.flatMap(({ member }) => member ?? [])];
  const others = members.filter((member) => !silent.some(({ address }) => address === member.address));
  const staying = others.filter(({ id }) => voters?.ids.includes(id));
  const seeds = (staying.length > 0 ? staying : others).slice(0, seedsMax).map(({ address }) => address);
  const join = seeds.length === 0 ? '' : ` --join ${seeds.join(',')}`;
  const tls = clusterId === undefined ? '' : ' --tls-ca FILE --tls-cert FILE --tls-key FILE';
  return silent.flatMap(({ id, address }) => {
    if (known.some((member) => member.id === id && member.instance !== undefined)) {
      return `no node answers at ${address}; if node ${id} has stopped, start it there with its old data directory`;
    }
    const isAnnounced = announced.some((node) => node.id === id && node.address === address);
    return [
      isAnnounced
        ? `node ${id} has asked to join from ${address}, but does not answer this client. If it has stopped:`
        : `no node answers at ${address} yet; the id is ${id}. Start it with:`,
      `  raftctl node start --id ${id} --data-dir DIR --listen ${address}${join}${tls}`,
    ];
  });
}

/** @throws RaftctlError E_USAGE if several nodes have announced the address, as after a restart with another id */
function announcedId(address: string, { announced }: ListMembersResponse): number | undefined {
  const ids = announced.filter((node) => node.address === address).map(({ id }) => id);
  if (ids.length <= 1) return ids[0];
  throw usageError(
    `nodes ${ids.join(', ')} have asked to join from ${address}`,
    `name the one that runs: ID=${address}`,
  );
}
