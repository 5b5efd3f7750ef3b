import {
  KvAnswer,
  KvCommand,
  type KvExpectation,
  type KvPair,
  KvQuery,
  KvResult,
} from '../../../src/gen/raftctl/v1/kv.js';
import { KvMachine } from '../../../src/kv/machine/index.js';
import type { StateRecord } from '../../../src/node/ports.js';
import { KeyspacePrefix, prefixed } from '../../../src/node/state/keyspace.js';
import { MemoryKeyspace } from '../../state-machine/memory-keyspace.js';

/** One replica of the kv machine, called through its encoded commands. */
export class Kv {
  readonly machine = new KvMachine();
  readonly keyspace = new MemoryKeyspace();
  /** The result limit for the next commands. */
  resultBytesMax = 1024 * 1024;
  #index = 0;

  applyBytes(payload: Uint8Array): KvResult {
    this.#index += 1;
    const { resultBytesMax } = this;
    const position = { index: this.#index, term: 1, revision: this.#index };
    return KvResult.decode(
      this.machine.apply(this.keyspace, { ...position, timeMs: 0, kind: 'machine', payload, resultBytesMax }),
    );
  }

  putCommand(key: string, value: string, omitPrev?: boolean): Uint8Array {
    return KvCommand.encode({ op: { $case: 'put', value: { key, value, omitPrev } } }).finish();
  }

  put(key: string, value: string, omitPrev?: boolean): KvResult {
    return this.applyBytes(this.putCommand(key, value, omitPrev));
  }

  delete(key: string): KvResult {
    return this.applyBytes(KvCommand.encode({ op: { $case: 'delete', value: { key } } }).finish());
  }

  compareAndSet(key: string, condition: KvExpectation['condition'], value: string): KvResult {
    const command = { key, expect: { condition }, value };
    return this.applyBytes(KvCommand.encode({ op: { $case: 'compareAndSet', value: command } }).finish());
  }

  get(key: string): KvPair | undefined {
    return this.#ask({ op: { $case: 'get', value: { key } } }).pairs[0];
  }

  list(prefix: string, page: { limit?: number; after?: string; revision?: number | undefined } = {}): KvAnswer {
    return this.#ask({ op: { $case: 'list', value: { prefix, limit: 0, after: '', ...page } } });
  }

  #ask(query: KvQuery): KvAnswer {
    return KvAnswer.decode(this.machine.read(this.keyspace, KvQuery.encode(query).finish()));
  }
}

/** The records of a store after these puts, as a snapshot holds them. */
export function kvRecords(pairs: Iterable<readonly [key: string, value: string]>): StateRecord[] {
  const kv = new Kv();
  for (const [key, value] of pairs) kv.put(key, value);
  const records = kv.keyspace.range({ start: new Uint8Array() });
  return Array.from(records, ({ key, value }) => ({ key: prefixed(KeyspacePrefix.machine, key), value }));
}
