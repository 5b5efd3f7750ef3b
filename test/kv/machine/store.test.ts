import { beforeEach, describe, expect, it, vi } from 'vitest';
import { KV_COMMAND_KEYS_BASIC_MAX } from '../../../src/base/kv-limits.js';
import {
  Compare,
  RangeRequest_SortOrder as Order,
  type RangeRequest,
  Compare_CompareResult as Result,
  RangeRequest_SortTarget as Sort,
  Compare_CompareTarget as Target,
  TxnRequest,
} from '../../../src/gen/etcdserverpb/etcd.js';
import { KvCommand } from '../../../src/gen/raftctl/v1/kv.js';
import {
  answerRange,
  answerReadOnlyTxn,
  hashPairs,
  readLease,
  readLeases,
  skipKvRevisions,
} from '../../../src/kv/machine/index.js';
import { writeLease } from '../../../src/kv/machine/records.js';
import { TxnPlan } from '../../../src/kv/machine/txn.js';
import { Writer } from '../../../src/kv/machine/writer.js';
import { bytes, everything, finish, nested, put, Replica, range, remove, text, txnCommand } from './kv-requests.js';

let kv: Replica;
beforeEach(() => {
  kv = new Replica();
});

const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at));
const keys = (fields?: Partial<RangeRequest>) =>
  kv
    .range(fields)
    .kvs.map(({ key }) => text(key))
    .join('');
const grant = (id: string) => kv.command({ $case: 'grant', value: { id, ttlSeconds: 5 } });

describe('a transaction', () => {
  const isMissing = Compare.create({ key: bytes('a') });

  it('compares the state before it, also in nested transactions', () => {
    kv.txn(put('a'), nested({ compare: [isMissing], success: [put('b', 'then')], failure: [put('b', 'else')] }));
    expect(kv.get('b')).toMatchObject({ value: 'then', version: 2 });
    expect(kv.request({ compare: [isMissing], success: [put('c')] })).toMatchObject({
      succeeded: false,
      header: { revision: 2 },
    });
  });

  it('compares in slices at one revision if it only reads', () => {
    kv.txn(...times(100, (at) => put(`k${at}`)));
    const isUnchanged = Compare.create({ ...everything, targetUnion: { $case: 'version', value: '1' } });
    const request = { compare: times(50, () => isUnchanged), success: [], failure: [] };
    const work = answerReadOnlyTxn(kv.keyspace, request);
    expect(work.next().done).toBe(false);
    kv.txn(put('k50'));
    expect(finish(work)).toMatchObject({ succeeded: true, header: { revision: 2 } });
    expect(finish(answerReadOnlyTxn(kv.keyspace, request)).succeeded).toBe(false);
  });

  it.each([Result.EQUAL, Result.NOT_EQUAL, Result.LESS])('fails comparison %i of a missing value', (result) => {
    expect(kv.request({ compare: [{ ...isMissing, target: Target.VALUE, result }] }).succeeded).toBe(false);
  });

  it.each([
    ['lease not found', [put('b', '', { lease: '7' })]],
    ['key not found', [put('b', '', { ignoreValue: true })]],
    ['key is not provided', [range('')]],
    ['more than 1024 bytes', [put('k'.repeat(1025))]],
    ['duplicate key', [nested({ failure: [put('a')] })]],
    ['duplicate key', [nested({ success: [put('c')] }), nested({ failure: [remove('b', 'd')] })]],
    ['too many operations', times(128, () => range('a'))],
    ['too many operations', [nested({ success: times(127, () => range('a')) })]],
  ])('is refused as a whole: %s', (message, operations) => {
    const success = [put('a'), ...operations];
    expect(() => kv.request({ success })).toThrow(message);
    expect(() => kv.command(txnCommand({ success }))).toThrow();
    expect(kv.keyspace.size).toBe(0);
  });
});

describe('a range', () => {
  it('is counted as a whole, and filtered and sorted before it is cut', () => {
    for (const [at, key] of [...'cfadbeg'].entries()) kv.put(key, `${9 - at}`);
    expect(kv.range({ limit: '2' })).toMatchObject({ count: 7, more: true, kvs: { length: 2 } });
    expect(kv.range({ limit: '7' }).more).toBe(false);
    expect(kv.range({ countOnly: true })).toMatchObject({ count: 7, kvs: [] });
    expect(keys({ limit: '1', sortTarget: Sort.CREATE, sortOrder: Order.DESCEND, maxCreateRevision: '7' })).toBe('e');
    expect(keys({ limit: '2', sortTarget: Sort.VALUE, sortOrder: Order.ASCEND })).toBe('ge');
  });

  it('finds each old value of a busy key with few reads', () => {
    for (let revision = 2; revision < 150; revision++) kv.put('a', `${revision}`);
    const reads = vi.spyOn(kv.keyspace, 'get');
    for (let revision = 2; revision < 150; revision++) {
      reads.mockClear();
      expect(kv.range({ revision: `${revision}` }).kvs.map(({ value }) => text(value))).toEqual([`${revision}`]);
      expect(reads.mock.calls.length).toBeLessThan(40);
    }
    kv.compact(kv.revision);
    expect(kv.keyspace.size).toBe(3);
  });

  it('stays at its revision between slices, until that revision is swept in steps', () => {
    for (let at = 0; at < 1100; at++) kv.put(`k${1000 + at}`, 'old');
    const whole = kv.range();
    const [early, late] = [answerRange(kv.keyspace, everything), answerRange(kv.keyspace, everything)];
    expect([early.next().done, late.next().done]).toEqual([false, false]);
    kv.txn(remove('k2090', 'l'), put('k2080', 'new'), put('z'));
    kv.command({ $case: 'compact', value: kv.revision });
    expect(finish(early)).toEqual(whole);
    kv.put('z', '');
    expect(kv.compact(kv.revision)).toBe(2);
    expect(() => finish(late)).toThrow('compacted');
  });

  it('cannot read the future, or the revisions that a restore skipped', () => {
    kv.put('a', '1');
    const { hash } = finish(hashPairs(kv.keyspace, 0));
    skipKvRevisions(kv.keyspace, 100);
    expect(() => keys({ revision: '101' })).toThrow('compacted');
    expect(() => keys({ revision: '103' })).toThrow('future');
    expect(kv.put('a', '1').version).toBe(103);
    expect(finish(hashPairs(kv.keyspace, 102)).hash).toBe(hash);
    expect(finish(hashPairs(kv.keyspace, 103)).hash).not.toBe(hash);
  });
});

describe('a lease', () => {
  it('has any 64-bit id, and its grant makes no revision', () => {
    const ids = ['9223372036854775807', '9223372036854775806', '-1'];
    expect(ids.map((id) => grant(id).revision)).toEqual([1, 1, 1]);
    expect(() => grant('-1')).toThrow('already exists');
    expect(Array.from(readLeases(kv.keyspace, 1), ({ id }) => id)).toEqual(ids.slice(1));
  });

  it('survives the late expiry of an earlier lease with its id', () => {
    const expire = () => kv.command({ $case: 'revoke', value: { id: '7', serial: 1 } });
    grant('7');
    expire();
    grant('7');
    expect(expire).toThrow('lease not found');
  });

  it('takes no more keys than one command may delete', () => {
    grant('7');
    writeLease(kv.keyspace, { ...readLease(kv.keyspace, '7')!, keys: KV_COMMAND_KEYS_BASIC_MAX - 1 });
    expect(() => kv.txn(put('a', '', { lease: '7' }), put('b', '', { lease: '7' }))).toThrow('more leases');
    kv.txn(put('a', '', { lease: '7' }));
    expect(() => kv.txn(put('b', '', { lease: '7' }))).toThrow('more leases');
    kv.delete('a');
    expect(kv.txn(put('b', '', { lease: '7' })).succeeded).toBe(true);
  });
});

it.each([1, 2, Infinity])('counts the keys of deletions exactly, in slices of %d', (work) => {
  kv.txn(...Array.from({ length: 100 }, (_, at) => put(`k${at}`)));
  const decide = (keysMax: number) => {
    const slice = { workLeft: work };
    const plan = new TxnPlan(new Writer(kv.keyspace, 1), slice, keysMax);
    const request = TxnRequest.create({ success: [remove('k', 'l'), remove('k7'), remove('missing')] });
    for (const _ of plan.decide(request)) slice.workLeft = work;
  };
  expect(() => decide(101)).not.toThrow();
  expect(() => decide(100)).toThrow('use smaller ranges');
});

it('shows bytes that are not UTF-8 in fields of their own', () => {
  kv.txn(put('\xff', '\xfe'));
  const [pair] = kv.list('').pairs;
  expect([pair?.key, pair?.value, text(pair!.rawKey!), text(pair!.rawValue!)]).toEqual(['\ufffd', '', '\xff', '\xfe']);
});

it('a read of the past counts the values on its way back, and pauses', () => {
  const kv = new Replica();
  const write = () => txnCommand({ success: ['a', 'b', 'c'].map((key) => put(key, 'x'.repeat(300_000))) });
  for (let version = 0; version < 10; version++) kv.applyBytes(KvCommand.encode({ op: write() }).finish());
  const work = answerRange(kv.keyspace, { ...everything, revision: '2', countOnly: true });
  expect([work.next().done, work.next().done]).toEqual([false, false]);
  expect(finish(work).count).toBe(3);
});

describe('a prefix with 2000 released locks', () => {
  /** Returns a read of the revision at which `lock/a` and `lock/z` exist. */
  function releaseLocks(): RangeRequest {
    for (let holder = 0; holder < 2000; holder++) kv.txn(put(`lock/m${holder}`));
    kv.txn(remove('lock/', 'lock0'));
    kv.txn(put('lock/a'), put('lock/z'));
    return { ...everything, key: bytes('lock/'), rangeEnd: bytes('lock0'), revision: String(kv.revision) };
  }

  it('is read in one slice at a recent revision', () => {
    const request = releaseLocks();
    kv.txn(put('lock/next'), put('other'));
    kv.txn(remove('other'));
    expect(answerRange(kv.keyspace, request).next()).toMatchObject({ done: true, value: { count: 2 } });
  });

  it.each([0, 300])('still has a key that was deleted %i writes after that revision', (writes) => {
    const request = releaseLocks();
    for (let count = 0; count < writes; count++) kv.txn(put('other'));
    kv.txn(remove('lock/z'));
    expect(kv.range(request).kvs.map(({ key }) => text(key))).toEqual(['lock/a', 'lock/z']);
  });
});
