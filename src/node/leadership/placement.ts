import { messageOf, RaftctlError } from '../../base/errors.js';
import type { PreferZoneResponse } from '../../gen/raftctl/v1/leader.js';
import { countCutOff, dialableSuccessors, dialFailures, idsIn, isDialUntested } from '../../membership/index.js';
import type { CallOptions, TransferResult } from '../api.js';
import type { NodeContext } from '../context.js';
import type { Control } from '../state/keyspace.js';
import { bestSuccessor, checkTarget, successionOf, transferLeadership, untilLinked } from './transfer.js';

/** Election timeouts for which a voter must be healthy before the leadership moves to it. */
const healthyElections = 10;
/** Each attempt doubles that time, up to this many times, so that an unstable zone interrupts few writes. */
const doublingsMax = 5;
/** Election timeouts after the last attempt at which the time is short again. */
const forgetElections = 600;

/** Why the leader should hand over, and to which nodes. */
interface Move {
  readonly reason: string;
  readonly among: readonly number[];
}

/**
 * Moves the leadership to the preferred zone, and away from a node that voters cannot dial. It uses ordinary transfers,
 * so it never delays an election.
 */
export class LeaderPlacement {
  /** The tick since which each possible successor has been healthy. Empty unless this node should hand over. */
  private healthySince = new Map<number, number>();
  /** The commit index at each tick of the last election timeout, oldest first. */
  private commits: number[] = [];
  private attempts = 0;
  private attemptTick = 0;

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
  async prefer(zone: string, call: CallOptions = {}): Promise<PreferZoneResponse> {
    const { context } = this;
    await context.untilLeaderReady({ signal: call.signal, onAbort: () => context.notLeaderError() });
    if (zone !== '' && idsIn(context, zone).length === 0) throw unknownZone(context, zone);
    const previous = context.preference.zone;
    await this.propose({ $case: 'setPreferredZone', value: { zone } }, call);
    this.attempts = 0;
    const index = context.applied.index - context.options.config.maxLagEntries;
    const move = this.wantedMove(index);
    if (move !== undefined) await this.handOver(move, call);
    const leader = context.core.raft.leaderId;
    return { previous, leader, leaderZone: context.memberById(leader)?.zone ?? '' };
  }

  /** An operator's transfer. A named target outside the zone is pinned for its term. Throws as `transferLeadership`. */
  async transfer(target: number, maxLag: number | undefined, call?: CallOptions): Promise<TransferResult> {
    const { context } = this;
    context.requireLeader();
    await untilLinked(context, target === 0 ? undefined : [target]);
    const facts = dialFailures(successionOf(context), target).map(({ from, error }) => `from node ${from}: ${error}`);
    if (facts.length > 0) {
      const message = `new connections to node ${target} fail: writes that others pass on to it would fail too`;
      throw new RaftctlError('E_REFUSED', message, { facts, hint: 'raftctl check net' });
    }
    if (target !== 0 && this.isOutside(target)) {
      context.requireLeader();
      const stays = target === context.options.id;
      if (!stays) checkTarget(context, target, maxLag ?? context.options.config.maxLagEntries);
      const value = { node: target, term: context.core.raft.term + (stays ? 0 : 1) };
      await this.propose({ $case: 'pinLeader', value }, call);
      // The lag is checked already, and the pin itself must not count.
      return transferLeadership(context, target, Infinity, call);
    }
    return transferLeadership(context, target, maxLag, call);
  }

  onTick(): void {
    const { ticks, core, options } = this.context;
    const { electionTicks } = options.config;
    // Lag is judged in time: under load, a distant voter always lacks the entries of one round trip.
    this.commits = [...this.commits, core.raft.raftLog.committed].slice(-electionTicks);
    const move = this.wantedMove(this.commits[0]!);
    if (move === undefined) {
      this.healthySince.clear();
      return;
    }
    this.healthySince = new Map(move.among.map((id) => [id, this.healthySince.get(id) ?? ticks]));

    if (ticks - this.attemptTick > forgetElections * electionTicks) this.attempts = 0;
    const waitTicks = healthyElections * electionTicks * 2 ** Math.min(this.attempts, doublingsMax);
    const proven = move.among.filter(
      (id) => ticks - this.healthySince.get(id)! >= waitTicks && !isDialUntested(successionOf(this.context), id),
    );
    if (proven.length === 0) return;
    this.attempts++;
    this.attemptTick = ticks;
    void this.handOver({ ...move, among: proven });
  }

  private isOutside(id: number): boolean {
    const { zone } = this.context.preference;
    return zone !== '' && this.context.memberById(id)?.zone !== zone;
  }

  /** Undefined unless this node leads, and a better voter is healthy and has the log up to `index`. */
  private wantedMove(index: number): Move | undefined {
    const { context } = this;
    const isSettled = context.isLeader && context.hasAppliedOwnTerm && context.core.raft.leadTransferee === 0;
    if (!isSettled || this.isChanging()) return undefined;
    const facts = successionOf(context);
    const isHealthy = (id: number) =>
      this.isWilling(id) && context.matchOf(id) >= index && countCutOff(facts, id) === 0;
    const dialable = dialableSuccessors(facts).filter(isHealthy);
    if (dialable.length > 0) return { reason: 'new connections to this node fail', among: dialable };
    if (!this.isOutside(facts.leader) || context.isPinned) return undefined;
    const among = idsIn(facts, facts.preferredZone).filter((id) => facts.voters.includes(id) && isHealthy(id));
    return among.length > 0 ? { reason: `zone ${facts.preferredZone} is preferred`, among } : undefined;
  }

  /** Whether a peer answers and wants to lead. */
  private isWilling(id: number): boolean {
    const { connected = false, declinesLeadership, lastSeenMs = 0 } = this.context.linkTo(id) ?? {};
    return connected && !declinesLeadership && lastSeenMs <= this.context.electionTimeoutMs;
  }

  private async handOver({ reason, among }: Move, call?: CallOptions): Promise<void> {
    const { context } = this;
    const { logger } = context.options;
    try {
      const { to } = await transferLeadership(context, bestSuccessor(context, among), Infinity, call);
      logger.info('handed over', { reason, to });
    } catch (thrown) {
      logger.warn('could not hand over the leadership', { reason, error: messageOf(thrown) });
    }
  }
}

function unknownZone({ members }: NodeContext, zone: string): RaftctlError {
  const zones = [...new Set(members.flatMap((member) => member.zone || []))].sort();
  const known = zones.length === 0 ? 'no member has a zone' : `there are ${zones.join(', ')}`;
  const hint = 'set the zone of a member: raftctl member update ID --zone ZONE';
  return new RaftctlError('E_NOT_FOUND', `no member is in zone "${zone}"; ${known}`, { hint });
}
