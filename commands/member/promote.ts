import { rethrowAfterChanges } from '../../src/base/errors.js';
import { localUser } from '../../src/cli/command/connection.js';
import { idArg } from '../../src/cli/command/flags.js';
import { ChangeCommand } from '../../src/cli/member/change-command.js';
import { recordedChange, retriedWith } from '../../src/cli/member/change-data.js';
import { promotionFlags } from '../../src/cli/member/change-flags.js';
import { refuseStuckPromotion } from '../../src/cli/member/change-status.js';
import { asFlags, promotion, waitingChange } from '../../src/cli/member/target.js';

export default class MemberPromote extends ChangeCommand<typeof MemberPromote> {
  static override summary = 'turn learners into voters';
  static override description =
    'Exits with 9 if a learner is down, is not replicating, or lags by more than --max-lag entries. --promote-when ready waits for it instead. --accept-risk learner-ready promotes it anyway, if it has received part of the log. If a running change is waiting to promote these learners, this command lets it continue, with the options that it began with. It then refuses only a learner that is down, and the change waits for one that lags. On etcd, the command always waits for the learner.';
  static override examples = [
    'raftctl member promote 4',
    'raftctl member promote 4 5 --dry-run',
    'raftctl member promote 4 --promote-when ready --max-rounds 10',
  ];
  static override args = {
    ids: idArg({ description: 'ids or names of the learners', required: true, multiple: true }),
  };
  static override flags = promotionFlags;

  async execute() {
    const steps = await this.singleSteps();
    if (steps !== undefined) return this.changeInSteps(steps, 'promote');
    const client = await this.ownCluster();
    const { ids } = this.args;
    const waiting = await waitingChange(client, ids, this.flags);
    if (waiting === undefined) return this.changeFrom((members) => promotion(members, ids));
    if (!waiting.promotionRequested && !this.flags['promote-when']) await refuseStuckPromotion(client, waiting.id);
    const data = recordedChange(waiting);
    if (this.flags['dry-run']) return this.output({ ...data, dryRun: true });
    const { reason = '' } = this.flags;
    this.requireReason(reason);
    await client.changes.promote({ id: waiting.id, by: localUser(), reason });
    const retry = retriedWith(`raftctl member change ${asFlags(data.to)}`, {
      ...waiting.request,
      promotion: undefined,
    });
    return this.resume(waiting).catch(retry).catch(rethrowAfterChanges);
  }
}
