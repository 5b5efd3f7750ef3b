import type { ChangeRecord, ConfState, HistoryEvent, Member, SnapshotInfo, Tombstone } from '../../client/index.js';
import { type ConfigData, configText, toConfigData } from '../cluster/configuration.js';
import { RawJson } from '../command/documents.js';
import { encodeBytes } from '../kv/payload.js';
import { toRecordData } from '../member/change-data.js';
import { toEventData } from '../status/events.js';
import { factsText } from '../terminal/style.js';
import { renderTable, type TableOptions } from '../terminal/table.js';
import { formatBytes, orUnknown } from '../terminal/units.js';

/** `data` of `snapshot inspect`. */
export interface SnapshotInspectionData {
  readonly path: string;
  /** Index and term, as nodes name their files. */
  readonly id: string;
  readonly index: number;
  readonly term: number;
  readonly bytes: number;
  readonly sha256: string;
  readonly createdAt: string;
  readonly clusterId: string;
  /** Null where the cluster was given none. */
  readonly clusterName: string | null;
  /** Null in files of before it was written down. */
  readonly incarnation: number | null;
  readonly stateMachine: string;
  readonly config: ConfigData;
  readonly keys: number;
  readonly groups: readonly KeyGroupData[];
}

/** Keys of one type that begin alike. */
export interface KeyGroupData {
  readonly type: string;
  /** Empty for keys without a slash and for all types but `kv`; null for the rest where there are too many prefixes. */
  readonly prefix: string | null;
  readonly keys: number;
  readonly bytes: number;
}

/** What was found in a file. */
interface Inspected {
  readonly header: {
    readonly clusterId: string;
    readonly incarnation: number;
    readonly stateMachine: string;
    readonly configIndex: number;
    readonly confState?: ConfState | undefined;
    readonly bootstrap?: { readonly name: string } | undefined;
  };
  readonly info: SnapshotInfo;
  readonly groups: readonly KeyGroupData[];
}

/** What was found in a file, as data. */
export function toInspectionData(
  path: string,
  sha256: string,
  { header, info, groups }: Inspected,
): SnapshotInspectionData {
  const { clusterId, incarnation, stateMachine, configIndex, confState, bootstrap } = header;
  const { index, term, bytes, createdMs } = info;
  return {
    ...{ path, id: `${index}-${term}`, index, term, bytes, sha256 },
    createdAt: new Date(createdMs).toISOString(),
    clusterId,
    clusterName: bootstrap?.name || null,
    incarnation: incarnation || null,
    stateMachine,
    config: toConfigData(configIndex, confState),
    keys: groups.reduce((sum, { keys }) => sum + keys, 0),
    groups,
  };
}

/** A snapshot file for people. */
export async function inspectionText(data: SnapshotInspectionData, options: TableOptions): Promise<string> {
  const { id, bytes, index, term, createdAt, clusterName, clusterId, incarnation, stateMachine, config } = data;
  const facts = factsText([
    ['ID', id],
    ['SIZE', formatBytes(bytes)],
    ['INDEX', String(index)],
    ['TERM', String(term)],
    ['CREATED', createdAt],
    ['CLUSTER', `${clusterName ?? '-'}  ${clusterId}   incarnation ${orUnknown(incarnation)}`],
    ['MACHINE', stateMachine],
    ['CONFIG', configText(config)],
    ['KEYS', String(data.keys)],
    ['SHA256', data.sha256],
  ]);
  const heads = ['TYPE', 'PREFIX', 'KEYS', 'SIZE'].map((head) => ({ head }));
  const rows = data.groups.map((group) => {
    const prefix = group.prefix === null ? '(others)' : group.prefix || '-';
    return [group.type, prefix, String(group.keys), formatBytes(group.bytes)];
  });
  return `${facts}\n\n${await renderTable(heads, rows, options)}`;
}

/** What a record of a snapshot says. */
type Content =
  | KvContent
  | { readonly type: 'register'; readonly value: Uint8Array; readonly version: number; readonly modifiedIndex: number }
  | { readonly type: 'machine' | 'unknown'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'session-count'; readonly sessions: number }
  | { readonly type: 'session-use'; readonly clientId: string; readonly lastUsed: number }
  | SessionContent
  | SessionResultContent
  | SessionBatchContent
  | { readonly type: 'member'; readonly member: Member }
  | { readonly type: 'change'; readonly change: ChangeRecord }
  | { readonly type: 'tombstone-moment'; readonly atMs: number }
  | { readonly type: 'tombstone'; readonly tombstone: Tombstone }
  | { readonly type: 'event-summary'; readonly events: number; readonly forgotten: number }
  | { readonly type: 'event'; readonly event: HistoryEvent }
  | { readonly type: 'revision'; readonly revision: number };

interface KvContent {
  readonly type: 'kv';
  readonly key: string;
  /** A JSON text. */
  readonly value: string;
  readonly version: number;
  readonly modifiedIndex: number;
}

interface SessionContent {
  readonly type: 'session';
  readonly clientId: string;
  readonly lastUsed: number;
  readonly lowestPending: number;
  readonly results: number;
}

interface SessionResultContent {
  readonly type: 'session-result';
  readonly clientId: string;
  readonly sequence: number;
  readonly index: number;
  readonly term: number;
  readonly result: Uint8Array;
}

interface SessionBatchContent {
  readonly type: 'session-batch';
  readonly clientId: string;
  readonly firstSequence: number;
  readonly sequence: number;
  readonly index: number;
  readonly term: number;
}

/** A record of a snapshot file. */
export interface SnapshotRecord {
  readonly name: string;
  readonly bytes: number;
  readonly content: Content;
}

/** One line of `snapshot decode`. */
export function toRecordLine({ name, bytes, content }: SnapshotRecord): object {
  return { type: content.type, name, bytes, ...fieldsOf(content) };
}

function fieldsOf(content: Content): object {
  switch (content.type) {
    case 'kv':
      return { ...content, value: new RawJson(content.value) };
    case 'register': {
      const { version, modifiedIndex, value } = content;
      return { version, modifiedIndex, ...encodeBytes(value) };
    }
    case 'machine':
    case 'unknown': {
      const { data: key, dataEncoding: keyEncoding } = encodeBytes(content.key);
      return { key, keyEncoding, ...encodeBytes(content.value) };
    }
    case 'session-result': {
      const { clientId, sequence, index, term, result } = content;
      return { clientId, sequence, index, term, ...encodeBytes(result) };
    }
    case 'member':
      return memberFields(content.member);
    case 'change':
      return toRecordData(content.change);
    case 'tombstone-moment':
      return { at: timeOf(content.atMs) };
    case 'tombstone': {
      const { member, removedIndex, removedMs } = content.tombstone;
      return { ...(member && memberFields(member)), removedIndex, removedAt: timeOf(removedMs) };
    }
    case 'event': {
      // What is an event's type elsewhere: here that is the type of the record.
      const { type: event, ...fields } = toEventData(content.event);
      return { event, ...fields };
    }
    default:
      return content;
  }
}

function memberFields({ id, name, address, zone, priority, addedIndex, instance, hasVoted }: Member) {
  const known = { zone: zone || null, priority: priority ?? null, instance: instance ?? null };
  return { id, member: name, address, ...known, addedIndex, hasVoted: hasVoted ?? false };
}

function timeOf(ms: number): string | null {
  return ms === 0 ? null : new Date(ms).toISOString();
}
