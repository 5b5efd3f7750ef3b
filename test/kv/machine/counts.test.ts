import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import type { RangeRequest, RequestOp } from '../../../src/gen/etcdserverpb/etcd.js';
import { KvCommand } from '../../../src/gen/raftctl/v1/kv.js';
import { answerRange, KvMachine, PageCounts, readRevisions } from '../../../src/kv/machine/index.js';
import type { StateView } from '../../../src/node/ports.js';
import { KeyspacePrefix, scopedTxn } from '../../../src/node/state/keyspace.js';
import type { LmdbStore } from '../../../src/storage/index.js';
import { bootstrappedStore, mark } from '../../storage/store-fixture.js';
import { bytes, everything, finish, put, Replica, remove, text, txnCommand } from './kv-requests.js';

const KEYS = 200;
const nameOf = (at: number) => `k${String(at).padStart(3, '0')}`;

type Write = { kind: 'put' | 'remove'; first: number; length: number };
type Read = Record<'first' | 'length' | 'back' | 'limit' | 'effortMax', number> &
  Record<'keysOnly' | 'isOpen', boolean> & { kind: 'count' | 'list'; meanwhile: Write[] };

/** The machine on a real database, and a copy of its keys at each revision. */
class Checked {
  readonly states: ReadonlyMap<string, string>[] = [new Map(), new Map()];
  readonly #machine = new KvMachine();
  readonly #pages = new PageCounts();
  readonly #txn;

  constructor(private readonly store: LmdbStore) {
    this.#txn = scopedTxn(store.beginApply(), KeyspacePrefix.machine);
  }

  get revision(): number {
    return this.states.length - 1;
  }

  write({ kind, first, length }: Write): void {
    const names = Array.from({ length }, (_, at) => nameOf(first + at));
    const value = `${this.revision}`;
    const state = new Map(this.states.at(-1));
    const changed = names.filter((name) => (kind === 'put' ? state.set(name, value) : state.delete(name)));
    if (changed.length > 0) this.states.push(state);
    const success: RequestOp[] =
      kind === 'put' ? names.map((name) => put(name, value)) : [remove(nameOf(first), nameOf(first + length))];
    this.#apply(txnCommand({ success }));
  }

  compact(back: number): void {
    this.#apply({ $case: 'compact', value: Math.max(1, this.revision - back) });
    this.#apply({ $case: 'sweep', value: this.revision });
  }

  async flush(isSettled: boolean): Promise<void> {
    await this.store.write({ entries: [], applied: mark(this.store, 1, 1) });
    if (isSettled) await this.store.settled();
  }

  /** One of the writes follows each slice and each page. */
  read({ kind, first, length, isOpen, back, limit, keysOnly, effortMax, meanwhile }: Read): void {
    const txn = this.#txn;
    const view: StateView = {
      get: (key) => txn.get(key),
      range: (range) => txn.range(range),
      count: (range, effort) => txn.count(range, Math.min(effort, effortMax)),
    };
    const writes = [...meanwhile];
    const disturb = () => writes.splice(0, 1).map((write) => this.write(write));
    const revision = Math.max(1, readRevisions(txn).compacted, this.revision - back);
    const end = isOpen ? '\0' : nameOf(first + length);
    const ask = (key: string, fields: Partial<RangeRequest>) => {
      const request = { ...everything, key: bytes(key), rangeEnd: bytes(end), revision: `${revision}`, ...fields };
      const work = answerRange(view, request, this.#pages);
      for (let step = work.next(); ; step = work.next()) {
        disturb();
        if (step.done) return step.value;
      }
    };
    const left = [...this.states[revision]!].filter(([key]) => key >= nameOf(first) && (isOpen || key < end)).sort();
    if (kind === 'count') {
      expect(ask(nameOf(first), { countOnly: true })).toMatchObject({ count: left.length, kvs: [], more: false });
      return;
    }
    for (let from = nameOf(first), hasMore = true; hasMore;) {
      const { kvs, count, more } = ask(from, { limit: `${limit}`, keysOnly });
      expect({ count, more }).toEqual({ count: left.length, more: left.length > limit });
      const page = left.splice(0, limit).map(([key, value]) => [key, keysOnly ? '' : value]);
      expect(kvs.map(({ key, value }) => [text(key), text(value)])).toEqual(page);
      [from, hasMore] = [`${page.at(-1)?.[0]}\0`, more];
    }
  }

  #apply(op: KvCommand['op']): void {
    const payload = KvCommand.encode({ op }).finish();
    const command = { index: 1, term: 1, revision: 1, timeMs: 0, resultBytesMax: 1024 };
    this.#machine.apply(this.#txn, { ...command, kind: 'machine', payload });
  }
}

const upTo = (max: number) => fc.noBias(fc.integer({ min: 1, max }));
const write = fc.record<Write>({ kind: fc.constantFrom('put', 'put', 'remove'), first: upTo(KEYS), length: upTo(80) });
const read = fc.record<Read>({
  kind: fc.constantFrom('count', 'list'),
  first: upTo(KEYS),
  length: upTo(KEYS),
  isOpen: fc.boolean(),
  back: fc.constantFrom(0, 0, 1, 2, 5, 100),
  limit: upTo(40),
  keysOnly: fc.boolean(),
  effortMax: fc.constantFrom(1, 7, 70, Infinity),
  meanwhile: fc.array(write, { maxLength: 4 }),
});
const step = fc.oneof(
  { weight: 4, arbitrary: write },
  { weight: 5, arbitrary: read },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('flush' as const), isSettled: fc.boolean() }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('compact' as const), back: fc.nat(8) }) },
);

it('counts and lists like a store that copies itself at each revision, while others write', async () => {
  const property = fc.asyncProperty(fc.array(step, { minLength: 25, maxLength: 40 }), async (steps) => {
    const store = await bootstrappedStore();
    const checked = new Checked(store);
    for (const next of steps) {
      if (next.kind === 'flush') await checked.flush(next.isSettled);
      else if (next.kind === 'compact') checked.compact(next.back);
      else if ('meanwhile' in next) checked.read(next);
      else checked.write(next);
    }
    await checked.flush(true);
    await store.close();
  });
  await fc.assert(property, { numRuns: 15 });
});

function filled(): Replica {
  const kv = new Replica();
  for (let at = 0; at < KEYS; at++) kv.put(nameOf(at), 'x');
  return kv;
}

it('reads no key for a count, and for a count of the past only the later changes', () => {
  const kv = filled();
  const revision = `${kv.revision}`;
  kv.txn(put('new'), put('k000'), remove('k100', 'k110'));
  vi.spyOn(kv.keyspace, 'count').mockReturnValue({ count: 1000 });
  expect(kv.range({ countOnly: true }).count).toBe(1000);
  expect(kv.range({ countOnly: true, revision }).count).toBe(1009);
});

it.each([false, true])('counts only for the first page of a list (keys only: %s)', (keysOnly) => {
  const [kv, pages] = [filled(), new PageCounts()];
  const request = { ...everything, limit: '10', keysOnly, revision: `${kv.revision}` };
  const page = (key: string) => finish(answerRange(kv.keyspace, { ...request, key: bytes(key) }, pages)).count;
  expect(page('k')).toBe(200);
  const counts = vi.spyOn(kv.keyspace, 'count');
  kv.txn(put('new'), remove('k010', 'k150'));
  counts.mockClear();
  expect([page('k009\0'), page('k020'), page('k009\0')]).toEqual([190, 180, 190]);
  expect(counts).not.toHaveBeenCalled();
  kv.compact(kv.revision);
  expect(() => page('k030')).toThrow('compacted');
});

it('forgets the oldest page when it knows too many', () => {
  const pages = new PageCounts();
  for (let revision = 0; revision <= 1024; revision++) pages.set(everything, { revision, sub: 0 }, revision);
  expect([0, 1].map((revision) => pages.get(everything, { revision, sub: 0 }))).toEqual([undefined, 1]);
});
