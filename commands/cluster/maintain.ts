import { Flags } from '@oclif/core';
import { orError, RaftctlError, rethrowAfterChanges } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { durationFlag, numberFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';
import type { Space } from '../../src/clusters/upkeep.js';
import { claimRun } from '../../src/operations/claiming.js';
import {
  isShortOfRoom,
  planCompaction,
  planMaintenance,
  servingMembers,
} from '../../src/operations/maintenance/plan.js';
import { runMaintenance } from '../../src/operations/maintenance/run.js';
import { changeText, planText, resultText, toSizes } from '../../src/operations/maintenance/text.js';

export default class ClusterMaintain extends ClusterCommand<typeof ClusterMaintain> {
  static override summary = 'compact and defragment etcd, and clear NOSPACE';
  static override description = [
    'Deletes old revisions, and then defragments the voters whose file is mostly free space or close to its quota. It is safe to stop and to repeat, and suits cron with --yes -q. Other kinds of cluster have nothing to do, and exit with 0.',
    'Watchers that still need a deleted revision must start again. Kubernetes compacts its own history, so that is left alone except under NOSPACE.',
    'A member answers no requests while it is defragmented. So one works at a time, the leader last, and a second maintenance or restart is refused. Learners and members that are down are skipped. NOSPACE is cleared only if every member is known to have space.',
  ].join('\n\n');
  static override examples = [
    'raftctl cluster maintain --dry-run',
    'raftctl cluster maintain --yes -q',
    'raftctl cluster maintain --keep-revisions 10000',
    'raftctl cluster maintain --no-compact --defragment-all',
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    'dry-run': Flags.boolean({ description: 'only show the plan; exit with 9 if refused' }),
    yes: Flags.boolean({ char: 'y', description: 'do not ask' }),
    'keep-revisions': numberFlag({ description: 'old revisions to keep [default: 0; Kubernetes: all]' }),
    'no-compact': Flags.boolean({ description: 'keep all revisions', exclusive: ['keep-revisions'] }),
    'defragment-all': Flags.boolean({ description: 'defragment even if it is not worth it' }),
    force: Flags.boolean({ description: 'run even if no more voters may fail, or a quota is unknown' }),
    'wait-timeout': durationFlag({ description: 'time to wait for each member', default: 600_000 }),
  };
  static override kind = 'Maintenance';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Maintenance'>> {
    const { 'dry-run': dryRun, 'wait-timeout': timeoutMs, yes, force } = this.flags;
    const [cluster, space] = [await this.cluster(), await this.ability('space')];
    if (space === 'automatic') {
      await this.observe();
      const text = 'nothing to do: these nodes compact by themselves, and reuse free space';
      return { data: { result: 'unchanged', steps: [], members: [], notes: [] }, changed: false, text };
    }
    const { seen, plan } = await this.#plan(space);
    const { steps, notes, warnings } = plan;
    for (const message of warnings) this.note({ code: 'W_MAINTENANCE', message });
    const sizes = toSizes(seen);
    const text = `${await this.clusterLine(seen.cluster.id)}\n\n${await planText(plan, sizes, this.tableOptions)}`;
    const refusal = force ? undefined : plan.refusal;
    if (steps.length === 0 && !refusal)
      return { data: { result: 'unchanged', steps, members: sizes, notes }, changed: false, text };
    if (dryRun || refusal) {
      this.fail(refusal);
      return { data: { result: 'planned', steps, members: sizes, notes }, changed: false, text };
    }
    if (yes) this.progress(`${text}\n`);
    else this.showAlways(`${text}\n`);
    if (!yes) await this.confirm(changeText(steps));
    await using claim = await claimRun(cluster.claims, {
      warn: (message) => this.caution({ code: 'W_NO_CLAIM', message }),
      interrupted: (kept) => kept && this.showAlways(`interrupted: a step that has begun may still go on; ${kept}`),
    });
    const run = await runMaintenance(plan, { cluster, space, claim, force, timeoutMs, progress: this.progress });
    const members = toSizes(seen, { ...run, after: await this.observe().catch(rethrowAfterChanges) });
    const data = { result: 'done', steps: run.taken, members, notes } as const;
    return { data, changed: true, text: () => resultText(members, this.tableOptions) };
  }

  async #plan(space: Space) {
    const { flags } = this;
    // `inspect` may wait for an election, so the plan looks at the cluster after it.
    const facts = await space.inspect();
    const { isFull, hasKubernetesKeys } = facts;
    let compaction = planCompaction(facts, flags['no-compact'] ? 'all' : flags['keep-revisions']);
    if (!isFull && compaction.revision && !(await space.hasHistoryBefore(compaction.revision))) compaction = {};
    let seen = await this.observe();
    // Without a compaction the plan is final, so it must count the pages that an earlier one has freed.
    // The refresh of the sizes sends writes, so it needs the operator's consent.
    const hasStaleSizes = flags['dry-run'] || !flags.yes;
    if (!hasStaleSizes && compaction.revision === undefined && !isShortOfRoom(seen, isFull)) {
      const ids = servingMembers(seen).map(({ id }) => id);
      const result = await orError(space.refreshSizes(ids, flags['wait-timeout']));
      if (result instanceof RaftctlError) throw result.with({ changed: 'no' });
      seen = await this.observe();
    }
    const request = { compaction, isFull, defragmentsAll: flags['defragment-all'], hasStaleSizes, hasKubernetesKeys };
    return { seen, plan: planMaintenance(seen, request) };
  }
}
