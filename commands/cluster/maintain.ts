import { Flags } from '@oclif/core';
import { rethrowAfterChanges } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { durationFlag, numberFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { maintenanceText, planMaintenance, runMaintenance, sizesText, toSizes } from '../../src/cli/health/maintain.js';
import { confirm } from '../../src/cli/terminal/confirm.js';

export default class ClusterMaintain extends ClusterCommand<typeof ClusterMaintain> {
  static override summary = 'compact and defragment etcd, and clear NOSPACE';
  static override description =
    "Deletes old revisions, then defragments one voter at a time, the leader last. It is safe to stop and to repeat. Watchers that still need a deleted revision must start again. A member answers no requests while it is defragmented, and all must serve reads before the next one begins. Learners and members that are down are skipped. NOSPACE is cleared only if every member has room. raftctl's own nodes need none of this.";
  static override examples = [
    'raftctl cluster maintain --dry-run',
    'raftctl cluster maintain --keep-revisions 10000',
    'raftctl cluster maintain --no-compact --yes',
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    'dry-run': Flags.boolean({ description: 'only show the plan; exit with 9 if refused' }),
    yes: Flags.boolean({ char: 'y', description: 'do not ask' }),
    'keep-revisions': numberFlag({ description: 'old revisions to keep [default: 0]' }),
    'no-compact': Flags.boolean({ description: 'keep all revisions', exclusive: ['keep-revisions'] }),
    force: Flags.boolean({ description: 'run even if no more voters may fail' }),
    'wait-timeout': durationFlag({ description: 'time to wait for each member', default: 600_000 }),
  };
  static override kind = 'Maintenance';
  static override mutating = true;

  async execute() {
    const { 'dry-run': dryRun, 'keep-revisions': keep = 0, 'wait-timeout': timeoutMs, yes, force } = this.flags;
    const [cluster, space] = [await this.open(), await this.ability('space')];
    if (space === 'automatic') {
      await this.observe();
      const text = 'nothing to do: these nodes compact their history themselves, and reuse free space';
      return { data: { result: 'unchanged', steps: [], members: [] }, text };
    }
    // `inspect` may wait for an election, so the plan looks at the cluster after it.
    const { revision, isFull } = await space.inspect();
    const seen = await this.observe();
    const plan = planMaintenance(seen, this.flags['no-compact'] ? 0n : revision - BigInt(keep), isFull);
    const { steps, warnings } = plan;
    for (const message of warnings) this.note({ code: 'W_MAINTENANCE', message });
    const text = `${await this.clusterLine(seen.cluster.id)}\n\n${maintenanceText(plan)}`;
    const refusal = force ? undefined : plan.refusal;
    if (dryRun || refusal) {
      this.fail(refusal);
      return { data: { result: 'planned', steps, members: toSizes(seen) }, text };
    }
    if (yes) this.progress(`${text}\n`);
    else this.showAlways(`${text}\n`);
    if (!yes) await confirm('Run these steps?');
    await runMaintenance(steps, { cluster, space, timeoutMs, progress: this.progress });
    const members = toSizes(seen, await this.observe().catch(rethrowAfterChanges));
    return { data: { result: 'done', steps, members }, text: () => sizesText(members, this.tableOptions) };
  }
}
