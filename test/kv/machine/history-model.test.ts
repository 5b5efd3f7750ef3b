import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { KeyValue, ResponseOp } from '../../../src/gen/etcdserverpb/etcd.js';
import { readEvents } from '../../../src/kv/machine/index.js';
import { leaseKeys } from '../../../src/kv/machine/records.js';
import { bytes, put, Replica, range, remove, text } from './kv-requests.js';

type Pair = Omit<KeyValue, 'key' | 'value'> & { key: string; value: string };
type Operation = { kind: 'put' | 'remove' | 'range'; key: string; end: string; lease: string };

const leaseId = '-9223372036854775808';
const plain = (kv: KeyValue | undefined) => kv && { ...kv, key: text(kv.key), value: text(kv.value) };
const covers = ({ kind, key, end }: Operation, other: string) =>
  kind === 'put' || end === '' ? other === key : other >= key && (end === '\0' || other < end);

/** Keeps a whole copy of the store for each revision. */
class Model {
  readonly states: Pair[][] = [[], []];
  readonly events: { revision: number; key: string; prev: Pair | undefined }[] = [];
  compacted = 1;

  get revision(): number {
    return this.states.length - 1;
  }

  get leased(): string[] {
    return this.states.at(-1)!.flatMap(({ key, lease }) => (lease === leaseId ? [key] : []));
  }

  /** Returns the pairs that each operation found. */
  txn(operations: readonly Operation[]): Pair[][] {
    const revision = this.revision + 1;
    let state = this.states.at(-1)!;
    const answers = operations.map((operation) => {
      const { kind, key, lease } = operation;
      const found = state.filter((pair) => covers(operation, pair.key));
      if (kind !== 'range') state = state.filter((pair) => !found.includes(pair));
      if (kind === 'remove') this.events.push(...found.map((prev) => ({ revision, key: prev.key, prev })));
      if (kind !== 'put') return found;
      const { createRevision = revision, version = 0 } = found[0] ?? {};
      state.push({
        key,
        value: `${this.revision}`,
        createRevision,
        modRevision: revision,
        version: version + 1,
        lease,
      });
      state.sort((a, b) => (a.key < b.key ? -1 : 1));
      this.events.push({ revision, key, prev: found[0] });
      return found;
    });
    if (this.events.at(-1)?.revision === revision) this.states.push(state);
    return answers;
  }
}

function pairsOf({ response }: ResponseOp): KeyValue[] {
  if (response?.$case === 'responseRange') return response.value.kvs;
  if (response?.$case === 'responseDeleteRange') return response.value.prevKvs;
  return response?.$case === 'responsePut' && response.value.prevKv ? [response.value.prevKv] : [];
}

function runTxn(kv: Replica, model: Model, operations: readonly Operation[]): void {
  const requests = operations.map(({ kind, key, end, lease }) =>
    kind === 'put' ? put(key, `${model.revision}`, { lease }) : { remove, range }[kind](key, end),
  );
  const hasDuplicate = operations.some(
    (one) =>
      one.kind === 'put' &&
      operations.some((other) => other !== one && other.kind !== 'range' && covers(other, one.key)),
  );
  if (hasDuplicate) expect(() => kv.txn(...requests)).toThrow('duplicate key');
  else expect(kv.txn(...requests).responses.map((one) => pairsOf(one).map(plain))).toEqual(model.txn(operations));
}

function expectSameHistory(kv: Replica, model: Model): void {
  const { compacted, revision } = model;
  expect(kv.revision).toBe(revision);
  for (let at = compacted; at <= revision; at++) {
    expect(kv.range({ revision: `${at}` }).kvs.map(plain)).toEqual(model.states[at]);
    const single = kv.range({ key: bytes('a'), rangeEnd: bytes(''), revision: `${at}` });
    expect(single.kvs.map(plain)).toEqual(model.states[at]?.filter(({ key }) => key === 'a'));
  }
  const events = Array.from(readEvents(kv.keyspace, compacted, revision), (one) => ({
    revision: one.revision,
    key: text(one.event.kv.key),
    prev: plain(one.prevKv()),
  }));
  const kept = model.events.filter((event) => event.revision >= compacted);
  expect(events).toEqual(kept.map((event) => (event.revision === compacted ? { ...event, prev: undefined } : event)));
  expect(Array.from(leaseKeys(kv.keyspace, leaseId), text)).toEqual(model.leased);
}

const key = fc.constantFrom('\0', 'a', 'a\0', 'a\xff', 'b', '\xff');
const operation = fc.record({
  kind: fc.constantFrom<Operation['kind']>('put', 'put', 'remove', 'range'),
  key,
  end: fc.oneof(fc.constant(''), key),
  lease: fc.constantFrom('0', leaseId),
});
const step = fc.oneof(
  { weight: 8, arbitrary: fc.array(operation, { minLength: 1, maxLength: 4 }) },
  { weight: 1, arbitrary: fc.nat(3) },
  { weight: 1, arbitrary: fc.constant('revoke' as const) },
);

it('has the history of a store that copies itself at each revision, and leaves nothing after a compaction', async () => {
  const property = fc.property(fc.array(step, { minLength: 15, maxLength: 40 }), (steps) => {
    const [kv, model] = [new Replica(), new Model()];
    const grant = () => kv.command({ $case: 'grant', value: { id: leaseId, ttlSeconds: 5 } });
    const revoke = () => kv.command({ $case: 'revoke', value: { id: leaseId, serial: 0 } });
    grant();
    for (const next of steps) {
      if (next === 'revoke') {
        revoke();
        grant();
        model.txn(model.leased.map((key) => ({ kind: 'remove', key, end: '', lease: '0' })));
      } else if (typeof next !== 'number') {
        runTxn(kv, model, next);
      } else if (model.revision - next > model.compacted) {
        expectSameHistory(kv, model);
        model.compacted = model.revision - next;
        kv.compact(model.compacted);
      }
    }
    expectSameHistory(kv, model);
    revoke();
    kv.txn(remove('\0', '\0'));
    kv.txn(put('last'));
    kv.compact(kv.revision);
    // The counters, and the last key with its change.
    expect(kv.keyspace.size).toBe(3);
  });
  await fc.assert(property, { numRuns: 60 });
});
