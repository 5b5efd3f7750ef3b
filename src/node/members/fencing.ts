import { parseAddress } from '../../base/address.js';
import { messageOf } from '../../base/errors.js';
import type { RefusedNode } from '../../gen/raftctl/v1/cluster.js';
import { type NodeContext, supersededHint } from '../context.js';
import type { NodeIdentity, PeerSighting } from '../ports.js';

/** Election timeouts without a leader before a node believes a later incarnation, and again before it stops. */
const patienceElections = 5;
/** Nodes of other incarnations are listed for this long after their last contact, up to `heardMax` in each list. */
const heardMs = 30_000;
const heardMax = 64;
/** The newest copies that are remembered across restarts. */
const copiesMax = 32;

/**
 * Fences a node off if its cluster was recovered or restored without it. Otherwise such nodes could form a majority
 * of the old cluster.
 *
 * A node learns of a later incarnation from a member. But a test copy of the cluster reports the same, so:
 *  1. Only a node that answers at a member's address counts. A copy runs elsewhere.
 *  2. A node with a current or recent leader takes the other incarnation for a copy, and stores that.
 *  3. Any other node stops voting and campaigning. It still follows a leader of its own incarnation.
 *  4. If no leader appears, the node is fenced off, also across restarts. It then only reports its status.
 */
export class Fencing {
  /** Nodes of other incarnations, by id and address. */
  readonly #heard = new Map<string, { node: RefusedNode; atMs: number }>();
  /** The latest credible incarnation, and the tick of the first such report. */
  #claim: { readonly incarnation: number; readonly sinceTick: number } | undefined;
  /** The last tick at which this node had a leader. */
  #ledTick: number | undefined;
  /** Later incarnations that are copies. */
  readonly #copies: Set<number>;

  constructor(private readonly context: NodeContext) {
    this.#copies = new Set(context.options.store.identity.copies);
  }

  /** Restores the fence of an earlier run. Returns true if the node must not start. */
  enforce(): boolean {
    const { supersededBy } = this.context.options.store.identity;
    if (supersededBy !== undefined) this.#fenceOff(supersededBy);
    else this.onTick();
    return supersededBy !== undefined;
  }

  /** Nodes that recently claimed to be members of another incarnation. */
  refusedNodes(): { earlierNodes: RefusedNode[]; laterNodes: RefusedNode[] } {
    const now = this.context.options.clock();
    for (const [key, { atMs }] of this.#heard) if (now - atMs > heardMs) this.#heard.delete(key);
    const nodes = [...this.#heard.values()].map(({ node }) => node);
    const own = this.context.options.store.identity.incarnation;
    return {
      earlierNodes: nodes.filter(({ incarnation }) => incarnation < own),
      laterNodes: nodes.filter(({ incarnation }) => incarnation > own),
    };
  }

  /** A node claims to be member `id` of a later incarnation. */
  onSuperseded(id: number, incarnation: number, { address, isDialled }: PeerSighting): void {
    const { context } = this;
    if (context.stopping) return;
    this.remember({ id, incarnation, address });
    const isAtMember = isDialled && address === context.memberById(id)?.address;
    if (!isAtMember || this.#copies.has(incarnation)) return;
    const { sinceTick = context.ticks, incarnation: known = 0 } = this.#claim ?? {};
    this.#claim = { incarnation: Math.max(known, incarnation), sinceTick };
    this.onTick();
  }

  /** Lists a refused node in the status. */
  remember(claimed: RefusedNode): void {
    const node = parseAddress(claimed.address) === undefined ? { ...claimed, address: '' } : claimed;
    const { clock, logger, store } = this.context.options;
    const key = `${node.id} ${node.address} ${node.incarnation}`;
    if (!this.#heard.has(key)) {
      const { earlierNodes, laterNodes } = this.refusedNodes();
      if ((node.incarnation < store.identity.incarnation ? earlierNodes : laterNodes).length >= heardMax) return;
      logger.warn('a node of another incarnation of the cluster was refused', { ...node });
    }
    this.#heard.set(key, { node, atMs: clock() });
  }

  /** Applies rules 2 to 4. */
  onTick(): void {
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
    // A member that was not dialled since the start may turn out to be of a later incarnation.
    context.mayBeSuperseded = !hasCluster && (claim !== undefined || transport.links().some((link) => link.isUntried));
    if (hasCluster || claim === undefined || context.ticks - claim.sinceTick < patience) return;
    this.#fenceOff(claim.incarnation);
    transport.setPeers([]);
    this.#save({ supersededBy: claim.incarnation });
  }

  #save(found: Pick<NodeIdentity, 'supersededBy' | 'copies'>): void {
    const { store, logger } = this.context.options;
    store.noteFindings(found).catch((thrown: unknown) => {
      logger.error('could not record a later incarnation', { reason: messageOf(thrown) });
    });
  }

  #fenceOff(incarnation: number): void {
    const { logger, store } = this.context.options;
    this.context.supersededBy = incarnation;
    this.context.halt();
    logger.error('the cluster was recovered without this node: it is out of service', {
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
