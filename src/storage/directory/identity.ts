import { randomBytes } from 'node:crypto';
import { join, resolve } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import { DATA_FORMAT, isInstance, type LostEntries } from '../../base/peer-facts.js';
import { shellWord } from '../../base/shell-word.js';
import type { NodeIdentity, NodeSettings, PlanOrigin } from '../../node/ports.js';
import { rebuildHint, requireReadableFormat } from '../damage.js';
import { readCheckedJson, writeCheckedJson } from './small-files.js';

/** The small files of a data directory. Only the identity always exists. */
export const IDENTITY_FILE = 'identity.json';
export const SETTINGS_FILE = 'settings.json';
export const RECOVERY_FILE = 'recovery.json';
export const RETIRED_FILE = 'retired-ids.json';
/** Marks a copy whose original may have run since. The operator removes it to accept that risk. */
export const COPY_FILE = 'copy.json';

/** The content of the identity file. */
export interface StoredIdentity extends NodeIdentity {
  /** ISO 8601. */
  readonly createdAt: string;
  /** Present while the directory has an older format than `DATA_FORMAT`. */
  readonly formatVersion?: number;
  /** The old format during the last steps of an upgrade. The old release already refuses the directory. */
  readonly upgradingFrom?: number;
}

/**
 * Reads the identity, if the file exists. Files of old versions have an empty `instance`.
 * @throws RaftctlError E_CORRUPT if the file is damaged, E_IDENTITY if this version cannot read its format
 */
export async function readIdentity(dataDir: string): Promise<StoredIdentity | undefined> {
  const path = join(dataDir, IDENTITY_FILE);
  // `node reset` cannot be used here: it needs the identity to retire the id.
  return readCheckedJson(path, { hint: rebuildHint('move this directory away') }, (value) => {
    const { formatVersion, nodeId, clusterId, incarnation, stateMachine, createdAt, instance = '' } = value;
    const { supersededBy, copies, lost, origin, upgradingFrom } = value;
    if (typeof formatVersion !== 'number') return undefined;
    requireReadableFormat('E_IDENTITY', dataDir, formatVersion);
    if (typeof nodeId !== 'number' || typeof incarnation !== 'number' || typeof clusterId !== 'string')
      return undefined;
    if (typeof stateMachine !== 'string' || typeof createdAt !== 'string') return undefined;
    if (typeof instance !== 'string' || (instance !== '' && !isInstance(instance))) return undefined;
    if (supersededBy !== undefined && typeof supersededBy !== 'number') return undefined;
    if ((copies !== undefined && !isNumbers(copies)) || (lost !== undefined && !isLoss(lost))) return undefined;
    if (origin !== undefined && !isOrigin(origin)) return undefined;
    const older =
      typeof upgradingFrom === 'number' ? { upgradingFrom } : formatVersion < DATA_FORMAT && { formatVersion };
    const findings = { supersededBy, copies, lost, origin };
    return { ...older, nodeId, clusterId, incarnation, stateMachine, createdAt, instance, ...findings };
  });
}

function isNumbers(value: unknown): value is number[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'number');
}

function isLoss(value: unknown): value is LostEntries {
  if (typeof value !== 'object' || value === null) return false;
  const { first, last, byOthers }: Partial<Record<keyof LostEntries, unknown>> = value;
  return typeof first === 'number' && typeof last === 'number' && typeof byOthers === 'boolean';
}

function isOrigin(value: unknown): value is PlanOrigin {
  const { planId, index, previousIncarnation, met }: Partial<Record<keyof PlanOrigin, unknown>> = Object(value);
  const isPair = (pair: unknown) => Array.isArray(pair) && typeof pair[0] === 'number' && typeof pair[1] === 'string';
  return (
    typeof planId === 'string' && isNumbers([index, previousIncarnation]) && Array.isArray(met) && met.every(isPair)
  );
}

/** A new random id of a data directory, 32 hex digits. */
export function newInstance(): string {
  return randomBytes(16).toString('hex');
}

/** Writes and flushes the identity, and returns it. */
export async function writeIdentity(dataDir: string, identity: StoredIdentity): Promise<StoredIdentity> {
  await writeCheckedJson(join(dataDir, IDENTITY_FILE), { formatVersion: DATA_FORMAT, ...identity });
  return identity;
}

type Cluster = Pick<NodeIdentity, 'clusterId' | 'stateMachine'>;

/**
 * Checks that a node may take data from `other`. A fresh node may join any cluster with its state machine.
 * @throws RaftctlError E_WRONG_CLUSTER, E_WRONG_STATE_MACHINE
 */
export function checkSameCluster({ clusterId, stateMachine }: Cluster, other: Cluster, name: string): void {
  if (clusterId !== '' && other.clusterId !== clusterId) {
    throw new RaftctlError('E_WRONG_CLUSTER', `${name} belongs to cluster ${other.clusterId}, not ${clusterId}`);
  }
  if (other.stateMachine !== stateMachine) {
    throw new RaftctlError('E_WRONG_STATE_MACHINE', `${name} holds a ${other.stateMachine}, not a ${stateMachine}`);
  }
}

/**
 * Reads the node's settings. Missing ones have their default.
 * @throws RaftctlError E_CORRUPT if the file is damaged, because a drained node must not forget that; E_DISK
 */
export async function readSettings(dataDir: string): Promise<NodeSettings> {
  const path = join(dataDir, SETTINGS_FILE);
  const hint = `remove ${path}, start the node, and repeat its settings: raftctl node drain ID, raftctl node election pause ID`;
  const settings = await readCheckedJson(path, { hint }, ({ drained = false, electionsPaused = false, address }) => {
    if (typeof drained !== 'boolean' || typeof electionsPaused !== 'boolean') return undefined;
    return address === undefined || typeof address === 'string' ? { drained, electionsPaused, address } : undefined;
  });
  return settings ?? { drained: false, electionsPaused: false };
}

/** Writes and flushes the settings. @throws RaftctlError E_DISK */
export function writeSettings(dataDir: string, { drained, electionsPaused, address }: NodeSettings): Promise<void> {
  return writeCheckedJson(join(dataDir, SETTINGS_FILE), { drained, electionsPaused, address });
}

/** Progress of the last recovery or restore of a directory. */
export interface RecoveryNote {
  readonly kind: 'recovery' | 'restore';
  readonly planId: string;
  /** A node refuses to start while this is `begun`. */
  readonly state: 'begun' | 'done';
  /** Path of the copy that was made first; empty without a copy. */
  readonly backup: string;
}

/** Returns undefined if the directory was never recovered or restored. */
export function readRecoveryNote(dataDir: string): Promise<RecoveryNote | undefined> {
  return readCheckedJson(join(dataDir, RECOVERY_FILE), {}, ({ planId, state, backup, kind = 'recovery' }) => {
    if (typeof planId !== 'string' || typeof backup !== 'string') return undefined;
    if ((state !== 'begun' && state !== 'done') || (kind !== 'recovery' && kind !== 'restore')) return undefined;
    return { kind, planId, state, backup };
  });
}

/** Writes and flushes the note. */
export function writeRecoveryNote(dataDir: string, note: RecoveryNote): Promise<void> {
  return writeCheckedJson(join(dataDir, RECOVERY_FILE), note);
}

/** Ids of the nodes whose data was erased from this directory, oldest first. They must never start again. */
export async function readRetiredIds(dataDir: string): Promise<readonly number[]> {
  const path = join(dataDir, RETIRED_FILE);
  return (await readCheckedJson(path, {}, ({ ids }) => (isNumbers(ids) ? ids : undefined))) ?? [];
}

/** Adds an id to the retired ones, and flushes the file. */
export async function retireId(dataDir: string, id: number): Promise<void> {
  const ids = [...new Set([...(await readRetiredIds(dataDir)), id])];
  await writeCheckedJson(join(dataDir, RETIRED_FILE), { ids });
}

/** Keeps a node from starting on `copy`, because the original may vote and acknowledge entries from now on. */
export function markAsCopy(copy: string, original: string): Promise<void> {
  return writeCheckedJson(join(copy, COPY_FILE), { of: resolve(original), madeAt: new Date().toISOString() });
}

async function refuseCopy(dataDir: string): Promise<void> {
  const path = join(dataDir, COPY_FILE);
  const hint = `replace the node; or, if it has never run since, accept the risk: rm ${shellWord(resolve(path))}`;
  const source = await readCheckedJson(path, { hint }, ({ of, madeAt }) => `${of} from ${madeAt}`);
  if (source === undefined) return;
  throw new RaftctlError('E_REFUSED', `${dataDir} is a copy of ${source}`, {
    facts: ['a node that has forgotten its later votes and acknowledgements can break its cluster'],
    hint,
  });
}

/**
 * Checks that a node may start.
 * @throws RaftctlError E_REFUSED during a recovery and for a copy, E_IDENTITY for a retired id
 */
export async function refuseByNotes(dataDir: string, nodeId: number): Promise<void> {
  const note = await readRecoveryNote(dataDir);
  if (note?.state === 'begun') {
    throw new RaftctlError('E_REFUSED', `${dataDir} is in the middle of a ${note.kind}, by plan ${note.planId}`, {
      facts: note.backup === '' ? [] : [`it was copied to ${note.backup} before`],
      hint: `finish it: run the same raftctl ${note.kind === 'restore' ? 'snapshot restore apply' : 'recover apply'} again`,
    });
  }
  await refuseRetiredId(dataDir, nodeId);
  await refuseCopy(dataDir);
  const owner = await readIdentity(dataDir);
  if (owner === undefined || !(await readRetiredIds(dataDir)).includes(owner.nodeId)) return;
  throw new RaftctlError('E_REFUSED', `${dataDir} is in the middle of a reset`, {
    hint: 'finish it: raftctl node reset --data-dir DIR',
  });
}

/** @throws RaftctlError E_IDENTITY for a retired id */
export async function refuseRetiredId(dataDir: string, id: number): Promise<void> {
  if (!(await readRetiredIds(dataDir)).includes(id)) return;
  throw new RaftctlError('E_IDENTITY', `${dataDir} was reset: node ${id} lost its data here and must not come back`, {
    facts: ['a node that has forgotten its votes and acknowledgements can break its cluster'],
    hint: 'start it with an id that the cluster never had: --id NEW, and add that one: raftctl member add HOST:PORT',
  });
}
