import { Flags } from '@oclif/core';
import { ofFlag } from '../../../src/cli/command/errors.js';
import {
  fileArg,
  identityFlags,
  nameFlag,
  numberFlag,
  riskFlag,
  zonedAddressFlag,
} from '../../../src/cli/command/flags.js';
import {
  checkOldMembers,
  newCluster,
  probeAddresses,
  silenceWarning,
  UNIDENTIFIED_NODE,
} from '../../../src/cli/recovery/old-members.js';
import {
  memberDirFlag,
  PlanCommand,
  planConnectionFlags,
  planFileFlags,
} from '../../../src/cli/recovery/plan-command.js';
import {
  applySteps,
  certificatesCommand,
  keptZoneWarning,
  restoreConfirmedBy,
  restorePlanText,
} from '../../../src/cli/recovery/restore.js';
import type { ChangeResult } from '../../../src/cli/results.js';
import { Risk } from '../../../src/clusters/recovery.js';
import { resolvePlaces } from '../../../src/input/member-names.js';
import { localUser } from '../../../src/operations/members/local-user.js';
import { withProgressBar } from '../../../src/output/progress-bar.js';
import { OVERSIZED_KEYS, planRestore, sealDocument, WRONG_CLOCK } from '../../../src/planning/recovery/index.js';

export default class SnapshotRestorePlan extends PlanCommand<typeof SnapshotRestorePlan> {
  static override summary = 'step 1: plan the restore of a cluster from a snapshot file';
  static override description = [
    'Plans a new cluster with its own id, so the original may keep running. The members are those of the snapshot, unless you give --peer. Make one plan, and apply that same plan everywhere. Versions and indexes continue from the time of the plan, so the clock of this machine must be right.',
    '--same-cluster replaces a lost cluster. It keeps the id, so certificates and contexts stay valid. It exits with 9 if the nodes at the old addresses have a leader, or do not identify themselves. If the cluster was recovered or restored after the snapshot, give --latest-incarnation; raftctl offline info shows it.',
    'To restore etcd itself, give --kind etcd, or use its context or variables without --name. The plan checks that the old members are stopped, and only prints the commands for each machine. There --peer is NAME=PEER-URL.',
    'To move from etcd to raftctl’s own nodes, give its snapshot or member/snap/db with --name and --peer. The new cluster gets the current keys and leases, but not the users. It exits with 9 if a key or a value is too large; --accept-risk oversized-keys leaves those keys out.',
  ].join('\n\n');
  static override examples = [
    'raftctl snapshot restore plan prod.snap --dry-run',
    'raftctl snapshot restore plan prod.snap --name drill --peer 1=10.0.9.1:7400 --peer 2=10.0.9.2:7400 --peer 3=10.0.9.3:7400 --out restore.json --confirm drill',
    'raftctl snapshot restore plan prod.snap --same-cluster --out restore.json --reason "the site burned down"',
  ];
  static override baseFlags = planConnectionFlags;
  static override args = { snapshot: fileArg({ description: 'snapshot file', required: true }) };
  static override flags = {
    peer: zonedAddressFlag({
      description: 'a new voter and its address, with an optional @ZONE; replaces the snapshot’s members',
    }),
    'same-cluster': Flags.boolean({ description: 'replace the lost cluster, and keep its id' }),
    ...planFileFlags,
    learner: zonedAddressFlag({ description: 'a new learner and its address; @ZONE may follow' }),
    name: nameFlag({ description: 'name of the new cluster [default: the old name]', exclusive: ['same-cluster'] }),
    'latest-incarnation': numberFlag({
      description: 'latest incarnation of the lost cluster, if it is later than the snapshot’s',
      min: 1,
      dependsOn: ['same-cluster'],
    }),
    'data-dir': memberDirFlag,
    ...identityFlags,
    'accept-risk': riskFlag({
      description: 'accept this risk',
      options: [UNIDENTIFIED_NODE, WRONG_CLOCK, OVERSIZED_KEYS, Risk.running, Risk.unreachable],
    }),
  };
  static override kind = 'RestorePlan';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'RestorePlan' | 'ManualPlan'>> {
    // The parsed addresses have lost their schemes.
    const peers = this.raw.flatMap((token) => (token.type === 'flag' && token.flag === 'peer' ? token.input : []));
    const other = await this.planOtherKind('RESTORE PLAN', [this.args.snapshot], (recovery, options) =>
      recovery.planRestore(this.args.snapshot, this.flags.peer && peers, options),
    );
    if (other !== undefined) return other;
    const { readRestorable, restoredSha256 } = await import('../../../src/offline/restored-snapshot.js');
    const { peer, learner, name, reason, 'same-cluster': isSame } = this.flags;
    const { snapshot } = this.args;
    const out = this.outFile(this.flags);
    const identity = this.ageIdentity;
    const { excerpt, ...facts } = await withProgressBar('reading', (onProgress) =>
      readRestorable(snapshot, { identity, onProgress }),
    );
    const voters = peer && (await ofFlag('--peer', () => resolvePlaces(peer, facts)));
    const learners = learner && (await ofFlag('--learner', () => resolvePlaces(learner, facts)));
    const plan = planRestore(facts, {
      voters,
      learners,
      latestIncarnation: this.flags['latest-incarnation'],
      acceptedRisks: this.flags['accept-risk'],
      reason,
      by: localUser(),
      createdAt: new Date().toISOString(),
      newCluster: isSame ? undefined : newCluster(name),
    });
    const { found, silent } = await probeAddresses([...facts.members, ...plan.members], this.flags);
    for (const warning of checkOldMembers(plan, found, this.flags['accept-risk'])) this.caution(warning);
    if (isSame && silent.length > 0) this.caution(silenceWarning(silent));
    const keptZones = keptZoneWarning([...(voters ?? []), ...(learners ?? [])], facts.members);
    if (keptZones !== undefined) this.caution(keptZones);
    const data = {
      ...plan,
      preferredZone: facts.preferredZone ?? null,
      encryptionKeys: facts.encryptionKeys?.length ? facts.encryptionKeys : undefined,
      certificates: certificatesCommand(plan, facts.members),
      file: out,
    };
    const text = await restorePlanText(data, this.style, this.tableOptions);
    const seal = () =>
      withProgressBar('computing the result', async (onProgress) =>
        sealDocument('RestorePlan', {
          ...plan,
          resultSha256: await restoredSha256(snapshot, plan, { excerpt, identity, onProgress }),
        }),
      );
    const next = applySteps(
      plan.members.map(({ id }) => id),
      { plan: out ?? '', snapshot, identity },
    ).join('\n');
    return this.save(
      { data, text, next, names: plan.members.map(({ id }) => `node/${id}`) },
      restoreConfirmedBy(plan),
      seal,
    );
  }
}
