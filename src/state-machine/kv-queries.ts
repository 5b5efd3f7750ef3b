import { RaftctlError } from '../base/errors.js';
import { checkKey, checkKeyPart, KV_LIST_BYTES_MAX, KV_LIST_LIMIT_MAX } from '../base/kv-limits.js';
import { type KvAnswer, type KvListQuery, type KvPair, KvQuery, KvRecord } from '../gen/raftctl/v1/kv.js';
import type { StateRange, StateView } from '../node/ports.js';
import { decode, LightReader, tryDecode } from '../wire/index.js';

const text = new TextDecoder('utf-8', { ignoreBOM: true });

/** Keys are stored, and ordered, as UTF-8 bytes. */
export function keyBytes(key: string): Uint8Array {
  return Buffer.from(key);
}

/** Reads a key. A value of over `bytesMax` is omitted without being decoded, which would be the slowest step. */
export function readPair(view: StateView, key: string, bytesMax = Number.POSITIVE_INFINITY): KvPair | undefined {
  const record = view.get(keyBytes(key));
  if (record === undefined) return undefined;
  if (record.length <= bytesMax) return { key, ...decode(KvRecord, record) };
  const reader = new LightReader(record);
  // Skip the value, which is the first field.
  reader.pass(reader.uint32());
  return withoutValue({ key, ...decode(KvRecord, record.subarray(reader.pos)) });
}

/** Marks a pair's value as omitted. */
export function withoutValue(pair: KvPair): KvPair {
  return { ...pair, value: '', valueOmitted: true };
}

/** Answers an encoded `KvQuery`. @throws RaftctlError E_USAGE for an invalid query, key or prefix */
export function answerQuery(view: StateView, bytes: Uint8Array): KvAnswer {
  const query = tryDecode(KvQuery, bytes);
  if (query === undefined) throw new RaftctlError('E_USAGE', `the query is not a KvQuery (${bytes.length} bytes)`);
  const { op } = query;
  switch (op?.$case) {
    case 'get': {
      checkKey(op.value.key);
      const pair = readPair(view, op.value.key);
      return { pairs: pair === undefined ? [] : [pair], more: false };
    }
    case 'list':
      return list(view, op.value);
    case undefined:
      throw new RaftctlError('E_USAGE', 'the kv state machine does not know this query');
  }
}

/** One page of the keys with a prefix, limited in pairs and in bytes. */
function list(view: StateView, { prefix, after, limit }: KvListQuery): KvAnswer {
  checkKeyPart(prefix);
  checkKeyPart(after);
  const pairsMax = limit === 0 ? KV_LIST_LIMIT_MAX : Math.min(limit, KV_LIST_LIMIT_MAX);
  const pairs: KvPair[] = [];
  let bytes = 0;
  for (const record of view.range({ ...listRange(prefix, after), limit: pairsMax + 1 })) {
    if (pairs.length === pairsMax || bytes >= KV_LIST_BYTES_MAX) return { pairs, more: true };
    pairs.push({ key: text.decode(record.key), ...decode(KvRecord, record.value) });
    bytes += record.key.length + record.value.length;
  }
  return { pairs, more: false };
}

function listRange(prefix: string, after: string): StateRange {
  const from = keyBytes(prefix);
  // Appending a zero byte gives the next possible key.
  const next = after === '' ? from : keyBytes(`${after}\0`);
  const start = Buffer.compare(next, from) > 0 ? next : from;
  // UTF-8 has no byte 0xff, so the last byte can always be incremented.
  const last = from.at(-1);
  return last === undefined ? { start } : { start, end: Uint8Array.of(...from.subarray(0, -1), last + 1) };
}
