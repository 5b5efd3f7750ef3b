import { isoTime } from '../../base/units.js';
import type { Member } from '../../client/index.js';
import { toEvent } from '../../client/library/records.js';
import { toRecordData } from '../../operations/members/joint/change-data.js';
import type { KeyFile, KeyPair } from '../../snapshots/key-file.js';
import { recordName } from '../../snapshots/key-groups.js';
import type { ReadableRecord } from '../../snapshots/raftctl/contents.js';
import { encodeBytes } from '../kv/payload.js';
import { toEventData } from '../status/events.js';

/** One line of `snapshot decode`. */
export function toRecordLine({ name, bytes, content }: ReadableRecord) {
  return { type: content.type, name, bytes, ...fieldsOf(content) };
}

/** The lines for a file of another format, in batches. They have the types and fields of ours, as far as those apply. */
export async function* keyFileLines(file: KeyFile) {
  const { revision, compactedRevision: compacted, members } = file;
  yield [{ type: 'kv-revisions', name: 'kv-revisions', revision, compacted }];
  for await (const leases of file.leases())
    yield leases.map((lease) => ({ type: 'kv-lease', name: lease.id, ...lease }));
  for await (const changes of file.changes()) {
    yield changes.map((change) => {
      const { key, value, isCurrent } = change;
      const bytes = key.length + value.length;
      return { type: isCurrent ? 'kv' : 'kv-change', name: recordName(key), bytes, ...changeFields(change, null) };
    });
  }
  if (members.length === 0) return;
  yield members.map(({ id, name, role, peerAddresses }) => {
    return { type: 'member', name: id, id, member: name, address: peerAddresses[0] ?? null, role, peerAddresses };
  });
}

/** As in `kv get`, the `version` of a key is the revision of its last write. */
function changeFields(change: KeyPair, modifiedIndex: number | null) {
  const { data: key, dataEncoding: keyEncoding } = encodeBytes(change.key);
  const { data: value, dataEncoding: valueEncoding } = encodeBytes(change.value);
  const { modRevision: version, version: puts, createRevision, lease } = change;
  const written = puts === 0 ? { deleted: true } : { value, valueEncoding, createRevision, puts, lease };
  return { key, keyEncoding, ...written, version, modifiedIndex };
}

function fieldsOf(content: ReadableRecord['content']) {
  switch (content.type) {
    case 'kv':
    case 'kv-change': {
      const { key, value, at } = content;
      return changeFields({ key, value, modRevision: at.revision, ...at }, at.index);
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
