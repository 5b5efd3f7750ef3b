import { createHash } from 'node:crypto';
import { RaftctlError } from '../base/errors.js';
import { DATA_FORMAT } from '../base/peer-facts.js';
import { ConfState } from '../gen/raft/v1/raft.js';
import { BootstrapSpec } from '../gen/raftctl/v1/cluster.js';
import { SnapshotFileHeader } from '../gen/raftctl/v1/storage.js';
import type { AgeIdentity } from '../input/age.js';
import { etcdSnapshot } from '../input/formats.js';
import { discard, type OnProgress, openStoredSnapshot, reporting, withSha256 } from '../input/snapshot-input.js';
import { NeededKeys } from '../kubernetes/encryption.js';
import { skipKvRevisions } from '../kv/machine/index.js';
import { decodeChange, markRestoredLeases, readRevisions, Table } from '../kv/machine/records.js';
import type { PlanOrigin, StateRecord, StateTxn } from '../node/ports.js';
import { KeyspacePrefix, scopedTxn } from '../node/state/keyspace.js';
import { decodeStoredRecord, restoreRecords } from '../node/state/offline-records.js';
import {
  laterRevision,
  type NamedNode,
  type Plan,
  type RestorePlan,
  replacesCluster,
  type SnapshotFacts,
} from '../planning/recovery/index.js';
import { decodeRecord } from '../snapshots/raftctl/tally.js';
import { readUpgraded } from '../snapshots/raftctl/upgraded.js';
import { readSnapshotHeader, rewrittenChunks, verifySnapshotFile } from '../storage/offline/snapshot-file.js';
import { chunkRuns } from '../storage/snapshots/snapshot-file.js';
import { namedNode } from './collect.js';
import { importedChunks, importFacts, openImport } from './imported-keys.js';

/** A restore changes only these three ranges. The data and the sessions lie between them. */
const KV_REVISIONS = {
  start: Uint8Array.of(KeyspacePrefix.machine, Table.revisions),
  end: Uint8Array.of(KeyspacePrefix.machine, Table.revisions + 1),
};
const KV_RESTORED = {
  start: Uint8Array.of(KeyspacePrefix.machine, Table.restored),
  end: Uint8Array.of(KeyspacePrefix.machine, Table.restored + 1),
};
const CLUSTER_RECORDS = { start: Uint8Array.of(KeyspacePrefix.members) };

function isRewritten(key: Uint8Array, stateMachine: string): boolean {
  if (key[0] !== KeyspacePrefix.machine) return (key[0] ?? 0) >= KeyspacePrefix.members;
  return stateMachine === 'kv' && (key[1] === Table.revisions || key[1] === Table.restored);
}

/** How a snapshot file is read. */
export interface ReadOptions {
  /** For an encrypted file. */
  readonly identity?: AgeIdentity | undefined;
  readonly onProgress?: OnProgress | undefined;
}

async function openRestorable(path: string, { identity, onProgress }: ReadOptions) {
  return reporting(await openStoredSnapshot(path, identity, etcdSnapshot), onProgress);
}

/** Verifies a snapshot file and returns the facts that a restore needs. @throws RaftctlError as `readSnapshotFile` */
export async function readRestorable(
  path: string,
  options: ReadOptions = {},
): Promise<SnapshotFacts & { readonly excerpt?: Excerpt }> {
  const opened = await openRestorable(path, options);
  if (opened.format === etcdSnapshot) {
    await using file = await openImport(opened);
    return await importFacts(file);
  }
  const members: NamedNode[] = [];
  let preferredZone: string | undefined;
  const input = withSha256(opened);
  const needed = new NeededKeys();
  const records: StateRecord[] = [];
  const { header, info } = await verifySnapshotFile(input, (record, { stateMachine, formatVersion }) => {
    const isChange = record.key[0] === KeyspacePrefix.machine && record.key[1] === Table.changes;
    if (isChange && stateMachine === 'kv' && formatVersion === DATA_FORMAT)
      needed.add(decodeRecord(input, decodeChange, record.value));
    if (!isRewritten(record.key, stateMachine)) return;
    records.push({ key: Buffer.from(record.key), value: Buffer.from(record.value) });
    if (record.key[0] !== KeyspacePrefix.members && record.key[0] !== KeyspacePrefix.leaderPreference) return;
    const stored = decodeStoredRecord(record);
    if (stored.type === 'leader-preference') {
      preferredZone = stored.zone;
      return;
    }
    if (stored.type !== 'member')
      throw new RaftctlError('E_CORRUPT', `${path} has an invalid record about its members`);
    members.push(namedNode(stored.member));
  });
  const { index, term, clusterId, stateMachine, confState = ConfState.create() } = header;
  return {
    ...{ sha256: input.sha256(), bytes: info.bytes, index, term, clusterId, stateMachine },
    createdAt: new Date(header.createdMs).toISOString(),
    clusterName: header.bootstrap?.name ?? '',
    incarnation: header.incarnation || null,
    configuration: { index: header.configIndex, confState },
    members,
    preferredZone,
    encryptionKeys: needed.labels(),
    ...(header.formatVersion === DATA_FORMAT && { excerpt: { bootstrap: header.bootstrap, records } }),
  };
}

/** All that the result of a restore depends on, besides the records that it copies. */
export interface Excerpt {
  readonly bootstrap: BootstrapSpec | undefined;
  readonly records: StateRecord[];
}

/**
 * The SHA-256 in hex of all that this version makes for a plan: the header, and each record that is not simply copied.
 * Nodes that restore the same file with the same result have the same state.
 * @param excerpt of `readRestorable`; it spares a pass over the file
 * @throws RaftctlError as `readSnapshotFile`
 */
export async function restoredSha256(
  path: string,
  plan: RestorePlan,
  { excerpt, ...options }: ReadOptions & { excerpt?: Excerpt | undefined } = {},
): Promise<string> {
  await using state = excerpt
    ? restoredState(plan, { ...excerpt, isCopied: true, chunks: [excerpt.records] })
    : await openRestoredState(path, plan, options);
  for await (const _ of state.chunks);
  return state.resultSha256();
}

/**
 * The state that every restored node starts from: the data and sessions of the file, and the members of the plan. Both
 * hashes are known after the last chunk.
 * @throws RaftctlError as `readSnapshotFile`
 */
export async function openRestoredState(path: string, plan: RestorePlan, options: ReadOptions) {
  if (plan.snapshot.imported) {
    const keys = await openImport(await openRestorable(path, options));
    const chunks = importedChunks(keys, plan.start.index);
    const state = restoredState(plan, { bootstrap: firstMembers(plan), isCopied: false, chunks });
    return { ...state, fileSha256: () => keys.sha256, [Symbol.asyncDispose]: () => keys[Symbol.asyncDispose]() };
  }
  const { bootstrap, formatVersion } = await readSnapshotHeader(await openStoredSnapshot(path, options.identity));
  const input = withSha256(await openRestorable(path, options));
  const state = restoredState(plan, {
    bootstrap,
    isCopied: formatVersion === DATA_FORMAT,
    chunks: readUpgraded(input),
  });
  return { ...state, fileSha256: input.sha256, [Symbol.asyncDispose]: () => discard(input) };
}

interface Source extends Pick<Excerpt, 'bootstrap'> {
  /** False if the records are converted from another format. */
  readonly isCopied: boolean;
  readonly chunks: AsyncIterable<StateRecord[]> | Iterable<StateRecord[]>;
}

function restoredState(plan: RestorePlan, { bootstrap, isCopied, chunks: read }: Source) {
  const { imported } = plan.snapshot;
  const { clusterId, clusterName, lastConfiguration, start, members, by, reason, incarnation, snapshot } = plan;
  const spec = bootstrap && { ...bootstrap, clusterId, name: clusterName };
  const header = { ...firstHeader(plan, spec), formatVersion: DATA_FORMAT };
  const { index: configIndex, confState } = lastConfiguration;
  const before = { index: snapshot.index, term: snapshot.term, confState, configIndex };
  const source = imported
    ? `${imported.format} at revision ${imported.revision}`
    : `index ${snapshot.index}, taken ${snapshot.createdAt}`;
  const became = replacesCluster(plan)
    ? `incarnation ${incarnation.before} -> ${incarnation.after}`
    : `a new cluster, copied from ${imported?.format ?? snapshot.clusterId}`;
  const text = `restored from a snapshot of ${source}: ${became}, voters ${start.confState.voters.join(',')}`;
  const event = {
    atMs: header.createdMs,
    text,
    by,
    reason,
    members,
    laterRevision: (last: number) => laterRevision(last, plan),
  };
  let leaseChanges = 0;
  const skip = (txn: StateTxn) => {
    leaseChanges = continueKvRevisions(txn, plan);
  };
  const endLeases = (txn: StateTxn) => endKvLeases(txn, leaseChanges);
  const skipped = plan.stateMachine === 'kv' ? rewrittenChunks(read, KV_REVISIONS, skip) : read;
  // After a move from etcd nothing is lost, so the clients keep their leases.
  const ended = plan.stateMachine === 'kv' && !imported ? rewrittenChunks(skipped, KV_RESTORED, endLeases) : skipped;
  const chunks = rewrittenChunks(ended, CLUSTER_RECORDS, (txn) => restoreRecords(txn, before, header, event));
  const hash = createHash('sha256').update(SnapshotFileHeader.encode(header).finish());
  async function* hashed() {
    for await (const records of chunks) {
      // A chunk lies either within a rewritten range, or outside of all.
      if (!isCopied || records.slice(0, 1).some(({ key }) => isRewritten(key, plan.stateMachine)))
        for await (const { bytes } of chunkRuns([records])) hash.update(bytes);
      yield records;
    }
  }
  return { header, chunks: hashed(), resultSha256: () => hash.digest('hex'), [Symbol.asyncDispose]: async () => {} };
}

/** Another product's cluster had no bootstrap, so the plan stands for one. */
function firstMembers({ members, start }: RestorePlan): BootstrapSpec {
  return BootstrapSpec.fromPartial({ ...start.confState, members: [...members] });
}

/** Moves the key-value store to the revision at which it continues after the plan. @returns its count of lease changes */
export function continueKvRevisions(txn: StateTxn, plan: Plan): number {
  const store = scopedTxn(txn, KeyspacePrefix.machine);
  const { revision, leaseChanges } = readRevisions(store);
  skipKvRevisions(store, laterRevision(revision, plan) - revision);
  return leaseChanges;
}

/** Keeps the present leases from being renewed. etcd's protocol has no other way to tell their owners of a loss. */
export function endKvLeases(txn: StateTxn, leaseChanges: number): void {
  markRestoredLeases(scopedTxn(txn, KeyspacePrefix.machine), leaseChanges);
}

/** The record of a plan in a data directory that has not run yet. */
export function originOf({ start, incarnation }: Plan, planId: string): PlanOrigin {
  return { planId, index: start.index, previousIncarnation: incarnation.before, met: [] };
}

/** Header of the snapshot that a recovered or restored cluster starts from. */
export function firstHeader(plan: Plan, bootstrap: BootstrapSpec | undefined) {
  const { clusterId, stateMachine, start } = plan;
  const [incarnation, createdMs] = [plan.incarnation.after, Date.parse(plan.createdAt)];
  return { ...start, configIndex: start.index, clusterId, stateMachine, incarnation, createdMs, bootstrap };
}
