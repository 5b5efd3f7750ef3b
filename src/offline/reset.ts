import { basename, dirname, join, resolve } from 'node:path';
import { RaftctlError } from '../base/errors.js';
import { readMembers } from '../node/state/member-records.js';
import type { FencedNode } from '../planning/recovery/index.js';
import { backUpDirectory, OfflineDirectory, readIdentity, readRetiredIds } from '../storage/offline/index.js';

/** The node whose data directory will be emptied. */
export interface ResetFacts {
  readonly nodeId: number;
  /** Empty if the node belongs to no cluster. */
  readonly clusterId: string;
  readonly clusterName: string;
  readonly incarnation: number;
  /** Its last role; `unknown` if the directory is damaged, or its disk is full. */
  readonly membership: 'voter' | 'learner' | 'none' | 'unknown';
  /** The index of its last applied configuration; 0 for a fresh or damaged directory. */
  readonly configIndex: number;
  /** A reset of this directory was interrupted. */
  readonly isBegun: boolean;
  /** That reset has removed the database. It was confirmed, and has made the backup. */
  readonly isHalfEmpty: boolean;
  /** The node has learned that its cluster was recovered without it. */
  readonly isFenced: boolean;
  /** The nodes that earlier resets have removed from this directory. */
  readonly earlierIds: readonly number[];
}

/** The result of a reset. `backup` is null if none was made. */
export type ResetNode = ResetFacts & { readonly dataDir: string; readonly backup: string | null };

interface ResetOptions {
  readonly dataDir: string;
  /** Folder for the backup, or null for no backup. Default: the parent of the data directory. */
  readonly backupDir?: string | undefined | null;
  readonly now: Date;
  /** Throws to refuse. */
  readonly permit: (facts: ResetFacts) => Promise<void>;
}

/**
 * Empties the data directory of a stopped node. A note remains, so that no node starts there with the same id.
 * @throws RaftctlError as `OfflineDirectory.open`, and errors of `permit`
 */
export function resetNode({ dataDir, backupDir, now, permit }: ResetOptions): Promise<ResetNode> {
  return OfflineDirectory.use(dataDir, async (directory) => {
    const facts = await factsOf(directory);
    await permit(facts);
    const wanted =
      backupDir === null || facts.isHalfEmpty ? null : backupPath(dataDir, backupDir, `reset-${timestamp(now)}`);
    const backup = wanted && (await backUpDirectory(resolve(dataDir), wanted));
    await directory.empty();
    return { ...facts, dataDir, backup };
  });
}

/**
 * The node whose reset of this directory is complete, if a new reset would repeat it.
 * @param id the node that the caller means; by default the one that has the directory, or last had it
 */
export async function finishedReset(dataDir: string, id: number | undefined): Promise<number | undefined> {
  const [retired, owner] = await Promise.all([readRetiredIds(dataDir), readIdentity(dataDir)]);
  const meant = id ?? owner?.nodeId ?? retired.at(-1);
  return retired.find((one) => one === meant && one !== owner?.nodeId);
}

async function factsOf(directory: OfflineDirectory): Promise<ResetFacts> {
  const { nodeId, clusterId, incarnation, supersededBy } = directory.identity;
  const retired = await readRetiredIds(directory.path);
  const isBegun = retired.includes(nodeId);
  const isHalfEmpty = isBegun && !(await directory.hasDatabase());
  const earlierIds = retired.filter((id) => id !== nodeId);
  const identity = {
    nodeId,
    clusterId,
    incarnation,
    isBegun,
    isHalfEmpty,
    earlierIds,
    isFenced: supersededBy !== undefined,
  };
  if (clusterId === '') return { ...identity, clusterName: '', membership: 'none', configIndex: 0 };
  try {
    return await directory.read(({ stored }) => {
      const { confState, configIndex } = stored.applied;
      const { voters, votersOutgoing, learners, learnersNext } = confState;
      const isIn = (...sets: (readonly number[])[]) => sets.some((set) => set.includes(nodeId));
      const membership = isIn(voters, votersOutgoing) ? 'voter' : isIn(learners, learnersNext) ? 'learner' : 'none';
      return { ...identity, clusterName: stored.bootstrapSpec?.name ?? '', membership, configIndex };
    });
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError) || !['E_CORRUPT', 'E_DISK'].includes(thrown.code)) throw thrown;
    return { ...identity, clusterName: '', membership: 'unknown', configIndex: 0 };
  }
}

/** Path for a backup of a data directory: its name with a suffix, in `folder` or next to the directory. */
export function backupPath(dataDir: string, folder: string | undefined, suffix: string): string {
  const path = resolve(dataDir);
  return join(resolve(folder ?? dirname(path)), `${basename(path)}.${suffix}`);
}

/** A time for file names, such as `20260131T120000Z`. */
export const timestamp = (now: Date) => now.toISOString().replace(/[-:]|\.\d+/g, '');

/**
 * Lets a stopped node take part again after it mistook a copy of its cluster for a recovery.
 * @param permit throws if the node must stay fenced off
 * @throws RaftctlError as `OfflineDirectory.open`, E_REFUSED if the node is not fenced off
 */
export function unfenceNode(dataDir: string, permit: (node: FencedNode) => Promise<void>): Promise<FencedNode> {
  return OfflineDirectory.use(dataDir, async (directory) => {
    const { nodeId, clusterId, incarnation, supersededBy, copies = [] } = directory.identity;
    if (supersededBy === undefined) {
      throw new RaftctlError('E_REFUSED', `node ${nodeId} is not fenced off`, { hint: 'start it' });
    }
    const node = await directory.read(({ stored, view }) => ({
      ...{ nodeId, clusterId, incarnation, supersededBy },
      clusterName: stored.bootstrapSpec?.name ?? '',
      members: readMembers(view).map(({ id, address }) => ({ id, address })),
    }));
    await permit(node);
    await directory.updateIdentity({ supersededBy: undefined, copies: [...copies, supersededBy] });
    return node;
  });
}
