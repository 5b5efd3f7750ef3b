import { isUtf8 } from 'node:buffer';
import { RaftctlError, usageError } from '../../base/errors.js';
import {
  checkKey,
  checkKeyPart,
  KV_GET_BYTES_MAX,
  KV_GET_KEYS_MAX,
  KV_LIST_BYTES_MAX,
  KV_LIST_LIMIT_MAX,
} from '../../base/kv-limits.js';
import { type KvAnswer, type KvGetQuery, type KvListQuery, type KvPair, KvQuery } from '../../gen/raftctl/v1/kv.js';
import type { KvPosition } from '../../gen/raftctl/v1/store.js';
import type { StateView } from '../../node/ports.js';
import { tryDecode } from '../../wire/index.js';
import { checkRevision, endOf, type Found, type KeyRange, keysBefore } from './history.js';
import { NO_BYTES, readChange, readRevisions, readVersion } from './records.js';

const text = new TextDecoder('utf-8', { ignoreBOM: true });
/** The work of one page. Each visited key and each change counts as `RECORD_WORK`, plus the bytes of its value. */
const RECORD_WORK = 2048;
const PAGE_WORK_MAX = 4 * KV_LIST_LIMIT_MAX * RECORD_WORK;
const missing: KvPair = { key: '', value: '', version: 0, modifiedIndex: 0 };

/** A key as raftctl's own API shows it. A value of over `bytesMax` is omitted without being read. */
export function readPair(view: StateView, found: Found, bytesMax = Infinity): KvPair {
  if (found.at.valueBytes > bytesMax) return withoutValue(pairOf(found, NO_BYTES));
  return pairOf(found, readChange(view, found.at).value);
}

/** Bytes that are not UTF-8 go into fields of their own. */
function pairOf({ key, at }: Found, value: Uint8Array): KvPair {
  const pair: KvPair = { key: text.decode(key), value: '', version: at.revision, modifiedIndex: at.index };
  if (!isUtf8(key)) pair.rawKey = key;
  if (isUtf8(value)) pair.value = text.decode(value);
  else pair.rawValue = value;
  return pair;
}

/** Marks a pair's value as omitted. */
export function withoutValue(pair: KvPair): KvPair {
  return { ...pair, value: '', rawValue: undefined, valueOmitted: true };
}

/** Answers an encoded `KvQuery`. @throws RaftctlError E_USAGE for an invalid query, key or prefix */
export function answerQuery(view: StateView, bytes: Uint8Array): KvAnswer {
  const query = tryDecode(KvQuery, bytes);
  if (query === undefined) throw new RaftctlError('E_USAGE', `the query is not a KvQuery (${bytes.length} bytes)`);
  const { op } = query;
  switch (op?.$case) {
    case 'get':
      return get(view, op.value);
    case 'list': {
      const revisions = readRevisions(view);
      const revision = op.value.revision || revisions.revision;
      checkRevision(revisions, revision);
      return { ...list(view, op.value, revision), revision };
    }
    case 'barrier':
      return { pairs: [], more: false };
    case undefined:
      throw new RaftctlError('E_USAGE', 'the kv state machine does not know this query');
  }
}

/** The first key, and as many further ones as fit. */
function get(view: StateView, { key: first, further }: KvGetQuery): KvAnswer {
  const keys = [first].concat(further?.keys ?? []);
  if (keys.length > KV_GET_KEYS_MAX) throw usageError(`a get has at most ${KV_GET_KEYS_MAX} keys`);
  for (const key of keys) checkKey(key);
  const pairs: KvPair[] = [];
  let bytes = 0;
  for (const name of keys) {
    const key = Buffer.from(name);
    const at = readVersion(view, key);
    bytes += key.length + (at?.valueBytes ?? 0);
    if (pairs.length > 0 && bytes > KV_GET_BYTES_MAX) break;
    pairs.push(at === undefined ? missing : readPair(view, { key, at }));
  }
  const rest = pairs.splice(1);
  return { pairs: pairs[0] === missing ? [] : pairs, more: false, further: further && { pairs: rest } };
}

/** One page of the keys with a prefix, limited in pairs, in bytes, and in its search of the history. */
function list(view: StateView, { prefix, after, rawAfter, limit }: KvListQuery, revision: number): KvAnswer {
  checkKeyPart(prefix);
  checkKeyPart(after);
  const pairsMax = limit === 0 ? KV_LIST_LIMIT_MAX : Math.min(limit, KV_LIST_LIMIT_MAX);
  const pairs: KvPair[] = [];
  let bytes = 0;
  const range = listRange(Buffer.from(prefix), rawAfter ?? Buffer.from(after));
  let work = 0;
  const read = (position: KvPosition) => {
    const change = readChange(view, position);
    work += RECORD_WORK + change.value.length;
    return change;
  };
  for (const { key, at } of keysBefore(view, range, endOf(revision), read)) {
    work += RECORD_WORK;
    if (work > PAGE_WORK_MAX && pairs.length > 0) return { pairs, more: true };
    if (work > PAGE_WORK_MAX && at === undefined) return { pairs, more: true, skippedTo: key };
    if (at === undefined) continue;
    if (pairs.length === pairsMax || bytes >= KV_LIST_BYTES_MAX) return { pairs, more: true };
    pairs.push(readPair(view, { key, at }));
    bytes += key.length + at.valueBytes;
  }
  return { pairs, more: false };
}

function listRange(prefix: Uint8Array, after: Uint8Array): KeyRange {
  // Appending a zero byte gives the next possible key.
  const next = Buffer.concat([after, Uint8Array.of(0)]);
  // UTF-8 has no byte 0xff, so the last byte can always be incremented.
  const last = prefix.at(-1);
  const rangeEnd = last === undefined ? Uint8Array.of(0) : Uint8Array.of(...prefix.subarray(0, -1), last + 1);
  return { key: Buffer.compare(next, prefix) > 0 ? next : prefix, rangeEnd };
}
