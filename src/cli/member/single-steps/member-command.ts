import { setTimeout as pause } from 'node:timers/promises';
import type { Command } from '@oclif/core';
import { RaftctlError, usageError } from '../../../base/errors.js';
import { MAX_LAG_DEFAULT } from '../../../base/limits.js';
import type { SingleSteps } from '../../../clusters/adapter.js';
import {
  goalOf,
  parsePeerUrl,
  type Roster,
  type RosterMember,
  requireMember,
  type StepRequest,
} from '../../../planning/members/single-steps/goal.js';
import { weakestOf } from '../../../planning/members/single-steps/order.js';
import { planSteps, type StepPlan, stepRefusal, stepRisks } from '../../../planning/members/single-steps/plan.js';
import type { Output } from '../../command/base-command.js';
import { ClusterCommand } from '../../command/cluster-command.js';
import { confirm } from '../../terminal/confirm.js';
import { beforeFatalSignal } from '../../terminal/interrupted.js';
import { escapeControl } from '../../terminal/style.js';
import { checkWarning } from '../change-data.js';
import type { ChangeFlagValues } from '../change-flags.js';
import { sealed } from '../plan.js';
import { restOf, type StepPlanFile, type StepSettings } from './plan-file.js';
import { refuseUnsupportedFlags, typedRequest, typedValues } from './request.js';
import { continueHint, pollMs, StepRun } from './run.js';
import { resultText, startText, stepPlanText } from './text.js';

/** Base class of commands that plan or make changes of members. It serves the clusters that change in single steps. */
export abstract class MemberCommand<C extends typeof Command> extends ClusterCommand<C> {
  protected override readonly needsLeaderForNames = true;

  /** Undefined if the cluster runs changes itself. */
  protected async singleSteps(): Promise<SingleSteps | undefined> {
    return (await this.adapter()).singleSteps;
  }

  /** A goal also names members that have left or are yet to come. No client can be opened before `--node` is known. */
  protected override async resolvesNamesItself(): Promise<boolean> {
    return this.values['node'] === undefined && (await this.singleSteps()) !== undefined;
  }

  /** Plans, confirms and runs the typed change. */
  protected async changeInSteps(cluster: SingleSteps, verb: StepRequest['verb']): Promise<Output> {
    return this.#run(cluster, await this.#plan(cluster, verb), this.#settings);
  }

  /** Runs the rest of a saved plan. */
  protected async applyInSteps(file: StepPlanFile): Promise<Output> {
    const cluster = await this.singleSteps();
    if (cluster === undefined) throw usageError('the plan is for another kind of cluster');
    const plan = restOf(file, await this.#roster(cluster));
    return this.#run(cluster, plan, { ...file, reason: this.#flags.reason ?? file.reason });
  }

  /** Plans the typed change, for `member plan`. */
  protected async planInSteps(cluster: SingleSteps, verb: StepRequest['verb']) {
    const plan = await this.#plan(cluster, verb);
    this.kind = 'StepPlan';
    return {
      data: { ...plan, unchanged: plan.steps.length === 0 },
      file: sealed({ kind: 'StepPlanFile', ...plan, ...this.#settings } satisfies StepPlanFile, new Date()),
      refusal: stepRefusal(plan, this.#settings.acceptRisks),
      text: await this.#planText(plan),
      names: [],
    };
  }

  /** Changes the peer URL of a member, for `member update`. */
  protected async updatePeerUrl(cluster: SingleSteps): Promise<Output> {
    refuseUnsupportedFlags(this.raw, ['name']);
    const [typed] = typedValues(this.raw, 'address');
    if (typed === undefined) throw usageError('nothing to change: give the peer URL with --address');
    const roster = await this.#roster(cluster);
    const member = requireMember(typedValues(this.raw)[0] ?? '', roster);
    const { id, name, peerUrls, isLive, role } = member;
    const address = parsePeerUrl(typed, roster);
    const changed = peerUrls.join() !== address;
    if (changed && role === 'learner') {
      throw new RaftctlError('E_REFUSED', 'the peer URL of a learner cannot be changed safely', {
        facts: ['etcd may list it as a voter afterwards, although it has no vote'],
        hint: `raftctl member remove ${id}, then raftctl member add ${name || 'NAME'}=${address}`,
      });
    }
    if (changed) {
      if (isLive) await refuseSecondMove(cluster, roster, member);
      const lines = [
        await this.clusterLine(roster.clusterId),
        `  peer URL of ${name || id}`,
        `  ${peerUrls} -> ${address}`,
      ];
      if (isLive) this.caution({ code: 'W_LIVE', message: `${name} is running, and must listen at the new URL` });
      await this.#confirm(lines.map(escapeControl).join('\n'), roster, this.#settings.reason);
      await cluster.setPeerUrl(id, address);
    }
    const text = escapeControl(`member ${id}  ${name || '-'}  ${address}${changed ? '' : '  (unchanged)'}`);
    return { data: { id, name, address, zone: null, priority: null, changed }, text, names: [`member/${id}`] };
  }

  async #plan(cluster: SingleSteps, verb: StepRequest['verb']): Promise<StepPlan> {
    refuseUnsupportedFlags(this.raw);
    const unknown = this.#settings.acceptRisks.find((id) => !stepRisks.includes(id));
    if (unknown !== undefined)
      throw usageError(`${unknown} cannot be accepted as a risk`, `risks: ${stepRisks.join(', ')}`);
    const roster = await this.#roster(cluster);
    const goal = goalOf(typedRequest(verb, this.raw), roster, (message) => {
      this.caution({ code: 'W_ASSUMED_DONE', message });
    });
    return planSteps(goal, roster);
  }

  async #run(cluster: SingleSteps, plan: StepPlan, settings: StepSettings): Promise<Output> {
    const { 'dry-run': dryRun = false, wait, 'wait-timeout': waitTimeoutMs } = this.#flags;
    const unchanged = plan.steps.length === 0;
    const refusal = stepRefusal(plan, settings.acceptRisks);
    this.kind = 'StepChange';
    for (const check of plan.checks) if (check.status === 'warn') this.note(checkWarning(check));
    const data = { ...plan, dryRun, unchanged, start: [] };
    const text = unchanged ? resultText(plan) : await this.#planText(plan);
    if (dryRun || refusal !== undefined) {
      this.fail(refusal ?? toleranceError(plan, this.#flags['require-tolerance']));
      return { data, text: dryRun ? `${text}\nDry run: nothing was changed.` : text };
    }
    if (!unchanged) await this.#confirm(`${text}\n`, plan, settings.reason);
    const run = new StepRun(cluster, plan, { ...settings, wait, waitTimeoutMs, log: this.progress });
    const removeHandler = beforeFatalSignal(() => this.progress(`interrupted: ${continueHint}`));
    const { roster, goal, error } = await run.finish().finally(removeHandler);
    this.fail(error);
    const start = goal.flatMap(({ id, name, isNew }) => {
      const member = roster.members.find((other) => other.id === id);
      return isNew && member?.name === '' ? { name, flags: cluster.startFlags(roster, member, name) } : [];
    });
    const members = plan.members.map((member, at) => ({ ...member, id: goal[at]!.id }));
    const starts = start.map(({ name, flags }) => startText(name, flags));
    const changed = members.filter(({ id, now, after, isNew }) => id !== null && (isNew || now !== after));
    return {
      data: { ...data, members, start },
      // An unfinished run has already shown the flags as progress.
      text: error ? '' : [resultText(plan), ...starts].join('\n'),
      names: changed.map(({ id }) => `member/${id}`),
    };
  }

  /**
   * Waits up to `--timeout` for a live leader. A member counts as dead only if two looks agree: dead members are removed
   * first, and an election makes live ones look dead for a moment.
   */
  async #roster(cluster: SingleSteps): Promise<Roster> {
    const deadlineMs = performance.now() + Number(this.values['timeout']);
    for (let before = ''; performance.now() < deadlineMs; await pause(pollMs)) {
      try {
        const roster = await cluster.roster();
        const dead = roster.members.filter(({ isLive }) => !isLive).map(({ id }) => id);
        if (dead.join() === before && !dead.includes(roster.leader)) return roster;
        before = dead.join();
      } catch (thrown) {
        if (!(thrown instanceof RaftctlError) || thrown.code !== 'E_NO_LEADER') throw thrown;
      }
    }
    return cluster.roster();
  }

  /** Always asks, because variables that were exported for another tool may have chosen the cluster. */
  async #confirm(text: string, cluster: Pick<Roster, 'clusterId'>, reason: string): Promise<void> {
    this.requireReason(reason);
    if (this.#flags.yes) return this.progress(text);
    this.showAlways(text);
    await confirm(`Change ${await this.clusterLine(cluster.clusterId)}?`);
  }

  async #planText(plan: StepPlan): Promise<string> {
    return stepPlanText(plan, await this.clusterLine(plan.clusterId), this.tableOptions, this.style);
  }

  get #flags(): ChangeFlagValues {
    return this.values as Readonly<Record<string, unknown>> & ChangeFlagValues;
  }

  get #settings(): StepSettings {
    // etcd itself accepts a learner that has 90 % of the leader's index, which may be millions of entries behind.
    const { 'accept-risk': acceptRisks = [], 'max-lag': maxLag = MAX_LAG_DEFAULT, reason = '' } = this.#flags;
    return { acceptRisks, maxLag, reason };
  }
}

/**
 * Two voters that do not listen at their peer URLs cannot connect to each other. Their open connections would hide that.
 * The check is skipped if this client cannot reach the old URL, because it may not reach any peer port.
 */
async function refuseSecondMove(cluster: SingleSteps, { members }: Roster, moving: RosterMember) {
  const listens = async (urls: readonly string[]) =>
    (await Promise.all(urls.map((url) => cluster.listensAt(url)))).includes(true);
  if (!(await listens(moving.peerUrls))) return;
  for (const { id, name, role, isLive, peerUrls } of members) {
    if (id === moving.id || role !== 'voter' || !isLive || (await listens(peerUrls))) continue;
    throw new RaftctlError('E_REFUSED', `${name} and ${moving.name} might not connect to each other again`, {
      facts: [`${name} does not answer at its peer URL ${peerUrls}`],
      hint: `first restart ${name} at its peer URL; if it listens there already, stop ${moving.name} for the update`,
    });
  }
}

function toleranceError({ now, steps }: StepPlan, required: number | undefined): RaftctlError | undefined {
  const weakest = weakestOf(steps.length === 0 ? [now] : steps);
  if (required === undefined || weakest >= required) return undefined;
  return new RaftctlError('E_UNHEALTHY', `the lowest failure tolerance is ${weakest}, and ${required} is required`);
}
