/**
 * Searches the free pages of etcd's file for Secrets that are not encrypted. A compaction only frees pages, and a
 * snapshot copies them with their old content. Some are overwritten, so a Secret may lack its beginning or its end.
 */
import { isSecretKey } from './keys.js';

export interface Remains {
  /** The different Secrets of which a record begins there. */
  readonly secrets: number;
  /** The ends of further ones, whose names are overwritten. */
  readonly pieces: number;
}

const varint = String.raw`[\x80-\xff]{0,9}[\0-\x7f]`;
/** etcd's record of a key: the key, three numbers, and the length of the value. */
const record = String.raw`\/secrets\/(?<=((?:\/[\w.-]+)+)\/)([\w.-]+\/[\w.:-]+)\x10${varint}\x18${varint} ${varint}\*(${varint})`;
const type = String.raw`(?:Opaque|[a-z\d-]{1,40}(?:\.[a-z\d-]{1,40}){1,5}\/[\w.-]{1,60})`;
/** The type is the last field of a Secret, in protobuf and in JSON. */
const ending = String.raw`\x1a[\x06-\x7f]${type}(?:\([\0\x01])?\x1a\0"\0|"type":"${type}"\}\n`;
const pattern = new RegExp(`${record}|${ending}`, 'g');

const ENCRYPTED = 'k8s:enc:';
const PAGE_BYTES = 4096;
/** No match is longer. */
const OVERLAP_BYTES = 1024;

/** @param pages whole pages @param prefix that of the keys that count */
export async function plainRemains(pages: AsyncIterable<Buffer>, prefix = ''): Promise<Remains> {
  const names = new Set<string>();
  let [pieces, text, start] = [0, '', 0];
  /** The end of the last plain Secret. All positions count from the first page. */
  let known = 0;
  for await (const bytes of pages) {
    const kept = text.slice(-OVERLAP_BYTES);
    start += text.length - kept.length;
    text = kept + bytes.toString('latin1');
    for (const { 0: match, 1: folder, 2: name, 3: length, index } of text.matchAll(pattern)) {
      const end = index + match.length;
      if (length === undefined) {
        if (start + end > known) [pieces, known] = [pieces + 1, start + end];
        continue;
      }
      const key = `${folder}/${name}`;
      const pageEnd = index + PAGE_BYTES - ((start + index) % PAGE_BYTES);
      if (!isPlain(text.slice(end, end + ENCRYPTED.length), pageEnd - end) || !isSecretKey(key)) continue;
      known = Math.max(known, start + end + numberOf(length));
      if (key.startsWith(prefix)) names.add(key);
    }
  }
  return { secrets: names.size, pieces };
}

/** @param inPage the bytes that are in the page of the key. The next page may be overwritten, and proves less. */
function isPlain(head: string, inPage: number): boolean {
  return /^(?:k8s\0\n|\0k8s|\{")/.test(head) || !ENCRYPTED.startsWith(head.slice(0, Math.max(0, inPage)));
}

function numberOf(encoded: string): number {
  return [...encoded].reduceRight((number, byte) => number * 128 + (byte.charCodeAt(0) % 128), 0);
}
