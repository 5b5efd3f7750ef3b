import { Flags } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { confirmFlag, dataDirFlag, dirFlag, fileArg, fileFlag } from '../../src/cli/command/flags.js';
import { readSealed } from '../../src/cli/recovery/plan-command.js';
import { recoveredText, stepText } from '../../src/cli/recovery/recover.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { confirmName } from '../../src/output/confirm.js';

export default class RecoverApply extends BaseCommand<typeof RecoverApply> {
  static override summary = 'step 3: apply a recovery plan on one stopped node';
  static override description =
    'Stop all nodes of the plan, and run this on each, the base first. It backs up the data directory first. On the base it also writes a snapshot: copy that file to the other nodes, and pass it with --snapshot. It lifts a drain and an election pause. If it is interrupted, run it again before you start the node, which may still have its old data. Running it again after success changes nothing.';
  static override examples = [
    'raftctl recover apply rec.json --data-dir data/1 --confirm prod',
    'raftctl recover apply rec.json --data-dir data/2 --snapshot base.snap --confirm prod',
  ];
  static override args = { plan: fileArg({ description: 'file from recover plan', required: true }) };
  static override flags = {
    'data-dir': dataDirFlag,
    snapshot: fileFlag({ description: 'the file written on the base; for all other nodes' }),
    'backup-dir': dirFlag({ description: 'folder for backup and snapshot [default: the parent of --data-dir]' }),
    'state-machine': Flags.string({
      description: 'on the base: the custom state machine, if any',
      helpValue: 'MODULE',
      completes: 'files',
    }),
    confirm: confirmFlag,
  };
  static override kind = 'RecoveryApply';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'RecoveryApply'>> {
    const { 'data-dir': dataDir, 'backup-dir': backupDir, 'state-machine': stateMachine, snapshot } = this.flags;
    const { plan: file } = this.args;
    const plan = await readSealed('RecoveryPlan', file);
    await confirmName(plan.clusterName || plan.clusterId, `apply ${file} to ${dataDir}`, this.flags.confirm);
    const { applyRecovery } = await import('../../src/offline/index.js');
    const node = await applyRecovery(plan, {
      dataDir,
      backupDir,
      stateMachine,
      snapshot,
      planId: plan.sha256,
      onStep: (step) => this.progress(`  ${stepText[step]}`),
    });
    this.identity = { id: plan.clusterId, name: plan.clusterName, incarnation: node.incarnation };
    const others = plan.survivors.filter(({ id }) => id !== node.id && id !== plan.base).map(({ id }) => id);
    const data = { ...node, others };
    return { data, changed: !node.already, text: recoveredText(data, file), names: [`node/${node.id}`] };
  }
}
