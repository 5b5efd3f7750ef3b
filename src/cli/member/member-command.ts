import type { Command } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import type { Verb } from '../../clusters/membership.js';
import {
  type Change,
  type Consent,
  checkWarnings,
  type Dialogue,
  type Engine,
  type Plan,
} from '../../operations/members/engine.js';
import { JointEngine } from '../../operations/members/joint/engine.js';
import type { ChangeOptions } from '../../operations/members/options.js';
import { StepEngine } from '../../operations/members/single-steps/engine.js';
import { canAsk } from '../../output/confirm.js';
import type { MemberRequest } from '../../planning/members/request.js';
import { ClusterCommand } from '../command/cluster-command.js';
import { changeText, planText, toFitScreen } from './plan-text.js';

/** Base class of the commands that plan or change the members. It chooses the engine, and talks to the operator. */
export abstract class MemberCommand<C extends typeof Command> extends ClusterCommand<C> {
  protected override readonly needsLeaderForNames = true;

  /** Plans, confirms and makes a change. */
  protected async change(request: MemberRequest) {
    return this.carryOut(await (await this.engine(request.verb)).prepare(request, false));
  }

  /** The engine of this cluster. @throws RaftctlError E_USAGE if the cluster cannot serve the verb */
  protected async engine(verb?: Verb, flag?: string): Promise<Engine> {
    const membership = await this.ability('membership');
    if (membership.engine === 'joint') return this.jointEngine();
    const remedy = verb && membership.lacks[verb];
    if (remedy !== undefined) throw await this.refusal(flag, remedy);
    const engine = new StepEngine(membership, this.#options, this.#dialogue);
    if (verb !== 'update') this.kind = engine.kinds.change;
    return engine;
  }

  /** For commands that need the cluster's record of its changes. */
  protected async jointEngine(): Promise<JointEngine> {
    return new JointEngine(await this.nodes(), this.#options, this.#dialogue);
  }

  /** Runs a change, or with `--dry-run` shows its plan. */
  protected async carryOut(change: Change) {
    if (!this.#options['dry-run']) return change.run();
    const plan = await change.plan();
    for (const warning of checkWarnings(plan.checks)) this.note(warning);
    this.advise(plan);
    this.fail(plan.refusal ?? toleranceError(plan, this.#options['require-tolerance']));
    const text = async () => `${await this.textOf(plan)}\nDry run: nothing was changed.`;
    return { data: plan.data, changed: false, text, names: plan.names };
  }

  protected textOf(plan: Plan): Promise<string> {
    return planText(plan, { ...this.tableOptions, style: this.style });
  }

  /** No member should be started for a plan that cannot run. */
  protected advise({ advice, refusal }: Plan): void {
    if (refusal === undefined) for (const line of advice) this.progress(line);
  }

  async #confirm(makePlan: () => Promise<Plan>, always?: 'always'): Promise<Consent> {
    const { yes } = this.#options;
    if (!always && (yes || !canAsk())) return yes ? 'given' : 'none';
    const plan = await makePlan();
    if (plan.unchanged || plan.refusal || (!always && checkWarnings(plan.checks).length === 0)) return 'none';
    const text = [await this.textOf(plan), ...plan.advice].join('\n');
    await this.#ask(changeText(plan), plan.clusterId, toFitScreen(`${text}\n`));
    return yes ? 'given' : 'asked';
  }

  async #ask(change: string, clusterId: string | undefined, text: string): Promise<void> {
    const { yes } = this.#options;
    if (!(yes && this.quiet)) this.showAlways(text);
    if (!yes) await this.confirm(change, clusterId);
  }

  get #options(): ChangeOptions {
    return this.values;
  }

  get #dialogue(): Dialogue {
    const { quiet, verbose, format, progress, suggest, emit } = this;
    return {
      ...{ quiet, verbose, format, progress, suggest, emit },
      width: this.tableOptions.width,
      note: this.note.bind(this),
      caution: this.caution.bind(this),
      fail: this.fail.bind(this),
      requireReason: this.requireReason.bind(this),
      clusterLine: this.clusterLine.bind(this),
      refusal: this.refusal.bind(this),
      textOf: this.textOf.bind(this),
      confirm: this.#confirm.bind(this),
      ask: this.#ask.bind(this),
    };
  }
}

/** E_UNHEALTHY unless the cluster tolerates `required` failures during and after the change. */
function toleranceError({ safety }: Plan, required: number | undefined): RaftctlError | undefined {
  if (required === undefined) return undefined;
  if (safety.length === 0) return new RaftctlError('E_UNHEALTHY', 'the tolerance of a started change is not known');
  const weak = safety.find(({ tolerates, isLeftAtOnce }) => !isLeftAtOnce && (tolerates ?? -1) < required);
  if (weak === undefined) return undefined;
  const found = weak.tolerates === null ? 'writes would stop' : `failure tolerance is ${weak.tolerates}`;
  return new RaftctlError('E_UNHEALTHY', `${found} in phase "${weak.phase}", and ${required} is required`);
}
