import { Args, Flags } from '@oclif/core';
import { BaseCommand } from '../../../src/cli/command/base-command.js';
import { memberAddressFlag, numberFlag } from '../../../src/cli/command/flags.js';
import { outFile, refuseExistingPlan, writeDocumentFile } from '../../../src/cli/files/write-file.js';
import { whoAsks } from '../../../src/cli/member/change-flags.js';
import { checkOldMembers, lookAt, memberLookFlags, newCluster } from '../../../src/cli/recovery/old-members.js';
import {
  certificatesCommand,
  type RestorePlanData,
  restoreConfirmedBy,
  restorePlanText,
} from '../../../src/cli/recovery/restore.js';
import { canAsk, confirmName } from '../../../src/cli/terminal/confirm.js';
import { planRestore, sealDocument } from '../../../src/recovery/index.js';

export default class SnapshotRestorePlan extends BaseCommand<typeof SnapshotRestorePlan> {
  static override summary = 'plan how a cluster is made from a snapshot file';
  static override description =
    'First step: once, in one place. The restored cluster is a new cluster: it has an id of its own, and does not touch the one that was saved, which may go on running. --same-cluster is for a cluster that is lost: the restored one replaces it and keeps its id, so that certificates and contexts stay good. The plan looks whether nodes run at the old addresses; --same-cluster is refused (exit 9) while they have a leader. Members are those of the snapshot unless --node names others. With --same-cluster, a cluster that was recovered or restored since the snapshot was taken is of a later incarnation than the file says: raftctl status or raftctl offline info tells, and --latest-incarnation says so here. Make one plan, and carry out that one everywhere.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> prod.snap --dry-run',
    '<%= config.bin %> <%= command.id %> prod.snap --name drill --node 1=10.0.9.1:7400 --node 2=10.0.9.2:7400 --node 3=10.0.9.3:7400 --out restore.json --confirm drill',
    '<%= config.bin %> <%= command.id %> prod.snap --same-cluster --out restore.json --reason "the site burned down"',
  ];
  static override baseFlags = memberLookFlags;
  static override args = { snapshot: Args.string({ description: 'snapshot file', required: true }) };
  static override flags = {
    out: Flags.string({ description: 'file to write; not needed with --dry-run', helpValue: 'FILE' }),
    node: memberAddressFlag({
      description: 'a voter afterwards, and where it listens; instead of the snapshot’s members',
    }),
    learner: memberAddressFlag({ description: 'a learner afterwards, and where it listens' }),
    'same-cluster': Flags.boolean({
      description: 'this replaces the lost cluster: keep its id, certificates and contexts',
    }),
    name: Flags.string({
      description: 'name of the new cluster [default: that of the old one]',
      helpValue: 'NAME',
      exclusive: ['same-cluster'],
    }),
    'latest-incarnation': numberFlag({
      description: 'the latest incarnation that the cluster was ever of, if that is later than the snapshot’s',
      min: 1,
      helpValue: 'N',
      dependsOn: ['same-cluster'],
    }),
    reason: Flags.string({ description: 'why, for the history of the cluster', helpValue: 'TEXT', default: '' }),
    confirm: Flags.string({ description: 'name of the cluster, instead of typing it', helpValue: 'NAME' }),
    'dry-run': Flags.boolean({ description: 'plan and check, and write nothing' }),
  };
  static override kind = 'RestorePlan';
  #asked = false;

  async run(): Promise<RestorePlanData> {
    const { readRestorable, restoredSha256 } = await import('../../../src/daemon/offline/snapshot-files.js');
    const { node: voters, learner: learners, name, reason, confirm: given, 'same-cluster': isSame } = this.flags;
    const { snapshot } = this.args;
    const out = outFile(this.flags);
    const facts = await readRestorable(snapshot);
    const plan = planRestore(facts, {
      ...{ voters, learners, latestIncarnation: this.flags['latest-incarnation'], reason },
      ...{ by: whoAsks(), createdAt: new Date().toISOString() },
      newCluster: isSame ? undefined : newCluster(name),
    });
    const found = await lookAt([...facts.members, ...plan.members], this.flags);
    for (const warning of checkOldMembers(plan, found)) this.caution(warning);
    const certificates = certificatesCommand(plan, facts.members);
    if (out === undefined) return { ...plan, certificates, file: null };
    await refuseExistingPlan(out);
    this.#asked = given === undefined && canAsk();
    const data = { ...plan, certificates, file: out };
    if (this.#asked) this.progress(await restorePlanText(data, this.style, this.tableOptions));
    await confirmName({
      name: restoreConfirmedBy(plan),
      question: 'Type the name of the cluster to write this plan',
      given,
    });
    const resultSha256 = await restoredSha256(snapshot, plan);
    const document = sealDocument('RestorePlan', { ...plan, resultSha256 });
    await writeDocumentFile(out, document);
    return { ...document, ...data };
  }

  protected override async text(data: RestorePlanData): Promise<string> {
    if (this.#asked) return `written: ${data.file}`;
    const text = await restorePlanText(data, this.style, this.tableOptions);
    return data.file === null ? `${text}\nNothing was written.` : text;
  }

  protected override names({ members }: RestorePlanData): readonly string[] {
    return members.map(({ id }) => `node/${id}`);
  }
}
