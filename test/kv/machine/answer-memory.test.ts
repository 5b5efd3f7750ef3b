import { expect, it } from 'vitest';
import {
  RangeRequest_SortOrder as Order,
  type RangeRequest,
  RangeRequest_SortTarget as Target,
} from '../../../src/gen/etcdserverpb/etcd.js';
import { KvCommand } from '../../../src/gen/raftctl/v1/kv.js';
import { answerRange, KvMachine, readRevisions } from '../../../src/kv/machine/index.js';
import { KeyspacePrefix, scopedTxn } from '../../../src/node/state/keyspace.js';
import { bootstrappedStore, mark } from '../../storage/store-fixture.js';
import { everything, finish } from './kv-requests.js';

const KEYS = 2000;
/** Long, so that the keys that a range skips fill Node's buffer pool too. */
const nameOf = (at: number) => String(at).padStart(1000, '0');

/** The limits of memory count the bytes of the pairs. A view of a pooled buffer would keep all of that buffer alive. */
it('a range does not keep the records that it has passed over in memory', async () => {
  const store = await bootstrappedStore();
  const txn = scopedTxn(store.beginApply(), KeyspacePrefix.machine);
  const putEach = (step: number, value: string) => {
    for (let at = 0; at < KEYS; at += step) {
      const put = { key: nameOf(at), value, omitPrev: true };
      const payload = KvCommand.encode({ op: { $case: 'put', value: put } }).finish();
      const position = { index: 1, term: 1, revision: 1, timeMs: 0 };
      new KvMachine().apply(txn, { ...position, kind: 'machine', payload, resultBytesMax: 0 });
    }
    return readRevisions(txn).revision;
  };
  const past = putEach(1, '');
  const recent = putEach(1, 'v'.repeat(8000)) + 1;
  putEach(50, 'w');
  await store.write({ entries: [], applied: mark(store, 1, 1) });
  await store.settled();

  const cases: [Partial<RangeRequest>, number][] = [
    [{ revision: String(past) }, KEYS],
    [{ minModRevision: String(recent) }, KEYS / 50],
    [{ sortTarget: Target.MOD, sortOrder: Order.DESCEND, limit: '40' }, 40],
  ];
  for (const [fields, pairs] of cases) {
    const { kvs } = finish(answerRange(txn, { ...everything, keysOnly: true, ...fields }));
    expect(kvs).toHaveLength(pairs);
    const buffers = [...new Set(kvs.map(({ key }) => key.buffer))];
    const keptBytes = buffers.reduce((sum, { byteLength }) => sum + byteLength, 0);
    expect.soft(keptBytes, JSON.stringify(fields)).toBeLessThan(2 * pairs * nameOf(0).length);
  }
  await store.close();
});
