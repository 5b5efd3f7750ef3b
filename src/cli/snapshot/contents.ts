import { isoTime } from '../../base/units.js';
import type { Member } from '../../client/index.js';
import { toEvent } from '../../client/library/records.js';
import type { ReadableRecord } from '../../offline/snapshot-files.js';
import { encodeBytes } from '../kv/payload.js';
import { toRecordData } from '../member/joint/change-data.js';
import { toEventData } from '../status/events.js';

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
