import type { Command } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import type { ChangeMembersRequest, ChangePlan, ChangeRecord, ListMembersResponse } from '../../client/index.js';
import { ClusterCommand } from '../command/cluster-command.js';
import { connectionFlags, outputFlags } from '../command/flags.js';
import { checkNames } from '../command/wire-names.js';
import { canAsk, confirm } from '../terminal/confirm.js';
import {
  type ChangeData,
  checkWarning,
  endOf,
  hasEnded,
  recordedChange,
  stillRunning,
  toChangeData,
} from './change-data.js';
import { type ChangeFlagValues, type ChangeTarget, changeFlags, toRequest } from './change-flags.js';
import { rememberedChange } from './change-status.js';
import { beginTimeoutMs, type Followed, followChange, reportFor, restingPhases } from './follow.js';
import { checkJoiners } from './joiner.js';
import { changeLine, planText } from './plan-text.js';
import { targetFrom } from './target.js';

/** What all commands have in common that change the members: one plan, its checks, its events, one line at the end. */
export abstract class ChangeCommand<C extends typeof Command> extends ClusterCommand<C> {
  static override baseFlags = { ...outputFlags, ...connectionFlags, ...changeFlags };
  static override kind = 'Change';
  static override mutating = true;

  /** Carries the change out as the flags say, and returns what became of it. */
  protected async change(target: ChangeTarget): Promise<ChangeData> {
    return this.send(toRequest(target, this.#changeFlags, this.#changeFlags['dry-run']));
  }

  /** The same for a target that is made from the members that are there. */
  protected async changeFrom(
    current: ListMembersResponse,
    make: (members: ListMembersResponse) => ChangeTarget,
  ): Promise<ChangeData> {
    const [newest] = await (await this.connect()).changes.list(1);
    return this.change(targetFrom(current, newest, make));
  }

  /** The same, for a request that is whole. */
  protected async send(request: ChangeMembersRequest): Promise<ChangeData> {
    const client = await this.connect();
    if (this.verbose) this.progress(`request ${request.requestId}`);
    await checkJoiners(client, request.peers);
    const asked = request.dryRun ? request : { ...request, refuseWarnings: !(await this.#isConfirmed(request)) };
    const followed = await this.#follow((signal) => client.changeMembers(asked, signal), request);
    const { plan, last, detached } = followed;
    if (last === undefined) throw new RaftctlError('E_CONN_TIMEOUT', 'no plan came in time');
    if (plan === undefined) return this.#fromRecord(request.requestId, detached);
    const data = toChangeData(plan, last, request.dryRun);
    const failed = data.checks.filter(({ status }) => status === 'fail');
    if (request.dryRun && failed.length > 0) {
      const facts = failed.map(({ id, message }) => `${id}: ${message}`);
      this.fail(new RaftctlError('E_REFUSED', 'the change would be refused', { facts }));
    }
    if (request.dryRun) return data;
    return this.#ended(data, detached);
  }

  /** Follows a change that was begun before and goes on now. */
  protected async goOn({ id, request, from, to }: ChangeRecord): Promise<ChangeData> {
    const client = await this.connect();
    const asked = { requestId: id, dryRun: false, explicitLeave: request?.explicitLeave ?? false };
    const { plan, last, detached } = await this.#follow((signal) => client.changes.watch(id, signal), asked);
    if (plan === undefined || last === undefined) return this.#fromRecord(id, detached);
    return this.#ended(toChangeData({ ...plan, from, to }, last, false), detached);
  }

  #follow(
    open: Parameters<typeof followChange>[0],
    request: Pick<ChangeMembersRequest, 'requestId' | 'dryRun' | 'explicitLeave' | 'promotion'>,
  ): Promise<Followed> {
    const flags = this.#changeFlags;
    const reporting = { quiet: this.quiet || request.dryRun, verbose: this.verbose };
    return followChange(open, {
      id: request.requestId,
      report: reportFor(request.requestId, reporting, process.stderr, process.env),
      wait: flags.wait && flags['wait-timeout'] > 0,
      waitTimeoutMs: flags['wait-timeout'] || beginTimeoutMs,
      restsIn: restingPhases(request),
      emit: (document) => this.emit(document),
      onPlan: (made) => this.#warn(made, request.dryRun),
    });
  }

  async #ended(data: ChangeData, detached: boolean): Promise<ChangeData> {
    const { id, phase, from, to } = data;
    if (phase === 'joint' && !detached) {
      this.progress(`to go on: raftctl member change leave ${id}   to go back: raftctl member change abort ${id}`);
    }
    if (phase === 'ready' && !detached) {
      const newVoters = to.voters.filter((voter) => !from.voters.includes(voter));
      this.progress(
        `to go on: raftctl member promote ${newVoters.join(' ')}   to go back: raftctl member change abort ${id}`,
      );
    }
    if (detached) this.fail(stillRunning(id, phase));
    else if (hasEnded(phase) && phase !== 'done') return this.#fromRecord(id, false);
    return data;
  }

  protected override text(data: ChangeData): string | Promise<string> {
    if (!data.dryRun) return changeLine(data);
    const options = { ...this.tableOptions, style: this.style, cluster: this.cluster };
    return planText(data, options).then((plan) => `${plan}\nDry run: nothing was changed.`);
  }

  protected override names({ id }: ChangeData): readonly string[] {
    return [`change/${id}`];
  }

  get #changeFlags(): ChangeFlagValues {
    return this.values as Readonly<Record<string, unknown>> & ChangeFlagValues;
  }

  /** What the cluster remembers of the change: of one that was begun before, or whose end has a reason. */
  async #fromRecord(id: string, detached: boolean): Promise<ChangeData> {
    const change = await rememberedChange(await this.connect(), id);
    const end = endOf(change);
    // One that is to be left by hand has come as far as it goes by itself.
    if (end !== undefined && (detached || end.code !== 'E_PENDING')) this.fail(end);
    return recordedChange(change);
  }

  #warn({ checks }: ChangePlan, dryRun: boolean): void {
    for (const { id, status, message } of checks) {
      if (checkNames[status] !== 'warn') continue;
      const warning = checkWarning({ id, message });
      if (dryRun) this.note(warning);
      else this.caution(warning);
    }
  }

  /**
   * Asks on a terminal if a check warns. Elsewhere the node refuses such a change, which it does at the moment that it plans it.
   * @returns whether the change was confirmed
   */
  async #isConfirmed(request: ChangeMembersRequest): Promise<boolean> {
    this.requireReason(request.reason);
    if (this.#changeFlags.yes) return true;
    if (!canAsk()) return false;
    const client = await this.connect();
    for await (const event of client.changeMembers({ ...request, dryRun: true })) {
      if (event.plan === undefined || event.unchanged) return false;
      const data = toChangeData(event.plan, event, true);
      if (!data.checks.some(({ status }) => status === 'warn')) return false;
      const plan = await planText(data, { ...this.tableOptions, style: this.style, cluster: this.cluster });
      process.stderr.write(`${plan}\n`);
      await confirm(`Apply to ${this.context?.name ?? 'this cluster'}?`);
      return true;
    }
    return false;
  }
}
