import { messageOf, RaftctlError } from '../../base/errors.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import type { DrainResponse, SetElectionsResponse, UndrainResponse } from '../../gen/raftctl/v1/node.js';
import { DeclineCause } from '../../gen/raftctl/v1/transport.js';
import { STOPPED, tolerance, unreached, voterSets } from '../../planning/members/index.js';
import { except } from '../../planning/members/target.js';
import type { CallOptions, TransferResult } from '../api.js';
import type { NodeContext } from '../context.js';
import type { LinkStatus, NodeSettings, NodeSwitches } from '../ports.js';
import { blockingDisks, successionOf, whyDeclines } from './successors.js';
import { handOver } from './transfer.js';

/** Election timeouts without a leader after which an unwilling node campaigns anyway. */
const patienceElections = 4;
/** Election timeouts between automatic attempts to hand over. */
const retryElections = 5;
/** A leader resigns this many election timeouts after its quorum counts as stalled. That is enough for a slow line. */
const resignElections = 25;
/** The cooldown after that, in election timeouts. It is long, because the node's network is probably still broken. */
const cooldownElections = 3600;

/**
 * Decides whether this node wants to lead. A node that is drained, has just stepped down, or has a bad disk or
 * certificate campaigns only as a last resort: it may be the only one with the newest entry. So does a node
 * whose elections are paused, but later, and only if a willing voter is there to take over.
 * Drain and pause survive a restart; the cooldown does not.
 */
export class Candidacy {
  private cooldownEndTick = 0;
  private nextYieldTick = 0;
  private blockingTicks = 0;
  /** Set while the node campaigns or leads unwillingly, because no other node was elected. */
  private isLastResort = false;

  constructor(private readonly context: NodeContext) {}

  private get settings(): NodeSettings {
    return this.context.options.store.settings;
  }

  private get isWilling(): boolean {
    return !this.settings.electionsPaused && this.declineCause === undefined;
  }

  /** Why this node does not want to lead, apart from a pause. A fault takes precedence over a drain or a cooldown. */
  get declineCause(): DeclineCause | undefined {
    const { ticks, stalls } = this.context;
    if (stalls.diskStalledMs !== undefined || stalls.isDiskSlow) return DeclineCause.DISK;
    if (this.certificateFault !== undefined) return DeclineCause.CERTIFICATE;
    if (this.settings.drained) return DeclineCause.DRAINED;
    return ticks < this.cooldownEndTick ? DeclineCause.COOLDOWN : undefined;
  }

  /** Why clients would refuse the certificate of this node. It may still have links to its peers. */
  private get certificateFault(): string | undefined {
    const { id, address, certificate, wallClock } = this.context.options;
    if (certificate === undefined) return undefined;
    if (certificate.endsMs < wallClock()) return 'the certificate has expired';
    // During a move, the certificate may name only the listed address, or only the advertised one.
    const addresses = [address, this.context.memberById(id)?.address ?? address];
    const isNamed = addresses.some((one) => certificate.covers(one));
    return isNamed || this.context.members.length < 2 ? undefined : `the certificate does not name ${address}`;
  }

  /** The remaining cooldown. */
  get cooldownMs(): number {
    const ticks = Math.max(0, this.cooldownEndTick - this.context.ticks);
    return Number.isFinite(ticks) ? ticks * this.context.options.config.tickMs : 0;
  }

  /**
   * Gives up leadership and waits for the calls in flight.
   * @throws RaftctlError as `handOver` if no other node takes over, which undoes the drain; E_PENDING if the caller
   * stops waiting; E_CONFLICT if the node is undrained in the meantime
   */
  async drain(call: CallOptions = {}): Promise<DrainResponse> {
    const { id, clock } = this.context.options;
    const startedMs = clock();
    const unchanged = this.settings.drained;
    await this.withdraw('drained', call);
    await this.callsEnded(call.signal);
    if (!this.settings.drained) throw new RaftctlError('E_CONFLICT', `node ${id} was undrained during the drain`);
    return { leader: this.context.core.raft.leaderId, elapsedMs: Math.round(clock() - startedMs), unchanged };
  }

  async undrain(): Promise<UndrainResponse> {
    const unchanged = !this.settings.drained;
    if (!unchanged) await this.save({ drained: false });
    return { unchanged };
  }

  /** Pauses elections, or resumes them and ends any cooldown. @throws RaftctlError E_REFUSED as `drain` */
  async setElections(paused: boolean, call: CallOptions = {}): Promise<SetElectionsResponse> {
    const unchanged = this.settings.electionsPaused === paused;
    if (paused) await this.withdraw('electionsPaused', call);
    else if (!unchanged) await this.save({ electionsPaused: false });
    const endsCooldown = !paused && this.cooldownMs > 0;
    if (endsCooldown) this.coolDown(0);
    return { unchanged: unchanged && !endsCooldown, leader: this.context.core.raft.leaderId };
  }

  /** Hands over, and then does not campaign for `cooldownMs`. Throws as `handOver`. */
  async stepDown(cooldownMs: number, call?: CallOptions): Promise<TransferResult> {
    this.context.requireLeader();
    // Stop campaigning now: the successor might fail before this node learns that it took over.
    this.coolDown(Number.POSITIVE_INFINITY);
    try {
      return await handOver(this.context, call);
    } finally {
      this.coolDown(this.context.isLeader ? 0 : cooldownMs);
    }
  }

  /** Resolves when the new settings are flushed and in force. @throws RaftctlError E_DISK, with nothing changed */
  private async save(change: Partial<NodeSettings>): Promise<void> {
    await this.context.options.store.saveSettings(change);
    if (change.electionsPaused) this.isLastResort = false;
    this.enforce();
  }

  onTick(): void {
    const { core, options } = this.context;
    const { electionElapsed, leaderId } = core.raft;
    // On a node that does not campaign, only a leader's message or a granted vote resets this counter.
    const elections = electionElapsed / options.config.electionTicks;
    const { electionsPaused } = this.settings;
    const isLeaderless = elections >= (electionsPaused ? 2 : 1) * patienceElections;
    const hasOtherLeader = leaderId !== 0 && leaderId !== options.id;
    const isNeeded = !this.isWilling && (isLeaderless || (this.isLastResort && !hasOtherLeader));
    this.isLastResort = isNeeded && (!electionsPaused || leaderId === options.id || this.hasSuccessor);
    this.enforce();
    this.maybeYield();
    this.maybeResign();
  }

  /** Tells the core and the peers whether this node campaigns. Must be called before a new core gets input. */
  enforce(): void {
    const { core, options, wake, isLeader, abstains, isShuttingDown } = this.context;
    const isWanted = this.isWilling || (this.isLastResort && !isLeader);
    const campaigns = !abstains && isWanted && (isLeader || !isShuttingDown);
    if (core.raft.campaigns === campaigns) return;
    core.knobs.setCampaigns(campaigns);
    options.transport.announceIntent();
    wake();
  }

  private coolDown(ms: number): void {
    this.cooldownEndTick = this.context.ticks + Math.ceil(ms / this.context.options.config.tickMs);
    this.enforce();
  }

  /** A leader with a `reasonToYield` hands over once it can. Until then it serves reads. */
  private maybeYield(): void {
    const { isLeader, stopping, ticks, options } = this.context;
    const reason = this.reasonToYield;
    if (!isLeader || stopping || ticks < this.nextYieldTick || reason === undefined || !this.hasSuccessor) return;
    if (blockingDisks(this.context).length > 0) return;
    this.nextYieldTick = ticks + options.config.electionTicks * retryElections;
    handOver(this.context).then(
      ({ to }) => options.logger.info('handed over', { reason, to }),
      (thrown) => options.logger.warn('could not hand over the leadership', { reason, error: messageOf(thrown) }),
    );
  }

  /**
   * With a wrong MTU, a leader's heartbeats arrive and its entries do not. No peer would campaign, and none can catch up
   * for a transfer. So the leader resigns, if the others can elect one of themselves.
   */
  private maybeResign(): void {
    const { core, options, electionTimeoutMs } = this.context;
    this.blockingTicks = this.isBlocking ? this.blockingTicks + 1 : 0;
    if (this.blockingTicks < resignElections * options.config.electionTicks) return;
    options.logger.warn('resigned: no quorum takes entries from this node; check the MTU of its network');
    core.stepDown();
    this.coolDown(cooldownElections * electionTimeoutMs);
  }

  /** Whether this leader's entries reach no quorum, although the other voters could elect a leader. */
  private get isBlocking(): boolean {
    const { isLeader, progresses, quorum, applied } = this.context;
    if (!isLeader) return false;
    const hasQuorum = (ids: number[]) => tolerance(voterSets(applied.confState), new Set(ids)) !== STOPPED;
    if (hasQuorum([...quorum.reachableIds()].filter((id) => progresses.stalledMs(id) === undefined))) return false;
    const fit = this.fitPeers.map(({ id }) => id);
    const facts = successionOf(this.context);
    return fit.some((leader) => hasQuorum(except(fit, unreached(facts, { leader, voters: fit }))));
  }

  /** The peers that are connected, want to lead, and have space. */
  private get fitPeers(): LinkStatus[] {
    const links = this.context.options.transport.links();
    return links.filter((link) => link.connected && !link.declinesLeadership && link.space === SpaceLevel.AMPLE);
  }

  private get hasSuccessor(): boolean {
    return this.fitPeers.some(({ id }) => this.context.applied.confState.voters.includes(id));
  }

  private get reasonToYield(): string | undefined {
    const { space, stalls } = this.context;
    if (stalls.diskStalledMs !== undefined) return 'the disk completes no flush';
    if (stalls.isDiskSlow) return 'each flush takes longer than an election timeout';
    if (space.isLow) return 'the disk is low on space';
    return this.certificateFault ?? (this.isLastResort ? 'it led only because no other node could' : undefined);
  }

  /** Turns a switch on and hands over if this node leads. Turns it off again if no node takes over. */
  private async withdraw(setting: keyof NodeSwitches, call: CallOptions): Promise<void> {
    this.context.requireRunning();
    if (!this.settings.drained && !this.settings.electionsPaused) this.requireOtherCandidate();
    const isNew = !this.settings[setting];
    if (isNew) await this.save({ [setting]: true });
    if (!this.context.isLeader) return;
    // The successor may pause its own elections during its campaign. Then no node would campaign again.
    const isStranded = () =>
      setting === 'electionsPaused' && this.context.core.raft.leaderId === 0 && this.context.quorum.isReachable;
    try {
      await handOver(this.context, call);
      if (!isStranded()) return;
      throw new RaftctlError('E_REFUSED', 'no other node has taken over', { hint: 'raftctl status' });
    } catch (thrown) {
      if (!this.context.isLeader && !isStranded()) return;
      if (isNew) await this.save({ [setting]: false });
      throw thrown;
    }
  }

  private requireOtherCandidate(): void {
    const { context } = this;
    const self = context.options.id;
    const others = context.applied.confState.voters.filter((id) => id !== self);
    if (!context.isVoter(self) || others.some((id) => !context.linkTo(id)?.declinesLeadership)) return;
    if (others.length === 0) {
      const message = `node ${self} is the only voter: no other node could lead, and writes would stop`;
      throw new RaftctlError('E_REFUSED', message, { hint: 'raftctl member add HOST:PORT --voter' });
    }
    throw new RaftctlError('E_REFUSED', `no other voter wants to lead: without node ${self}, writes would stop`, {
      facts: others.map((id) => `node ${id}: ${whyDeclines(context, id).reason}`),
      hint: whyDeclines(context, others[0]!).hint,
    });
  }

  private callsEnded(signal: AbortSignal | undefined): Promise<void> {
    const { options, calls } = this.context;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const onAbort = () => {
      const message = `node ${options.id} is drained, but ${calls.count} calls still run on it`;
      reject(new RaftctlError('E_PENDING', message, { changed: 'yes', hint: `raftctl node drain ${options.id}` }));
    };
    if (signal?.aborted) onAbort();
    signal?.addEventListener('abort', onAbort, { once: true });
    calls.ended().then(resolve, reject);
    return promise.finally(() => signal?.removeEventListener('abort', onAbort));
  }
}
