import { dirname, resolve } from 'node:path';
import { assert } from '../base/assert.js';
import { RaftctlError, rethrowAfterChanges } from '../base/errors.js';
import { silentLogger } from '../base/logger.js';
import { nodeList } from '../base/words.js';
import { builtInName, loadStateMachine } from '../machine-loader/index.js';
import { applyWholeLog } from '../node/loop/applier.js';
import { recoverRecords } from '../node/state/offline-records.js';
import {
  contentDigest,
  laterRevision,
  type PlannedSurvivor,
  planAgainHint,
  type RecoveryPlan,
  type RestoredNode,
  recoveredWithout,
} from '../planning/recovery/index.js';
import { confStateEqual } from '../raft/conf-change.js';
import {
  backUpDirectory,
  exists,
  installSnapshotFile,
  newInstance,
  OfflineDirectory,
  readRecoveryNote,
  readSettings,
  verifySnapshotFile,
  withStore,
  writeOfflineSnapshot,
  writeRecoveryNote,
  writeSettings,
} from '../storage/offline/index.js';
import { upgradeDirectory as upgrade } from '../upgrade/index.js';
import { collectFrom } from './collect.js';
import { backupPath } from './reset.js';
import { continueKvRevisions, endKvLeases, firstHeader, originOf } from './restored-snapshot.js';

/** The steps of a recovery, in order. Each is reported before it starts. */
export type RecoveryStep = 'check' | 'copy' | 'begin' | 'apply' | 'snapshot' | 'install' | 'identity' | 'end';

interface RecoveryOptions {
  readonly dataDir: string;
  /** Checksum of the plan file. It identifies an interrupted run. */
  readonly planId: string;
  /** The snapshot file that was written on the base. All other survivors need it. */
  readonly snapshot?: string | undefined;
  /** Folder for the backup, and on the base for the snapshot file. Default: the parent of the data directory. */
  readonly backupDir?: string | undefined;
  /** As for `node start`. Needed if the state machine is a module of the user. */
  readonly stateMachine?: string | undefined;
  readonly onStep?: (step: RecoveryStep) => void;
}

/** The result of applying a recovery plan to one node. */
export interface RecoveredNode extends Omit<RestoredNode, 'address'> {
  readonly isBase: boolean;
  readonly backup: string;
  /** The file that the other survivors are rebuilt from. */
  readonly snapshot: string;
  /** Settings that kept the node from leading, and are now off. */
  readonly lifted: readonly ('drained' | 'electionsPaused')[];
}

/**
 * Applies a recovery plan to one survivor. The base applies its whole log and writes a snapshot file with the new
 * configuration. Every survivor, the base too, then installs that file. All start with the same index, term and state.
 *
 * A note in the directory marks the recovery as begun. After a crash the node refuses to start, and the same command
 * finishes the recovery.
 *
 * @throws RaftctlError E_REFUSED, with nothing changed, if the directory is not as the plan describes it
 */
export function applyRecovery(plan: RecoveryPlan, options: RecoveryOptions): Promise<RecoveredNode> {
  const { dataDir, planId, onStep } = options;
  return OfflineDirectory.use(dataDir, async (directory) => {
    const survivor = survivorOf(plan, directory);
    const { id, role, isBase } = survivor;
    const { index, term } = plan.start;
    const note = await noteOfPlan(dataDir, planId);
    const backupDir = options.backupDir ?? (note && dirname(note.backup));
    const stem = backupPath(dataDir, backupDir, `recovery-${shortId(planId)}`);
    const snapshot = isBase ? `${stem}.snap` : options.snapshot ? resolve(options.snapshot) : '';
    const already = note?.state === 'done';
    let backup = note?.backup ?? `${stem}.backup`;
    const result = { id, role, isBase, already, incarnation: plan.incarnation.after, index, term, backup, snapshot };
    if (already) return { ...result, lifted: [] };

    if (note === undefined) {
      onStep?.('check');
      await checkAsCollected(plan, survivor, directory);
      await (isBase ? machineOf(directory, options) : checkSnapshot(plan, id, snapshot));
      onStep?.('copy');
      backup = await backUpDirectory(dataDir, backup);
      onStep?.('begin');
      await writeRecoveryNote(dataDir, { kind: 'recovery', planId, state: 'begun', backup });
    }

    const lifted = await finish(plan, directory, { isBase, id, snapshot, backup }, options).catch(rethrowAfterChanges);
    return { ...result, backup, lifted };
  });
}

/** The steps after the note. Each can be repeated. Returns the settings that were lifted. */
async function finish(
  plan: RecoveryPlan,
  directory: OfflineDirectory,
  { id, isBase, snapshot, backup }: Pick<RecoveredNode, 'id' | 'isBase' | 'snapshot' | 'backup'>,
  options: RecoveryOptions,
): Promise<RecoveredNode['lifted']> {
  const { dataDir, planId, onStep } = options;
  const bounds = await directory.read(({ stored }) => stored.bounds);
  if (bounds.truncatedIndex !== plan.start.index || bounds.truncatedTerm !== plan.start.term) {
    if (isBase) await writeBaseSnapshot(plan, directory, snapshot, options);
    else await checkSnapshot(plan, id, snapshot);
    onStep?.('install');
    await withStore(dataDir, { ...directory.identity, upgrade }, (store) => installSnapshotFile(store, snapshot));
  }

  onStep?.('identity');
  const lifted = await liftSettings(dataDir);
  await directory.updateIdentity({
    incarnation: plan.incarnation.after,
    // If the plan is later applied to the backup too, the peers must tell the two directories apart.
    instance: newInstance(),
    origin: originOf(plan, planId),
    // A survivor that was started too early may have been fenced off by this very plan.
    supersededBy: undefined,
    lost: undefined,
  });
  await directory.unmarkCopy();
  onStep?.('end');
  await writeRecoveryNote(dataDir, { kind: 'recovery', planId, state: 'done', backup });
  return lifted;
}

/** The note of an earlier run of this plan, if any. @throws RaftctlError E_REFUSED if another plan is unfinished */
export async function noteOfPlan(path: string, planId: string) {
  const note = await readRecoveryNote(path);
  if (note?.planId === planId) return note;
  if (note?.state !== 'begun') return undefined;
  throw new RaftctlError('E_REFUSED', `${path} is in the middle of a ${note.kind} by another plan, ${note.planId}`, {
    hint: 'finish that plan first, or put back the copy that it made',
  });
}

/** The part of a plan's checksum that appears in file names and events. */
export const shortId = (planId: string) => planId.slice(0, 12);

function survivorOf(plan: RecoveryPlan, { identity }: OfflineDirectory): PlannedSurvivor {
  const survivor = plan.survivors.find(({ id }) => id === identity.nodeId);
  if (survivor !== undefined) return survivor;
  const nodes = nodeList(plan.survivors.map(({ id }) => id));
  const isLost = plan.lost.some(({ id }) => id === identity.nodeId);
  throw new RaftctlError('E_REFUSED', `the plan is for ${nodes}; this is the directory of node ${identity.nodeId}`, {
    hint: isLost
      ? 'the plan names it as lost, so it can only join as a new node: raftctl node reset --help'
      : undefined,
  });
}

async function checkAsCollected(plan: RecoveryPlan, survivor: PlannedSurvivor, directory: OfflineDirectory) {
  const { id, isBase, content, logDigest, commit } = survivor;
  const { clusterId, incarnation, supersededBy } = directory.identity;
  const changed = (fact: string) =>
    new RaftctlError('E_REFUSED', `the data directory of node ${id} is not as it was collected`, {
      facts: [fact],
      hint: planAgainHint,
    });
  if (clusterId !== plan.clusterId || incarnation !== plan.incarnation.before) {
    throw changed(`it belongs to cluster ${clusterId}, incarnation ${incarnation}`);
  }
  if (supersededBy !== undefined && supersededBy !== plan.incarnation.after) throw recoveredWithout(id, supersededBy);
  // Damaged settings must fail now, not when the recovery is half done.
  await readSettings(directory.path);
  const now = await collectFrom(directory, new Date(0));
  const { log, hardState } = now;
  const isSame = isBase ? contentDigest(now) === content : now.logDigest === logDigest && hardState.commit === commit;
  if (!isSame || hardState.term >= plan.start.term) {
    throw changed(`last ${log.last}, term ${hardState.term}, commit ${hardState.commit} by now`);
  }
}

async function checkSnapshot(plan: RecoveryPlan, id: number, path: string) {
  const { clusterId, stateMachine, start, base, incarnation, createdAt } = plan;
  if (!(await exists(path))) {
    throw new RaftctlError('E_USAGE', `node ${id} needs the snapshot of node ${base}`, {
      hint: `copy the snapshot that the recovery of node ${base} has written, and name it: --snapshot FILE`,
    });
  }
  const { header } = await verifySnapshotFile(path);
  const isSameCluster = header.clusterId === clusterId && header.stateMachine === stateMachine;
  const isSameEntry = header.index === start.index && header.term === start.term;
  // A rehearsal on a copy gives the same entry, but other records.
  const isSamePlan = header.incarnation === incarnation.after && header.createdMs === Date.parse(createdAt);
  const isSameConfiguration = header.confState && confStateEqual(header.confState, start.confState);
  if (isSameCluster && isSameEntry && isSamePlan && isSameConfiguration) return;
  throw new RaftctlError('E_REFUSED', `${path} is not the snapshot of this plan`, {
    facts: [
      `wanted: index ${start.index}, term ${start.term}, planned at ${createdAt}`,
      `found:  index ${header.index}, term ${header.term}, made at ${new Date(header.createdMs).toJSON()}`,
    ],
    hint: `copy the snapshot that this plan has written on node ${base}`,
  });
}

/** Loads the state machine of a directory. @throws RaftctlError E_USAGE, E_WRONG_STATE_MACHINE */
async function machineOf({ identity }: OfflineDirectory, options: RecoveryOptions) {
  const { stateMachine = builtInName(identity.stateMachine) } = options;
  const machine = await loadStateMachine(stateMachine);
  if (machine.name === identity.stateMachine) return machine;
  const message = `the cluster runs a ${identity.stateMachine}, --state-machine ${stateMachine} is a ${machine.name}`;
  throw new RaftctlError('E_WRONG_STATE_MACHINE', message);
}

/** Applies the whole log of the base, and writes its state with the new configuration to a file. */
async function writeBaseSnapshot(
  plan: RecoveryPlan,
  directory: OfflineDirectory,
  path: string,
  options: RecoveryOptions,
): Promise<void> {
  const { identity } = directory;
  const { planId, onStep } = options;
  onStep?.('apply');
  const machine = await machineOf(directory, options);
  const applied = await withStore(directory.path, { ...identity, upgrade }, (store) =>
    applyWholeLog(store, machine, silentLogger),
  );
  const { last } = survivorOf(plan, directory);
  assert(applied.index === last, `applied up to ${applied.index}, not ${last}`);
  onStep?.('snapshot');
  await directory.read(({ stored, view }) => {
    const header = firstHeader(plan, stored.bootstrapSpec);
    const event = { ...plan, atMs: header.createdMs, text: eventText(plan, planId) };
    return writeOfflineSnapshot(view, path, header, (txn) => {
      recoverRecords(txn, applied, header, { ...event, laterRevision: (last) => laterRevision(last, plan) });
      if (machine.name === 'kv') endKvLeases(txn, continueKvRevisions(txn, plan));
    });
  });
}

function eventText({ incarnation, start, lost, base }: RecoveryPlan, planId: string): string {
  const { voters, learners } = start.confState;
  const rest = learners.length === 0 ? '' : `, learners ${learners.join(',')}`;
  const gone = lost.map(({ id }) => id).join(',') || 'none';
  return `recovered without a quorum by plan ${shortId(planId)}: incarnation ${incarnation.before} -> ${incarnation.after}, from node ${base}, voters ${voters.join(',')}${rest}, lost ${gone}`;
}

/** A drained or paused node may be the only survivor, so it must be allowed to lead. Returns the lifted settings. */
async function liftSettings(dataDir: string) {
  const settings = await readSettings(dataDir);
  const lifted = (['drained', 'electionsPaused'] as const).filter((key) => settings[key]);
  if (lifted.length > 0) await writeSettings(dataDir, { ...settings, drained: false, electionsPaused: false });
  return lifted;
}
