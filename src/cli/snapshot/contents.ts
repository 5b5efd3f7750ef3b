import { isoTime, orUnknown } from '../../base/units.js';
import { formatBytes } from '../../base/words.js';
import type { Member } from '../../client/index.js';
import { toEvent } from '../../client/library/records.js';
import { configText, toConfigData } from '../../diagnosis/configuration.js';
import type { InspectedSnapshot, ReadableRecord } from '../../offline/snapshot-files.js';
import type { Output } from '../command/base-command.js';
import { encodeBytes } from '../kv/payload.js';
import { storedText } from '../kv/values.js';
import { toRecordData } from '../member/change-data.js';
import { toEventData } from '../status/events.js';
import { factsText } from '../terminal/style.js';
import { renderTable, type TableOptions } from '../terminal/table.js';

/** Output of `snapshot inspect`. Old files have no incarnation. */
export function inspectionOutput(path: string, file: InspectedSnapshot, options: TableOptions): Output {
  const { header, info, groups, sha256 } = file;
  const { index, term, bytes } = info;
  const { clusterId, stateMachine } = header;
  const id = `${index}-${term}`;
  const createdAt = new Date(info.createdMs).toISOString();
  const clusterName = header.bootstrap?.name || null;
  const incarnation = header.incarnation || null;
  const config = toConfigData(header.configIndex, header.confState);
  const keys = groups.reduce((sum, group) => sum + group.keys, 0);
  const cluster = { clusterId, clusterName, incarnation, stateMachine, config };
  const data = { path, id, index, term, bytes, sha256, createdAt, ...cluster, keys, groups };
  const facts = factsText([
    ['ID', id],
    ['SIZE', formatBytes(bytes)],
    ['INDEX', String(index)],
    ['TERM', String(term)],
    ['CREATED', createdAt],
    ['CLUSTER', `${clusterName ?? '-'}  ${clusterId}   incarnation ${orUnknown(incarnation)}`],
    ['MACHINE', stateMachine],
    ['CONFIG', configText(config)],
    ['RECORDS', String(keys)],
    ['SHA256', sha256],
  ]);
  const rows = groups.map((group) => {
    const prefix = group.prefix === null ? '(others)' : storedText(group.prefix) || '-';
    return [group.type, prefix, String(group.keys), formatBytes(group.bytes)];
  });
  const text = async () => `${facts}\n\n${await renderTable(['TYPE', 'PREFIX', 'KEYS', 'SIZE'], rows, options)}`;
  return { data, text, names: [`snapshot/${id}`] };
}

/** One line of `snapshot decode`. */
export function toRecordLine({ name, bytes, content }: ReadableRecord): object {
  return { type: content.type, name, bytes, ...fieldsOf(content) };
}

function fieldsOf(content: ReadableRecord['content']): object {
  switch (content.type) {
    case 'kv':
    case 'kv-change': {
      const { data: key, dataEncoding: keyEncoding } = encodeBytes(content.key);
      const { data: value, dataEncoding: valueEncoding } = encodeBytes(content.value);
      const { revision: version, index: modifiedIndex, createRevision, lease } = content.at;
      const written = content.at.version === 0 ? { deleted: true } : { value, valueEncoding, createRevision, lease };
      return { key, keyEncoding, ...written, version, modifiedIndex };
    }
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
      return { at: isoTime(content.atMs) };
    case 'tombstone': {
      const { member, removedIndex, removedMs } = content.tombstone;
      return { ...(member && memberFields(member)), removedIndex, removedAt: isoTime(removedMs) };
    }
    case 'event': {
      // `type` already holds the type of the record.
      const { type: event, ...fields } = toEventData(toEvent(content.event));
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
