import { Flags } from '@oclif/core';
import { usageError } from '../../src/base/errors.js';
import { shellWord } from '../../src/base/shell-word.js';
import { ofFlag } from '../../src/cli/command/errors.js';
import { fileArg, identityFlags, memberFlag, memberSetFlag, riskFlag } from '../../src/cli/command/flags.js';
import {
  checkQuorumLost,
  probeAddresses,
  RUNNING_NODE,
  UNIDENTIFIED_NODE,
} from '../../src/cli/recovery/old-members.js';
import {
  memberDirFlag,
  PlanCommand,
  planConnectionFlags,
  planFileFlags,
  readSealed,
} from '../../src/cli/recovery/plan-command.js';
import { recoveryPlanText } from '../../src/cli/recovery/recover.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { Risk } from '../../src/clusters/recovery.js';
import { eachOnce, resolveNode } from '../../src/input/member-names.js';
import { localUser } from '../../src/operations/members/local-user.js';
import { NOT_LATEST_BASE, planRecovery, sealDocument, WRONG_CLOCK } from '../../src/planning/recovery/index.js';

const ownRisks = [NOT_LATEST_BASE, RUNNING_NODE, UNIDENTIFIED_NODE, WRONG_CLOCK];

export default class RecoverPlan extends PlanCommand<typeof RecoverPlan> {
  static override summary = 'step 2: plan the recovery from a lost quorum';
  static override description = [
    'Reads the files from recover collect, and shows which log is kept, which entries become committed, what may be lost, and the new voters. Make one plan, and apply that same plan everywhere.',
    'Every node must be collected or in --lost. Exits with 9 if a leader or a lost node may be running, because the result would be two clusters. It also exits with 9 if the survivors can elect a leader without a recovery.',
    'On etcd it only prints the commands for each machine. It compares the members that answer with the snapshots and copied data directories that you name. On a survivor’s machine it also keeps the entries that only its log has. It exits with 9 if a lost member runs, or if the state of any member is unknown.',
  ].join('\n\n');
  static override examples = [
    'raftctl recover plan n1.json n2.json --lost 3,4,5 --dry-run',
    'raftctl recover plan n1.json n2.json --lost 3,4,5 --out rec.json',
    'raftctl recover plan n1.json n2.json --lost 3,4,5 --out rec.json --confirm prod --reason "fire in zone b"',
  ];
  static override args = {
    files: fileArg({
      description: 'files from recover collect; for etcd, data directories or snapshots',
      multiple: true,
    }),
  };
  static override baseFlags = planConnectionFlags;
  static override flags = {
    lost: memberSetFlag({ description: 'permanently lost nodes; they must never start again', required: true }),
    ...planFileFlags,
    base: memberFlag({ description: 'node whose log is kept [default: the newest log with all known commits]' }),
    voters: memberSetFlag({ description: 'new voters; other nodes become learners [default: the surviving voters]' }),
    'from-joint': Flags.option({ options: ['incoming', 'outgoing', 'survivors'] as const })({
      description: 'which voters of a joint configuration to keep (unsafe)',
    }),
    'data-dir': memberDirFlag,
    ...identityFlags,
    'accept-risk': riskFlag({
      description: `accept this risk: ${ownRisks.join(', ')}; for etcd, ${Risk.unreachable}`,
      completes: [...ownRisks, Risk.unreachable],
    }),
  };
  static override kind = 'RecoveryPlan';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'RecoveryPlan' | 'ManualPlan'>> {
    const { files = [] } = this.args;
    const request = { files, lost: this.flags.lost, voters: this.flags.voters, base: this.flags.base };
    const other = await this.planOtherKind('RECOVERY PLAN', files, (recovery, options) =>
      recovery.planRecovery(request, options),
    );
    if (other !== undefined) return other;
    if (files.length === 0)
      throw usageError('no files from recover collect are given', 'raftctl recover --help; for etcd, add --kind etcd');
    const out = this.outFile(this.flags);
    const { reason, 'from-joint': fromJoint, 'accept-risk': risks = [] } = this.flags;
    const acceptedRisks = risks.filter((risk) => risk !== UNIDENTIFIED_NODE && risk !== RUNNING_NODE);
    const nodes = await Promise.all(files.map((file) => readSealed('RecoveryFacts', file)));
    const members = nodes.flatMap((node) => node.members);
    const idsOf = (flag: string, words: readonly string[]) =>
      ofFlag(flag, () => eachOnce(words, (word) => resolveNode(word, { members })).sort((a, b) => a - b));
    const lost = await idsOf('--lost', this.flags.lost);
    const [base] = await idsOf('--base', this.flags.base === undefined ? [] : [this.flags.base]);
    const voters = this.flags.voters && (await idsOf('--voters', this.flags.voters));
    const origin = { reason, by: localUser(), createdAt: new Date().toISOString() };
    const draft = planRecovery(nodes, { lost, base, voters, fromJoint, acceptedRisks, ...origin });
    const { found } = await probeAddresses(members, this.flags);
    const warnings = checkQuorumLost(draft, found, risks);
    for (const warning of warnings) this.caution(warning);
    const plan = { ...draft, acceptedRisks: warnings.length > 0 ? risks : acceptedRisks };
    const text = recoveryPlanText(plan, out, this.style, this.tableOptions);
    const next = `next: copy the plan to node ${plan.base}, the base, and there:\n  raftctl recover apply ${shellWord(out ?? '')} --data-dir DIR`;
    const output = { data: { ...plan, file: out }, text, next, names: plan.survivors.map(({ id }) => `node/${id}`) };
    return this.save(output, plan.clusterName || plan.clusterId, async () => sealDocument('RecoveryPlan', plan));
  }
}
