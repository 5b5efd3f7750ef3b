import { Flags } from '@oclif/core';
import { optional, orError, RaftctlError, usageError } from '../../src/base/errors.js';
import { listed } from '../../src/base/words.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { ofFlag } from '../../src/cli/command/errors.js';
import {
  durationFlag,
  flagType,
  memberSetFlag,
  numberFlag,
  riskFlag,
  wholeClusterFlags,
} from '../../src/cli/command/flags.js';
import { resumeHint } from '../../src/cli/health/resume-restart.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { membersOf, ofOneCluster, requireMembers } from '../../src/diagnosis/members.js';
import { resolveMembers } from '../../src/input/member-names.js';
import type { Member, Observation } from '../../src/model/observation.js';
import { claimRun } from '../../src/operations/claiming.js';
import { parseExec, type Step, stepsOf } from '../../src/operations/restart/exec.js';
import { OUTAGE, planRestart, restartText } from '../../src/operations/restart/plan.js';
import { RestartRun } from '../../src/operations/restart/run.js';
import { VERSION, versionChange } from '../../src/operations/restart/versions.js';
import { escapeControl } from '../../src/output/style.js';
import { fitMessage } from '../../src/output/table.js';

export default class ClusterRestart extends ClusterCommand<typeof ClusterRestart> {
  static override summary = 'restart the members one at a time, the leader last';
  static override description = [
    'Runs your command for each member, and waits until that member has restarted, caught up, and stayed up for some time. At the first failure it stops, and prints the command that continues.',
    'To keep the quorum, it checks each step as node ok-to-stop does, and moves the leadership away first. It refuses if a member is down, unless --only names that one, and during another restart or maintenance.',
    'The run shows each version before and after, and stops at a step that the product forbids. If the last member ends the way back to the old version, it asks again.',
    'Your command runs in sh without a time limit, and its output goes to stderr. {host} is the host of the member’s peer address. A sealed Vault waits for you to unseal it.',
  ].join('\n\n');
  static override examples = [
    "raftctl cluster restart --exec 'ssh {host} systemctl restart raftnode'",
    "raftctl cluster restart --exec 'ssh {name} systemctl restart raftnode' --only n2,n3 --yes",
    "raftctl cluster restart --exec 'kubectl delete pod {name}' --dry-run",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    exec: flagType('COMMAND', parseExec)({ description: 'restarts the member {host}, {name} or {id}; required' }),
    only: memberSetFlag({ description: 'restart only these members', helpValue: 'ID,…' }),
    'dry-run': Flags.boolean({ description: 'only show the plan; exit with 9 if refused' }),
    yes: Flags.boolean({ char: 'y', description: 'do not ask' }),
    'wait-timeout': durationFlag({ description: 'time to wait for each member', default: 600_000 }),
    'stay-up': durationFlag({ description: 'time that each member must stay up', default: 30_000 }),
    'require-tolerance': numberFlag({ description: 'failures that must still be tolerated', default: 0 }),
    'accept-risk': riskFlag({
      description: 'outage: too few voters; version: a forbidden step',
      options: [OUTAGE, VERSION],
    }),
    reason: Flags.string({ description: 'reason; a protected context needs one', helpValue: 'TEXT' }),
  };
  static override kind = 'Restart';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Restart'>> {
    const {
      exec = await this.#refuseWithoutExec(),
      only,
      yes,
      reason = '',
      'dry-run': dryRun,
      'wait-timeout': timeoutMs,
    } = this.flags;
    if (only?.length === 0) throw usageError('--only names no member', 'leave it out to restart all');
    const seen = ofOneCluster(await this.observe({ isFresh: true, asksStart: true }));
    requireMembers(seen);
    const rules = {
      cluster: await this.cluster(),
      requireTolerance: this.flags['require-tolerance'],
      acceptsOutage: this.flags['accept-risk']?.includes(OUTAGE) === true,
      acceptsVersion: this.flags['accept-risk']?.includes(VERSION),
      mayRepair: only !== undefined,
    };
    const chosen = only === undefined ? membersOf(seen) : await ofFlag('--only', () => membersNamed(only, seen));
    const steps = stepsOf(exec, chosen, seen.members);
    const plan = planRestart(steps, seen, rules);
    for (const message of plan.warnings) this.note({ code: 'W_RESTART', message });
    if (plan.noRollback) this.note({ code: 'W_NO_ROLLBACK', message: plan.noRollback });
    const planned = { reason: reason || null, steps: plan.steps };
    const text = `${await this.clusterLine(seen.cluster.id || seen.cluster.name)}\n\n${restartText(plan)}`;
    if (dryRun || plan.refusal) {
      this.fail(plan.refusal);
      const remaining = idsOf(plan.steps);
      return { data: { result: 'planned', ...planned, restarted: [], remaining }, changed: false, text };
    }
    this.requireReason(reason);
    // The operator's command may run raftctl, and `progress` would add the flags of the connection to that.
    if (!(yes && this.quiet)) process.stderr.write(`${text}\n\n`);
    if (!yes) await this.confirm(`Restart ${listed(plan.steps.map(({ name }) => name))}`);

    const log = (line: string) => this.quiet || process.stderr.write(`${escapeControl(line)}\n`);
    const typed = { tokens: this.raw, values: this.values, chosen: await this.chosenCluster() };
    let run: RestartRun | undefined;
    const resume = () => resumeHint(idsOf(run?.remaining ?? plan.steps), seen.members, typed);
    await using claim = await claimRun(rules.cluster.claims, {
      warn: (message) => this.caution({ code: 'W_NO_CLAIM', message }),
      interrupted: (kept) =>
        this.showAlways(
          `interrupted: a restart that has begun may still go on${kept ? `; ${kept}` : ''}\nhint: ${resume()}`,
        ),
    });
    let hasWarned = plan.noRollback !== undefined;
    run = new RestartRun(plan.steps, seen, {
      ...rules,
      timeoutMs,
      stayUpMs: this.flags['stay-up'],
      claim,
      endpoints: typed.chosen.endpoints,
      log,
      warn: (message) => {
        if (!hasWarned) this.caution({ code: 'W_NO_ROLLBACK', message });
        hasWarned = true;
      },
      confirmLast: async (name, message) => {
        if (!hasWarned) this.note({ code: 'W_NO_ROLLBACK', message });
        hasWarned = true;
        this.showAlways(fitMessage(`next: ${escapeControl(message)}`, 6));
        if (!yes) await this.confirm(`Restart ${name} and end the way back`);
      },
    });
    const failure = await orError(run.finish());
    if (failure) this.fail(stopError(failure, run).with({ hint: run.forbidden?.hint ?? resume() }));
    const { restarted, remaining } = run;
    const unproven = restarted.filter(({ proven }) => !proven);
    const doubt = unproven.length === 0 ? '' : `\nnot proven by a start time, but seen to stop: ${listOf(unproven)}`;
    return {
      data: { result: failure ? 'stopped' : 'done', ...planned, restarted, remaining: idsOf(remaining) },
      changed: true,
      text: failure ? '' : `restarted ${listOf(restarted)}${versionLines(restarted)}${doubt}`,
      names: restarted.map(({ id }) => `member/${id}`),
    };
  }

  async #refuseWithoutExec(): Promise<never> {
    const isKnown = (await optional(this.chosenCluster()))?.kind !== undefined;
    const known = isKnown ? (await optional(this.cluster()))?.advice.restart : undefined;
    throw usageError(
      '--exec is missing: it is the command that restarts one member',
      known ? `add --exec "${known}"` : 'raftctl cluster restart --help',
    );
  }
}

const idsOf = (steps: readonly Step[]) => steps.map(({ id }) => id);
const listOf = (steps: readonly Pick<Step, 'name'>[]) => escapeControl(steps.map(({ name }) => name).join(', '));

function versionLines(restarted: RestartRun['restarted']): string {
  const width = Math.max(...restarted.map(({ name }) => name.length));
  const lines = restarted.map(
    (one) => `${one.name.padEnd(width)}  ${versionChange(one.versionBefore, one.versionAfter)}`,
  );
  return lines.map((line) => `\n  ${escapeControl(line)}`).join('');
}

/** @throws RaftctlError E_NOT_FOUND, or E_USAGE if a word is ambiguous or two mean the same member */
function membersNamed(words: readonly string[], seen: Observation): Member[] {
  const members = membersOf(seen);
  const hint = seen.automation?.removesDead ? 'if the cluster has removed it while it was down, start it by hand' : '';
  try {
    return resolveMembers(words, members).map((id) => {
      const member = members.find((one) => one.id === id);
      if (member !== undefined) return member;
      throw new RaftctlError('E_NOT_FOUND', `node ${id} is not a member`, { hint: 'raftctl member list' });
    });
  } catch (thrown) {
    throw hint && thrown instanceof RaftctlError && thrown.code === 'E_NOT_FOUND' ? thrown.with({ hint }) : thrown;
  }
}

/** Once a command has run, any failure leaves the cluster partly restarted. */
function stopError(
  failure: RaftctlError,
  { hasRunCommand, restarted, remaining, forbidden }: RestartRun,
): RaftctlError {
  if (!hasRunCommand) return failure;
  const facts = [
    ...failure.facts,
    ...(restarted.length > 0 ? [`restarted: ${listOf(restarted)}`] : []),
    `remaining: ${listOf(remaining)}`,
  ];
  const changed = restarted.length > 0 || forbidden ? 'yes' : 'unknown';
  return new RaftctlError('E_PARTIAL', failure.message, { facts, changed });
}
