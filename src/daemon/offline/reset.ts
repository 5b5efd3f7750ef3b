import { basename, dirname, join, resolve } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import { readMembers } from '../../node/state/member-records.js';
import type { FencedNode } from '../../recovery/index.js';
import { copyDataDirectory, emptyDirectory, OfflineDirectory, readRetiredIds } from '../../storage/offline/index.js';

/** Whose data directory is to be emptied, as far as it says. */
export interface ResetFacts {
  readonly nodeId: number;
  /** Empty where the node belongs to no cluster. */
  readonly clusterId: string;
  readonly clusterName: string;
  readonly incarnation: number;
  /** What it was when it last ran; `unknown` where the directory is damaged. */
  readonly membership: 'voter' | 'learner' | 'none' | 'unknown';
  /** A reset of this directory was interrupted. */
  readonly isBegun: boolean;
  /** It has heard that its cluster was recovered without it. */
  readonly isFenced: boolean;
}

export interface ResetOptions {
  readonly dataDir: string;
  /** Folder for a copy; undefined: the one that the data directory is in; null: no copy. */
  readonly backupDir?: string | undefined | null;
  readonly now: Date;
  /** Throws where it must not be. */
  readonly permit: (facts: ResetFacts) => Promise<void>;
}

/** What is left. */
export interface ResetNode extends ResetFacts {
  readonly dataDir: string;
  /** Null where there is no copy. */
  readonly backup: string | null;
}

/**
 * Empties the data directory of a node that does not run. What stays is a note of its id, under which no node starts there again.
 * @throws RaftctlError E_USAGE where it is no data directory, E_DATA_DIR_LOCKED, and whatever `permit` throws
 */
export async function resetNode({ dataDir, backupDir, now, permit }: ResetOptions): Promise<ResetNode> {
  const directory = await OfflineDirectory.open(dataDir);
  try {
    const facts = await factsOf(directory);
    await permit(facts);
    const path = resolve(dataDir);
    let backup: string | null = null;
    if (backupDir !== null) {
      backup = backupPath(path, 'reset', now, backupDir);
      await copyDataDirectory(path, backup);
    }
    await emptyDirectory(directory);
    return { ...facts, dataDir, backup };
  } finally {
    await directory.close();
  }
}

async function factsOf(directory: OfflineDirectory): Promise<ResetFacts> {
  const { nodeId, clusterId, incarnation, supersededBy } = directory.identity;
  const isBegun = (await readRetiredIds(directory.path)).includes(nodeId);
  const identity = { nodeId, clusterId, incarnation, isBegun, isFenced: supersededBy !== undefined };
  if (clusterId === '') return { ...identity, clusterName: '', membership: 'none' };
  try {
    return await directory.read(({ stored }) => {
      const { voters, votersOutgoing, learners, learnersNext } = stored.applied.confState;
      const isIn = (...sets: (readonly number[])[]) => sets.some((set) => set.includes(nodeId));
      const membership = isIn(voters, votersOutgoing) ? 'voter' : isIn(learners, learnersNext) ? 'learner' : 'none';
      return { ...identity, clusterName: stored.bootstrapSpec?.name ?? '', membership };
    });
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError) || thrown.code !== 'E_CORRUPT') throw thrown;
    return { ...identity, clusterName: '', membership: 'unknown' };
  }
}

/**
 * Where a data directory is copied to before something is done to it: beside it, unless another folder is named.
 * @param what is done to it
 */
export function backupPath(dataDir: string, what: string, now: Date, folder: string | undefined): string {
  const path = resolve(dataDir);
  const stamp = now.toISOString().replace(/[-:]|\.\d+/g, '');
  return join(resolve(folder ?? dirname(path)), `${basename(path)}.${what}-${stamp}`);
}

/**
 * Lets a stopped node take part again that was fenced off, because a copy of its cluster was taken for the cluster.
 * @param permit throws if the node must stay fenced off
 * @throws RaftctlError E_REFUSED for a node that is not fenced off, E_DATA_DIR_LOCKED while it runs, and what `permit` throws
 */
export async function unfenceNode(dataDir: string, permit: (node: FencedNode) => Promise<void>): Promise<FencedNode> {
  const directory = await OfflineDirectory.open(dataDir);
  try {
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
    await directory.setIdentity({ ...directory.identity, supersededBy: undefined, copies: [...copies, supersededBy] });
    return node;
  } finally {
    await directory.close();
  }
}
