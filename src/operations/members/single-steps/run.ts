/**
 * Runs a change from the command, one step at a time. Each turn lists the members and plans again. So a call with an
 * unknown outcome needs no special care, and the command may be killed at any point.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Changed, RaftctlError } from '../../../base/errors.js';
import type { StepMembership } from '../../../clusters/membership.js';
import { escapeControl } from '../../../output/style.js';
import { fitMessage } from '../../../output/table.js';
import { stepRefusal } from '../../../planning/members/single-steps/checks.js';
import { type Goal, type GoalMember, progressOf } from '../../../planning/members/single-steps/goal.js';
import { weakestOf } from '../../../planning/members/single-steps/order.js';
import { planSteps, type Step, type StepPlan, successorOf } from '../../../planning/members/single-steps/plan.js';
import { counts, type Roster, type RosterMember } from '../../../planning/members/single-steps/roster.js';
import type { StepSettings } from './plan-file.js';
import { startText, stepText } from './text.js';

export const pollMs = 300;
/** A member must be silent for this long before the change stops or takes another order. */
const graceMs = 3000;
/** A cluster that chooses the next leader may choose the same one again and again. */
const handOversMax = 10;
export const continueHint = 'to continue, run the same command again';

interface RunOptions extends StepSettings {
  /** Whether to wait for the operator, the cluster, and a new member that catches up. */
  readonly wait: boolean;
  readonly waitTimeoutMs: number;
  readonly log: (line: string) => void;
}

/** One run of a confirmed plan. */
export class StepRun {
  #goal: Goal;
  #roster: Roster | undefined;
  #changed: Changed = 'no';
  /** The hint of the error that the last turn ended with. */
  #hint: string | undefined;
  #worseSinceMs: number | undefined;
  #handOvers = 0;
  /** The member that the operator has been told to stop. */
  #toStop: string | undefined;
  /** The promotions and demotions that the cluster has been asked for. */
  readonly #told = new Set<string>();
  readonly #logged = new Set<string>();
  /** How to start each new member, as last shown. */
  readonly #startTexts = new Map<string, string>();

  constructor(
    private readonly cluster: StepMembership,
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
      const unsafe = thrown.code === 'E_REFUSED' && this.#toStop !== undefined;
      const facts = [...thrown.facts, ...(unsafe ? [`do not stop ${this.#toStop} now`] : [])];
      const error = thrown.with({ changed: this.#changed, facts });
      if (error.code !== 'E_PENDING' || this.#roster === undefined) throw error;
      return { roster: this.#roster, goal: this.#goal, error };
    }
  }

  /** The new members that the operator may start now. */
  unstarted({ members }: Roster): GoalMember[] {
    const isListed = ({ id }: GoalMember) => members.some((member) => member.id === id && member.name === '');
    const isAwaited = ({ id, name }: GoalMember) => id === null && this.#startTexts.has(name);
    return this.#goal.filter((member) => member.isNew && (isListed(member) || isAwaited(member)));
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
    if (step.action !== 'stop') this.#toStop = undefined;
    if (!this.#isStillSafe(plan, step, roster)) {
      return `a voter has stopped answering${this.#toStop === undefined ? '' : `, so do not stop ${this.#toStop} yet`}`;
    }
    const title = `step ${Math.max(1, total - plan.steps.length + 1)} of ${total}: ${stepText(step)}`;
    // The step itself follows in the next turn, under the new leader. The operator must not be told to act before that.
    const successor = step.movesLeader ? successorOf(this.#goal, roster) : undefined;
    if (successor === undefined || step.actor === 'command') this.#say(title);
    if (successor !== undefined) return this.#handOver(successor, roster);
    const obstacle = this.#obstacleTo(step, roster);
    if (obstacle !== undefined && !this.options.wait) throw pending(obstacle, this.#hint);
    if (obstacle !== undefined) return obstacle;
    await this.#take(step, roster);
    this.#changed = 'yes';
    return undefined;
  }

  /** False during the grace period. Only the loss of a live voter can weaken the cluster, so other steps go on. */
  #isStillSafe(plan: StepPlan, { action, member, tolerates }: Step, roster: Roster): boolean {
    const promised = weakestOf(this.confirmed.steps);
    const refusal = stepRefusal(plan.checks, this.options.acceptRisks, roster.rules);
    if (refusal === undefined && weakestOf(plan.steps) >= promised) {
      this.#worseSinceMs = undefined;
      return true;
    }
    this.#worseSinceMs ??= performance.now();
    if (performance.now() - this.#worseSinceMs < graceMs) return false;
    if (refusal !== undefined) throw refusal;
    const dead = roster.members.filter((other) => !counts(other));
    const leaves = action !== 'add' && action !== 'promote';
    if (!leaves || member.now !== 'voter' || dead.some(({ id }) => id === member.id) || tolerates >= promised)
      return true;
    throw new RaftctlError('E_REFUSED', `the removal of ${member.name} is less safe than planned`, {
      facts: [
        `no answer from ${dead.map(({ id, name }) => name || id).join(', ')}`,
        `failure tolerance would be ${tolerates}, and the plan said ${promised}`,
      ],
      hint: `start the members that are down; ${continueHint}`,
    });
  }

  /** The reason to wait: the command cannot take the step yet, or another actor has not taken it. */
  #obstacleTo({ action, actor, member }: Step, roster: Roster): string | undefined {
    const listed = roster.members.find(({ id }) => id === member.id);
    if (action === 'remove' || (action === 'add' && actor === 'command')) return undefined;
    // The cluster takes some seconds to show that it has been told.
    const isTold = this.#told.has(`${action} ${member.id}`);
    if (action === 'demote')
      return actor === 'command' && !isTold ? undefined : `the cluster has not demoted ${member.name}`;
    if (action === 'stop') {
      this.#toStop = member.name;
      return listed?.liveness === 'live' ? `${member.name} still runs` : `${member.name} is not known to be down`;
    }
    if (listed === undefined || listed.name === '') {
      this.#showStart(member, roster);
      return `${member.name} has not ${listed === undefined ? 'joined' : 'started'}`;
    }
    if (actor === 'command' && !isTold) return this.#learnerObstacle(listed);
    return `the cluster has not promoted ${member.name}${listed.follows ? '' : ', which is not known to replicate'}`;
  }

  #showStart(joiner: GoalMember, roster: Roster): void {
    const text = startText({ name: joiner.name, ...this.cluster.start(joiner, roster) });
    const shown = this.#startTexts.get(joiner.name);
    if (shown !== undefined && shown !== text) this.#say('  the members have changed, and so have its settings');
    this.#startTexts.set(joiner.name, text);
    this.#logOnce(text);
  }

  /** A cluster may compare only indexes, and promote a learner that has caught up and then died. */
  #learnerObstacle({ name, clientUrls, follows, isStalled, lag, dataProblem }: RosterMember): string | undefined {
    if (!follows) return `${name} does not answer at ${clientUrls.join(', ')}, or is cut off`;
    if (dataProblem !== undefined) return `${dataProblem}, so it is not promoted`;
    if (lag === undefined && !this.options.acceptRisks.includes('lag-unknown')) {
      this.#hint = `add its client URL to the endpoints, or --accept-risk lag-unknown`;
      return `the lag of ${name} is not known, because it does not answer this client`;
    }
    return isStalled || (lag !== undefined && lag > this.options.maxLag) ? `${name} is catching up` : undefined;
  }

  async #take({ action, member: { id, peerUrl } }: Step, roster: Roster): Promise<void> {
    const { learners } = this.cluster;
    if (id === null) return learners!.add(peerUrl);
    if (action === 'promote' && learners !== undefined) return learners.promote(id);
    if (action === 'promote' || action === 'demote') {
      await this.cluster.setRole!(id, action === 'promote' ? 'voter' : 'learner');
      return void this.#told.add(`${action} ${id}`);
    }
    const left = await this.cluster.remove(roster.members.find((member) => member.id === id)!, roster);
    if (left !== undefined) this.#say(`  ${left}`);
  }

  async #handOver(successor: RosterMember, { rules }: Roster): Promise<undefined> {
    if (this.#handOvers++ === handOversMax && rules.successorBy === 'cluster')
      throw pending('the leader stays the same');
    this.#say(`  moving the leadership${rules.successorBy === 'command' ? ` to ${successor.name}` : ''}`);
    await this.cluster.handOver(successor);
    this.#changed = 'yes';
    return undefined;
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
    facts: ['the cluster does not finish it by itself'],
    hint: remedy === undefined ? continueHint : `${remedy}; ${continueHint}`,
  });
}
