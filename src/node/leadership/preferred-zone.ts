import { messageOf, RaftctlError } from '../../base/errors.js';
import type { PreferZoneResponse } from '../../gen/raftctl/v1/leader.js';
import { DeclineCause } from '../../gen/raftctl/v1/transport.js';
import { countCutOff, dialFailures, idsIn, isDialUntested, isTooFarToWin } from '../../planning/members/index.js';
import type { CallOptions, TransferResult } from '../api.js';
import type { NodeContext } from '../context.js';
import type { Control } from '../state/keyspace.js';
import { bestSuccessor, checkTarget, requireCaughtUp, successionOf, untilLinked } from './successors.js';
import { transferLeadership, transferToAny } from './transfer.js';

/** Election timeouts for which a voter must be healthy before the leadership returns to it. */
const healthyElections = 10;
/** Each attempt doubles that time, up to this many times, so that an unstable zone interrupts few writes. */
const doublingsMax = 5;
/** Election timeouts without an attempt or a failure of the zone, after which the time is short again. */
const forgetElections = 600;
/** The time that a named leader gets to connect to all members. */
const connectWaitMs = 1000;

/** Returns the leadership to the preferred zone. It uses ordinary transfers, so a lost zone never delays an election. */
export class PreferredZone {
  /** The tick since which each voter of the zone has been healthy. Empty unless this node should hand over. */
  private healthySince = new Map<number, number>();
  private attempts = 0;
  private quietSinceTick = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly propose: (command: Control, call?: CallOptions) => Promise<unknown>,
    /** Whether a membership change forbids a transfer. */
    private readonly isChanging: () => boolean,
  ) {}

  /**
   * Stores the zone, and hands over at once if a voter there is healthy.
   * @throws RaftctlError E_NOT_FOUND if no member is in the zone; as `Proposing.propose`
   */
  async set(zone: string, call: CallOptions = {}): Promise<PreferZoneResponse> {
    const { context } = this;
    await context.untilLeaderReady({ signal: call.signal, onAbort: () => context.notLeaderError() });
    if (zone !== '' && idsIn(context, zone).length === 0) throw unknownZone(context, zone);
    const previous = context.preference.zone;
    await this.propose({ $case: 'setPreferredZone', value: { zone } }, call);
    this.attempts = 0;
    // A new leader may not have heard from a distant voter yet, and cannot tell whether that voter is slow.
    const isExpired = context.electionTimer(1);
    const { committed } = context.core.raft.raftLog;
    const hasCaughtUp = (id: number) => context.matchOf(id) >= committed;
    const isDecided = () => !this.shouldReturn() || this.healthyVoters().some(hasCaughtUp) || isExpired();
    await context.conditions.until(isDecided).catch(() => {});
    const healthy = this.shouldReturn() ? this.healthyVoters() : [];
    if (healthy.length > 0) await this.handOver(healthy, call);
    const leader = context.core.raft.leaderId;
    return { previous, leader, leaderZone: context.memberById(leader)?.zone ?? '' };
  }

  /**
   * An operator's transfer. A named target outside the zone is pinned for its term.
   * @param target 0 for any voter
   * @throws RaftctlError as `transferLeadership` or `transferToAny`
   */
  async transfer(target: number, maxLag: number | undefined, call?: CallOptions): Promise<TransferResult> {
    const { context } = this;
    context.requireLeader();
    if (target === 0) return transferToAny(context, maxLag, call);
    await untilLinked(context, [target]);
    if (target !== context.options.id) await requireDialable(context, target);
    if (maxLag === undefined) await requireCaughtUp(context, target);
    if (this.isOutside(target)) {
      context.requireLeader();
      const stays = target === context.options.id;
      if (!stays) checkTarget(context, target, maxLag ?? context.options.config.maxLagEntries);
      const value = { node: target, term: context.core.raft.term + (stays ? 0 : 1) };
      await this.propose({ $case: 'pinLeader', value }, call);
      // The lag is checked already, and the pin itself must not count.
      return transferLeadership(context, target, Infinity, call).catch((thrown: unknown) => {
        this.unpin(value.term);
        throw thrown;
      });
    }
    return transferLeadership(context, target, maxLag, call);
  }

  onTick(): void {
    if (!this.shouldReturn()) {
      this.healthySince.clear();
      return;
    }
    const { ticks, options } = this.context;
    const { electionTicks } = options.config;
    const healthy = this.healthyVoters();
    if (ticks - this.quietSinceTick > forgetElections * electionTicks || this.isWithdrawn()) this.attempts = 0;
    if (healthy.length === 0 && this.healthySince.size > 0) this.quietSinceTick = ticks;
    this.healthySince = new Map(healthy.map((id) => [id, this.healthySince.get(id) ?? ticks]));

    const proven = healthy.filter((id) => this.ticksLeft(id) === 0 && !isDialUntested(successionOf(this.context), id));
    if (proven.length === 0) return;
    this.attempts++;
    this.quietSinceTick = ticks;
    void this.handOver(proven);
  }

  /** The time until the hand-over, if a voter of the zone stays healthy. Undefined if none is healthy now. */
  get returnMs(): number | undefined {
    const left = [...this.healthySince.keys()].map((id) => this.ticksLeft(id));
    return left.length === 0 ? undefined : Math.min(...left) * this.context.options.config.tickMs;
  }

  /** How much longer a healthy voter must stay so. */
  private ticksLeft(id: number): number {
    const { ticks, options } = this.context;
    const waitTicks = healthyElections * options.config.electionTicks * 2 ** Math.min(this.attempts, doublingsMax);
    return Math.max(0, this.healthySince.get(id)! + waitTicks - ticks);
  }

  /** Withdraws the pin of a failed transfer, whose target could still win that term. Node 0 stands for no node. */
  private unpin(term: number): void {
    const { isLeader, core, options } = this.context;
    if (!isLeader || core.raft.term >= term || core.raft.leadTransferee !== 0) return;
    this.propose({ $case: 'pinLeader', value: { node: 0, term } }).catch((thrown: unknown) =>
      options.logger.warn('could not withdraw the choice of a leader', { error: messageOf(thrown) }),
    );
  }

  private isOutside(id: number): boolean {
    const { zone } = this.context.preference;
    return zone !== '' && this.context.memberById(id)?.zone !== zone;
  }

  private shouldReturn(): boolean {
    const { context } = this;
    if (!context.isLeader || !this.isOutside(context.options.id) || context.isPinned) return false;
    return context.hasAppliedOwnTerm && context.core.raft.leadTransferee === 0 && !this.isChanging();
  }

  /** Whether an operator has drained, paused or removed all voters of the zone. That is not a failure of the zone. */
  private isWithdrawn(): boolean {
    const { context } = this;
    const voters = idsIn(context, context.preference.zone).filter((id) => context.isVoter(id));
    const links = voters.map((id) => context.linkTo(id));
    return links.every((link) => link?.electionsPaused || link?.declineCause === DeclineCause.DRAINED);
  }

  /** The voters of the zone that answer, want to lead, reach all live voters in time, and keep up with the log. */
  private healthyVoters(): number[] {
    const { context } = this;
    const facts = successionOf(context);
    const { voters } = facts;
    return idsIn(facts, facts.preferredZone).filter((id) => {
      const { connected, declinesLeadership, lastSeenMs = 0 } = context.linkTo(id) ?? {};
      if (!voters.includes(id) || !connected || declinesLeadership || lastSeenMs > context.electionTimeoutMs)
        return false;
      if (isTooFarToWin(facts, id)) return false;
      // Lag is judged in time: under load, a distant voter always lacks the entries of one round trip.
      return !context.progresses.isTooLateToLead(id, context.matchOf(id)) && countCutOff(facts, id) === 0;
    });
  }

  private async handOver(among: readonly number[], call?: CallOptions): Promise<void> {
    const { context } = this;
    const { logger } = context.options;
    const reason = `zone ${context.preference.zone} is preferred`;
    try {
      const { to } = await transferLeadership(context, bestSuccessor(context, among), Infinity, call);
      logger.info('handed over', { reason, to });
    } catch (thrown) {
      logger.warn('could not hand over the leadership', { reason, error: messageOf(thrown) });
    }
  }
}

/** Refuses a leader that some members cannot connect to. A member that has just started gets a moment to do so. */
async function requireDialable(context: NodeContext, target: number): Promise<void> {
  const failures = () => dialFailures(successionOf(context), target);
  const untilMs = context.options.clock() + connectWaitMs;
  await context.conditions.until(() => failures().length === 0 || context.options.clock() >= untilMs);
  const facts = failures().map(({ from, error }) => `from node ${from}: ${error}`);
  if (facts.length === 0) return;
  // Other reasons come first, such as a target without a majority.
  context.requireLeader();
  checkTarget(context, target, Infinity);
  const message = `some members cannot connect to node ${target}: if it led, writes through them would fail`;
  throw new RaftctlError('E_REFUSED', message, { facts, hint: 'raftctl check net' });
}

function unknownZone({ members }: NodeContext, zone: string): RaftctlError {
  const zones = [...new Set(members.flatMap((member) => member.zone || []))].sort();
  const known = zones.length === 0 ? 'no member has a zone' : `there are ${zones.join(', ')}`;
  const hint = 'set the zone of a member: raftctl member update ID --zone ZONE';
  return new RaftctlError('E_NOT_FOUND', `no member is in zone "${zone}"; ${known}`, { hint });
}
