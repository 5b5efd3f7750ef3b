import { BaseCommand } from '../../../src/cli/command/base-command.js';
import { ofFlag } from '../../../src/cli/command/errors.js';
import {
  backupDirFlag,
  confirmFlag,
  dataDirFlag,
  fileArg,
  fileFlag,
  identityFlags,
  memberFlag,
} from '../../../src/cli/command/flags.js';
import { readSealed } from '../../../src/cli/recovery/plan-command.js';
import { restoreConfirmedBy, restoredText, restoreStepText } from '../../../src/cli/recovery/restore.js';
import type { ChangeResult } from '../../../src/cli/results.js';
import { resolveNode } from '../../../src/input/member-names.js';
import { confirmName } from '../../../src/output/confirm.js';
import { progressBar } from '../../../src/output/progress-bar.js';

export default class SnapshotRestoreApply extends BaseCommand<typeof SnapshotRestoreApply> {
  static override summary = 'step 2: apply a restore plan on one stopped node';
  static override description = [
    'Stop all nodes of the plan, and run this on each, with the snapshot file. Then start the nodes as usual: the first election needs all voters.',
    'The data directory must be empty or belong to this node; otherwise it exits with 9. Existing data is backed up, and is replaced only after all checks pass.',
    'The command is safe to repeat. After an interruption, repeat it before you start the node, which may still have its old data. If a node loses its disk later, use raftctl member replace: restored again, it would have forgotten its votes.',
  ].join('\n\n');
  static override examples = [
    'raftctl snapshot restore apply restore.json --snapshot prod.snap --data-dir data/1 --confirm prod',
    'raftctl snapshot restore apply restore.json --snapshot prod.snap --data-dir new/3 --id 3 --confirm prod',
  ];
  static override args = { plan: fileArg({ description: 'file from snapshot restore plan', required: true }) };
  static override flags = {
    'data-dir': dataDirFlag,
    snapshot: fileFlag({ description: 'the snapshot file of the plan', required: true }),
    id: memberFlag({ description: 'id of this node; required if the directory is empty', completes: undefined }),
    'backup-dir': backupDirFlag,
    confirm: confirmFlag,
    ...identityFlags,
  };
  static override kind = 'RestoreApply';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'RestoreApply'>> {
    const { 'data-dir': dataDir, 'backup-dir': backupDir, snapshot: file, id, confirm } = this.flags;
    const { plan: planFile } = this.args;
    const plan = await readSealed('RestorePlan', planFile);
    const nodeId = id === undefined ? undefined : await ofFlag('--id', () => resolveNode(id, plan));
    await confirmName(restoreConfirmedBy(plan), `apply ${planFile} to ${dataDir}`, confirm);
    const { applyRestore } = await import('../../../src/offline/index.js');
    let bar = progressBar('  ', 'bytes');
    const node = await applyRestore(plan, {
      dataDir,
      backupDir,
      file,
      identity: this.ageIdentity,
      nodeId,
      planId: plan.sha256,
      onStep: (step) => {
        bar[Symbol.dispose]();
        this.progress(`  ${restoreStepText[step]}`);
        bar = progressBar('  ', 'bytes');
      },
      onProgress: (done, total) => bar.update(done, total),
    }).finally(() => bar[Symbol.dispose]());
    this.identity = { id: plan.clusterId, name: plan.clusterName, incarnation: node.incarnation };
    const data = { ...node, others: plan.members.map(({ id }) => id).filter((id) => id !== node.id) };
    return {
      data,
      changed: !node.already,
      text: restoredText(
        data,
        { plan: planFile, snapshot: file, identity: this.ageIdentity },
        plan.stateMachine === 'kv',
      ),
      names: [`node/${node.id}`],
    };
  }
}
