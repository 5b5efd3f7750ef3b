import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { fileArg } from '../../src/cli/command/flags.js';
import { probeAddresses, silenceWarning, unknownAddresses } from '../../src/cli/recovery/old-members.js';
import { readSealed } from '../../src/cli/recovery/plan-command.js';
import { checkRecovery, recoveryError } from '../../src/cli/recovery/recover.js';
import type { Result } from '../../src/cli/results.js';
import { defaultContext, isClusterNamed } from '../../src/clusters/choosing/resolve.js';
import { renderTable } from '../../src/output/table.js';

export default class RecoverVerify extends ClusterCommand<typeof RecoverVerify> {
  static override summary = 'step 4: check that a recovered cluster matches its plan';
  static override description =
    'Start the nodes first. This command changes nothing. Without endpoints it uses the addresses in the plan. Exits with 5 if the cluster does not match, or if lost nodes run as a second cluster, or may do so.';
  static override examples = [
    'raftctl recover verify rec.json',
    'raftctl recover verify rec.json --endpoints 10.0.0.1:7400',
    "raftctl recover verify rec.json --json | jq '.data.checks[] | select(.ok | not)'",
  ];
  static override args = { plan: fileArg({ description: 'file from recover plan', required: true }) };
  static override kind = 'RecoveryVerify';

  async execute(): Promise<Result<'RecoveryVerify'>> {
    const { plan: file } = this.args;
    const plan = await readSealed('RecoveryPlan', file);
    const endpoints = plan.survivors.map(({ address }) => address);
    const context = await defaultContext(endpoints);
    const implied = isClusterNamed(this.flags) ? {} : context === undefined ? { endpoints } : { context };
    if ('endpoints' in implied) this.values = { ...this.values, endpoints };
    const probing = probeAddresses(plan.lost, { ...this.flags, ...implied });
    const [view, probed] = await Promise.all([this.view(), probing]);
    const known = [...view.nodes, ...view.strangers].map(({ address }) => address);
    const unchecked = unknownAddresses(probed).filter((address) => !known.includes(address));
    if (unchecked.length > 0) this.caution(silenceWarning(unchecked));
    const checks = checkRecovery(plan, view, probed);
    this.fail(recoveryError(checks));
    const ok = checks.every((check) => check.ok);
    const rows = checks.map((check) => [check.id, check.ok ? 'ok' : 'FAIL', check.message]);
    const table = await renderTable(['CHECK', 'STATUS', 'MESSAGE'], rows, this.tableOptions);
    const verdict = ok ? 'recovered as planned' : this.style.red('not as planned');
    return { data: { ok, checks }, text: `${table}\n${verdict}` };
  }
}
