import { createHash } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { formatAddress, normalizeMemberAddress, parseAddress } from '../base/address.js';
import { type Changed, RaftctlError } from '../base/errors.js';
import { mayBeCutOff } from '../base/lost-quorum.js';
import {
  BOOTSTRAP_INDEX,
  describeFormat,
  foundClusterHint,
  foundClusterText,
  sameReleaseHint,
} from '../base/peer-facts.js';
import { nameOrDefault, nodeList } from '../base/words.js';
import { AuthServiceService as Auth } from '../gen/raftctl/v1/auth.js';
import { type BootstrapSpec, ClusterServiceService as Cluster, type NodeStatus } from '../gen/raftctl/v1/cluster.js';
import type { ClientContext } from './routing/context.js';
import { isUnconnected } from './routing/no-leader.js';
import { getStatus } from './routing/survey.js';

/** A node of the new cluster. */
export interface BootstrapNode {
  readonly id: number;
  /** The address that clients and other nodes dial. */
  readonly address: string;
  /** Default: the name that the node was started with. */
  readonly name?: string;
  /** The failure domain, such as a region. */
  readonly zone?: string;
}

/** The cluster to create. */
export interface BootstrapPlan {
  /** The name of the cluster. */
  readonly name: string;
  readonly voters: readonly BootstrapNode[];
  readonly learners?: readonly BootstrapNode[];
  /** 32 hex digits. Default: the id that the nodes already have, or that of their certificates, or else a random one. */
  readonly clusterId?: string;
}

/** The created cluster. */
export interface BootstrapResult {
  readonly clusterId: string;
  readonly configIndex: number;
  /** False if all nodes were already bootstrapped with this plan. */
  readonly changed: boolean;
  readonly nodes: readonly BootstrapNode[];
}

/** A node of the plan, with its status before the bootstrap. */
type ProbedNode = BootstrapNode & { readonly status: NodeStatus };

/** The pause between two attempts to reach a node that is starting. */
const redialMs = 100;
const sameMachineHint = 'start them with the same --state-machine';

/**
 * Creates a cluster in two phases: no node writes until all have agreed. A second call completes an interrupted one.
 * @throws RaftctlError E_ALREADY_BOOTSTRAPPED if a node belongs to a different cluster; E_REFUSED if a voter may have
 * lost its data, if a node has found another cluster, if one may run at the client's other endpoints, or if the data
 * formats or state machines differ; E_CONFLICT if two nodes have the same name
 */
export async function bootstrap(context: ClientContext, plan: BootstrapPlan): Promise<BootstrapResult> {
  const deadlineMs = context.deadline();
  const dialDeadline = () => context.dialDeadline(deadlineMs);
  const { voters, learners = [] } = plan;
  const planned = [...voters, ...learners];
  const nodes = planned.map(({ id, address, name, zone }) => ({
    id,
    address: normalizeMemberAddress(address),
    name: nameOrDefault(id, name),
    ...(zone && { zone }),
  }));
  const probed = await onEach(nodes, 'no', async (node) => {
    const status = await statusOnceStarted(context, node.address, deadlineMs);
    return { ...node, name: planned.find(({ id }) => id === node.id)?.name ?? (status.name || node.name), status };
  });
  requireAlike(probed, ({ dataFormat }) => describeFormat(dataFormat), 'have different data formats', sameReleaseHint);
  requireAlike(probed, ({ stateMachine }) => stateMachine, 'run different state machines', sameMachineHint);
  const wanted = {
    name: plan.name,
    members: probed.map(({ status, ...node }) => ({ ...node, addedIndex: BOOTSTRAP_INDEX, instance: status.instance })),
    voters: voters.map(({ id }) => id),
    learners: learners.map(({ id }) => id),
  };
  const clusterId =
    plan.clusterId ?? existingClusterId(probed) ?? (await newClusterId(context, wanted, dialDeadline()));
  const spec: BootstrapSpec = { clusterId, ...wanted };
  const prepared = await onEach(nodes, 'no', ({ id, address }) =>
    context.connect(address).unary(Cluster.prepareBootstrap, { spec, nodeId: id }, dialDeadline()),
  );

  const begun = prepared.find(({ existing }) => existing !== undefined)?.existing;
  if (begun === undefined) {
    await refuseSecondCluster(context, probed, dialDeadline());
    await refuseClusterAtEndpoints(context, probed, deadlineMs);
    refuseSharedName(probed);
  }
  // A late node must start from exactly the same bytes as the others did.
  const agreed = begun ?? spec;
  refuseLateVoters(probed, agreed);
  context.signal?.throwIfAborted();
  const results = await onEach(nodes, 'yes', ({ id, address }) =>
    context.connect(address).unary(Cluster.bootstrap, { spec: agreed, nodeId: id }, deadlineMs),
  );
  const configIndex = Math.max(...results.map((result) => result.configIndex));
  return {
    clusterId: agreed.clusterId,
    configIndex,
    changed: results.some(({ changed }) => changed),
    nodes: probed.map(({ status: _, ...node }) => node),
  };
}

function requireAlike(nodes: readonly ProbedNode[], of: (status: NodeStatus) => string, problem: string, hint: string) {
  if (new Set(nodes.map(({ status }) => of(status))).size <= 1) return;
  const facts = nodes.map(({ name, address, status }) => `${name}  ${address}  ${of(status)}`);
  throw new RaftctlError('E_REFUSED', `the nodes ${problem}`, { facts, hint });
}

/** Commands accept a name instead of an id, and messages often show only the name. */
function refuseSharedName(nodes: readonly ProbedNode[]): void {
  for (const { name } of nodes) {
    const ids = nodes.filter((node) => node.name === name).map(({ id }) => id);
    if (ids.length === 1) continue;
    throw new RaftctlError('E_CONFLICT', `${nodeList(ids)} have the same name, "${name}"`, {
      hint: 'restart them, each with its own --name',
    });
  }
}

/** Clients of the cluster that a fresh node has found may already use that node's address. */
async function refuseSecondCluster(context: ClientContext, freshNodes: readonly ProbedNode[], deadlineMs: number) {
  // If all nodes are wiped in turn, they remember a cluster that is gone.
  const wiped = new Set(freshNodes.flatMap(({ address, status }) => [address, status.address]));
  const remainingOf = ({ status }: ProbedNode) => status.foundClusterAt.filter((address) => !wiped.has(address));
  await Promise.allSettled(
    [...new Set(freshNodes.flatMap(remainingOf))].map(async (address) => {
      if ((await getStatus(context.connect(address), deadlineMs)).clusterId === '') wiped.add(address);
    }),
  );

  const found = freshNodes.flatMap((node) => {
    const [address] = remainingOf(node);
    return address === undefined ? [] : { id: node.id, address };
  });
  if (found[0] === undefined) return;
  throw new RaftctlError('E_REFUSED', 'a bootstrap would form a second cluster', {
    facts: [
      ...found.map(({ id, address }) => foundClusterText(id, address)),
      'if all members of that cluster are gone, restart each node above first',
      'for a second cluster, start new nodes with unused ids and without --join',
    ],
    hint: foundClusterHint(found[0].address),
  });
}

/**
 * A wiped node in a cut-off region looks new. If the client's endpoints include it, its cluster may still run at the
 * other endpoints.
 */
async function refuseClusterAtEndpoints(context: ClientContext, freshNodes: readonly ProbedNode[], deadlineMs: number) {
  const { endpoints } = context.directory;
  const planned = freshNodes.flatMap(({ address, status }) => [address, status.address]);
  const { own, unresolved } = await matchEndpoints(planned, endpoints, context.dialDeadline(deadlineMs));
  if (own.length === 0) {
    const facts = unresolved.map((endpoint) => `DNS gives no address for ${endpoint}, which may be one of these nodes`);
    const addresses = freshNodes.map(({ address }) => address);
    if (facts.length > 0) throw secondClusterRisk(facts, addresses);
    return;
  }
  const others = endpoints.filter((endpoint) => !own.includes(endpoint));
  const limitMs = context.dialDeadline(deadlineMs);
  const signs = await Promise.all(
    others.map((address) => signOfCluster(context, address, [...planned, ...endpoints], limitMs)),
  );
  const facts = signs.filter((sign) => sign !== undefined);
  if (facts.length > 0) throw secondClusterRisk(facts, own);
}

function secondClusterRisk(facts: readonly string[], ownEndpoints: readonly string[]): RaftctlError {
  return new RaftctlError('E_REFUSED', 'a bootstrap may form a second cluster beside the other endpoints', {
    facts,
    hint:
      'check first whether these nodes were members of a cluster that runs there; ' +
      `only if not, use just their own endpoints: --endpoints ${ownEndpoints.join()}`,
  });
}

/**
 * Finds the endpoints that lead to these addresses, by their text or else by DNS. It connects to none of them, because
 * the credentials of a bootstrap may not be meant for them.
 * @returns the matches in `own`, and in `unresolved` the endpoints whose lookup failed
 */
async function matchEndpoints(addresses: readonly string[], endpoints: readonly string[], deadlineMs: number) {
  const same = endpoints.filter((endpoint) => addresses.includes(endpoint));
  const ports = addresses.map((address) => parseAddress(address)?.port);
  const candidates = endpoints.filter((endpoint) => ports.includes(parseAddress(endpoint)?.port ?? 0));
  if (same.length > 0 || candidates.length === 0) return { own: same, unresolved: [] };
  const resolveAll = (list: readonly string[]) => Promise.all(list.map((address) => resolve(address, deadlineMs)));
  const [wanted, found] = await Promise.all([resolveAll([...new Set(addresses)]), resolveAll(candidates)]);
  const own = candidates.filter((_, at) => found[at]?.some((address) => wanted.flat().includes(address)));
  return { own, unresolved: candidates.filter((_, at) => found[at]?.length === 0) };
}

/** An address as `IP:PORT`, once for each IP address of its host. Empty if the lookup fails or is too slow. */
async function resolve(address: string, deadlineMs: number): Promise<string[]> {
  const { host, port } = parseAddress(address) ?? {};
  if (host === undefined || port === undefined) return [];
  const timeout = pause(Math.max(0, deadlineMs - performance.now()), [], { ref: false });
  const found = await Promise.race([lookup(host, { all: true }).catch(() => []), timeout]);
  return found.map(({ address: ip }) => formatAddress({ host: ip, port }));
}

/**
 * Why a cluster may run at the address, or at one that its node knows. Undefined for a fresh node, or an unused port of this machine.
 * @param asked the addresses that the bootstrap checks itself
 */
async function signOfCluster(context: ClientContext, address: string, asked: readonly string[], deadlineMs: number) {
  try {
    const { id, clusterId, foundClusterAt } = await getStatus(context.connect(address), deadlineMs);
    if (clusterId !== '') return `${address} is node ${id} of cluster ${clusterId}`;
    const found = foundClusterAt.find((member) => !asked.includes(member));
    return found && foundClusterText(id, found);
  } catch (error) {
    if (!(error instanceof RaftctlError)) throw error;
    return error.code === 'E_CONN_REFUSED' && !mayBeCutOff({ address, error }) ? undefined : error.message;
  }
}

/** After the first election, an empty voter is safe only if it has the data directory that the bootstrap recorded. */
function refuseLateVoters(nodes: readonly ProbedNode[], agreed: BootstrapSpec): void {
  const last = Math.max(...nodes.map(({ status }) => status.log?.last ?? 0));
  const late = nodes.find(({ id, status }) => {
    const recorded = agreed.members.find((member) => member.id === id)?.instance;
    const wasMissed = recorded !== undefined && recorded === status.instance;
    return status.clusterId === '' && agreed.voters.includes(id) && !wasMissed;
  });
  if (late === undefined || last <= BOOTSTRAP_INDEX) return;
  const reason = `node ${late.id} has no data, and the others have gone on to index ${last}`;
  throw new RaftctlError('E_REFUSED', `${reason}: it cannot be bootstrapped any more`, {
    facts: ['a voter that has lost its data could vote twice, and acknowledged writes could be lost'],
    hint: `raftctl member remove ${late.id}; then start it with a new --id, and: raftctl member add ${late.address}`,
  });
}

/** Waits for a node that cannot be reached yet. The last quarter of the timeout is left for the bootstrap itself. */
async function statusOnceStarted(context: ClientContext, address: string, deadlineMs: number): Promise<NodeStatus> {
  const giveUpMs = deadlineMs - context.settings.timeoutMs / 4;
  for (;;) {
    try {
      return await getStatus(context.connect(address), context.dialDeadline(deadlineMs));
    } catch (thrown) {
      const mayBeStarting = thrown instanceof RaftctlError && isUnconnected(thrown);
      if (!mayBeStarting || performance.now() + redialMs > giveUpMs) throw thrown;
      await pause(redialMs, undefined, { signal: context.signal });
    }
  }
}

/**
 * With TLS, the certificates already name the cluster. Otherwise the id is a hash of the whole plan, with the random
 * ids of its data directories. So equal plans that run at once make one cluster, and nodes of different plans refuse
 * each other.
 */
async function newClusterId(context: ClientContext, plan: Omit<BootstrapSpec, 'clusterId'>, deadlineMs: number) {
  const [first] = plan.members;
  const answer = first && (await context.connect(first.address).unary(Auth.whoAmI, {}, deadlineMs));
  const members = plan.members.map((member) => JSON.stringify([member, plan.voters.includes(member.id)])).sort();
  const hash = createHash('sha256').update([plan.name, ...members].join());
  return answer?.clusterId ?? hash.digest('hex').slice(0, 32);
}

/** Undefined if all nodes are fresh. */
function existingClusterId(nodes: readonly ProbedNode[]): string | undefined {
  const ids = [...new Set(nodes.flatMap(({ status }) => status.clusterId || []))];
  if (ids.length <= 1) return ids[0];
  throw new RaftctlError('E_ALREADY_BOOTSTRAPPED', 'the nodes belong to different clusters already', {
    facts: nodes.map(({ name, address, status }) => `${name}  ${address}  ${status.clusterId || 'fresh'}`),
    hint: 'a node of another cluster needs a new data directory',
  });
}

/** Calls all nodes in parallel. If any call fails, throws the first error with the outcome of every node. */
async function onEach<Node extends BootstrapNode, Result>(
  nodes: readonly Node[],
  changed: Changed,
  call: (node: Node) => Promise<Result>,
): Promise<Result[]> {
  const calls = nodes.map(call);
  const errors = (await Promise.allSettled(calls)).map((result) => ('reason' in result ? result.reason : undefined));
  const cause: unknown = errors.find((error) => error !== undefined);
  if (cause === undefined) return Promise.all(calls);
  // Intact nodes refuse because of a wiped one, so a list of outcomes would blame the wrong nodes.
  if (!(cause instanceof RaftctlError) || (cause.code === 'E_REFUSED' && changed === 'no')) throw cause;
  const facts = nodes.map(({ name, address }, at) => {
    const text: string = errors[at]?.message ?? 'ok';
    return `${name}  ${address}  ${text.startsWith(`${address} `) ? text.slice(address.length + 1) : text}`;
  });
  const hint = changed === 'no' ? cause.hint : 'run the same command again: it finishes what is missing';
  throw new RaftctlError(cause.code, cause.message, { facts, changed, hint, cause });
}
