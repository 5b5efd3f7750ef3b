/** Sends a change to the leader, and follows it. */

import { RaftctlError, rethrowAfterChanges } from '../../../base/errors.js';
import { formatIds } from '../../../base/units.js';
import { nameIn } from '../../../base/words.js';
import type { ChangeMembersRequest, ChangePlan, ChangeRecord, Client } from '../../../client/index.js';
import { findLeader } from '../../../client/leadership.js';
import { changeMembers, listMembers, watchChange } from '../../../client/member-changes.js';
import { checkNames } from '../../../client/wire-names.js';
import type { ChangeOutput } from '../../../output/result.js';
import { escapeControl } from '../../../output/style.js';
import { fitParts } from '../../../output/table.js';
import { type Change, checkWarnings, type Dialogue, type Plan } from '../engine.js';
import type { ChangeOptions } from '../options.js';
import { type ChangeData, endOf, hasEnded, recordedChange, stillRunning, toChangeData } from './change-data.js';
import { setsText } from './change-progress.js';
import { fetchChange, silentVoterWarnings } from './change-status.js';
import { beginTimeoutMs, eventDocuments, followChange, reportFor, restingPhases } from './follow.js';
import { checkNewNodes } from './joiner.js';
import { toPlan } from './plan.js';
import { toPlanFile } from './plan-file.js';

/** A change that the leader runs. A caller that has shown the plan, and has asked, passes `asked`. */
export interface JointChange extends Change {
  plan(): Promise<Plan & { readonly data: ChangeData }>;
  run(consent?: 'asked'): Promise<ChangeOutput<ChangeData>>;
}

type JointPlan = Awaited<ReturnType<JointChange['plan']>>;
type JointOutput = Awaited<ReturnType<JointChange['run']>>;

/** The changes of one command. */
export class JointChanges {
  constructor(
    private readonly nodes: Client,
    private readonly options: ChangeOptions,
    private readonly dialogue: Dialogue,
  ) {}

  /** The change of a request. If the leader knows the request or its target already, it follows that change. */
  async of(request: ChangeMembersRequest): Promise<JointChange> {
    if (this.dialogue.verbose) this.dialogue.progress(`request ${request.requestId}`);
    const advice = await checkNewNodes(this.nodes, request);
    return { plan: () => this.#plan(request, advice), run: (consent) => this.#send(request, advice, consent) };
  }

  /** A change that has begun earlier. Only `run` differs between its uses. */
  begun(record: ChangeRecord, run: JointChange['run']): JointChange {
    return { plan: async () => recordedPlan(record), run };
  }

  /** Follows a change that was started earlier. */
  async resume({ id, request, from, to }: ChangeRecord): Promise<JointOutput> {
    const asked = { requestId: id, explicitLeave: request?.explicitLeave ?? false };
    const watch: Events = (...caller) => watchChange(this.nodes.context, id, ...caller);
    const { plan, last, ...end } = await this.#follow(watch, asked, this.dialogue.caution);
    if (plan === undefined || last === undefined) return this.#fromRecord(id, end.detached);
    return this.#ended(toChangeData({ ...plan, from, to }, last, request ?? {}), end);
  }

  output(data: ChangeData): JointOutput {
    const empty = data.phase === 'done' ? this.dialogue.suggest(emptyLearnersLine(data)) : '';
    const text = `${changeLine(data, this.dialogue.width)}\n${empty}`.trimEnd();
    return { data, changed: !data.unchanged, text, names: [`change/${data.id}`] };
  }

  async #plan(request: ChangeMembersRequest, advice: readonly string[]): Promise<JointPlan> {
    const trial = { ...request, dryRun: true };
    const isResult = this.options['dry-run'] === true;
    for await (const event of changeMembers(this.nodes.context, trial)) {
      if (isResult) for (const document of eventDocuments(event)) await this.dialogue.emit(document);
      if (event.plan === undefined) return recordedPlan((await fetchChange(this.nodes, request.requestId)).record);
      const data = toChangeData(event.plan, event, trial);
      const { hash } = event.plan;
      if (isResult && data.unchanged && request.leaderAfter) await this.#warnOfOtherLeader(request.leaderAfter);
      const file = async () => toPlanFile(trial, data, hash, (await listMembers(this.nodes.context)).clusterId);
      return { ...toPlan(data), data, advice, file };
    }
    throw noPlan();
  }

  async #send(request: ChangeMembersRequest, advice: readonly string[], given?: 'asked'): Promise<JointOutput> {
    const { requireReason, confirm, note, caution } = this.dialogue;
    requireReason(request.reason);
    const consent = given ?? (await confirm(() => this.#plan(request, advice)));
    const asked = { ...request, refuseWarnings: consent === 'none' };
    const send: Events = (signal, onOutage) => changeMembers(this.nodes.context, asked, { signal, onOutage });
    const following =
      consent === 'asked' ? this.#follow(send, request, note) : this.#follow(send, request, caution, advice);
    const { plan, last, ...end } = await following;
    if (last === undefined) throw noPlan();
    if (plan === undefined) return this.#fromRecord(request.requestId, end.detached);
    const data = toChangeData(plan, last, request);
    if (data.unchanged && request.leaderAfter) await this.#warnOfOtherLeader(request.leaderAfter);
    return this.#ended(data, end);
  }

  /** @param advice shown once, if the plan can run */
  #follow(
    open: Events,
    request: Pick<ChangeMembersRequest, 'requestId' | 'explicitLeave' | 'promotion'>,
    warn: Dialogue['caution'],
    advice: readonly string[] = [],
  ) {
    const { wait = true, 'wait-timeout': waitTimeoutMs = 0 } = this.options;
    const { suggest, emit, progress } = this.dialogue;
    const unsaid = [...advice];
    return followChange(open, {
      id: request.requestId,
      report: reportFor(request.requestId, this.dialogue, process.stderr, process.env),
      wait: wait && waitTimeoutMs > 0,
      waitTimeoutMs: waitTimeoutMs || beginTimeoutMs,
      restsIn: restingPhases(request),
      suggest,
      emit,
      onPlan: (plan) => {
        const checks = plan.checks.map((check) => ({ ...check, status: checkNames[check.status] }));
        for (const warning of checkWarnings(checks)) warn(warning);
        if (!isRefused(plan)) for (const line of unsaid.splice(0)) progress(line);
      },
    });
  }

  async #ended(data: ChangeData, end: { detached: boolean; outage: string | undefined }): Promise<JointOutput> {
    const { id, phase, from, to } = data;
    const newVoters = to.voters.filter((voter) => !from.voters.includes(voter));
    if (end.detached) {
      this.dialogue.fail(stillRunning(id, phase, end.outage));
    } else if (phase === 'joint' || phase === 'ready') {
      const promote = `raftctl member promote ${newVoters.join(' ')}`;
      const next = phase === 'joint' ? `raftctl member change leave ${id}` : promote;
      this.dialogue.progress(`to continue: ${next}\nto roll back: raftctl member change abort ${id}`);
    } else if (hasEnded(phase) && phase !== 'done') {
      return this.#fromRecord(id, false);
    } else if (newVoters.length > 0) {
      // A change succeeds even if a voter fails during it.
      for (const warning of await silentVoterWarnings(this.nodes)) this.dialogue.caution(warning);
    }
    return this.output(data);
  }

  /** Uses the cluster's record, if the events had no plan or the change did not succeed. */
  async #fromRecord(id: string, detached: boolean): Promise<JointOutput> {
    const { record } = await fetchChange(this.nodes, id).catch(rethrowAfterChanges);
    const end = endOf(record);
    // A change that waits for the operator is not an error.
    if (detached || end?.code !== 'E_PENDING') this.dialogue.fail(end);
    return this.output(recordedChange(record));
  }

  /** Only warns, so that a repeated command does not undo a later transfer. */
  async #warnOfOtherLeader(wanted: number): Promise<void> {
    const { id, members, preferredZone, pinned } = (await findLeader(this.nodes.context)).status;
    const stays = !preferredZone || pinned || members.some((one) => one.id === id && one.zone === preferredZone);
    if (id === wanted && stays) return;
    const state = id === wanted ? `leads only until zone ${preferredZone} takes over` : 'still leads';
    const message = `node ${id} ${state}; to change that: raftctl leader transfer ${wanted}`;
    this.dialogue.caution({ code: 'W_LEADER_STAYS', message });
  }
}

type Events = Parameters<typeof followChange>[0];

function isRefused({ checks }: ChangePlan): boolean {
  return checks.some(({ status, accepted }) => checkNames[status] === 'fail' && !accepted);
}

function noPlan(): RaftctlError {
  return new RaftctlError('E_CONN_TIMEOUT', 'timed out waiting for the plan');
}

function recordedPlan(record: ChangeRecord): JointPlan {
  const end = endOf(record);
  const data = { ...recordedChange(record), dryRun: true };
  return {
    ...toPlan(data),
    data,
    refusal: end?.code === 'E_PENDING' ? undefined : end,
    file: () => Promise.reject(new RaftctlError('E_CONFLICT', `change ${record.id} has begun already`)),
  };
}

/** The change in one line: `{1,2,3} -> {1,3}   learners {} -> {4,5}`. */
function changeLine({ id, from, to, phase, unchanged, configIndexAfter }: ChangeData, width?: number): string {
  if (unchanged) return `nothing to change: voters ${formatIds(to.voters)}, learners ${formatIds(to.learners)}`;
  const parts = [
    `change ${escapeControl(id)}`,
    ...setsText(from, to).split('   '),
    `${phase} at index ${configIndexAfter}`,
  ];
  return fitParts(parts, width, '   ', '  ');
}

/** The line that keeps `done` from promising more than membership. Empty if all learners have data. */
function emptyLearnersLine({ emptyLearners, members }: ChangeData): string {
  if (emptyLearners.length === 0) return '';
  const names = escapeControl(emptyLearners.map((id) => nameIn(members, id)).join(', '));
  const wait = `raftctl wait ${emptyLearners.map((id) => `node=${id}:caught-up`).join(' ')}`;
  return `${names} ${emptyLearners.length === 1 ? 'has' : 'have'} no data yet; to wait: ${wait}`;
}
