import { type Message, MessageType } from '../../gen/raft/v1/raft.js';
import { isTransferCampaign } from '../../raft/messages.js';
import type { NodeContext } from '../context.js';
import { votersAhead } from './successors.js';

/** The time that each voter has for its campaign before the next one starts. The first tick may come at once. */
const turnTicks = 2;

/** A follower that has forgotten its leader, and has not campaigned yet. */
interface Waiting {
  readonly term: number;
  readonly sinceTick: number;
  /** The voters that campaign first. */
  readonly ahead: Set<number>;
}

/**
 * Replaces a leader whose process is gone, without an election timeout. Its followers forget it, and start pre-votes in
 * a fixed order. A pre-vote needs a majority that has forgotten too, so one mistaken follower deposes no leader.
 *
 * A firewall that rejects looks like a crash, while the leader may still serve reads under its lease (`Reading`). So a
 * follower that was asked for a lease makes a *promise*: it neither votes nor campaigns for one election timeout.
 */
export class Failover {
  #promiseEndTick = 0;
  /** The peers that were reported gone since the last turn. */
  readonly #gone = new Set<number>();
  /** The last pre-vote request of each peer. The core ignores one that arrives before this node forgets the leader. */
  readonly #requests = new Map<number, { readonly message: Message; readonly tick: number }>();
  #waiting: Waiting | undefined;

  /** @param deliver queues messages for the core */
  constructor(
    private readonly context: NodeContext,
    private readonly deliver: (messages: readonly Message[]) => void,
  ) {}

  /** A node that has just restarted may have promised before. */
  get #hasPromised(): boolean {
    const { ticks, core } = this.context;
    return ticks < this.#promiseEndTick || core.raft.earlierLease > 0;
  }

  /** Call it for each message, in the order of arrival. Returns false if the core must not get the message. */
  admits(message: Message): boolean {
    const { msgType, from, term, wantsLease } = message;
    const { core, ticks, options } = this.context;
    // A leader that does not say may base a lease on any heartbeat.
    if (msgType === MessageType.HEARTBEAT && wantsLease !== false && term >= core.raft.term) {
      this.#promiseEndTick = ticks + options.config.electionTicks;
    }
    if (msgType !== MessageType.REQUEST_VOTE && msgType !== MessageType.REQUEST_PRE_VOTE) return true;
    // A leader gives up its lease before it hands over.
    if (this.context.abstains || (this.#hasPromised && !isTransferCampaign(message))) return false;
    if (msgType === MessageType.REQUEST_PRE_VOTE) this.#requests.set(from, { message, tick: ticks });
    return true;
  }

  /** This node does not wait for a voter that it has refused, such as one with a shorter log. */
  onSend({ msgType, reject, to }: Message): void {
    if (msgType === MessageType.REQUEST_PRE_VOTE_RESPONSE && reject && this.#waiting?.ahead.delete(to)) {
      this.context.wake();
    }
  }

  onGone(id: number): void {
    this.#gone.add(id);
    this.context.wake();
  }

  /** Runs after the core has stepped the leader's last messages, which would make it follow that leader again. */
  beforeReady(): void {
    if (this.#gone.size > 0) {
      const { role, leaderId } = this.context.core.raft;
      if (role === 'follower' && this.#gone.has(leaderId) && !this.#hasPromised) this.#forget(leaderId);
      this.#gone.clear();
    }
    if (this.#waiting !== undefined) this.#campaignInTurn(this.#waiting);
  }

  #forget(leader: number): void {
    const { core, ticks, options } = this.context;
    options.logger.info('the leader is gone', { leader, term: core.raft.term });
    core.forgetLeader();
    this.#waiting = { term: core.raft.term, sinceTick: ticks, ahead: new Set(votersAhead(this.context, leader)) };
    const recent = [...this.#requests.values()].filter(({ tick }) => ticks - tick < options.config.electionTicks);
    this.deliver(recent.map(({ message }) => message));
  }

  #campaignInTurn({ term, sinceTick, ahead }: Waiting): void {
    const { core, ticks } = this.context;
    const isNeeded = core.raft.leaderId === 0 && core.raft.term === term && core.raft.promotable;
    if (isNeeded && ticks < sinceTick + ahead.size * turnTicks) return;
    this.#waiting = undefined;
    if (isNeeded) core.campaign();
  }
}
