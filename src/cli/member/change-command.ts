import type { Command } from '@oclif/core';
import { RaftctlError, rethrowAfterChanges, usageError } from '../../base/errors.js';
import type {
  ChangeMembersRequest,
  ChangePlan,
  ChangeRecord,
  ListMembersResponse,
  Member,
} from '../../client/index.js';
import { checkNames } from '../../client/wire-names.js';
import type { Output } from '../command/base-command.js';
import { connectionFlags, outputFlags } from '../command/flags.js';
import { canAsk, confirm } from '../terminal/confirm.js';
import {
  type ChangeData,
  checkWarning,
  endOf,
  hasEnded,
  planRefusal,
  recordedChange,
  stillRunning,
  toChangeData,
  toleranceError,
} from './change-data.js';
import { type ChangeFlagValues, type ChangeTarget, changeFlags, toRequest } from './change-flags.js';
import { fetchChange, silentVoterWarnings } from './change-status.js';
import { beginTimeoutMs, followChange, reportFor, restingPhases } from './follow.js';
import { checkNewNodes, type Joiner, resolveJoiner } from './joiner.js';
import { changeLine, emptyLearnersLine, planText } from './plan-text.js';
import { MemberCommand } from './single-steps/member-command.js';
import { targetFrom } from './target.js';

function isRefused({ checks }: ChangePlan): boolean {
  return checks.some(({ status, accepted }) => checkNames[status] === 'fail' && !accepted);
}

/** Base class of commands that change the members: it confirms the plan, sends it, and follows the change. */
export abstract class ChangeCommand<C extends typeof Command> extends MemberCommand<C> {
  static override baseFlags = { ...outputFlags, ...connectionFlags, ...changeFlags };
  static override kind = 'Change';
  static override mutating = true;

  #members: ListMembersResponse | undefined;
  #hasShownPlan = false;
  /** How to start a new node. These lines wait for a plan that can run. */
  #startHint: string[] = [];

  /** A new node, from its address and `joinerFlags`. Fills in a missing id and name. */
  protected async joiner(node: Joiner, { id = node.id, name, zone }: Omit<Joiner, 'address'>): Promise<Member> {
    if (id !== (node.id ?? id)) throw usageError(`--id ${id} contradicts ${node.id}=${node.address}`);
    return resolveJoiner(await this.ownCluster(), { ...node, id, name, zone }, await this.#currentMembers());
  }

  /** Changes the members to a target that is derived from the current ones. */
  protected async changeFrom(make: (members: ListMembersResponse) => ChangeTarget): Promise<Output> {
    const current = await this.#currentMembers();
    const [newest] = await (await this.ownCluster()).changes.list(1);
    return this.change(targetFrom(current, newest, make));
  }

  /** Changes the members to a target. The rest of the request comes from the flags. */
  protected change(target: ChangeTarget): Promise<Output> {
    return this.send(toRequest(target, this.#changeFlags, this.#changeFlags['dry-run']));
  }

  /** Sends a request, and follows the change. */
  protected async send(request: ChangeMembersRequest): Promise<Output> {
    const client = await this.ownCluster();
    if (this.verbose) this.progress(`request ${request.requestId}`);
    this.#startHint = await checkNewNodes(client, request);
    const asked = request.dryRun ? request : { ...request, refuseWarnings: !(await this.#isConfirmed(request)) };
    const { plan, last, ...end } = await this.#follow((...caller) => client.changeMembers(asked, ...caller), request);
    if (last === undefined) throw new RaftctlError('E_CONN_TIMEOUT', 'timed out waiting for the plan');
    if (plan === undefined) return this.#fromRecord(request.requestId, end.detached);
    const data = toChangeData(plan, last, request);
    if (data.unchanged && request.leaderAfter) await this.#warnOfOtherLeader(request.leaderAfter);
    return request.dryRun ? this.output(data) : this.#ended(data, end);
  }

  /** Follows a change that was started earlier. */
  protected async resume({ id, request, from, to }: ChangeRecord): Promise<Output> {
    const client = await this.ownCluster();
    const asked = { requestId: id, dryRun: false, explicitLeave: request?.explicitLeave ?? false };
    const { plan, last, ...end } = await this.#follow((...caller) => client.changes.watch(id, ...caller), asked);
    if (plan === undefined || last === undefined) return this.#fromRecord(id, end.detached);
    return this.#ended(toChangeData({ ...plan, from, to }, last, request ?? {}), end);
  }

  /** The output for a change. For a dry run, this also sets the exit code. */
  protected output(data: ChangeData): Output {
    const names = [`change/${data.id}`];
    if (!data.dryRun) {
      const empty = data.phase === 'done' ? this.suggest(emptyLearnersLine(data)) : '';
      return { data, text: `${changeLine(data, this.tableOptions.width)}\n${empty}`.trimEnd(), names };
    }
    this.fail(planRefusal(data) ?? toleranceError(data, this.#changeFlags['require-tolerance']));
    return { data, text: async () => `${await this.#planText(data)}\nDry run: nothing was changed.`, names };
  }

  #follow(
    open: Parameters<typeof followChange>[0],
    request: Pick<ChangeMembersRequest, 'requestId' | 'dryRun' | 'explicitLeave' | 'promotion'>,
  ) {
    const flags = this.#changeFlags;
    const reporting = { quiet: this.quiet || request.dryRun, verbose: this.verbose, format: this.format };
    return followChange(open, {
      id: request.requestId,
      report: reportFor(request.requestId, reporting, process.stderr, process.env),
      wait: flags.wait && flags['wait-timeout'] > 0,
      waitTimeoutMs: flags['wait-timeout'] || beginTimeoutMs,
      restsIn: restingPhases(request),
      suggest: this.suggest,
      emit: this.emit,
      onPlan: (made) => {
        this.#warn(made, request.dryRun);
        if (!isRefused(made)) this.#showStartHint();
      },
    });
  }

  async #ended(
    data: ChangeData,
    { detached, outage }: { detached: boolean; outage: string | undefined },
  ): Promise<Output> {
    const { id, phase, from, to } = data;
    const newVoters = to.voters.filter((voter) => !from.voters.includes(voter));
    if (detached) {
      this.fail(stillRunning(id, phase, outage));
    } else if (phase === 'joint' || phase === 'ready') {
      const promote = `raftctl member promote ${newVoters.join(' ')}`;
      const next = phase === 'joint' ? `raftctl member change leave ${id}` : promote;
      this.progress(`to continue: ${next}\nto roll back: raftctl member change abort ${id}`);
    } else if (hasEnded(phase) && phase !== 'done') {
      return this.#fromRecord(id, false);
    } else if (newVoters.length > 0) {
      // A change succeeds even if a voter fails during it.
      for (const warning of await silentVoterWarnings(await this.ownCluster())) this.caution(warning);
    }
    return this.output(data);
  }

  /** Fetched once, so that a new id and the target are based on the same configuration. */
  async #currentMembers(): Promise<ListMembersResponse> {
    this.#members ??= await (await this.ownCluster()).listMembersOfLeader();
    return this.#members;
  }

  #planText(data: ChangeData): Promise<string> {
    return planText(data, { ...this.tableOptions, style: this.style });
  }

  get #changeFlags(): ChangeFlagValues {
    return this.values as Readonly<Record<string, unknown>> & ChangeFlagValues;
  }

  /** Uses the cluster's record, if the events had no plan or the change did not succeed. */
  async #fromRecord(id: string, detached: boolean): Promise<Output> {
    const { record } = await fetchChange(await this.ownCluster(), id).catch(rethrowAfterChanges);
    const end = endOf(record);
    // A change that waits for the operator is not an error.
    if (detached || end?.code !== 'E_PENDING') this.fail(end);
    return this.output(recordedChange(record));
  }

  /** Only warns, so that a repeated command does not undo a later transfer. */
  async #warnOfOtherLeader(wanted: number): Promise<void> {
    const { status } = await (await this.ownCluster()).leader();
    const { id, members, preferredZone, pinned } = status;
    const stays = !preferredZone || pinned || members.some((one) => one.id === id && one.zone === preferredZone);
    if (id === wanted && stays) return;
    const state = id === wanted ? `leads only until zone ${preferredZone} takes over` : 'still leads';
    const message = `node ${id} ${state}; to change that: raftctl leader transfer ${wanted}`;
    this.caution({ code: 'W_LEADER_STAYS', message });
  }

  #showStartHint(): void {
    for (const line of this.#startHint.splice(0)) this.progress(line);
  }

  #warn({ checks }: ChangePlan, dryRun: boolean): void {
    for (const { id, status, message } of checks) {
      if (checkNames[status] !== 'warn') continue;
      const warning = checkWarning({ id, message });
      if (dryRun || this.#hasShownPlan) this.note(warning);
      else this.caution(warning);
    }
  }

  /** Prompts on a terminal if a check warns. Without confirmation, the leader refuses a plan with warnings. */
  async #isConfirmed(request: ChangeMembersRequest): Promise<boolean> {
    this.requireReason(request.reason);
    if (this.#changeFlags.yes) return true;
    if (!canAsk()) return false;
    const client = await this.ownCluster();
    const trial = { ...request, dryRun: true };
    for await (const event of client.changeMembers(trial)) {
      if (event.plan === undefined || event.unchanged) return false;
      const data = toChangeData(event.plan, event, trial);
      if (isRefused(event.plan) || !data.checks.some(({ status }) => status === 'warn')) return false;
      this.showAlways(await this.#planText(data));
      this.#hasShownPlan = true;
      this.#showStartHint();
      await confirm(`Apply to ${this.context?.name ?? 'this cluster'}?`);
      return true;
    }
    return false;
  }
}
