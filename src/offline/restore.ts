import { resolve } from 'node:path';
import { RaftctlError, rethrowAfterChanges } from '../base/errors.js';
import { nodeList } from '../base/words.js';
import {
  type RestoredNode,
  type RestorePlan,
  type RestoreResult,
  replacesCluster,
} from '../planning/recovery/index.js';
import {
  backUpDirectory,
  installRecords,
  RestoredDirectory,
  refuseRetiredId,
  withStore,
  writeRecoveryNote,
} from '../storage/offline/index.js';
import { noteOfPlan, shortId } from './recover.js';
import { backupPath } from './reset.js';
import { openRestoredState, originOf, type ReadOptions, readRestorable } from './restored-snapshot.js';

/** The steps of a restore, in order. Each is reported before it starts. */
export type RestoreStep = 'check' | 'build' | 'copy' | 'begin' | 'install' | 'end';

interface RestoreOptions extends ReadOptions {
  readonly dataDir: string;
  /** The snapshot file of the plan. */
  readonly file: string;
  /** Checksum of the plan file. It identifies an interrupted run. */
  readonly planId: string;
  /** The node that will own the directory. Needed if it is empty. */
  readonly nodeId: number | undefined;
  /** Folder for the backup. Default: the parent of the data directory. */
  readonly backupDir: string | undefined;
  readonly onStep?: (step: RestoreStep) => void;
}

/**
 * Applies a restore plan to one data directory. It builds a new database from the snapshot, makes a backup of the old
 * content, and then replaces it.
 *
 * A note in the directory marks the restore as begun. After a crash the node refuses to start, and the same command
 * finishes the restore.
 *
 * @throws RaftctlError with nothing changed: E_REFUSED if plan, file and directory do not belong together,
 * E_DATA_DIR_LOCKED if the node runs, E_CORRUPT if the file is damaged
 */
export async function applyRestore(plan: RestorePlan & RestoreResult, options: RestoreOptions): Promise<RestoredNode> {
  const { planId, onStep } = options;
  const path = resolve(options.dataDir);
  const directory = await RestoredDirectory.open(path);
  try {
    const note = await noteOfPlan(path, planId);
    const { id, role, address } = memberOf(plan, directory, options.nodeId);
    const already = note?.state === 'done';
    let backup = note?.backup ?? '';
    if (!already) {
      onStep?.('check');
      if (note === undefined) await checkOldContent(plan, directory, id);
      onStep?.('build');
      const staging = await directory.createStaging();
      await build(plan, options, staging, id).catch(async (thrown: unknown) => {
        // The wrong file may fail in any way before its end.
        const isRefused = thrown instanceof RaftctlError && thrown.code === 'E_REFUSED';
        const { file, identity } = options;
        if (!isRefused) checkFile(plan, file, (await readRestorable(file, { identity })).sha256);
        throw thrown;
      });
      if (note === undefined) {
        if (directory.identity !== undefined) {
          onStep?.('copy');
          const wanted = backupPath(path, options.backupDir, `restore-${shortId(planId)}.backup`);
          backup = await backUpDirectory(path, wanted);
        }
        onStep?.('begin');
        await writeRecoveryNote(path, { kind: 'restore', planId, state: 'begun', backup });
      }
      onStep?.('install');
      await directory.install(staging);
      onStep?.('end');
      await writeRecoveryNote(path, { kind: 'restore', planId, state: 'done', backup }).catch(rethrowAfterChanges);
    }
    const { index, term } = plan.start;
    return { id, role, address, already, incarnation: plan.incarnation.after, index, term, backup: backup || null };
  } finally {
    await directory.close();
  }
}

/** The member of the plan that owns, or will own, the directory. */
function memberOf({ members }: RestorePlan, { path, identity }: RestoredDirectory, wanted: number | undefined) {
  const id = identity?.nodeId ?? wanted;
  if (wanted !== undefined && id !== wanted) {
    throw new RaftctlError('E_REFUSED', `${path} is the directory of node ${id}, not of node ${wanted}`);
  }
  const member = members.find((candidate) => candidate.id === id);
  if (member !== undefined) return member;
  const ids = members.map((candidate) => candidate.id);
  if (id !== undefined) throw new RaftctlError('E_REFUSED', `the plan is for ${nodeList(ids)}, not for node ${id}`);
  throw new RaftctlError('E_USAGE', `${path} is empty, so it needs a node id`, {
    hint: `--id, one of ${ids.join(', ')}`,
  });
}

function checkFile({ snapshot }: RestorePlan, file: string, sha256: string): void {
  if (sha256 === snapshot.sha256) return;
  throw new RaftctlError('E_REFUSED', `${file} is not the snapshot of this plan`, {
    facts: [`sha256 of the file: ${sha256}`, `of the plan: ${snapshot.sha256}`],
  });
}

async function checkOldContent(plan: RestorePlan, directory: RestoredDirectory, id: number): Promise<void> {
  const { path, identity } = directory;
  await refuseRetiredId(path, id);
  if (identity === undefined || identity.clusterId === '') return;
  const { clusterId, incarnation, origin } = identity;
  if (clusterId !== plan.clusterId) {
    const message = `${path} belongs to cluster ${clusterId}, and the plan makes cluster ${plan.clusterId}`;
    const replace = '; or, if the restored cluster replaces this one, make the plan again with --same-cluster';
    const hint = `name an empty directory, and --id${clusterId === plan.snapshot.clusterId ? replace : ''}`;
    throw new RaftctlError('E_REFUSED', message, { hint });
  }
  const { before, after } = plan.incarnation;
  if (incarnation <= before) return;
  if (!replacesCluster(plan) || incarnation >= after) {
    const message = `${path} belongs to the cluster of this plan or of a later one, and may have changed since`;
    const latest = replacesCluster(plan) ? `, with --same-cluster --latest-incarnation ${incarnation}` : '';
    throw new RaftctlError('E_REFUSED', message, { hint: `to restore it once more, make another plan${latest}` });
  }
  // An earlier plan that never got a leader has nothing to lose.
  if (origin !== undefined && origin.previousIncarnation <= before && (await directory.endsAt(origin.index))) return;
  const message = `node ${id} has incarnation ${incarnation}, but the plan knows only ${before}`;
  const hint = `make the plan again, with --same-cluster --latest-incarnation ${incarnation}`;
  throw new RaftctlError('E_REFUSED', message, { hint });
}

/** Builds the new data directory in `folder`. It reads the file once, so only the end shows that it is the right one. */
async function build(
  plan: RestorePlan & RestoreResult,
  options: RestoreOptions,
  folder: string,
  nodeId: number,
): Promise<void> {
  const { file, planId } = options;
  await using state = await openRestoredState(file, plan, options);
  await withStore(folder, { nodeId, stateMachine: plan.stateMachine }, async (store) => {
    await store.adopt(plan.clusterId, plan.stateMachine, plan.incarnation.after);
    await installRecords(store, state.header, state.chunks);
    await store.noteFindings({ origin: originOf(plan, planId) });
  });
  checkFile(plan, file, state.fileSha256());
  if (state.resultSha256() === plan.resultSha256) return;
  throw new RaftctlError('E_REFUSED', 'this version restores a different state than the plan expects', {
    hint: 'apply the plan with the version that made it, or make it again; all nodes need the same plan',
  });
}
