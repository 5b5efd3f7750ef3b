import { describe, expect, it } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { KV_LIST_LIMIT_MAX } from '../../../src/base/kv-limits.js';
import { KvQuery, KvRefusal, KvResult } from '../../../src/gen/raftctl/v1/kv.js';
import { Kv } from './kv-client.js';

describe('a key', () => {
  it('has the revision of its last write as its version, which is never reused, even after a delete', () => {
    const kv = new Kv();
    expect(kv.put('a', '1')).toEqual({ applied: true, prev: undefined, version: 2 });
    expect(kv.put('a', '2')).toEqual({
      applied: true,
      prev: { key: 'a', value: '1', version: 2, modifiedIndex: 1 },
      version: 3,
    });
    expect(kv.delete('a')).toEqual({
      applied: true,
      prev: { key: 'a', value: '2', version: 3, modifiedIndex: 2 },
      version: 0,
    });
    expect(kv.get('a')).toBeUndefined();
    expect(kv.put('b', '0')).toMatchObject({ version: 5 });
    expect(kv.put('a', '3')).toEqual({ applied: true, prev: undefined, version: 6 });
    expect(kv.get('a')).toEqual({ key: 'a', value: '3', version: 6, modifiedIndex: 5 });
  });

  it('is written the same if the previous value is not requested', () => {
    const [asked, omitted] = [new Kv(), new Kv()];
    for (const value of ['1', '2', 'no JSON', '3']) {
      const { prev: _, ...result } = asked.put('a', value);
      expect(omitted.put('a', value, true)).toEqual(result);
      expect(omitted.get('a')).toEqual(asked.get('a'));
    }
  });

  it('is written the same if the previous value is too large for the result', () => {
    const large = JSON.stringify('x'.repeat(2000));
    const steps: ((kv: Kv) => KvResult)[] = [
      (kv) => kv.put('a', large),
      (kv) => kv.compareAndSet('a', { $case: 'version', value: 9 }, '1'),
      (kv) => kv.compareAndSet('a', { $case: 'value', value: '1' }, '2'),
      (kv) => kv.compareAndSet('a', { $case: 'value', value: large }, large),
      (kv) => kv.put('a', large),
      (kv) => kv.delete('a'),
    ];
    const [whole, bounded] = [new Kv(), new Kv()];
    bounded.resultBytesMax = 1024;
    for (const step of steps) {
      const { prev, ...outcome } = step(whole);
      const short = { ...outcome, prev: prev && { ...prev, value: '', valueOmitted: true } };
      expect(step(bounded)).toEqual(short);
      expect(KvResult.decode(whole.machine.shorten(KvResult.encode({ ...outcome, prev }).finish()))).toEqual(short);
    }
    expect(bounded.keyspace.dump()).toBe(whole.keyspace.dump());
  });

  it('keeps its value to the byte', () => {
    const kv = new Kv();
    kv.put('a', ' { "b" : 1.0 } ');
    expect(kv.get('a')?.value).toBe(' { "b" : 1.0 } ');
  });

  it('that does not exist is not deleted', () => {
    expect(new Kv().delete('a')).toEqual({ applied: false, prev: undefined, version: 0 });
  });

  it.each(['__proto__', 'constructor', '..', '/', '\0', '\u202e', '😀'])('may be %j', (key) => {
    const kv = new Kv();
    kv.put(key, '{"__proto__":1}');
    expect(kv.get(key)).toMatchObject({ key, value: '{"__proto__":1}' });
    expect(kv.list('').pairs.map((pair) => pair.key)).toEqual([key]);
  });
});

describe('compare-and-set', () => {
  it('creates a key only if it is absent', () => {
    const kv = new Kv();
    expect(kv.compareAndSet('a', { $case: 'absent', value: true }, '1')).toMatchObject({ applied: true, version: 2 });
    expect(kv.compareAndSet('a', { $case: 'absent', value: true }, '2')).toMatchObject({ applied: false, version: 2 });
    expect(kv.get('a')?.value).toBe('1');
  });

  it('writes only over the expected version; 0 means that the key does not exist', () => {
    const kv = new Kv();
    expect(kv.compareAndSet('a', { $case: 'version', value: 2 }, '1')).toMatchObject({ applied: false, version: 0 });
    expect(kv.compareAndSet('a', { $case: 'version', value: 0 }, '1')).toMatchObject({ applied: true, version: 2 });
    expect(kv.compareAndSet('a', { $case: 'version', value: 2 }, '2')).toMatchObject({ applied: true, version: 3 });
    expect(kv.compareAndSet('a', { $case: 'version', value: 2 }, '3')).toEqual({
      applied: false,
      prev: { key: 'a', value: '2', version: 3, modifiedIndex: 3 },
      version: 3,
    });
  });

  it('compares an expected value byte by byte', () => {
    const kv = new Kv();
    kv.put('a', '1.10');
    expect(kv.compareAndSet('a', { $case: 'value', value: '1.1' }, '0')).toMatchObject({ applied: false });
    expect(kv.compareAndSet('a', { $case: 'value', value: '1.10' }, '')).toMatchObject({ applied: true, version: 3 });
    expect(kv.compareAndSet('b', { $case: 'value', value: '' }, '0')).toMatchObject({ applied: false, version: 0 });
  });

  it('never writes without a condition', () => {
    const kv = new Kv();
    kv.put('a', '1');
    expect(kv.compareAndSet('a', undefined, '2')).toMatchObject({ applied: false, version: 2 });
  });
});

describe('a listing', () => {
  it('is in the order of the UTF-8 bytes, which is not that of JavaScript strings', () => {
    const kv = new Kv();
    for (const key of ['😀', '\uffee', 'a', 'B', 'ab']) kv.put(key, '0');
    expect(kv.list('').pairs.map(({ key }) => key)).toEqual(['B', 'a', 'ab', '\uffee', '😀']);
    expect(['😀', '\uffee'].toSorted()).toEqual(['😀', '\uffee']);
  });

  it('continues after a key, whether or not that key exists', () => {
    const kv = new Kv();
    for (const key of ['p/1', 'p/1\0', 'p/2', 'q']) kv.put(key, '0');
    expect(kv.list('p/', { limit: 1 })).toMatchObject({ pairs: [{ key: 'p/1' }], more: true });
    expect(kv.list('p/', { after: 'p/1' }).pairs.map(({ key }) => key)).toEqual(['p/1\0', 'p/2']);
    expect(kv.list('p/', { after: 'p/15' })).toMatchObject({ pairs: [{ key: 'p/2' }], more: false });
    expect(kv.list('p/', { after: 'a' }).pairs).toHaveLength(3);
    expect(kv.list('p/', { after: 'z' })).toEqual({ pairs: [], more: false, revision: 5 });
  });

  it('shows the revision of its first page, if that is given', () => {
    const kv = new Kv();
    for (const key of ['b', 'c', 'd']) kv.put(key, 'old');
    const { revision } = kv.list('', { limit: 1 });
    kv.delete('c');
    for (const key of ['d', 'e']) kv.put(key, 'new');
    const pairs = ['c', 'd'].map((key) => ({ key, value: 'old' }));
    expect(kv.list('', { after: 'b', revision })).toMatchObject({ pairs, more: false, revision });
    expect(() => kv.list('', { revision: 99 })).toThrow(expect.objectContaining({ code: 'E_NO_REVISION' }));
  });

  it('is limited in pairs and in bytes', () => {
    const kv = new Kv();
    for (let key = 0; key <= KV_LIST_LIMIT_MAX; key += 1) kv.put(`k${key}`, '0');
    expect(kv.list('', { limit: 2 ** 31 })).toMatchObject({ more: true, pairs: { length: KV_LIST_LIMIT_MAX } });
    expect(kv.list('').pairs).toHaveLength(KV_LIST_LIMIT_MAX);
    for (let key = 0; key < 4; key += 1) kv.put(`large${key}`, JSON.stringify('x'.repeat(600_000)));
    expect(kv.list('large')).toMatchObject({ more: true, pairs: { length: 2 } });
    expect(kv.list('large', { after: 'large1' })).toMatchObject({ more: false, pairs: { length: 2 } });
  });
});

describe('whatever is in the log', () => {
  it('an invalid command returns a result, and changes nothing', () => {
    const kv = new Kv();
    kv.put('a', '1');
    const before = kv.keyspace.dump();
    const refused = { applied: false, refusal: KvRefusal.MALFORMED, version: 0 };
    expect(kv.applyBytes(Uint8Array.of(0x0a, 0xff))).toEqual(refused);
    expect(kv.applyBytes(new Uint8Array())).toEqual(refused);
    expect(kv.put('', '1')).toEqual(refused);
    expect(kv.put('k'.repeat(1025), '1')).toEqual(refused);
    expect(kv.delete('')).toEqual(refused);
    expect(kv.keyspace.dump()).toBe(before);
  });

  it('raw bytes are an entry without effect', () => {
    const kv = new Kv();
    const payload = new TextEncoder().encode('x=1');
    const command = { index: 1, term: 1, revision: 1, timeMs: 0, kind: 'raw' as const, payload, resultBytesMax: 1024 };
    expect(kv.machine.apply(kv.keyspace, command)).toHaveLength(0);
    expect(kv.keyspace.size).toBe(0);
  });

  it('its description has no control characters', () => {
    const kv = new Kv();
    const describe = (key: string) => kv.machine.describe('machine', kv.putCommand(key, '1'));
    expect(describe('a')).toBe('put "a" = 1');
    expect(describe('\u001b[2J\u202e\u009b')).toBe('put "\\u001b[2J\\u{202e}\\u{9b}" = 1');
    expect(describe('x'.repeat(50))).toBe(`put "${'x'.repeat(40)}"… = 1`);
    const put = (value: string) => kv.machine.describe('machine', kv.putCommand('colour', value));
    expect(put('"green"')).toBe('put "colour" = "green"');
    expect(put('{\n  "a": "\u009b"\n}')).toBe('put "colour" = { "a": "\\u{9b}" }');
    expect(kv.machine.describe('raw', new TextEncoder().encode('x=1'))).toBe('raw 3 bytes "x=1"');
    expect(kv.machine.describe('raw', Uint8Array.of(0xff))).toBe('raw 1 byte ff');
    expect(kv.machine.describe('machine', Uint8Array.of(0x0a, 0xff))).toBe('unknown kv command, 2 bytes 0aff');
  });
});

describe('an invalid query', () => {
  it.each([
    ['bytes that are none', Uint8Array.of(0x0a, 0xff)],
    ['nothing', new Uint8Array()],
    ['an empty key', KvQuery.encode({ op: { $case: 'get', value: { key: '' } } }).finish()],
    [
      'a prefix longer than a key',
      KvQuery.encode({ op: { $case: 'list', value: { prefix: 'x'.repeat(1025), limit: 0, after: '' } } }).finish(),
    ],
  ])('(%s) is refused', (_, query) => {
    const kv = new Kv();
    const thrown = (() => {
      try {
        return kv.machine.read(kv.keyspace, query);
      } catch (error) {
        return error;
      }
    })();
    expect(thrown).toBeInstanceOf(RaftctlError);
    expect(thrown).toHaveProperty('code', 'E_USAGE');
  });
});
