import { setTimeout as pause } from 'node:timers/promises';
import { normalizeMemberAddress } from '../base/address.js';
import { RaftctlError } from '../base/errors.js';
import { formatMismatch, ID_REUSE, isNamesake, namesakeText, sameReleaseHint } from '../base/peer-facts.js';
import { NodeStatus } from '../gen/raftctl/v1/cluster.js';
import { type ListMembersResponse, type Member, MemberServiceService } from '../gen/raftctl/v1/member.js';
import { isTokenWithheld, seemsDown } from '../rpc/status-error.js';
import { viewCluster } from './cluster-view.js';
import { callAny, unary } from './routing/calls.js';
import type { ClientContext } from './routing/context.js';
import { foundersOf, mayShareBootstrap } from './routing/directory.js';
import { defaultTimeoutMs } from './routing/options.js';
import { getStatus } from './routing/survey.js';

/** Time for two announcements of a waiting node, which are 2 s apart. */
const announcementWaitMs = 5000;
/** Time for a first announcement that meets three silent seeds. */
const silentSeedsWaitMs = 15_000;
const pollMs = 100;

/** A node that a request expects at an address. */
export type Joiner = Pick<Member, 'id' | 'address'>;

/** If it `isHidden`, only its id is known: it tells its status only for a token, and is not a member. */
type JoinerStatus = NodeStatus & { readonly isHidden?: boolean };

/**
 * The status of the node at an address; undefined if nothing is running there. Only a member gets the token.
 * @param id the node that the caller expects there
 * @throws RaftctlError E_USAGE if no member could have this address
 */
export async function statusIfUp(
  context: ClientContext,
  given: string,
  id?: number,
): Promise<JoinerStatus | undefined> {
  const address = normalizeMemberAddress(given);
  const [node, deadlineMs] = [context.connect(address), context.dialDeadline(context.deadline())];
  const witness = context.settings.token === undefined ? undefined : await node.askMemberIds(deadlineMs);
  const isOfCluster = witness?.clusterId === (context.directory.clusterId ?? witness?.clusterId);
  if (witness?.report?.newcomer && isOfCluster) return { ...witness.report.newcomer, id: witness.nodeId };
  return getStatus(node, context.dialDeadline(context.deadline())).catch((thrown: unknown) => {
    if (thrown instanceof RaftctlError && seemsDown(thrown)) return undefined;
    if (witness === undefined || !isOfCluster || !isTokenWithheld(thrown)) throw thrown;
    if (id !== undefined) return { ...NodeStatus.create({ id: witness.nodeId }), isHidden: true };
    throw thrown.with({ hint: `to make this node a member, name it as ${witness.nodeId}=${address}` });
  });
}

/**
 * Checks new nodes before a change is requested. Once the change is in the log, a wrong node can only be removed.
 * @param acceptRisks as in the request
 * @returns the nodes that are not running yet; the change may start, and waits for them
 * @throws RaftctlError E_USAGE, E_WRONG_NODE, E_WRONG_CLUSTER or E_NOT_RAFTNODE; E_REFUSED for another data format, or
 * a former voter with another data directory
 */
export async function checkJoiners(
  context: ClientContext,
  joiners: readonly Joiner[],
  acceptRisks: readonly string[] = [],
): Promise<readonly Joiner[]> {
  if (joiners.length === 0) return [];
  const cluster = await callAny(context, unary(MemberServiceService.listMembers, {}));
  const up = await Promise.all(joiners.map((joiner) => checkJoiner(context, joiner, cluster, acceptRisks)));
  return joiners.filter((_, place) => !up[place]);
}

/** @returns whether it answers */
async function checkJoiner(
  context: ClientContext,
  { id, address }: Joiner,
  cluster: ListMembersResponse,
  acceptRisks: readonly string[],
): Promise<boolean> {
  const { clusterId, dataFormat } = cluster;
  const status = await statusIfUp(context, address, id);
  if (status === undefined) return false;
  if (status.id !== id) {
    throw new RaftctlError('E_WRONG_NODE', `node ${status.id} answers at ${address}, not node ${id}`);
  }
  // The leader checks it when they connect.
  if (status.isHidden) return true;
  if (status.clusterId !== '' && status.clusterId !== clusterId) {
    throw new RaftctlError('E_WRONG_CLUSTER', `node ${id} at ${address} belongs to another cluster`, {
      facts: [`its cluster is ${status.clusterId}`, `this one is ${clusterId}`],
      hint: 'start it with an empty data directory and a new id',
    });
  }
  const mismatch = formatMismatch(`node ${id}`, status.dataFormat, 'the cluster', dataFormat);
  if (mismatch !== undefined) throw new RaftctlError('E_REFUSED', mismatch, { hint: sameReleaseHint });
  await checkMove(context, { ...status, address }, status.saysAddress ?? status.address, cluster);
  if (!acceptRisks.includes(ID_REUSE)) checkReturning({ ...status, address }, cluster);
  if (status.clusterId !== '') await checkHistory(context, status, cluster);
  else if (clusterId !== '' && !isNamesake(status, cluster.members))
    await checkSeeds(context, { ...status, address }, clusterId);
  return true;
}

/**
 * A member may get a new address only if that member runs there: with its data directory, and not as a second process.
 * @param advertised the address that the node gives its peers
 */
async function checkMove(context: ClientContext, status: NodeStatus, advertised: string, cluster: ListMembersResponse) {
  const { id, address } = status;
  const listed = cluster.members.find((member) => member.id === id)?.address;
  if (listed === undefined || listed === address) return;
  const isWiped = isNamesake(status, cluster.members);
  if (!isWiped) {
    const old = await getStatus(context.connect(listed), context.dialDeadline()).catch(() => undefined);
    const isSameData = old?.id === id && old.instance === status.instance;
    if (!isSameData || (old.saysAddress ?? old.address) === advertised) return;
  }
  const cause = isWiped ? undefined : 'runs on a copy of its data directory';
  throw new RaftctlError('E_WRONG_NODE', namesakeText(id, address, cause), {
    facts: [`member ${id} has the address ${listed}`],
    hint: `to use it as a new node, restart it with --id ${freshId(cluster)} and a new --data-dir`,
  });
}

/** An id above all that are in use, were in use, or were announced. */
export function freshId({ members, announced, removed }: ListMembersResponse): number {
  const taken = [...members, ...announced, ...removed.flatMap(({ member }) => member ?? [])];
  return Math.max(0, ...taken.map(({ id }) => id)) + 1;
}

/** The leader checks this too, but knows the directory of a new node only if that was started with `--join`. */
function checkReturning({ id, address, instance }: NodeStatus, { members, removed }: ListMembersResponse): void {
  const before = removed.find(({ member }) => member?.id === id)?.member?.instance;
  if (members.some((member) => member.id === id) || !before || !instance || before === instance) return;
  throw new RaftctlError('E_REFUSED', `node ${id} at ${address} was a voter, and now has another data directory`, {
    facts: ['it has forgotten its votes and entries'],
    hint: `start it with an unused id and an empty directory; to keep the id, restart it with --join HOST:PORT of a member, and add --accept-risk ${ID_REUSE}`,
  });
}

/**
 * A fresh node refuses this cluster if another one has accepted its announcement. After a start or a restore, it may
 * need one more attempt. A `--join` that fails is no obstacle.
 */
async function checkSeeds(context: ClientContext, first: NodeStatus, clusterId: string): Promise<void> {
  const { id, address } = first;
  // A caller that has shortened the timeout wants an early answer.
  const { timeoutMs } = context.settings;
  const limitMs = timeoutMs < defaultTimeoutMs ? timeoutMs : Infinity;
  const startMs = performance.now();
  const hasWaited = (waitMs: number) => performance.now() - startMs > Math.min(limitMs, waitMs);
  for (let status = first; status.seeds.length > 0 && status.seedClusterId !== clusterId;) {
    const { seedClusterId, joinError } = status;
    if (seedClusterId === undefined && (joinError !== undefined || hasWaited(silentSeedsWaitMs))) return;
    if (seedClusterId !== undefined && hasWaited(announcementWaitMs)) {
      throw new RaftctlError('E_WRONG_CLUSTER', `node ${id} at ${address} asks to join another cluster`, {
        facts: [`its --join last reached ${seedClusterId}`, `this cluster is ${clusterId}`],
        hint: 'check --endpoints, or restart the node with another --join',
      });
    }
    await pause(pollMs, undefined, { signal: context.signal });
    status = (await statusIfUp(context, address, id)) ?? status;
  }
}

/** A node with the cluster's id would still never answer if it missed a recovery, or had a bootstrap of its own. */
async function checkHistory(
  context: ClientContext,
  status: NodeStatus,
  { members }: ListMembersResponse,
): Promise<void> {
  const { id, address } = status;
  const { incarnation } = await viewCluster(context);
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
