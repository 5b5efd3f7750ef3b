import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { isInstance, type LostEntries } from '../../base/peer-facts.js';
import type { NodeIdentity, NodeSettings } from '../../node/ports.js';
import { NAMELESS_REBUILD_HINT } from '../damage.js';
import { parseCheckedJson, writeCheckedJson } from './small-files.js';

/** Name of the file within the data directory. */
export const IDENTITY_FILE = 'identity.json';

/** Version of the whole data directory's form. */
export const FORMAT_VERSION = 3;

/** Of a cluster that was never recovered without its quorum. */
export const FIRST_INCARNATION = 1;

/** The identity of a node, with what else its file says. */
export interface StoredIdentity extends NodeIdentity {
  /** ISO 8601, for people. */
  readonly createdAt: string;
}

/**
 * Reads whose data directory this is. Its instance is empty where a version wrote it that knew of none.
 * @returns undefined where there is no such file
 * @throws RaftctlError E_CORRUPT for a file that makes no sense, E_IDENTITY for one of another version
 */
export async function readIdentity(dataDir: string): Promise<StoredIdentity | undefined> {
  const path = join(dataDir, IDENTITY_FILE);
  const text = await readFile(path, 'utf8').catch((thrown: NodeJS.ErrnoException) => {
    if (thrown.code === 'ENOENT') return undefined;
    throw new RaftctlError('E_DISK', `${path} cannot be read: ${thrown.message}`, { cause: thrown });
  });
  if (text === undefined) return undefined;
  const value = parseCheckedJson(text);
  const formatVersion = value?.['formatVersion'];
  if (value === undefined || typeof formatVersion !== 'number') throw damaged(path);
  if (formatVersion !== FORMAT_VERSION) {
    const writer = formatVersion > FORMAT_VERSION ? 'a newer' : 'an older';
    throw new RaftctlError(
      'E_IDENTITY',
      `${dataDir} was written by ${writer} raftctl: its format is ${formatVersion}, this one reads ${FORMAT_VERSION}`,
      { hint: 'start the node with the version that wrote it' },
    );
  }
  const { nodeId, clusterId, incarnation, stateMachine, createdAt, instance = '' } = value;
  const { supersededBy, copies, lost } = value;
  if (typeof nodeId !== 'number' || typeof incarnation !== 'number') throw damaged(path);
  if (typeof clusterId !== 'string' || typeof stateMachine !== 'string' || typeof createdAt !== 'string')
    throw damaged(path);
  if (typeof instance !== 'string' || (instance !== '' && !isInstance(instance))) throw damaged(path);
  if (supersededBy !== undefined && typeof supersededBy !== 'number') throw damaged(path);
  if (copies !== undefined && !isNumbers(copies)) throw damaged(path);
  if (lost !== undefined && !isLoss(lost)) throw damaged(path);
  return { nodeId, clusterId, incarnation, stateMachine, createdAt, instance, supersededBy, copies, lost };
}

function isNumbers(value: unknown): value is number[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'number');
}

function isLoss(value: unknown): value is LostEntries {
  if (typeof value !== 'object' || value === null) return false;
  const { first, last, byOthers }: Partial<Record<keyof LostEntries, unknown>> = value;
  return typeof first === 'number' && typeof last === 'number' && typeof byOthers === 'boolean';
}

/** A new random id of a data directory, 32 hex digits. */
export function newInstance(): string {
  return randomBytes(16).toString('hex');
}

/** Writes the identity; flushed, with its folder, when it resolves. */
export async function writeIdentity(dataDir: string, identity: StoredIdentity): Promise<void> {
  const content = { formatVersion: FORMAT_VERSION, ...identity };
  await writeCheckedJson(join(dataDir, IDENTITY_FILE), content);
}

function damaged(path: string): RaftctlError {
  return new RaftctlError('E_CORRUPT', `${path} is damaged: it does not say whose data directory this is`, {
    hint: NAMELESS_REBUILD_HINT,
  });
}

/** Name of the file within the data directory. It is not there before something is set. */
export const SETTINGS_FILE = 'settings.json';

const defaultSettings: NodeSettings = { drained: false, electionsPaused: false };

/**
 * Reads what is set for the node. What the file does not say is as in a fresh directory.
 * @throws RaftctlError E_CORRUPT for a file that makes no sense: a node that was told not to lead must not forget it; E_DISK
 */
export async function readSettings(dataDir: string): Promise<NodeSettings> {
  const path = join(dataDir, SETTINGS_FILE);
  const text = await readFile(path, 'utf8').catch((thrown: NodeJS.ErrnoException) => {
    if (thrown.code === 'ENOENT') return undefined;
    throw new RaftctlError('E_DISK', `${path} cannot be read: ${thrown.message}`, { cause: thrown });
  });
  if (text === undefined) return defaultSettings;
  try {
    const value = parseCheckedJson(text);
    if (value === undefined) throw new TypeError('it is not what was written');
    const { drained, electionsPaused, address } = { ...defaultSettings, ...value };
    if (typeof drained !== 'boolean' || typeof electionsPaused !== 'boolean') throw new TypeError('it has no booleans');
    if (address !== undefined && typeof address !== 'string') throw new TypeError('its address is no text');
    return { drained, electionsPaused, address };
  } catch (thrown) {
    throw new RaftctlError('E_CORRUPT', `${path} is damaged: it does not say what is set for this node`, {
      hint: `remove ${path}, start the node, and set anew what is to hold: raftctl node drain, raftctl node election pause`,
      cause: thrown,
    });
  }
}

/** Writes the settings; flushed, with their folder, when it resolves. @throws RaftctlError E_DISK; they are as they were then */
export async function writeSettings(dataDir: string, settings: NodeSettings): Promise<void> {
  const path = join(dataDir, SETTINGS_FILE);
  const { drained, electionsPaused, address } = settings;
  await writeCheckedJson(path, { drained, electionsPaused, address }).catch((thrown: unknown) => {
    if (thrown instanceof RaftctlError) throw thrown;
    throw new RaftctlError('E_DISK', `${path} cannot be written: ${messageOf(thrown)}`, { cause: thrown });
  });
}

/** Notes that commands leave in a data directory for the next start of a node on it. */
export const RECOVERY_FILE = 'recovery.json';
export const RETIRED_FILE = 'retired-ids.json';

/** How far a recovery, or a restore, of this directory has come. */
export interface RecoveryNote {
  readonly kind: 'recovery' | 'restore';
  /** Id of the plan that is, or was, carried out. */
  readonly planId: string;
  /** A node does not start on a directory on which a recovery was begun and not ended. */
  readonly state: 'begun' | 'done';
  /** Where the directory was copied to before anything was changed; empty where that was not wanted. */
  readonly backup: string;
}

/** The recovery that was last begun here; undefined where none ever was. */
export async function readRecoveryNote(dataDir: string): Promise<RecoveryNote | undefined> {
  const note = await readNote(dataDir, RECOVERY_FILE);
  if (note === undefined) return undefined;
  const { planId, state, backup, kind = 'recovery' } = note;
  if (typeof planId !== 'string' || typeof backup !== 'string' || (state !== 'begun' && state !== 'done')) {
    throw damagedNote(dataDir, RECOVERY_FILE);
  }
  if (kind !== 'recovery' && kind !== 'restore') throw damagedNote(dataDir, RECOVERY_FILE);
  return { kind, planId, state, backup };
}

/** Flushed when it resolves. */
export function writeRecoveryNote(dataDir: string, note: RecoveryNote): Promise<void> {
  return writeNote(dataDir, RECOVERY_FILE, note);
}

/** Ids of the nodes whose data was in this directory and is gone: what they voted for and acknowledged, nobody knows any more. */
export async function readRetiredIds(dataDir: string): Promise<readonly number[]> {
  const note = await readNote(dataDir, RETIRED_FILE);
  if (note === undefined) return [];
  const { ids } = note;
  if (!Array.isArray(ids) || !ids.every((id) => typeof id === 'number')) throw damagedNote(dataDir, RETIRED_FILE);
  return ids;
}

/** Adds one; flushed when it resolves. */
export async function retireId(dataDir: string, id: number): Promise<void> {
  const ids = [...new Set([...(await readRetiredIds(dataDir)), id])].sort((a, b) => a - b);
  await writeNote(dataDir, RETIRED_FILE, { ids });
}

/**
 * Looks at the notes before a node starts.
 * @throws RaftctlError E_REFUSED in the middle of a recovery, E_IDENTITY for an id that must not come back
 */
export async function refuseByNotes(dataDir: string, nodeId: number): Promise<void> {
  const recovery = await readRecoveryNote(dataDir);
  if (recovery?.state === 'begun') {
    throw new RaftctlError(
      'E_REFUSED',
      `${dataDir} is in the middle of a ${recovery.kind}, by plan ${recovery.planId}`,
      {
        facts: recovery.backup === '' ? [] : [`it was copied to ${recovery.backup} before`],
        hint: `finish it: the same raftctl ${recovery.kind === 'restore' ? 'snapshot restore apply' : 'recover apply'} again`,
      },
    );
  }
  await refuseRetiredId(dataDir, nodeId);
}

/** @throws RaftctlError E_IDENTITY for an id that must not come back */
export async function refuseRetiredId(dataDir: string, nodeId: number): Promise<void> {
  if ((await readRetiredIds(dataDir)).includes(nodeId)) {
    throw new RaftctlError(
      'E_IDENTITY',
      `${dataDir} was reset: node ${nodeId} lost its data here and must not come back`,
      {
        facts: ['a node that has forgotten what it voted for and acknowledged can break its cluster'],
        hint: 'start it under an id that no node of the cluster ever had: --id NEW, and add that one: raftctl member add',
      },
    );
  }
}

async function readNote(dataDir: string, name: string): Promise<Record<string, unknown> | undefined> {
  const path = join(dataDir, name);
  const text = await readFile(path, 'utf8').catch((thrown: NodeJS.ErrnoException) => {
    if (thrown.code === 'ENOENT') return undefined;
    throw new RaftctlError('E_DISK', `${path} cannot be read: ${thrown.message}`, { cause: thrown });
  });
  if (text === undefined) return undefined;
  const value = parseCheckedJson(text);
  if (value !== undefined) return value;
  throw damagedNote(dataDir, name);
}

function writeNote(dataDir: string, name: string, note: object): Promise<void> {
  return writeCheckedJson(join(dataDir, name), note);
}

function damagedNote(dataDir: string, name: string): RaftctlError {
  return new RaftctlError('E_CORRUPT', `${join(dataDir, name)} is damaged: it makes no sense`);
}
