import { RaftctlError } from '../../base/errors.js';
import type { ConfState, ListEntriesResponse } from '../../client/index.js';
import { type ConfigData, configText, toConfigData } from '../cluster/configuration.js';
import { type EntryData, logEntriesText, toEntryData } from '../status/log.js';
import { factsText } from '../terminal/style.js';
import { renderTable, type TableOptions } from '../terminal/table.js';
import { counted, formatBytes } from '../terminal/units.js';

/** Which database was looked at, and as of when: part of what every command on a data directory tells. */
export interface LookedAtData {
  readonly dataDir: string;
  readonly nodeId: number;
  readonly database: DatabaseData;
}

interface DatabaseData {
  readonly lastTransaction: number;
  readonly dbBytes: number;
  readonly mapBytes: number;
  readonly pageBytes: number;
  readonly freeListBytes: number;
}

/** Which database, as of when, and how much of its map is used: two lines above every result. */
export function lookedAtText({ dataDir, nodeId, database }: LookedAtData): string {
  const { lastTransaction, dbBytes, mapBytes } = database;
  return factsText([
    ['ENV', `${dataDir}   node ${nodeId}   transaction ${lastTransaction}`],
    ['MAP', `${formatBytes(dbBytes)} of ${formatBytes(mapBytes)} used`],
  ]);
}

/** `data` of `offline info`. */
export interface OfflineInfoData extends LookedAtData {
  readonly clusterId: string | null;
  readonly clusterName: string | null;
  readonly incarnation: number;
  /** Incarnation to which the cluster was recovered or restored without this node; null where it has heard of none. */
  readonly supersededBy: number | null;
  readonly instance: string;
  readonly stateMachine: string;
  readonly createdAt: string;
  readonly hardState: { readonly term: number; readonly vote: number; readonly commit: number };
  readonly applied: { readonly index: number; readonly term: number };
  readonly log: { readonly first: number; readonly last: number };
  readonly config: ConfigData;
  readonly members: readonly { readonly id: number; readonly name: string; readonly address: string }[];
  readonly settings: { readonly drained: boolean; readonly electionsPaused: boolean };
}

interface OfflineInfo extends LookedAtData {
  readonly clusterId: string;
  readonly clusterName: string;
  readonly incarnation: number;
  readonly supersededBy: number | undefined;
  readonly instance: string;
  readonly stateMachine: string;
  readonly createdAt: string;
  readonly hardState: OfflineInfoData['hardState'];
  readonly applied: OfflineInfoData['applied'];
  readonly log: OfflineInfoData['log'];
  readonly configIndex: number;
  readonly confState: ConfState;
  readonly members: OfflineInfoData['members'];
  readonly settings: OfflineInfoData['settings'];
}

/** What a data directory says, as data. */
export function toOfflineInfo(info: OfflineInfo): OfflineInfoData {
  const { clusterId, clusterName, incarnation, supersededBy, instance, stateMachine, createdAt } = info;
  const { dataDir, nodeId, database, hardState, applied, log, configIndex, confState, members, settings } = info;
  return {
    ...{ dataDir, nodeId, database },
    clusterId: clusterId || null,
    clusterName: clusterName || null,
    supersededBy: supersededBy ?? null,
    ...{ incarnation, instance, stateMachine, createdAt, hardState, applied, log, members, settings },
    config: toConfigData(configIndex, confState),
  };
}

/** What a data directory says, for people. */
export async function offlineInfoText(info: OfflineInfoData, options: TableOptions): Promise<string> {
  const { clusterId, clusterName, incarnation, supersededBy, instance, stateMachine, hardState, applied, log } = info;
  const fenced = supersededBy === null ? '' : `   left behind by incarnation ${supersededBy}`;
  const settings = [
    ...(info.settings.drained ? ['drained'] : []),
    ...(info.settings.electionsPaused ? ['elections paused'] : []),
  ];
  const facts = factsText([
    [
      'CLUSTER',
      clusterId === null ? 'none' : `${clusterName ?? '-'}  ${clusterId}   incarnation ${incarnation}${fenced}`,
    ],
    ['INSTANCE', `${instance}   made ${info.createdAt}`],
    ['MACHINE', stateMachine],
    ['TERM', `${hardState.term}   vote ${hardState.vote || '-'}`],
    ['LOG', `${log.first}..${log.last}   commit ${hardState.commit}   applied ${applied.index}, term ${applied.term}`],
    ['CONFIG', configText(info.config)],
    ['SETTINGS', settings.join(', ') || '-'],
  ]);
  const heads = ['ID', 'NAME', 'ADDRESS'].map((head) => ({ head }));
  const rows = info.members.map(({ id, name, address }) => [String(id), name || `n${id}`, address]);
  return [lookedAtText(info), facts, '', await renderTable(heads, rows, options)].join('\n').trimEnd();
}

/** `data` of `offline entries`. */
export interface OfflineEntriesData extends LookedAtData {
  readonly first: number;
  readonly last: number;
  readonly commit: number;
  readonly applied: number;
  readonly entries: readonly EntryData[];
}

/** Entries as data. */
export function toOfflineEntries(
  found: LookedAtData & {
    readonly first: number;
    readonly lastIndex: number;
    readonly commit: number;
    readonly applied: number;
    readonly entries: readonly ListEntriesResponse[];
  },
): OfflineEntriesData {
  const { lastIndex: last, entries, ...rest } = found;
  return { ...rest, last, entries: entries.map(toEntryData) };
}

/** Entries for people. */
export async function offlineEntriesText(data: OfflineEntriesData, options: TableOptions): Promise<string> {
  return `${lookedAtText(data)}\n\n${await logEntriesText(data, options)}`;
}

/** `data` of `offline fsck`. */
export interface OfflineCheckData extends LookedAtData {
  readonly entries: number;
  readonly stateRecords: number;
  readonly snapshotFiles: number;
  /** What is damaged, each in a sentence; the first hundred. */
  readonly damaged: readonly string[];
  readonly damagedCount: number;
}

/** With what the check ends; undefined where nothing is damaged. */
export function checkError({ dataDir, damaged, damagedCount }: OfflineCheckData): RaftctlError | undefined {
  if (damagedCount === 0) return undefined;
  const more = damagedCount - damaged.length;
  return new RaftctlError(
    'E_CORRUPT',
    `${counted(damagedCount, 'record')} of ${dataDir} ${damagedCount === 1 ? 'is' : 'are'} damaged`,
    {
      facts: more > 0 ? [...damaged, `and ${more} more`] : damaged,
      hint: 'remove this node from the cluster, clear its data directory, and add it again under a new id',
    },
  );
}

/** What was looked at, in one line. */
export function checkText(data: OfflineCheckData): string {
  const looked = `${counted(data.entries, 'entry', 'entries')}, ${counted(data.stateRecords, 'record')} of the state, ${counted(data.snapshotFiles, 'snapshot file')}`;
  return `${lookedAtText(data)}\n${data.damagedCount === 0 ? 'sound' : 'DAMAGED'}: ${looked} were read and held against their checksums`;
}
