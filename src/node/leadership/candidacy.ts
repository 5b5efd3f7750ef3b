import type { NodeContext } from '../context.js';
import type { NodeSettings } from '../ports.js';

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
