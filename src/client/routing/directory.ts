import { isEndpoint, isLocalAddress, normalizeAddress, parseAddress } from '../../base/address.js';
import { type EndpointCluster, RaftctlError, twoClusters } from '../../base/errors.js';
import { isLinkAlive } from '../../base/limits.js';
import { BOOTSTRAP_INDEX, FIRST_INCARNATION, isNamesake } from '../../base/peer-facts.js';
import type { NodeStatus } from '../../gen/raftctl/v1/cluster.js';
import type { Member } from '../../gen/raftctl/v1/member.js';
import type { Settings } from './options.js';

/** The last known leader. */
export interface KnownLeader {
  readonly id: number;
  readonly address: string;
  /** 0 if unknown. */
  readonly term: number;
}

/** The node that serves local reads. Times are on the clock of `performance.now()`. */
export interface NearestNode {
  readonly id: number;
  readonly address: string;
  readonly incarnation: number;
  /** Whether it knew a leader when it was chosen. */
  readonly hadLeader: boolean;
  /** When it was last compared with the other nodes. */
  reviewedMs: number;
  answeredMs: number;
}

/** The client dials every known address, so a hostile server must not be able to add any number. */
const addressesMax = 1024;

/** A cache of the cluster's identity, leader and node addresses. Every status response updates it. */
export class Directory {
  leader: KnownLeader | undefined;
  /** The latest term that is known to have had a leader. */
  ledTerm = 0;
  nearest: NearestNode | undefined;
  /** The name of the cluster's state machine; empty until a member has answered. */
  stateMachine = '';
  /** Empty until a member has answered. */
  clusterName = '';
  /** The recent local read with the longest download. `endedMs` is on the clock of `performance.now()`. */
  slowestRead = { downloadMs: 0, endedMs: 0 };
  /** When the members were first learned or last refreshed, on the clock of `performance.now()`. */
  askedMs = 0;
  /** The configured addresses, in canonical form. */
  readonly endpoints: readonly string[];
  /** Nodes that were last known not to be members. */
  readonly outsiders = new Set<number>();
  readonly #addressOf = new Map<number, string>();
  /** The data directory of the node that has last answered under each id. */
  readonly #instanceOf = new Map<number, string | undefined>();
  /** Nodes without a cluster, by id. They are kept apart, because a wiped machine may have the id of a member. */
  readonly #emptyNodes = new Map<number, { address: string; instance: string }>();
  /** The members to which the last node that answered was connected. */
  #heard: readonly number[] = [];
  /** The newest member list, and the applied index of the node that reported it. */
  #listed = { index: -1, members: new Map<number, Member>() };
  /** The client's cluster: the configured one, or else that of the first endpoint that answered. */
  #clusterId: string | undefined;
  /** The founders of the client's cluster, as the first node reported them. */
  #founders: readonly Member[] = [];
  /** The cluster in the first node certificate that the client saw. */
  #certifiedId: string | undefined;
  /** The latest incarnation that is known to have a leader. */
  #incarnation = 0;
  /** The cluster in the last answer of each endpoint. */
  readonly #clusterAt = new Map<string, EndpointCluster>();
  /** The endpoints that had a leader in their last answer. */
  readonly #ledEndpoints = new Set<string>();
  /** Whether an endpoint may be a tunnel: it is on this machine, or its node advertises another address. */
  #hasTunnel = false;
  /** The addresses whose last status was of the client's cluster. */
  readonly #confirmed = new Set<string>();
  /** Whether an endpoint is known to be a node on this machine, and not a tunnel. */
  #isLocal = false;

  /** @throws RaftctlError E_USAGE for missing or malformed endpoints */
  constructor(private readonly settings: Settings) {
    this.#clusterId = settings.clusterId;
    this.endpoints = [...new Set(settings.endpoints.map(normalizeAddress))];
    if (this.endpoints.length === 0) {
      throw new RaftctlError('E_USAGE', 'no endpoints are given', {
        hint: 'give -e HOST:PORT,…, or set RAFTCTL_ENDPOINTS',
      });
    }
  }

  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  /** The endpoints, and the members' addresses if discovery is on. */
  addresses(): string[] {
    const members = this.settings.discover ? this.#addressOf.values() : [];
    return [...new Set([...this.endpoints, ...members])];
  }

  /** Whether a node has the id of a listed member, but another data directory. */
  isNamesake(status: NodeStatus): boolean {
    return isNamesake(status, [...this.#listed.members.values()]);
  }

  hasEndpoint(address: string): boolean {
    return this.endpoints.includes(address);
  }

  /** Endpoints at which no node of the cluster is known, or at which another cluster has answered last. */
  unknownEndpoints(): string[] {
    const known = new Set(this.#addressOf.values());
    return this.endpoints.filter((endpoint) => !known.has(endpoint) || this.#clusterAt.get(endpoint)?.isOther);
  }

  /** The endpoints of members that seem down. Another cluster may have taken such an address. */
  unprovenEndpoints(): string[] {
    return [...this.#addressOf]
      .filter(([id, address]) => !this.#heard.includes(id) && !this.#confirmed.has(address))
      .map(([, address]) => address)
      .filter((address) => this.hasEndpoint(address));
  }

  /** The endpoints that lead neither to this node nor to one that it hears. */
  unheardEndpoints(status: NodeStatus): string[] {
    const heard = new Set([status.id, ...heardBy(status)].map((id) => this.#addressOf.get(id)));
    return this.endpoints.filter((endpoint) => !heard.has(endpoint));
  }

  /** If this node has met a later incarnation, returns the endpoints at which it may run. */
  laterEndpoints({ laterNodes }: NodeStatus): string[] {
    const later = laterNodes.filter(({ incarnation }) => incarnation > this.#incarnation);
    if (later.length === 0) return [];
    // The client may know a member's address by another name, and any unknown endpoint may be such a name.
    const addresses = later.map(({ id, address }) =>
      address === this.#listed.members.get(id)?.address ? this.#addressOf.get(id) : address,
    );
    const candidates = new Set([...addresses, ...this.unknownEndpoints()]);
    return this.endpoints.filter((endpoint) => candidates.has(endpoint));
  }

  /**
   * The address at which the node answered, or else its address in the member list. An empty node counts as a member
   * only if it has that member's data directory, as a joining learner does. The result is undefined if the member
   * runs elsewhere, and its address leads this client to an empty node.
   */
  addressOf(id: number): string | undefined {
    const known = this.#addressOf.get(id);
    const empty = this.#emptyNodes.get(id);
    if (empty === undefined) return known;
    if (this.#listed.members.get(id)?.instance === empty.instance) return empty.address;
    if (!this.#runsElsewhere(id, empty.instance)) return known ?? empty.address;
    return known === empty.address ? undefined : known;
  }

  /** Whether to ask this address for its status before a call. Through a tunnel, it may lead to another cluster. */
  isDoubtful(address: string): boolean {
    return this.#hasTunnel && !this.#confirmed.has(address) && !this.hasEndpoint(address);
  }

  /**
   * Records the leader that a node has named, which may be newer than the member list.
   * @param namedAt the address that gave the hint. It may be a load balancer that led to the leader before.
   * @returns the leader with the address to call; undefined if that is unknown and discovery is off
   */
  learnHint(hint: KnownLeader, namedAt: string): KnownLeader | undefined {
    if (this.#addressOf.get(hint.id) === namedAt) this.#addressOf.delete(hint.id);
    const known = this.#addressOf.get(hint.id);
    if (known !== undefined && this.hasEndpoint(known)) return { ...hint, address: known };
    if (!this.#mayDial(hint.address)) return this.hasEndpoint(hint.address) ? hint : undefined;
    if (known === undefined) this.#add(hint.id, hint.address);
    return hint;
  }

  /**
   * Records that node `from` has handed over. Does nothing unless `from` is the known leader.
   * @param to the new leader; 0 if the election is still running
   */
  learnHandOver(from: number | undefined, to: number): void {
    const { leader } = this;
    if (leader === undefined || leader.id !== from || to === from) return;
    const address = this.addressOf(to);
    this.leader = address === undefined ? undefined : { id: to, address, term: leader.term + 1 };
  }

  /** Whether a node may be a member, by what this client has heard before. An endpoint may be newer than its list. */
  mayBeMember(id: number, address: string): boolean {
    const { members } = this.#listed;
    return !this.outsiders.has(id) && (members.size === 0 || members.has(id) || this.addresses().includes(address));
  }

  /** Why the certified node is not the expected one at this address; undefined if it is acceptable. */
  objectionTo(address: string, { clusterId, nodeId }: { clusterId: string; nodeId: number }): string | undefined {
    this.#certifiedId ??= clusterId;
    if (clusterId !== (this.#clusterId ?? this.#certifiedId)) return `it belongs to another cluster, ${clusterId}`;
    // Another node may have replaced the known one, and the client may have no other address to learn that from.
    if (this.hasEndpoint(address)) return undefined;
    const expected = [...this.#addressOf].filter(([, known]) => known === address).map(([id]) => id);
    if (expected.length === 0 || expected.includes(nodeId)) return undefined;
    return `it is node ${nodeId}, and node ${expected.join(' or ')} is expected there`;
  }

  /**
   * Records the addresses in a node's status. Ignores other clusters and old incarnations, which have their own leader.
   * While an endpoint has a leader, it also ignores a later incarnation at any other address.
   * @returns whether the node belongs to the client's cluster, or to none yet
   * @throws RaftctlError E_WRONG_CLUSTER if the node contradicts the `clusterId` option
   */
  learn(address: string, status: NodeStatus): boolean {
    const { clusterId } = this.settings;
    if (clusterId !== undefined && status.clusterId !== '' && status.clusterId !== clusterId) {
      throw new RaftctlError('E_WRONG_CLUSTER', `node ${status.id} at ${address} belongs to another cluster`, {
        facts: [`wanted ${clusterId}`, `found  ${status.clusterId}`],
      });
    }
    if (status.clusterId !== '' && this.hasEndpoint(address)) this.#clusterId ??= status.clusterId;
    this.forgetAnswer(address);
    this.#confirmed.delete(address);
    const isOther = this.#isOtherCluster(status);
    if (status.clusterId !== '' && this.hasEndpoint(address)) {
      this.#clusterAt.set(address, { address, clusterId: status.clusterId, clusterName: status.clusterName, isOther });
    }
    if (isOther) return false;
    if (status.clusterId === '') {
      const empty = { address, instance: status.instance ?? '' };
      if (this.#emptyNodes.size < addressesMax) this.#emptyNodes.set(status.id, empty);
      // Through a tunnel, a member's address may lead to an empty node on this machine.
      if (this.#runsElsewhere(status.id, empty.instance)) return false;
    }
    if (this.#founders.length === 0) this.#founders = foundersOf(status);
    if (status.clusterId !== '' && status.incarnation < this.#incarnation) return false;
    if (this.hasEndpoint(address)) {
      if (status.leader !== 0) this.#ledEndpoints.add(address);
      this.#isLocal ||=
        isLocalAddress(address) &&
        [undefined, parseAddress(status.address)?.port].includes(parseAddress(address)?.port);
      this.#hasTunnel ||= status.address !== address || isLocalAddress(address);
    } else if (status.incarnation > this.#incarnation && this.#ledEndpoints.size > 0) {
      // The endpoints may be tunnels, while a restored copy listens at the advertised addresses.
      return false;
    }
    if (status.leader !== 0 && status.incarnation > this.#incarnation) {
      this.#incarnation = status.incarnation;
      this.leader = undefined;
      // A restore sets indexes and terms back.
      this.#listed.index = -1;
      this.ledTerm = 0;
    }
    if (status.leader !== 0) this.ledTerm = Math.max(this.ledTerm, status.hardState?.term ?? 0);
    this.askedMs ||= performance.now();
    this.#confirmed.add(address);
    if (status.clusterId === '') return true;
    this.stateMachine = status.stateMachine;
    this.clusterName = status.clusterName;
    this.#emptyNodes.delete(status.id);
    this.#heard = heardBy(status);
    // The address may be that of a load balancer, which led to another node before.
    for (const [id, known] of this.#addressOf) if (known === address) this.#addressOf.delete(id);
    this.#learnMembers(status);
    if (this.settings.discover) this.#learnAdvertised(status);
    // A removed learner may still run, while a new member has its id.
    if (this.isNamesake(status)) return true;
    this.#addressOf.set(status.id, address);
    this.#instanceOf.set(status.id, status.instance);
    return true;
  }

  /** E_WRONG_CLUSTER if an endpoint leads to a second cluster. An empty node or another incarnation is not one. */
  twoClustersError(): RaftctlError | undefined {
    return twoClusters(this.endpoints.flatMap((endpoint) => this.#clusterAt.get(endpoint) ?? []));
  }

  /** Forgets the cluster and the leader in the last answer of an endpoint. */
  forgetAnswer(address: string): void {
    this.#ledEndpoints.delete(address);
    this.#clusterAt.delete(address);
  }

  /** Whether peers hear the member with this id, and it has another data directory than `instance`. */
  #runsElsewhere(id: number, instance: string): boolean {
    const expected = this.#listed.members.get(id)?.instance;
    return this.#heard.includes(id) && !!expected && expected !== instance;
  }

  /** Whether a node has another cluster id, or comes from another bootstrap under the same id. */
  #isOtherCluster(status: NodeStatus): boolean {
    if (status.clusterId === '') return false;
    return status.clusterId !== this.#clusterId || !mayShareBootstrap(this.#founders, foundersOf(status));
  }

  /** A listed address replaces a known one only if the member has moved. The client may reach it by another name. */
  #learnMembers({ members, log }: NodeStatus): void {
    const listed = members.filter(({ address }) => isEndpoint(address)).slice(0, addressesMax);
    const index = log?.applied ?? 0;
    const isNewer = index > this.#listed.index;
    for (const { id, address } of listed) {
      if (isNewer && isNamesake({ id, instance: this.#instanceOf.get(id) }, listed)) this.#forget(id);
      if (!this.#mayDial(address)) continue;
      const hasMoved = isNewer && (this.#listed.members.get(id)?.address ?? address) !== address;
      if (!this.#addressOf.has(id)) this.#add(id, address);
      else if (hasMoved) this.#addressOf.set(id, address);
    }
    if (isNewer && listed.length > 0) this.#noteOutsiders(listed);
    if (isNewer) this.#listed = { index, members: new Map(listed.map((member) => [member.id, member])) };
    if (index === this.#listed.index && listed.length > 0) this.#forgetRemoved();
  }

  #noteOutsiders(listed: readonly Member[]): void {
    for (const id of this.#listed.members.keys()) this.outsiders.add(id);
    for (const { id } of listed) this.outsiders.delete(id);
  }

  /** If a node cannot dial a peer's listed address, the one that the peer advertises is the better guess. */
  #learnAdvertised({ links }: NodeStatus): void {
    for (const { id, dialError, saysAddress = '' } of links) {
      const known = this.#addressOf.get(id);
      const isGuess = known !== undefined && !this.#confirmed.has(known);
      if (isGuess && dialError !== undefined && isEndpoint(saysAddress) && this.#mayDial(saysAddress))
        this.#addressOf.set(id, saysAddress);
    }
  }

  /** Through a tunnel, a loopback address may lead to a cluster with the same certificates, which must get no token. */
  #mayDial(address: string): boolean {
    const { discover, token } = this.settings;
    return discover && (token === undefined || this.#isLocal || !isLocalAddress(address) || this.hasEndpoint(address));
  }

  #add(id: number, address: string): void {
    if (this.#addressOf.size < addressesMax) this.#addressOf.set(id, address);
  }

  #forget(id: number): void {
    this.#addressOf.delete(id);
    this.#instanceOf.delete(id);
  }

  /** A removed machine may be silent, and would then delay every survey. Endpoints are asked in any case. */
  #forgetRemoved(): void {
    for (const [id, address] of this.#addressOf) {
      if (!this.#listed.members.has(id) && !this.hasEndpoint(address)) this.#forget(id);
    }
  }
}

/** The peers to which a node is connected at their listed addresses. */
function heardBy({ links }: NodeStatus): number[] {
  return links.filter((link) => isLinkAlive(link) && !link.saysAddress).map(({ id }) => id);
}

/** The members that remain from the bootstrap. Empty after a restore or recovery, which rewrite the members. */
export function foundersOf({ incarnation, members }: Pick<NodeStatus, 'incarnation' | 'members'>): Member[] {
  return incarnation === FIRST_INCARNATION ? members.filter(({ addedIndex }) => addedIndex === BOOTSTRAP_INDEX) : [];
}

/**
 * Whether two lists of founders can come from one cluster. A cluster only loses founders, so the longer list must
 * contain the shorter. The cluster id cannot tell: under TLS, every bootstrap takes it from the certificates.
 */
export function mayShareBootstrap(one: readonly Member[], other: readonly Member[]): boolean {
  const [shorter, longer] = one.length < other.length ? [one, other] : [other, one];
  const instances = new Map(longer.map(({ id, instance }) => [id, instance]));
  return shorter.every(({ id, instance }) => {
    const known = instances.get(id);
    return instances.has(id) && (!instance || !known || instance === known);
  });
}
