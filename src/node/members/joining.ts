import { RaftctlError } from '../../base/errors.js';
import { otherInstance } from '../../base/peer-facts.js';
import { type Message, MessageType } from '../../gen/raft/v1/raft.js';
import type { BootstrapSpec } from '../../gen/raftctl/v1/cluster.js';
import type { Member } from '../../gen/raftctl/v1/member.js';
import { MemStorage } from '../../raft/mem-storage.js';
import { newMessage } from '../../raft/messages.js';
import type { NodeContext } from '../context.js';
import { newCore } from '../loop/core.js';
import type { Driver } from '../loop/driver.js';
import type { LogStore } from '../ports.js';
import { memberRecords } from '../state/member-records.js';

/** How a fresh node comes to belong to a cluster: it is bootstrapped with others, or a member calls it. One way at a time. */
export class Joining {
  private joining: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly context: NodeContext,
    private readonly driver: Driver,
    /** The members are known anew. */
    private readonly onJoined: () => void,
  ) {}

  /** False where the node had been bootstrapped with just this. @throws as `checkBootstrap` */
  bootstrap(spec: BootstrapSpec, nodeId: number): Promise<boolean> {
    const { id, store, logger } = this.context.options;
    return this.inTurn(async () => {
      if (checkBootstrap(spec, nodeId, id, store) === 'done') return false;
      await this.beneathTheCore(() => store.bootstrap(spec, memberRecords(spec.members, spec.voters)));
      this.onJoined();
      logger.info('bootstrapped', { cluster: spec.clusterId, voters: spec.voters, learners: spec.learners });
      return true;
    });
  }

  /** Becomes a node of the cluster whose member calls. */
  adopt(clusterId: string, stateMachine: string, incarnation: number): Promise<void> {
    const { store } = this.context.options;
    return this.inTurn(async () => {
      if (store.identity.clusterId !== clusterId) await store.adopt(clusterId, stateMachine, incarnation);
    });
  }

  /** Several members may dial a fresh node at once, and somebody may bootstrap it. */
  private inTurn<T>(join: () => Promise<T>): Promise<T> {
    const joined = this.joining.then(join);
    this.joining = joined.catch(() => {});
    return joined;
  }

  /**
   * Changes what is in storage while no core looks at it: until that is done, a core over an empty log in memory stands in, so that the
   * node can be asked how it is.
   */
  private async beneathTheCore(change: () => Promise<void>): Promise<void> {
    const { context, driver } = this;
    const { trace: _, ...untraced } = context.options;
    context.core = newCore(untraced, new MemStorage(), 0);
    driver.pause(context.core);
    try {
      await change();
    } finally {
      const { store } = context.options;
      context.core = newCore(context.options, store, store.applied.index);
      context.applied = store.applied;
      driver.resume(context.core);
    }
  }
}

/**
 * Whether this node can be bootstrapped so: `todo` on a fresh node, `done` where it was bootstrapped with just this before.
 * @throws RaftctlError E_USAGE for a specification that makes no sense, E_WRONG_NODE, E_ALREADY_BOOTSTRAPPED, E_REFUSED where a member has
 * lost its disk since it was bootstrapped
 */
export function checkBootstrap(spec: BootstrapSpec, nodeId: number, selfId: number, store: LogStore): 'todo' | 'done' {
  checkSpec(spec);
  if (nodeId !== selfId) {
    throw new RaftctlError('E_WRONG_NODE', `node ${selfId} answers here, not node ${nodeId}`, {
      hint: `check the addresses: --node ${nodeId}=HOST:PORT`,
    });
  }
  const self = spec.members.find((member) => member.id === selfId);
  if (self === undefined) throw new RaftctlError('E_USAGE', `node ${selfId} is not among the members of the bootstrap`);
  const { clusterId, instance } = store.identity;
  requireInstances([{ ...self, instance }], [self]);
  if (clusterId === '') return 'todo';
  const existing = store.bootstrapSpec;
  if (existing !== undefined && sameSpec(existing, spec)) {
    requireInstances(spec.members, existing.members);
    return 'done';
  }
  throw new RaftctlError('E_ALREADY_BOOTSTRAPPED', `node ${selfId} belongs to cluster ${clusterId} already`, {
    facts: existing === undefined ? [] : [`its first voters were ${existing.voters.join(', ')}`],
    hint: 'raftctl status. A node of another cluster needs a new data directory',
  });
}

function checkSpec(spec: BootstrapSpec): void {
  if (!/^[0-9a-f]{32}$/.test(spec.clusterId)) throw new RaftctlError('E_USAGE', 'a cluster id has 32 hex digits');
  if (spec.voters.length === 0) throw new RaftctlError('E_USAGE', 'a cluster needs at least one voter');
  const ids = [...spec.voters, ...spec.learners];
  const repeated = ids.find((id, position) => ids.indexOf(id) !== position);
  if (repeated !== undefined) throw new RaftctlError('E_USAGE', `node ${repeated} is named twice`);
  if (ids.some((id) => !Number.isSafeInteger(id) || id < 1))
    throw new RaftctlError('E_USAGE', 'node ids are 1 to 2^53-1');
  const members = new Set(spec.members.map((member) => member.id));
  if (spec.members.length !== ids.length || ids.some((id) => !members.has(id))) {
    throw new RaftctlError('E_USAGE', 'each voter and learner needs one address, and nobody else has one');
  }
  const addresses = spec.members.map((member) => member.address);
  const shared = addresses.find((address, position) => addresses.indexOf(address) !== position);
  if (shared !== undefined) throw new RaftctlError('E_USAGE', `two nodes have the address ${shared}`);
}

/**
 * A node that lost its disk between two bootstraps is not the one that was bootstrapped.
 * @throws RaftctlError E_REFUSED where a member has another data directory than `known` says
 */
function requireInstances(members: readonly Member[], known: readonly Member[]): void {
  for (const { id, instance } of members) {
    const before = known.find((member) => member.id === id)?.instance;
    if (instance === undefined || before === undefined || instance === before) continue;
    throw new RaftctlError('E_REFUSED', otherInstance(id, instance, before), {
      facts: ['a voter that has lost its data could vote twice, and what was acknowledged could be lost'],
    });
  }
}

/**
 * Whether two specifications make the same cluster, whatever they know of data directories; the order in which nodes are named does not
 * matter.
 */
function sameSpec(left: BootstrapSpec, right: BootstrapSpec): boolean {
  const canonical = (spec: BootstrapSpec) =>
    JSON.stringify([
      spec.clusterId,
      spec.name,
      spec.voters.toSorted((a, b) => a - b),
      spec.learners.toSorted((a, b) => a - b),
      spec.members
        .toSorted((a, b) => a.id - b.id)
        .map(({ id, name, address, zone, priority }) => [id, name, address, zone, priority]),
    ]);
  return canonical(left) === canonical(right);
}

/**
 * Answers of a node without a configuration. It has an empty log, and says so; then a leader sends it a snapshot. Its core hears nothing before that: anybody
 * with a certificate of the cluster can speak to a fresh node, which cannot tell members from others, and would remember the term.
 */
export function answersOfFreshNode(messages: readonly Message[]): Message[] {
  return messages.flatMap((message) => {
    const { from, to, term, index, context } = message;
    switch (message.msgType) {
      case MessageType.APPEND:
        return { ...newMessage(MessageType.APPEND_RESPONSE, from), from: to, term, index, reject: true };
      case MessageType.HEARTBEAT:
        return { ...newMessage(MessageType.HEARTBEAT_RESPONSE, from), from: to, term, context };
      default:
        return [];
    }
  });
}
