import { parseAddress } from '../../base/address.js';
import { messageOf } from '../../base/errors.js';
import type { LaterNode } from '../../gen/raftctl/v1/cluster.js';
import type { RecordInstance } from '../../gen/raftctl/v1/control.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import { type Proposing, proposeControl } from '../calls/proposing.js';
import { type NodeContext, supersededHint } from '../context.js';
import { selfAbilities } from '../options.js';
import type { NodeIdentity, PeerIdentity, PeerSighting } from '../ports.js';
import type { MemberAddresses } from './addresses.js';
import { lossShownBy } from './data-loss.js';
import { type KnownPeers, membersToTell } from './known-peers.js';

/** Who this node is to its peers, each time as of now. */
export function selfIdentity(
  context: NodeContext,
  addresses: Pick<MemberAddresses, 'hasMoved'>,
  peers: KnownPeers,
): PeerIdentity {
  const { id, store, address, version, stateMachine, wallClock } = context.options;
  return {
    nodeId: id,
    get clusterId() {
      return store.identity.clusterId;
    },
    get incarnation() {
      return store.identity.incarnation;
    },
    address,
    version,
    stateMachine: stateMachine.name,
    instance: store.identity.instance,
    instanceOf: (other) => peers.find(other)?.instance,
    get wallClockMs() {
      return wallClock();
    },
    abilities: selfAbilities(context.options),
    isVoter: (other) =>
      [...context.applied.confState.voters, ...context.applied.confState.votersOutgoing].includes(other),
    get configIndex() {
      return context.applied.configIndex;
    },
    isKnown: (other) => peers.isKnown(other),
    get members() {
      return membersToTell(context);
    },
    get declinesLeadership() {
      return !context.core.raft.campaigns || context.space.level !== SpaceLevel.AMPLE;
    },
    get space() {
      return context.space.level;
    },
    get committed() {
      const { raftLog } = context.core.raft;
      const index = Math.min(raftLog.committed, raftLog.persisted);
      return index === 0 ? undefined : { index, term: raftLog.term(index) ?? 0 };
    },
    lost: (remembered) => context.lost ?? lossShownBy(context, remembered),
    get hasMoved() {
      return addresses.hasMoved;
    },
  };
}

/**
 * Election timeouts without a leader until a node believes another incarnation, and until it then acts on it. A cluster that has lost its leader
 * elects another one sooner.
 */
const patienceElections = 5;

/** A node of a later incarnation that has not been heard for so long is gone, in milliseconds. */
const heardMs = 30_000;
/** Nodes of later incarnations that are remembered; any number may come. */
const heardMax = 64;
/** Copies that are remembered over restarts, the newest of them. */
const copiesMax = 32;

/**
 * Keeps a node out of its cluster if the cluster was recovered, or restored, without it. What it promised no longer counts, and with others like
 * it, it might be a majority of the old cluster.
 *
 * A node hears of that from a member of a later incarnation. But a copy of the cluster, made for a test, says the same. So:
 *  1. Only the node at the address of a member counts. A copy runs elsewhere, and dials.
 *  2. A node that has a leader, or had one a moment ago, takes the other incarnation for a copy, and remembers that over restarts.
 *  3. Any other node neither votes nor campaigns from then on. If a leader of its own incarnation is there all the same, it follows that one.
 *  4. If none comes, the node is fenced off: it only answers how it is. That is remembered over restarts.
 */
export class Fencing {
  /** Nodes of later incarnations, by id and address. */
  readonly #heard = new Map<string, LaterNode & { readonly atMs: number }>();
  /** The latest incarnation that counts, and the tick at which the first was heard. */
  #claim: { readonly incarnation: number; readonly sinceTick: number } | undefined;
  /** Tick at which this node last had a leader; undefined since its start. */
  #ledTick: number | undefined;
  /** Later incarnations that are copies. */
  readonly #copies: Set<number>;
  /** Verdicts are written one after the other. */
  #saving: Promise<void> = Promise.resolve();

  constructor(
    private readonly context: NodeContext,
    /** Ends all that this node takes part in. */
    private readonly halt: () => void,
  ) {
    this.#copies = new Set(context.options.store.identity.copies);
  }

  /** Fences the node off if it was before. @returns whether it was: then it must not begin at all */
  enforce(): boolean {
    const { supersededBy } = this.context.options.store.identity;
    if (supersededBy !== undefined) this.#fenceOff(supersededBy);
    else this.#judge();
    return supersededBy !== undefined;
  }

  /** Nodes that say that they are members, and are of a later incarnation than this one. */
  laterNodes(): LaterNode[] {
    const now = this.context.options.clock();
    for (const [key, { atMs }] of this.#heard) if (now - atMs > heardMs) this.#heard.delete(key);
    return [...this.#heard.values()].map(({ atMs: _, ...node }) => node);
  }

  /** A node says that it is member `id`, and that the cluster is of a later incarnation. */
  onSuperseded(id: number, incarnation: number, { address, isDialled }: PeerSighting): void {
    const { context } = this;
    if (context.supersededBy !== undefined || context.stopping) return;
    this.#remember({ id, incarnation, address: parseAddress(address) === undefined ? '' : address });
    const isAtMember = isDialled && address === context.memberById(id)?.address;
    if (!isAtMember || this.#copies.has(incarnation)) return;
    const { sinceTick = context.ticks, incarnation: known = 0 } = this.#claim ?? {};
    this.#claim = { incarnation: Math.max(known, incarnation), sinceTick };
    this.#judge();
  }

  onTick(): void {
    this.#judge();
  }

  #remember(node: LaterNode): void {
    const { clock, logger } = this.context.options;
    const key = `${node.id} ${node.address} ${node.incarnation}`;
    if (!this.#heard.has(key)) {
      if (this.#heard.size >= heardMax) return;
      logger.warn('a node of a later incarnation of the cluster was refused', { ...node });
    }
    this.#heard.set(key, { ...node, atMs: clock() });
  }

  /** Decides what the claim means now. */
  #judge(): void {
    const { context } = this;
    const { config, transport } = context.options;
    const patience = config.electionTicks * patienceElections;
    if (isLed(context)) this.#ledTick = context.ticks;
    const hasCluster = this.#ledTick !== undefined && context.ticks - this.#ledTick < patience;
    const claim = this.#claim;
    if (hasCluster && claim !== undefined) {
      this.#claim = undefined;
      this.#copies.add(claim.incarnation);
      this.#save({ copies: [...this.#copies].slice(-copiesMax) });
    }
    context.abstains = !hasCluster && (claim !== undefined || hasUntriedPeer(context));
    if (hasCluster || claim === undefined || context.ticks - claim.sinceTick < patience) return;
    this.#fenceOff(claim.incarnation);
    transport.setPeers([]);
    this.#save({ supersededBy: claim.incarnation });
  }

  #save(found: Pick<NodeIdentity, 'supersededBy' | 'copies'>): void {
    const { store, logger } = this.context.options;
    this.#saving = this.#saving
      .then(() => store.noteFindings?.(found))
      .catch((thrown: unknown) => {
        logger.error('what was heard of a later incarnation is not remembered', {
          reason: messageOf(thrown),
        });
      });
  }

  #fenceOff(incarnation: number): void {
    const { logger, store } = this.context.options;
    this.context.supersededBy = incarnation;
    this.halt();
    logger.error('the cluster was recovered without this node: it takes part in nothing any more', {
      incarnation,
      own: store.identity.incarnation,
      hint: supersededHint,
    });
  }
}

/** Whether this node leads, or has heard its leader within an election timeout. */
function isLed({ core, options, isLeader }: NodeContext): boolean {
  const { leaderId, electionElapsed } = core.raft;
  return isLeader || (leaderId !== 0 && leaderId !== options.id && electionElapsed < options.config.electionTicks);
}

/** Whether there is a member that this node has not tried to reach since it was started: it may be of a later incarnation. */
function hasUntriedPeer({ options }: NodeContext): boolean {
  return options.transport.links().some(({ isUntried }) => isUntried === true);
}

/**
 * Writes down whose data directory a member has, where the cluster does not know it yet: on the leader, what members say of themselves on
 * links that were accepted. One at a time, and at most one a heartbeat interval.
 */
export class InstanceRecording {
  private recording = false;

  constructor(
    private readonly context: NodeContext,
    private readonly proposing: Proposing,
  ) {}

  /** Called at each tick. */
  onTick(): void {
    const { context } = this;
    const { heartbeatTicks } = context.options.config;
    if (!context.isLeader || this.recording || context.ticks % heartbeatTicks !== 0) return;
    const unknown = unrecordedInstance(context);
    if (unknown === undefined || !context.quorumReachable()) return;
    this.recording = true;
    proposeControl(this.proposing, { command: { $case: 'recordInstance', value: unknown } })
      .catch((thrown: unknown) => {
        context.options.logger.debug('the data directory of a member was not recorded', {
          member: unknown.id,
          reason: messageOf(thrown),
        });
      })
      .finally(() => {
        this.recording = false;
      });
  }
}

/**
 * A member whose data directory is not written down, with what it has said that it is. Only of one that has acknowledged something: a data
 * directory that is written down is one that has had something of the log.
 */
export function unrecordedInstance(context: NodeContext): RecordInstance | undefined {
  const { id: self, store, transport } = context.options;
  const members = context.members.filter(({ instance }) => instance === undefined);
  if (members.length === 0) return undefined;
  const said = new Map(transport.links().map(({ id, connected, instance }) => [id, connected ? instance : undefined]));
  said.set(self, store.identity.instance);
  for (const { id } of members) {
    const instance = said.get(id);
    if (instance !== undefined && context.matchOf(id) > 0) return { id, instance };
  }
  return undefined;
}
