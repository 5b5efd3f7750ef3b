import { RaftctlError, usageError } from '../../base/errors.js';
import { otherInstance, replaceCommand } from '../../base/peer-facts.js';
import { type Message, MessageType } from '../../gen/raft/v1/raft.js';
import type { BootstrapSpec } from '../../gen/raftctl/v1/cluster.js';
import type { Member } from '../../gen/raftctl/v1/member.js';
import { MemStorage } from '../../raft/mem-storage.js';
import { newMessage } from '../../raft/messages.js';
import type { NodeContext } from '../context.js';
import { hasNeverFollowed } from '../health/founders.js';
import { newCore } from '../loop/core.js';
import type { Driver } from '../loop/driver.js';
import type { NodeOptions } from '../options.js';
import { memberRecords } from '../state/member-records.js';

/** Makes a fresh node part of a cluster, by a bootstrap or by a member's snapshot. */
export class Joining {
  private joining: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly context: NodeContext,
    private readonly driver: Driver,
    private readonly onJoined: () => void,
  ) {}

  /** Returns false if the node was already bootstrapped with this specification. Throws as `checkBootstrap`. */
  bootstrap(spec: BootstrapSpec, nodeId: number): Promise<boolean> {
    const { store, logger } = this.context.options;
    return this.serially(async () => {
      if (checkBootstrap(spec, nodeId, this.context.options) === 'done') return false;
      await this.withNewCore(() => store.bootstrap(spec, memberRecords(spec.members, spec.voters)));
      this.onJoined();
      logger.info('bootstrapped', { cluster: spec.clusterId, voters: spec.voters, learners: spec.learners });
      return true;
    });
  }

  /** Joins the cluster whose snapshot this node has received. */
  adopt(clusterId: string, stateMachine: string, incarnation: number): Promise<void> {
    const { store } = this.context.options;
    return this.serially(async () => {
      if (store.identity.clusterId !== clusterId) await store.adopt(clusterId, stateMachine, incarnation);
    });
  }

  /** Several members may dial a fresh node at once, while an operator bootstraps it. */
  private serially<T>(join: () => Promise<T>): Promise<T> {
    const joined = this.joining.then(join);
    this.joining = joined.catch(() => {});
    return joined;
  }

  /** Changes storage and then creates a new core. In between, a core with an empty log answers status calls. */
  private async withNewCore(change: () => Promise<void>): Promise<void> {
    const { context, driver } = this;
    context.core = newCore({ ...context.options, trace: undefined }, new MemStorage(), 0);
    driver.pause(context.core);
    try {
      await change();
    } finally {
      const { store } = context.options;
      context.core = newCore(context.options, store, store.applied.index, !hasNeverFollowed(store));
      context.applied = store.applied;
      driver.resume(context.core);
    }
  }
}

/**
 * The first phase of a bootstrap. It ignores names, because a repeated bootstrap sees those of renamed nodes. The second
 * phase gets the original specification, and compares it in full. Throws as `checkBootstrap`.
 */
export function prepareBootstrap(spec: BootstrapSpec, nodeId: number, options: NodeOptions): void {
  const names = new Map(options.store.bootstrapSpec?.members.map(({ id, name }) => [id, name]));
  const members = spec.members.map((member) => ({ ...member, name: names.get(member.id) ?? member.name }));
  checkBootstrap({ ...spec, members }, nodeId, options);
}

/**
 * Returns `todo` on a fresh node, and `done` if it was already bootstrapped with this specification.
 * @param spec its fields are already checked by the control plane
 * @throws RaftctlError E_USAGE, E_WRONG_NODE, E_ALREADY_BOOTSTRAPPED; E_REFUSED if a member has lost its disk
 */
function checkBootstrap(spec: BootstrapSpec, nodeId: number, options: NodeOptions): 'todo' | 'done' {
  const { id: selfId, store } = options;
  if (nodeId !== selfId) {
    throw new RaftctlError('E_WRONG_NODE', `node ${selfId} answers here, not node ${nodeId}`, {
      hint: `check the addresses: --peer ${nodeId}=HOST:PORT`,
    });
  }
  const self = spec.members.find((member) => member.id === selfId);
  if (self === undefined) throw usageError(`node ${selfId} is not among the members of the bootstrap`);
  const { clusterId, instance, origin } = store.identity;
  requireInstances([{ ...self, instance }], [self]);
  if (clusterId === '') return 'todo';
  const existing = store.bootstrapSpec;
  // A recovery or a restore keeps the specification, but not its data directories.
  if (existing !== undefined && origin === undefined && sameSpec(existing, spec)) {
    requireInstances(spec.members, existing.members);
    return 'done';
  }
  throw new RaftctlError('E_ALREADY_BOOTSTRAPPED', `node ${selfId} belongs to cluster ${clusterId} already`, {
    facts: existing === undefined ? [] : [`its first voters were ${existing.voters.join(', ')}`],
    hint: `a new cluster needs new data directories. See this one: raftctl status --endpoints ${self.address}`,
  });
}

/** @throws RaftctlError E_REFUSED if a member's data directory differs from the known one */
function requireInstances(members: readonly Member[], known: readonly Member[]): void {
  for (const { id, instance } of members) {
    const before = known.find((member) => member.id === id)?.instance;
    if (instance === undefined || before === undefined || instance === before) continue;
    throw new RaftctlError('E_REFUSED', otherInstance(id, instance, before), {
      facts: ['a voter that has lost its data could vote twice, and what was acknowledged could be lost'],
      hint: replaceCommand(id),
    });
  }
}

/** Compares two specifications, ignoring data directories and the order of nodes. */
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
 * A fresh node replies that its log is empty, so that the leader sends a snapshot. Its core gets no message before
 * that: the node cannot yet tell members from other certificate holders, and would adopt their term.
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
