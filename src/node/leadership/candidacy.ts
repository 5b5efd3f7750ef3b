import { messageOf, RaftctlError } from '../../base/errors.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import type { DrainResponse, SetElectionsResponse, UndrainResponse } from '../../gen/raftctl/v1/node.js';
import type { CallOptions, TransferResult } from '../api.js';
import { type NodeContext, stoppedError } from '../context.js';
import type { RunningCalls } from '../health/workload.js';
import type { NodeSettings, NodeSwitches } from '../ports.js';
import type { Leadership } from './transfer.js';

/** Election time-outs without a leader after which a node that leaves it to others to lead campaigns all the same. */
const patienceElections = 4;

/**
 * Whether this node stands for election. It does not while its elections are paused. While it is drained, and for a while after it stepped down,
 * it does where nobody else is elected: it may be the only one with the newest entry. Settings last over restarts, the cooldown does not. Its
 * core is told, and so are its peers, lest a leader hands over to it in vain.
 */
export class Candidacy {
  /** Tick from which on it campaigns again. */
  private coolUntil = 0;
  /** Whether it was so long without a leader that it campaigns unwillingly, until another one leads. */
  private isLastResort = false;
  /** Writes of settings are one after the other. */
  private saving: Promise<void> = Promise.resolve();

  constructor(private readonly context: NodeContext) {}

  get settings(): NodeSettings {
    return this.context.options.store.settings;
  }

  /** Whether it leads only because nobody else could. */
  get standsIn(): boolean {
    return this.context.isLeader && this.isLastResort && !this.isWilling;
  }

  private get isWilling(): boolean {
    return !this.settings.drained && this.context.ticks >= this.coolUntil;
  }

  /** Milliseconds, in ticks, for which it still does not campaign after it stepped down. */
  get cooldownMs(): number {
    const ticks = Math.max(0, this.coolUntil - this.context.ticks);
    return Number.isFinite(ticks) ? ticks * this.context.options.config.tickMs : 0;
  }

  /** Changes settings. They are flushed and in force when it resolves. @throws RaftctlError E_DISK; then they are as they were */
  save(change: Partial<NodeSettings>): Promise<void> {
    const { store } = this.context.options;
    const saved = this.saving.then(async () => {
      await store.saveSettings({ ...store.settings, ...change });
      this.enforce();
    });
    this.saving = saved.catch(() => {});
    return saved;
  }

  /** Does not campaign until `coolDown` says for how long. */
  hold(): void {
    this.coolUntil = Number.POSITIVE_INFINITY;
    this.enforce();
  }

  /** Does not campaign for so long from now on, in milliseconds; 0: campaigns like others. */
  coolDown(ms: number): void {
    this.coolUntil = this.context.ticks + Math.ceil(ms / this.context.options.config.tickMs);
    this.enforce();
  }

  /** Sees whether somebody leads, and what follows from the time that has passed. */
  onTick(): void {
    const { core, options } = this.context;
    const { electionElapsed, leaderId } = core.raft;
    // While a node does not campaign, only a word from a leader and a vote for somebody who may win begin this count anew.
    const isLeaderless = electionElapsed >= options.config.electionTicks * patienceElections;
    const isLed = leaderId !== 0 && leaderId !== options.id;
    this.isLastResort = !this.isWilling && (isLeaderless || (this.isLastResort && !isLed));
    this.enforce();
  }

  /** Tells the core and the peers what holds, where they do not know it. Called before anything reaches a new core. */
  enforce(): void {
    const { core, options, wake, isLeader, abstains } = this.context;
    const isWanted = this.isWilling || (this.isLastResort && !isLeader);
    const campaigns = !this.settings.electionsPaused && !abstains && isWanted;
    if (core.raft.campaigns === campaigns) return;
    core.knobs.setCampaigns(campaigns);
    options.transport.announceIntent();
    wake();
  }
}

/** How a node withdraws from leading, and comes back: drained, elections paused, or stepped down for a while. */
export class Draining {
  constructor(
    private readonly context: NodeContext,
    private readonly candidacy: Candidacy,
    private readonly leadership: Leadership,
    private readonly calls: RunningCalls,
  ) {}

  /**
   * Withdraws for good, and waits until the calls have ended that the node had taken by then. The same again waits again.
   * @throws RaftctlError E_REFUSED where nobody else can lead, or nobody takes the leadership over: then nothing is changed; E_PENDING where
   * the caller did not wait for the calls; E_CONFLICT where the drain was lifted meanwhile
   */
  async drain(call: CallOptions = {}): Promise<DrainResponse> {
    const { options } = this.context;
    const startedMs = options.clock();
    const unchanged = this.candidacy.settings.drained;
    await this.withdraw('drained', call);
    await this.callsEnded(call.signal);
    if (!this.candidacy.settings.drained) {
      throw new RaftctlError('E_CONFLICT', `the drain of node ${options.id} was lifted while it was under way`);
    }
    const elapsedMs = Math.round(options.clock() - startedMs);
    return { leader: this.context.core.raft.leaderId, elapsedMs, unchanged };
  }

  /** Lifts the drain, and nothing else. */
  async undrain(): Promise<UndrainResponse> {
    const unchanged = !this.candidacy.settings.drained;
    if (!unchanged) await this.candidacy.save({ drained: false });
    return { unchanged };
  }

  /** Pauses elections, a leader hands over first; or lifts the pause, and what is left of a step-down's cooldown. @throws RaftctlError E_REFUSED as `drain` */
  async setElections(paused: boolean, call: CallOptions = {}): Promise<SetElectionsResponse> {
    const unchanged = this.candidacy.settings.electionsPaused === paused;
    if (paused) await this.withdraw('electionsPaused', call);
    else if (!unchanged) await this.candidacy.save({ electionsPaused: false });
    const hasSteppedDown = !paused && this.candidacy.cooldownMs > 0;
    if (hasSteppedDown) this.candidacy.coolDown(0);
    return { unchanged: unchanged && !hasSteppedDown, leader: this.context.core.raft.leaderId };
  }

  /**
   * Hands over, and does not campaign for a while from then on.
   * @param cooldownMs counted in ticks; a restart ends it
   * @throws RaftctlError as `Leadership.handOver`
   */
  async stepDown(cooldownMs: number, call: CallOptions = {}): Promise<TransferResult> {
    this.context.requireLeader();
    // From the beginning: whoever took over might fail before this node has seen that it did.
    this.candidacy.hold();
    try {
      return await this.leadership.handOver(call);
    } finally {
      this.candidacy.coolDown(this.context.isLeader ? 0 : cooldownMs);
    }
  }

  /** Sets what keeps this node from campaigning, and hands over where it leads. It is taken back where nobody takes over. */
  private async withdraw(setting: keyof NodeSwitches, call: CallOptions): Promise<void> {
    if (this.context.stopping) throw stoppedError();
    const { settings } = this.candidacy;
    if (!settings.drained && !settings.electionsPaused) this.requireOtherCandidate();
    const isNew = !settings[setting];
    if (isNew) await this.candidacy.save({ [setting]: true });
    if (!this.context.isLeader) return;
    try {
      await this.leadership.handOver(call);
    } catch (thrown) {
      if (!this.context.isLeader) return;
      if (isNew) await this.candidacy.save({ [setting]: false });
      throw thrown;
    }
  }

  /** A cluster in which nobody may campaign has no leader soon, however many nodes are up. */
  private requireOtherCandidate(): void {
    const { options, applied } = this.context;
    const { voters, votersOutgoing } = applied.confState;
    if (!voters.includes(options.id) && !votersOutgoing.includes(options.id)) return;
    const declining = this.context.decliningIds();
    const others = voters.filter((id) => id !== options.id);
    if (others.some((id) => !declining.has(id))) return;
    throw new RaftctlError(
      'E_REFUSED',
      others.length === 0
        ? `node ${options.id} is the only voter: nobody else could lead, and writes would stop`
        : `no other voter wants to lead: with node ${options.id} nobody would, and writes would stop`,
      {
        facts: others.map(
          (id) => `node ${id} is drained, its elections are paused, its disk has no room, or it has just stepped down`,
        ),
        hint:
          others.length === 0
            ? 'raftctl member add'
            : `raftctl node undrain ${others[0]}, or raftctl node election resume ${others[0]}`,
      },
    );
  }

  private async callsEnded(signal: AbortSignal | undefined): Promise<void> {
    let onAbort = () => {};
    const cutOff = new Promise<never>((_, reject) => {
      onAbort = () =>
        reject(
          new RaftctlError(
            'E_PENDING',
            `node ${this.context.options.id} is drained, but ${this.calls.count} calls still run on it`,
            { changed: 'yes', hint: `raftctl node drain ${this.context.options.id}` },
          ),
        );
      if (signal?.aborted === true) onAbort();
      signal?.addEventListener('abort', onAbort, { once: true });
    });
    try {
      await Promise.race([this.calls.ended(), cutOff]);
    } finally {
      signal?.removeEventListener('abort', onAbort);
    }
  }
}

/** Election time-outs between two tries to hand over. */
const retryElections = 5;

/**
 * Hands the leadership over by itself: where the disk has little room, and where this node only stands in for others. It leads on while there is
 * nobody who would take over, so that at least reads are answered.
 */
export class Yielding {
  private nextTryAt = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly candidacy: Candidacy,
    private readonly leadership: Leadership,
  ) {}

  onTick(): void {
    const { context } = this;
    if (!context.isLeader || context.stopping || context.ticks < this.nextTryAt) return;
    const reason = this.reason();
    if (reason === undefined || !this.somebodyIsWilling()) return;
    this.nextTryAt = context.ticks + context.options.config.electionTicks * retryElections;
    const { logger } = context.options;
    this.leadership.handOver().then(
      ({ to }) => logger.info('handed over', { reason, to }),
      (thrown: unknown) => logger.warn('leads on, though it would hand over', { reason, error: messageOf(thrown) }),
    );
  }

  private reason(): string | undefined {
    if (this.context.space.level !== SpaceLevel.AMPLE) return 'the disk has too little room';
    return this.candidacy.standsIn ? 'it only stood in while nobody else could lead' : undefined;
  }

  private somebodyIsWilling(): boolean {
    const { options, applied } = this.context;
    return options.transport
      .links()
      .some(
        ({ id, connected, declinesLeadership, space }) =>
          connected && !declinesLeadership && space === SpaceLevel.AMPLE && applied.confState.voters.includes(id),
      );
  }
}
