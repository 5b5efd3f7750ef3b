/**
 * The JSON of all commands. A command names its kinds in the return type of `execute`, so the compiler checks its data.
 * Scripts rely on these fields: `test/release` fails if a released one is lost.
 */
import type { Client } from '../client/index.js';
import type { ManualPlan } from '../clusters/recovery.js';
import type { DoctorData, vitalsData } from '../diagnosis/assess.js';
import type { HealthData } from '../diagnosis/health.js';
import type { toOkToStopData } from '../diagnosis/ok-to-stop.js';
import type { MemberRow } from '../diagnosis/status-data.js';
import type { WhatIfData } from '../diagnosis/what-if.js';
import type { ConfigData } from '../model/figures.js';
import type { MemberId } from '../model/observation.js';
import type * as offline from '../offline/index.js';
import type { Comparison } from '../operations/backup/compare.js';
import type { CertsData, makeToken } from '../operations/certificates/create.js';
import type { RenewalData } from '../operations/certificates/renew.js';
import type { Drill } from '../operations/drill/drill.js';
import type { MaintenancePlan } from '../operations/maintenance/plan.js';
import type { toSizes } from '../operations/maintenance/text.js';
import type { JointChangeData, StepChangeData, StepPlanData, UpdatedMemberData } from '../operations/members/engine.js';
import type { ChangeRecordData, ChangeStatusData } from '../operations/members/joint/change-data.js';
import type { eventDocuments } from '../operations/members/joint/follow.js';
import type { MemberDiffData } from '../operations/members/member-diff.js';
import type { specOf } from '../operations/members/member-file.js';
import type { MemberListData, memberOutput } from '../operations/members/member-list.js';
import type { planRestart } from '../operations/restart/plan.js';
import type { RestartRun } from '../operations/restart/run.js';
import type { waitFor } from '../operations/waiting/conditions.js';
import type { ChangeOutput, Output } from '../output/result.js';
import type { RecoveryPlan, RestorePlan, Sealed } from '../planning/recovery/index.js';
import type { toAuditData } from './access/audit.js';
import type { CheckData } from './access/certificate-check.js';
import type { RawJson } from './command/documents.js';
import type { checkVerbs } from './command/verb-methods.js';
import type { contextData } from './context/context-command.js';
import type { askFleet } from './context/fleet.js';
import type { BundleData } from './health/support-bundle.js';
import type { VerifyData } from './health/verify.js';
import type * as kv from './kv/kv.js';
import type { Manifests } from './kv/manifests.js';
import type { proposeAll } from './kv/propose.js';
import type { storedOutput, writesOutput } from './kv/usage-report.js';
import type { BenchData, compareBenches } from './measure/bench.js';
import type { CheckResult } from './measure/checks.js';
import type { toCheckDiskData } from './measure/disk-check.js';
import type { CheckNetData } from './measure/net-check.js';
import type { perfLoads } from './measure/perf-check.js';
import type { setElections, transferOutput } from './node/leading.js';
import type { LocalNode } from './node/playground.js';
import type { offlineInfoOutput } from './recovery/offline.js';
import type { RecoveredData, RecoveryCheck } from './recovery/recover.js';
import type { RestoredData } from './recovery/restore.js';
import type { keyFileLines, toRecordLine } from './snapshot/contents.js';
import type { collectDifferences } from './snapshot/diff.js';
import type { ResourceCounts } from './snapshot/object-diff.js';
import type { inspectionOutput, lockedFileOutput, snapshotFileData } from './snapshot/report.js';
import type { SnapshotListData } from './snapshot/snapshots.js';
import type { EventData, toHistory } from './status/events.js';
import type { toEntryData, toLogListData } from './status/log.js';
import type { toLogHistoryData } from './status/log-history.js';
import type { nodeOutput } from './status/nodes.js';
import type { toProgressListData } from './status/progress.js';
import type { statusData } from './status/screen.js';
import type { toWatchedData } from './top/timeline.js';

/** The result of a command, with one of these kinds. */
export type Result<Kind extends keyof Results> = Output<Results[Kind]>;

/** The same for a command that can change something. */
export type ChangeResult<Kind extends keyof Results> = ChangeOutput<Results[Kind]>;

/** The type of `data` for each `kind` of document. A command that streams prints lines of that type instead. */
export interface Results {
  // The state of a cluster.
  /** Only `top` has `watched`. */
  ClusterStatus: DataOf<typeof statusData> & {
    watched?: Of<typeof toWatchedData> & { vitals: Of<typeof vitalsData> };
  };
  FleetStatus: DataOf<typeof askFleet>;
  Doctor: DoctorData & { bundle: BundleData | null };
  FleetDoctor: DataOf<typeof askFleet>;
  Health: HealthData;
  Progress: Of<typeof toProgressListData>;
  WhatIf: WhatIfData;
  Wait: DataOf<typeof waitFor>;
  Verify: VerifyData;
  Event: EventData;
  History: { events: Of<typeof toHistory>; oldest: number | null };
  LogHistory: Of<typeof toLogHistoryData>;
  LogEntries: Of<typeof toLogListData>;

  // Whole clusters.
  Bootstrap: Of<Client['bootstrap']>;
  Maintenance: Pick<MaintenancePlan, 'notes'> & {
    result: 'unchanged' | 'planned' | 'done';
    steps: Readonly<MaintenancePlan['steps']>;
    members: Of<typeof toSizes>;
  };
  Restart: Pick<Of<typeof planRestart>, 'steps'> & {
    result: 'planned' | 'stopped' | 'done';
    reason: string | null;
    restarted: RestartRun['restarted'];
    remaining: MemberId[];
  };
  Playground: { dir: string; nodes: LocalNode[]; endpoints: string[] };

  // Members and their changes.
  MemberList: MemberListData;
  Member: DataOf<typeof memberOutput> | UpdatedMemberData;
  MemberSpec: Of<typeof specOf>;
  MemberDiff: MemberDiffData;
  Plan: JointChangeData;
  Change: JointChangeData;
  /** A line that comes before the document of a change. */
  ChangeEvent: Of<typeof eventDocuments>[number];
  /** Only `member change abort` has `notedBy`. */
  ChangeStatus: ChangeStatusData & { notedBy?: readonly number[] };
  ChangeList: { changes: ChangeRecordData[] };
  Configuration: ConfigData;
  StepPlan: StepPlanData;
  StepChange: StepChangeData;

  // The leader, and single nodes.
  Leader: { id: MemberId; name: string; address: string; term: number | null; leaderForMs: number };
  LeaderPreference: { zone: string | null; previous: string | null; leader: number | null; leaderZone: string | null };
  Transfer: DataOf<typeof transferOutput>;
  Node: DataOf<typeof nodeOutput>;
  NodeList: { nodes: readonly MemberRow[] };
  Ready: { id: number; ready: boolean; reasons: string[] };
  OkToStop: Of<typeof toOkToStopData>;
  Drain: {
    id: number;
    drained: boolean;
    unchanged: boolean;
    wasLeader: boolean;
    leader: number | null;
    ms: number | null;
  };
  Elections: DataOf<typeof setElections>;

  // Data.
  Proposal: Of<typeof proposeAll>['output']['data'];
  KvValue: Of<typeof kv.toKvValueData>;
  /** A long list is written as JSON text. */
  KvList: { pairs: Results['KvValue'][] | RawJson; more: boolean; revision: number };
  KvManifests: Manifests['data'] & { objects: RawJson[] | RawJson };
  KvWrite: DataOf<typeof kv.kvWriteOutput>;
  KvPrefixDeletion: DataOf<typeof kv.prefixDeletedOutput>;
  KvTxn: DataOf<typeof kv.txnOutput>;
  KvEvent: Of<typeof kv.toKvEventData>;
  KvUsage: DataOf<typeof storedOutput>;
  KvWriteUsage: DataOf<typeof writesOutput>;
  RegisterValue: {
    value: string;
    valueEncoding: 'utf8' | 'base64';
    bytes: number;
    version: number;
    modifiedIndex: number;
  };
  RegisterWrite: DataOf<typeof kv.registerWriteOutput>;

  // Snapshots and backups.
  SnapshotList: SnapshotListData;
  /** Only a backup into a folder has `removed`. */
  SnapshotFile: Of<typeof snapshotFileData> & { removed?: readonly string[] };
  SnapshotFileList: { files: (Of<typeof snapshotFileData> | DataOf<typeof lockedFileOutput>)[] };
  SnapshotInspection: DataOf<typeof inspectionOutput>;
  SnapshotRecord: Of<typeof toRecordLine> | ItemOf<Of<typeof keyFileLines>>[number];
  SnapshotDiff: Of<typeof collectDifferences> & { resources?: ResourceCounts['rows'] };
  SnapshotComparison: Comparison & { same: boolean };
  DrillList: { drills: (Drill & { proven: boolean })[] };

  // Restores, recoveries and stopped nodes. The plan of a dry run has no file and no seal.
  RestorePlan: (RestorePlan | Sealed<'RestorePlan'>) & {
    file: string | null;
    preferredZone: string | null;
    encryptionKeys: readonly string[] | undefined;
    certificates: string | null;
  };
  RestoreApply: RestoredData;
  RecoveryFacts: Sealed<'RecoveryFacts'> & { file: string };
  RecoveryPlan: (RecoveryPlan | Sealed<'RecoveryPlan'>) & { file: string | null };
  RecoveryApply: RecoveredData;
  RecoveryVerify: { ok: boolean; checks: RecoveryCheck[] };
  ManualPlan: ManualPlan;
  NodeReset: (Of<typeof offline.resetNode> | { nodeId: number; dataDir: string; backup: null }) & { already: boolean };
  NodeUnfence: Of<typeof offline.unfenceNode>;
  OfflineInfo: DataOf<typeof offlineInfoOutput>;
  OfflineEntries: Omit<Of<typeof offline.offlineEntries>, 'lastIndex' | 'entries'> & {
    last: number;
    entries: Of<typeof toEntryData>[];
  };
  OfflineCheck: Of<typeof offline.offlineCheck>;
  OfflineHash: Of<typeof offline.offlineHash>;
  OfflineCopy: Of<typeof offline.offlineCopy>;
  OfflineCompact: Of<typeof offline.offlineCompact>;

  // Access.
  WhoAmI: { name: string; role: string; via: string; identity: string; from: string; expires: string | null };
  CanI: { verbs: Of<typeof checkVerbs> };
  Token: Omit<Of<typeof makeToken>, 'written'>;
  Audit: { records: Results['AuditRecord'][] };
  AuditRecord: NonNullable<Of<typeof toAuditData>>;
  Certificates: CertsData;
  CertificateCheck: CheckData;
  CertificateRenewal: RenewalData;
  Context: Of<typeof contextData> & { action: 'added' | 'replaced' | 'unchanged' | 'removed' };
  ContextList: { current: string | null; contexts: Of<typeof contextData>[] };
  CurrentContext: { name: string; previous: string | null; file: string };

  // Measurements.
  Bench: BenchData;
  BenchComparison: Of<typeof compareBenches>;
  CheckDisk: Of<typeof toCheckDiskData>;
  CheckNet: CheckNetData;
  CheckPerf: {
    load: keyof typeof perfLoads;
    rate: number;
    clients: number;
    measuredMs: number;
    stopped: string | null;
    leftBehind: string | null;
    results: CheckResult[];
  };

  // The program.
  Version: { version: string; node: string; platform: string; licenses?: string };
  Help: { subject: string; text: string };
  Completion: { shell: string; script: string };
}

type Of<Make extends (...args: never) => unknown> = Awaited<ReturnType<Make>>;
type DataOf<Make extends (...args: never) => unknown> = Of<Make> extends { readonly data: infer Data } ? Data : never;
type ItemOf<Items> = Items extends AsyncIterable<infer Item> ? Item : never;
