import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { RaftctlError } from '../base/errors.js';
import { DATA_FORMAT } from '../base/peer-facts.js';
import { ConfState } from '../gen/raft/v1/raft.js';
import { BootstrapSpec } from '../gen/raftctl/v1/cluster.js';
import { etcdSnapshot } from '../input/formats.js';
import { type OnProgress, openStoredSnapshot, reporting, withSha256 } from '../input/snapshot-input.js';
import { NeededKeys } from '../kubernetes/encryption.js';
import { skipKvRevisions } from '../kv/machine/index.js';
import { decodeChange, markRestoredLeases, readRevisions, Table } from '../kv/machine/records.js';
import type { PlanOrigin, StateTxn } from '../node/ports.js';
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
import { writeSnapshot } from '../storage/snapshots/snapshot-file.js';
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

async function openRestorable(path: string, onProgress: OnProgress | undefined) {
  return reporting(await openStoredSnapshot(path, etcdSnapshot), onProgress);
}

/** Verifies a snapshot file and returns the facts that a restore needs. @throws RaftctlError as `readSnapshotFile` */
export async function readRestorable(path: string, onProgress?: OnProgress): Promise<SnapshotFacts> {
  const opened = await openRestorable(path, onProgress);
  if (opened.format === etcdSnapshot) {
    await using file = await openImport(opened);
    return await importFacts(file);
  }
  const members: NamedNode[] = [];
  let preferredZone: string | undefined;
  const input = withSha256(opened);
  const needed = new NeededKeys();
  const { header, info } = await verifySnapshotFile(input, (record, { stateMachine, formatVersion }) => {
    const isChange = record.key[0] === KeyspacePrefix.machine && record.key[1] === Table.changes;
    if (isChange && stateMachine === 'kv' && formatVersion === DATA_FORMAT)
      needed.add(decodeRecord(input, decodeChange, record.value));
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
  };
}

/**
 * Computes the snapshot file that every restored node starts from, and returns its SHA-256 in hex. It has the data and
 * sessions of the file at `path`, and the members of the plan.
 * @param options `output` receives the file
 * @throws RaftctlError as `readSnapshotFile`
 */
export async function restoredSha256(
  path: string,
  plan: RestorePlan,
  { output, onProgress }: { output?: FileHandle; onProgress?: OnProgress | undefined } = {},
): Promise<string> {
  const { imported } = plan.snapshot;
  const bootstrap = imported ? firstMembers(plan) : (await readSnapshotHeader(path)).bootstrap;
  const { clusterId, clusterName, lastConfiguration, start, members, by, reason, incarnation, snapshot } = plan;
  const header = firstHeader(plan, bootstrap && { ...bootstrap, clusterId, name: clusterName });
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
  const input = await openRestorable(path, onProgress);
  await using keys = imported && (await openImport(input));
  const read = keys ? importedChunks(keys, start.index) : readUpgraded(input);
  const skipped = plan.stateMachine === 'kv' ? rewrittenChunks(read, KV_REVISIONS, skip) : read;
  // After a move from etcd nothing is lost, so the clients keep their leases.
  const ended = plan.stateMachine === 'kv' && !imported ? rewrittenChunks(skipped, KV_RESTORED, endLeases) : skipped;
  const chunks = rewrittenChunks(ended, CLUSTER_RECORDS, (txn) => restoreRecords(txn, before, header, event));
  const hash = createHash('sha256');
  const appendFile = async (bytes: Uint8Array) => {
    hash.update(bytes);
    await output?.appendFile(bytes);
  };
  await writeSnapshot({ appendFile }, header, chunks);
  return hash.digest('hex');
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
