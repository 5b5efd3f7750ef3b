import { stat, statfs } from 'node:fs/promises';
import { resolve } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { type ConfState, Entry, type HardState } from '../../gen/raft/v1/raft.js';
import type { DescribedEntry } from '../../node/api.js';
import type { NodeSettings } from '../../node/ports.js';
import { summarize } from '../../node/report.js';
import { readMembers } from '../../node/state/member-records.js';
import { ReplicatedState } from '../../node/state/replicated-state.js';
import { SESSIONS_MAX } from '../../node/state/sessions.js';
import { StateHash } from '../../node/state/state-hash.js';
import {
  type CompactedDatabase,
  checkDirectory,
  compactDatabase,
  copyDataDirectory,
  copyVerified,
  type DatabaseDetails,
  type DirectoryCheck,
  type FileSystem,
  type FlushTrial,
  fileSystemOf,
  OfflineDirectory,
  type OfflineReading,
  trialBytesMax,
  tryFlushes,
} from '../../storage/offline/index.js';
import { loadStateMachine } from '../load-state-machine.js';
import { backupPath } from './reset.js';

/** Which database was looked at, and as of when. */
export interface LookedAt {
  readonly dataDir: string;
  readonly nodeId: number;
  readonly database: DatabaseDetails;
}

/** What a data directory says of its node. */
export interface OfflineInfo extends LookedAt {
  readonly clusterId: string;
  readonly clusterName: string;
  readonly incarnation: number;
  readonly supersededBy: number | undefined;
  readonly instance: string;
  readonly stateMachine: string;
  readonly createdAt: string;
  readonly hardState: HardState;
  readonly applied: { readonly index: number; readonly term: number };
  readonly log: { readonly first: number; readonly last: number };
  readonly configIndex: number;
  readonly confState: ConfState;
  readonly members: readonly { readonly id: number; readonly name: string; readonly address: string }[];
  readonly settings: NodeSettings;
}

/** @throws RaftctlError as `OfflineDirectory.open` */
export function offlineInfo(dataDir: string): Promise<OfflineInfo> {
  const instead = (id: number, at: string) => `ask the node: raftctl node show ${id}${at}`;
  return readStopped(dataDir, instead, async (reading, directory) => {
    const { clusterId, incarnation, supersededBy, instance, stateMachine, createdAt } = directory.identity;
    const settings = await directory.settings();
    const { hardState, applied, bounds, bootstrapSpec } = reading.stored;
    return {
      ...lookedAt(reading, directory),
      ...{ clusterId, incarnation, supersededBy, instance, stateMachine, createdAt, settings, hardState },
      clusterName: bootstrapSpec?.name ?? '',
      applied: { index: applied.index, term: applied.term },
      log: { first: bounds.truncatedIndex + 1, last: bounds.lastIndex },
      configIndex: applied.configIndex,
      confState: applied.confState,
      members: readMembers(reading.view).map(({ id, name, address }) => ({ id, name, address })),
    };
  });
}

/** Which entries; `last` counts from the end. */
export interface EntryWish {
  readonly from: number | undefined;
  readonly to: number | undefined;
  readonly last: number | undefined;
}

export interface OfflineEntries extends LookedAt {
  readonly first: number;
  readonly lastIndex: number;
  readonly commit: number;
  readonly applied: number;
  readonly entries: readonly DescribedEntry[];
}

/** Entries of the log, each verified. @throws RaftctlError as `OfflineDirectory.open` */
export function offlineEntries(dataDir: string, { from, to, last }: EntryWish): Promise<OfflineEntries> {
  const instead = (id: number, at: string) => `ask the node: raftctl log list --node ${id}${at}`;
  return readStopped(dataDir, instead, async (reading, directory) => {
    const { bounds, hardState, applied } = reading.stored;
    const [first, lastIndex] = [bounds.truncatedIndex + 1, bounds.lastIndex];
    const start = last === undefined ? (from ?? first) : Math.max(first, lastIndex - last + 1);
    const state = await replicatedState(directory.identity.stateMachine);
    const entries: DescribedEntry[] = [];
    for (const entry of reading.entries(start, to)) {
      const summary = state === undefined ? `${entry.data.length} bytes` : summarize(entry, state);
      const size = Entry.encode(entry).finish().length;
      entries.push({ entry, summary, size, committed: entry.index <= hardState.commit });
    }
    const { commit } = hardState;
    return { ...lookedAt(reading, directory), first, lastIndex, commit, applied: applied.index, entries };
  });
}

/** Only raftctl's own machines can say what an entry means: one of the user's own is not known by its name alone. */
async function replicatedState(machine: string): Promise<ReplicatedState | undefined> {
  if (machine !== 'kv' && machine !== 'register') return undefined;
  return new ReplicatedState(await loadStateMachine(machine), SESSIONS_MAX);
}

/** Reads everything and names what is damaged. @throws RaftctlError as `OfflineDirectory.open` */
export function offlineCheck(dataDir: string): Promise<LookedAt & DirectoryCheck> {
  const instead = (id: number, at: string) =>
    `stop node ${id}, or check a copy of its disk; to compare running nodes: raftctl cluster verify${at}`;
  return readStopped(dataDir, instead, async (reading, directory) => ({
    ...(await checkDirectory(reading, directory.identity.clusterId)),
    ...lookedAt(reading, directory),
  }));
}

export interface OfflineHash extends LookedAt {
  /** Where apply stands, and the hash that `cluster verify` would tell of a node which stands there; null on a node without a cluster. */
  readonly state: {
    readonly index: number;
    readonly hash: string;
    readonly records: number;
    readonly bytes: number;
  } | null;
}

/** The hash of the applied state. @throws RaftctlError as `OfflineDirectory.open`, E_CORRUPT */
export function offlineHash(dataDir: string): Promise<OfflineHash> {
  const instead = (_: number, at: string) => `ask the cluster: raftctl cluster verify${at}`;
  return readStopped(dataDir, instead, async (reading, directory) => {
    const looked = lookedAt(reading, directory);
    const { applied } = reading.stored;
    if (applied.index === 0) return { ...looked, state: null };
    const hash = new StateHash(applied);
    await reading.eachRecord((record) => hash.add(record));
    const { records, bytes } = hash;
    return { ...looked, state: { index: applied.index, hash: hash.digest(), records, bytes } };
  });
}

/** Copies the directory and verifies the copy. @throws RaftctlError as `OfflineDirectory.open` and `copyVerified` */
export async function offlineCopy(
  dataDir: string,
  to: string,
  compact: boolean,
): Promise<LookedAt & { readonly to: string }> {
  const directory = await OfflineDirectory.open(dataDir, (_, at) => `save a snapshot: raftctl snapshot save FILE${at}`);
  try {
    const looked = await directory.read((reading) => lookedAt(reading, directory));
    await copyVerified(directory, resolve(to), compact);
    return { ...looked, to };
  } finally {
    await directory.close();
  }
}

export interface CompactOptions {
  readonly dataDir: string;
  /** Folder for a copy; undefined: the one that the data directory is in. */
  readonly backupDir: string | undefined;
  readonly now: Date;
  /** Throws where it must not be. */
  readonly permit: (facts: LookedAt & { readonly confirmedBy: string }) => Promise<void>;
}

/**
 * Writes the database of a stopped node anew, behind a copy of its directory.
 * @throws RaftctlError E_DATA_DIR_LOCKED while the node runs, and as `compactDatabase`
 */
export async function offlineCompact(
  options: CompactOptions,
): Promise<LookedAt & CompactedDatabase & { readonly backup: string }> {
  const { dataDir, backupDir, now, permit } = options;
  const directory = await OfflineDirectory.open(dataDir, (id) => `stop node ${id} first`);
  try {
    const facts = await directory.read((reading) => {
      const { nodeId, clusterId } = directory.identity;
      const confirmedBy = reading.stored.bootstrapSpec?.name || clusterId || `n${nodeId}`;
      return { ...lookedAt(reading, directory), confirmedBy };
    });
    await permit(facts);
    const backup = backupPath(dataDir, 'compact', now, backupDir);
    await copyDataDirectory(resolve(dataDir), backup);
    const compacted = await compactDatabase(directory.path);
    const { confirmedBy: _, ...looked } = facts;
    return { ...looked, ...compacted, backup };
  } finally {
    await directory.close();
  }
}

/** Reads the directory of a stopped node. @param instead what to do while it runs */
async function readStopped<T>(
  dataDir: string,
  instead: (nodeId: number, endpoint: string) => string,
  use: (reading: OfflineReading, directory: OfflineDirectory) => Promise<T>,
): Promise<T> {
  const directory = await OfflineDirectory.open(dataDir, instead);
  try {
    return await directory.read((reading) => use(reading, directory));
  } finally {
    await directory.close();
  }
}

function lookedAt({ environment }: OfflineReading, { path, identity }: OfflineDirectory): LookedAt {
  return { dataDir: path, nodeId: identity.nodeId, database: environment.details };
}

/** What a folder is on. */
export interface ExaminedDisk {
  readonly fileSystem: FileSystem;
  readonly freeBytes: number;
  /** Whether it was written to: not over a network, where no database can be opened, nor where there is too little room. */
  readonly tried: boolean;
}

/**
 * Looks at what a folder is on, and writes to it as a node would. Leaves nothing behind.
 * @throws RaftctlError E_USAGE where the folder is not there or cannot be written to, E_DISK where a write fails
 */
export async function examineDisk(trial: FlushTrial): Promise<ExaminedDisk> {
  const { folder } = trial;
  const found = await stat(folder).catch(() => undefined);
  if (!found?.isDirectory()) {
    throw new RaftctlError('E_USAGE', `there is no folder ${folder}`, {
      hint: 'name one that is there, on the disk that the node is to have',
    });
  }
  const fileSystem = await fileSystemOf(folder);
  const { bavail, bsize } = await statfs(folder);
  const freeBytes = bavail * bsize;
  const tried = fileSystem.kind !== 'network' && freeBytes >= trialBytesMax;
  if (tried) await tryFlushes(trial).catch((thrown: unknown) => refuse(thrown, folder));
  return { fileSystem, freeBytes, tried };
}

function refuse(thrown: unknown, folder: string): never {
  if (thrown instanceof RaftctlError) throw thrown;
  throw new RaftctlError('E_USAGE', `cannot write in ${folder}: ${messageOf(thrown)}`, { cause: thrown });
}
