/** The engine for clusters that change one member at a time. The command plans the steps, and runs or awaits them. */
import { setTimeout as pause } from 'node:timers/promises';
import { RaftctlError, usageError } from '../../../base/errors.js';
import { MAX_LAG_DEFAULT } from '../../../base/limits.js';
import type { StepMembership } from '../../../clusters/membership.js';
import { beforeFatalSignal } from '../../../output/interrupted.js';
import { escapeControl } from '../../../output/style.js';
import type { MemberRequest, UpdateRequest } from '../../../planning/members/request.js';
import { risksOf, stepRefusal } from '../../../planning/members/single-steps/checks.js';
import { goalOf, parsePeerUrl, requireMember } from '../../../planning/members/single-steps/goal.js';
import { planSteps, type StepPlan } from '../../../planning/members/single-steps/plan.js';
import { counts, type Roster, type RosterMember } from '../../../planning/members/single-steps/roster.js';
import {
  type Change,
  checkWarnings,
  type Declaration,
  type Dialogue,
  type Engine,
  type Plan,
  type PlanFile,
  type StepChangeData,
  wrongCluster,
} from '../engine.js';
import type { ChangeOptions } from '../options.js';
import { declaredRequest } from './declared.js';
import { isStepPlanFile, restOf, type StepPlanFile, type StepSettings } from './plan-file.js';
import { continueHint, pollMs, StepRun } from './run.js';
import { outlineOf, resultText, startText } from './text.js';

type StepChangePlan = Plan & { readonly data: StepChangeData };

/** These need a cluster that runs and records the change itself, or that stores more about a member. */
const jointFlags = [
  ...['explicit-leave', 'if-config-index', 'request-id', 'stall', 'max-rounds', 'promote-when', 'leader-after'],
  ...['keep-spare', 'keep-old-as-learner', 'id', 'zone', 'priority'],
];

export class StepEngine implements Engine {
  readonly kinds = { plan: 'StepPlan', change: 'StepChange' } as const;

  constructor(
    private readonly cluster: StepMembership,
    private readonly options: ChangeOptions,
    private readonly dialogue: Dialogue,
  ) {}

  prepare(request: MemberRequest): Promise<Change> {
    return this.#prepare(() => request);
  }

  declare(declaration: Declaration): Promise<Change> {
    return this.#prepare((roster) => declaredRequest(declaration, roster, this.cluster));
  }

  async #prepare(requestFor: (roster: Roster) => MemberRequest): Promise<Change> {
    await this.#refuseFlags(this.cluster.learners ? [] : ['max-lag']);
    // etcd itself accepts a learner that has 90 % of the leader's index, which may be millions of entries behind.
    const { 'accept-risk': acceptRisks = [], 'max-lag': maxLag = MAX_LAG_DEFAULT, reason = '' } = this.options;
    const roster = await this.#roster();
    const risks = risksOf(roster.rules);
    const unknown = acceptRisks.find((id) => !risks.includes(id));
    if (unknown !== undefined)
      throw usageError(`${unknown} cannot be accepted as a risk`, `risks: ${risks.join(', ')}`);
    const request = requestFor(roster);
    const goal = goalOf(request, roster, (message) => this.dialogue.caution({ code: 'W_ASSUMED_DONE', message }));
    return this.#change(planSteps(goal, roster), roster, { acceptRisks, maxLag, reason });
  }

  async load(file: PlanFile, path: string): Promise<Change> {
    const roster = await this.#roster();
    if (roster.clusterId !== file.clusterId || !isStepPlanFile(file)) throw wrongCluster(file, path, roster.clusterId);
    const { acceptRisks, maxLag } = file;
    const settings = { acceptRisks, maxLag, reason: this.options.reason ?? file.reason };
    return this.#change(restOf(file, roster), roster, settings);
  }

  async update(request: UpdateRequest) {
    await this.#refuseFlags(['name']);
    const addresses = this.cluster.addresses!;
    if (request.address === undefined) throw usageError('nothing to change: give the peer URL with --address');
    const roster = await this.#roster();
    const member = requireMember(request.member, roster);
    const { id, name, peerUrls, follows, role } = member;
    const address = parsePeerUrl(request.address, roster);
    const changed = peerUrls.join() !== address;
    if (changed && role === 'learner') {
      throw new RaftctlError('E_REFUSED', 'the peer URL of a learner cannot be changed safely', {
        facts: ['the cluster may list it as a voter afterwards, although it has no vote'],
        hint: `raftctl member remove ${id}, then raftctl member add ${name || 'NAME'}=${address}`,
      });
    }
    if (changed) {
      if (follows) await refuseSecondMove(addresses.listensAt, roster, member);
      const cluster = await this.dialogue.clusterLine(roster.clusterId);
      const lines = [cluster, `  peer URL of ${name || id}`, `  ${peerUrls} -> ${address}`];
      const message = `${name} is running, and must listen at the new URL`;
      if (follows) this.dialogue.caution({ code: 'W_LIVE', message });
      this.dialogue.requireReason(this.options.reason ?? '');
      await this.dialogue.ask(
        `Set the peer URL of ${name || id} to ${address}`,
        roster.clusterId,
        lines.map(escapeControl).join('\n'),
      );
      await addresses.set(id, address);
    }
    const text = escapeControl(`member ${id}  ${name || '-'}  ${address}${changed ? '' : '  (unchanged)'}`);
    return { data: { id, name, address, zone: null, priority: null, changed }, changed, text, names: [`member/${id}`] };
  }

  async #change(steps: StepPlan, roster: Roster, settings: StepSettings): Promise<Change> {
    const unchanged = steps.steps.length === 0;
    const cluster = await this.dialogue.clusterLine(steps.clusterId);
    const dryRun = this.options['dry-run'] ?? false;
    const plan: StepChangePlan = {
      heading: `for ${cluster}`,
      clusterId: steps.clusterId,
      ...outlineOf(steps),
      advice: [],
      unchanged,
      refusal: stepRefusal(steps.checks, settings.acceptRisks, roster.rules),
      data: { ...steps, dryRun, unchanged, start: [] },
      planData: { ...steps, unchanged },
      names: [],
      file: async () => ({ kind: 'StepPlanFile', ...steps, ...settings }) satisfies StepPlanFile,
    };
    return { plan: async () => plan, run: () => this.#run(steps, plan, settings) };
  }

  async #run(steps: StepPlan, plan: StepChangePlan, settings: StepSettings) {
    const { progress, note, fail, requireReason, confirm, textOf } = this.dialogue;
    for (const warning of checkWarnings(plan.checks)) note(warning);
    fail(plan.refusal);
    if (plan.refusal !== undefined) return { data: plan.data, changed: false, text: () => textOf(plan) };
    if (!plan.unchanged) requireReason(settings.reason);
    // Variables that were exported for another tool may have chosen the cluster.
    await confirm(async () => plan, 'always');
    const { wait = true, 'wait-timeout': waitTimeoutMs = 0 } = this.options;
    const run = new StepRun(this.cluster, steps, { ...settings, wait, waitTimeoutMs, log: progress });
    const removeHandler = beforeFatalSignal(() => progress(`interrupted: ${continueHint}`));
    const { roster, goal, error } = await run.finish().finally(removeHandler);
    fail(error);
    const members = steps.members.map((member, at) => ({ ...member, id: goal[at]!.id, after: goal[at]!.after }));
    const start = run.unstarted(roster).map((joiner) => ({ name: joiner.name, ...this.cluster.start(joiner, roster) }));
    const changed = members.filter(({ id, now, after, isNew }) => id !== null && (isNew || now !== after));
    return {
      data: { ...plan.data, members, start },
      changed: !plan.unchanged,
      // An unfinished run has already shown how to start them.
      text: error ? '' : [resultText({ ...steps, members }), ...start.map(startText)].join('\n'),
      names: changed.map(({ id }) => `member/${id}`),
    };
  }

  /** @throws RaftctlError E_USAGE for a flag that would have no effect */
  async #refuseFlags(more: readonly string[]): Promise<void> {
    const given: Readonly<Record<string, unknown>> = this.options;
    const flag = [...jointFlags, ...more].find((name) => given[name] !== undefined && given[name] !== false);
    if (flag !== undefined) throw await this.dialogue.refusal(`--${flag}`, 'leave it out');
  }

  /**
   * Waits up to `--timeout` for a live leader. A member counts as dead only if two looks agree: dead members are removed
   * first, and an election makes live ones look dead for a moment.
   */
  async #roster(): Promise<Roster> {
    const deadlineMs = performance.now() + (this.options.timeout ?? 0);
    for (let before = ''; performance.now() < deadlineMs; await pause(pollMs)) {
      try {
        const roster = await this.cluster.roster();
        const dead = roster.members.filter((member) => !counts(member)).map(({ id }) => id);
        if (dead.join() === before && !dead.includes(roster.leader)) return roster;
        before = dead.join();
      } catch (thrown) {
        if (!(thrown instanceof RaftctlError) || !['E_NO_LEADER', 'E_NO_QUORUM'].includes(thrown.code)) throw thrown;
      }
    }
    return this.cluster.roster();
  }
}

/**
 * Two voters that do not listen at their peer URLs cannot connect to each other. Their open connections would hide that.
 * The check is skipped if this client cannot reach the old URL, because it may not reach any peer port.
 */
async function refuseSecondMove(listensAt: (url: string) => Promise<boolean>, roster: Roster, moving: RosterMember) {
  const listens = async (urls: readonly string[]) => (await Promise.all(urls.map(listensAt))).includes(true);
  if (!(await listens(moving.peerUrls))) return;
  for (const { id, name, role, liveness, peerUrls } of roster.members) {
    if (id === moving.id || role !== 'voter' || liveness !== 'live' || (await listens(peerUrls))) continue;
    throw new RaftctlError('E_REFUSED', `${name} and ${moving.name} might not connect to each other again`, {
      facts: [`${name} does not answer at its peer URL ${peerUrls}`],
      hint: `first restart ${name} at its peer URL; if it listens there already, stop ${moving.name} for the update`,
    });
  }
}
