import { resolve } from 'node:path';
import { RaftctlError } from '../base/errors.js';
import { Entry } from '../gen/raft/v1/raft.js';
import { loadStateMachine } from '../machine-loader/index.js';
import type { DescribedEntry } from '../node/api.js';
import { summarize } from '../node/report.js';
import { readMembers } from '../node/state/member-records.js';
import { ReplicatedState } from '../node/state/replicated-state.js';
import { SESSIONS_MAX } from '../node/state/sessions.js';
import { StateHash } from '../node/state/state-hash.js';
import {
  checkDirectory,
  compactDatabase,
  copyVerified,
  type HintIfRunning,
  OfflineDirectory,
  type OfflineReading,
  readSettings,
} from '../storage/offline/index.js';
import { backupPath, timestamp } from './reset.js';

// The `offline` commands. All of them throw RaftctlError as `OfflineDirectory.open`.

/** The database that a result comes from. */
export type LookedAt = ReturnType<typeof sourceOf>;

/** The result of `offlineInfo`. */
export type OfflineInfo = Awaited<ReturnType<typeof offlineInfo>>;

/** `offline info`: identity, settings, log bounds and members of a node. */
export function offlineInfo(dataDir: string) {
  const hint: HintIfRunning = (id, at) => `ask the node: raftctl node show ${id}${at}`;
  return inspect(dataDir, hint, async (reading, { identity }) => {
    const { clusterId, incarnation, supersededBy, instance, stateMachine, createdAt } = identity;
    const settings = await readSettings(dataDir);
    const { hardState, applied, bounds, bootstrapSpec } = reading.stored;
    return {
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

/** `offline entries`: the log entries in [from, to], or the `last` N. */
export function offlineEntries(
  dataDir: string,
  { from, to, last }: Record<'from' | 'to' | 'last', number | undefined>,
) {
  const hint: HintIfRunning = (id, at) => `ask the node: raftctl log list --node ${id}${at}`;
  return inspect(dataDir, hint, async (reading, directory) => {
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
    return { first, lastIndex, commit: hardState.commit, applied: applied.index, entries };
  });
}

/** Only the built-in state machines can be loaded by name to describe their entries. */
async function replicatedState(machine: string): Promise<ReplicatedState | undefined> {
  if (machine !== 'kv' && machine !== 'register') return undefined;
  return new ReplicatedState(await loadStateMachine(machine), SESSIONS_MAX);
}

/** `offline fsck`: verifies everything and lists the damage. */
export function offlineCheck(dataDir: string) {
  const hint: HintIfRunning = (id, at) =>
    `stop node ${id}, or check a copy of its disk; to compare running nodes: raftctl cluster verify${at}`;
  return inspect(dataDir, hint, (reading, { identity }) => checkDirectory(reading, identity.clusterId));
}

/** `offline hash`: the hash that `cluster verify` gives at the applied index. Null for a node without a cluster. */
export function offlineHash(dataDir: string) {
  const hint: HintIfRunning = (_, at) => `ask the cluster: raftctl cluster verify${at}`;
  return inspect(dataDir, hint, async (reading) => {
    const { applied } = reading.stored;
    if (applied.index === 0) return { state: null };
    if (applied.progress !== undefined) {
      const hint = 'start the node: it finishes the entry';
      throw new RaftctlError('E_REFUSED', `the node has stopped in the middle of entry ${applied.index + 1}`, { hint });
    }
    const hash = new StateHash(applied);
    for await (const run of reading.hashed()) hash.add(run);
    return { state: { index: applied.index, hash: hash.digest(), records: hash.records, bytes: hash.bytes } };
  });
}

/** `offline copy`: copies the directory and verifies the copy. @throws RaftctlError as `copyVerified` */
export function offlineCopy(dataDir: string, to: string, compact: boolean) {
  const copy = async (directory: OfflineDirectory) => {
    const source = await directory.read((reading) => sourceOf(reading, directory));
    await copyVerified(directory, resolve(to), compact);
    return { ...source, to };
  };
  return OfflineDirectory.use(dataDir, copy, (_, at) => `save a snapshot: raftctl snapshot save FILE${at}`);
}

interface CompactOptions {
  readonly dataDir: string;
  /** Folder for the backup. Default: the parent of the data directory. */
  readonly backupDir: string | undefined;
  readonly now: Date;
  /** Throws to refuse. `confirmedBy` is the name that the user must type. */
  readonly permit: (facts: LookedAt & { readonly confirmedBy: string }) => Promise<void>;
}

/** `offline compact`: rewrites the database, and keeps a backup. @throws RaftctlError as `compactDatabase` */
export function offlineCompact({ dataDir, backupDir, now, permit }: CompactOptions) {
  const compact = async (directory: OfflineDirectory) => {
    const { source, name } = await directory.read((reading) => ({
      source: sourceOf(reading, directory),
      name: reading.stored.bootstrapSpec?.name,
    }));
    await permit({ ...source, confirmedBy: name || directory.identity.clusterId || `n${source.nodeId}` });
    const backup = backupPath(dataDir, backupDir, `compact-${timestamp(now)}`);
    return { ...source, ...(await compactDatabase(dataDir, backup)) };
  };
  return OfflineDirectory.use(dataDir, compact, (id) => `stop node ${id} first`);
}

/** Reads the directory of a stopped node, and adds its source to the result. */
function inspect<T>(
  dataDir: string,
  hint: HintIfRunning,
  use: (reading: OfflineReading, directory: OfflineDirectory) => Promise<T>,
) {
  const read = (directory: OfflineDirectory) =>
    directory.read(async (reading) => ({ ...sourceOf(reading, directory), ...(await use(reading, directory)) }));
  return OfflineDirectory.use(dataDir, read, hint);
}

function sourceOf({ environment }: OfflineReading, { path, identity }: OfflineDirectory) {
  return { dataDir: path, nodeId: identity.nodeId, database: environment.details };
}
