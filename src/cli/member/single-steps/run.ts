/**
 * Runs a change from the command, one step at a time. Each turn lists the members and plans again. So a call with an
 * unknown outcome needs no special care, and the command may be killed at any point.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Changed, RaftctlError } from '../../../base/errors.js';
import type { SingleSteps } from '../../../clusters/adapter.js';
import { type Goal, progressOf, type Roster, type RosterMember } from '../../../planning/members/single-steps/goal.js';
import { weakestOf } from '../../../planning/members/single-steps/order.js';
import { planSteps, type StepPlan, stepRefusal, successorOf } from '../../../planning/members/single-steps/plan.js';
import { escapeControl } from '../../terminal/style.js';
import { fitMessage } from '../../terminal/table.js';
import type { StepSettings } from './plan-file.js';
import { startText, stepText } from './text.js';

export const pollMs = 300;
/** A member must be silent for this long before the change stops or takes another order. */
const graceMs = 3000;
export const continueHint = 'to continue, run the same command again';

interface RunOptions extends StepSettings {
  /** Whether to wait for a new member to start and to catch up. */
  readonly wait: boolean;
  readonly waitTimeoutMs: number;
  readonly log: (line: string) => void;
}

type Step = StepPlan['steps'][number];

/** One run of a confirmed plan. */
export class StepRun {
  #goal: Goal;
  #roster: Roster | undefined;
  #changed: Changed = 'no';
  /** The hint of the error that the last turn ended with. */
  #hint: string | undefined;
  #worseSinceMs: number | undefined;
  readonly #logged = new Set<string>();
  /** The flags that were shown last, by the id of the new member. */
  readonly #startTexts = new Map<string, string>();

  constructor(
    private readonly cluster: SingleSteps,
    private readonly confirmed: StepPlan,
    private readonly options: RunOptions,
  ) {
    this.#goal = confirmed.members;
  }

  /**
   * Runs all steps, and returns the members as last seen. `error` is E_PENDING if the waiting ended first.
   * @throws RaftctlError E_REFUSED if a step is no longer safe, E_CONFLICT
   */
  async finish(): Promise<{ roster: Roster; goal: Goal; error?: RaftctlError }> {
    const deadlineMs = performance.now() + this.options.waitTimeoutMs;
    try {
      for (;;) {
        const result = await this.#turn().catch((thrown: unknown) => this.#obstacleOf(thrown));
        if (typeof result === 'object') return { roster: result, goal: this.#goal };
        if (result === undefined) continue;
        if (performance.now() >= deadlineMs) throw pending(result, this.#hint);
        this.#say(`  waiting: ${result}`);
        await pause(pollMs);
      }
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
      const error = thrown.with({ changed: this.#changed });
      if (error.code !== 'E_PENDING' || this.#roster === undefined) throw error;
      return { roster: this.#roster, goal: this.#goal, error };
    }
  }

  /** Returns the members if no step is left, a sentence if it must wait, and undefined after a step. */
  async #turn(): Promise<Roster | string | undefined> {
    const roster = await this.cluster.roster();
    this.#roster = roster;
    this.#hint = undefined;
    this.#goal = progressOf(this.#goal, roster);
    const plan = planSteps(this.#goal, roster);
    const total = this.confirmed.steps.length;
    if (plan.steps.length < total) this.#changed = 'yes';
    const [step] = plan.steps;
    if (step === undefined) return roster;
    if (!this.#isStillSafe(plan, step, roster)) return 'a voter has stopped answering';
    this.#say(`step ${total - plan.steps.length + 1} of ${total}: ${stepText(step)}`);
    // The step itself follows in the next turn, under the new leader.
    const successor = step.movesLeader ? successorOf(this.#goal, roster) : undefined;
    if (successor !== undefined) return this.#moveLeader(successor);
    const obstacle = step.action === 'promote' ? this.#learnerObstacle(step, roster) : undefined;
    if (obstacle !== undefined && !this.options.wait) throw pending(obstacle);
    if (obstacle !== undefined) return obstacle;
    await this.#take(step);
    this.#changed = 'yes';
    return undefined;
  }

  /** False during the grace period. Only the removal of a live voter can weaken the cluster, so other steps go on. */
  #isStillSafe(plan: StepPlan, { action, member, tolerates }: Step, roster: Roster): boolean {
    const promised = weakestOf(this.confirmed.steps);
    const refusal = stepRefusal(plan, this.options.acceptRisks);
    if (refusal === undefined && weakestOf(plan.steps) >= promised) {
      this.#worseSinceMs = undefined;
      return true;
    }
    this.#worseSinceMs ??= performance.now();
    if (performance.now() - this.#worseSinceMs < graceMs) return false;
    if (refusal !== undefined) throw refusal;
    const dead = roster.members.filter(({ isLive }) => !isLive);
    const removesLiveVoter = action === 'remove' && member.now === 'voter' && !dead.some(({ id }) => id === member.id);
    if (!removesLiveVoter || tolerates >= promised) return true;
    throw new RaftctlError('E_REFUSED', `the removal of ${member.name} is less safe than planned`, {
      facts: [
        `no answer from ${dead.map(({ id, name }) => name || id).join(', ')}`,
        `failure tolerance would be ${tolerates}, and the plan said ${promised}`,
      ],
      hint: `start the members that are down; ${continueHint}`,
    });
  }

  /** etcd compares only indexes, and would promote a learner that has caught up and then died. */
  #learnerObstacle({ member }: Step, roster: Roster): string | undefined {
    const learner = roster.members.find(({ id }) => id === member.id)!;
    if (learner.name === '') {
      const text = startText(member.name, this.cluster.startFlags(roster, learner, member.name));
      const shown = this.#startTexts.get(learner.id);
      if (shown !== undefined && shown !== text) this.#say('  the members have changed, and so have the flags');
      this.#startTexts.set(learner.id, text);
      this.#logOnce(text);
      return `${member.name} has not started`;
    }
    if (!learner.isLive) return `${member.name} does not answer at ${learner.clientUrls.join(', ')}, or is cut off`;
    if (learner.isCorrupt) return `${member.name} has the alarm CORRUPT`;
    return learner.lag > this.options.maxLag ? `${member.name} is catching up` : undefined;
  }

  #take({ action, member: { id, peerUrl } }: Step): Promise<void> {
    if (id === null) return this.cluster.addLearner(peerUrl);
    return action === 'promote' ? this.cluster.promote(id) : this.cluster.remove(id);
  }

  async #moveLeader({ id, name }: RosterMember): Promise<undefined> {
    this.#say(`  moving the leadership to ${name}`);
    await this.cluster.moveLeader(id);
    this.#changed = 'yes';
  }

  #obstacleOf(thrown: unknown): string {
    if (!(thrown instanceof RaftctlError) || !(thrown.retryable || thrown.changed === 'unknown')) throw thrown;
    if (this.#changed === 'no') this.#changed = thrown.changed;
    this.#hint = thrown.hint;
    return thrown.message;
  }

  #say(line: string): void {
    this.#logOnce(fitMessage(escapeControl(line), 4));
  }

  #logOnce(text: string): void {
    if (!this.#logged.has(text)) this.options.log(text);
    this.#logged.add(text);
  }
}

function pending(obstacle: string, remedy?: string): RaftctlError {
  return new RaftctlError('E_PENDING', `the change is not finished: ${obstacle}`, {
    facts: ['the cluster does not continue it by itself'],
    hint: remedy === undefined ? continueHint : `${remedy}; ${continueHint}`,
  });
}
