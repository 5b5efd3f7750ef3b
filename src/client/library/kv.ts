import { usageError } from '../../base/errors.js';
import type * as kv from '../../gen/raftctl/v1/kv.js';
import type { RegisterExpectation } from '../../gen/raftctl/v1/register.js';
import { hasWrites } from '../kv-client.js';
import type { KvEvent, KvKeys, KvPair, KvTxn, KvTxnResult } from '../store/types.js';
import * as check from './arguments.js';
import type {
  CallOptions,
  CasResult,
  DeletePrefixResult,
  DeleteResult,
  KvCondition,
  KvGetOptions,
  KvListOptions,
  KvPage,
  KvWatchOptions,
  KvWriteOptions,
  ReadOptions,
  RegisterCondition,
  RegisterValue,
  WriteResult,
} from './data-types.js';
import type { Runner } from './runner.js';

/** The replicated key-value store. Strings are stored as UTF-8. */
export class Kv {
  readonly #runner: Runner;

  /** Only the client creates it. @hidden */
  constructor(runner: Runner) {
    this.#runner = runner;
  }

  /**
   * Reads a key. Resolves to undefined if it does not exist.
   * @throws RaftctlError E_NO_REVISION for a compacted or future `revision`
   */
  get(key: string, options: KvGetOptions = {}): Promise<KvPair | undefined> {
    return this.#runner.read(options, getFields, async (wire) => {
      check.text(key, 'key');
      const { revision, consistency } = options;
      if (revision !== undefined) return (await wire.store()).getAt(key, revision, consistency);
      const { pair } = await wire.kv.get(key, consistency);
      return pair && toPair(pair);
    });
  }

  /**
   * Sets a key. Use `JSON.stringify` to store an object.
   * @throws RaftctlError E_TOO_LARGE; E_NOT_FOUND if the lease has ended
   */
  put(key: string, value: string | Uint8Array, options: KvWriteOptions = {}): Promise<WriteResult> {
    return this.#runner.call(options, writeFields, async (wire) => {
      checkWrite(key, value, options);
      const { lease, ttlSeconds } = options;
      if (lease !== undefined) {
        const { revision } = await (await wire.store()).txn({ success: [{ op: 'put', key, value, lease }] });
        return { version: revision };
      }
      const { version } = await wire.kv.put(key, value, { omitPrev: true, ttlSeconds });
      return { version };
    });
  }

  /** Deletes a key if it exists. */
  delete(key: string, options: CallOptions = {}): Promise<DeleteResult> {
    return this.#runner.call(options, {}, async (wire) => {
      check.text(key, 'key');
      const { deleted } = await wire.kv.delete(key);
      return { deleted };
    });
  }

  /** Deletes all keys with a prefix, in one revision. @throws RaftctlError E_TOO_LARGE above 100,000 keys */
  deletePrefix(prefix: string, options: CallOptions = {}): Promise<DeletePrefixResult> {
    return this.#runner.call(options, {}, async (wire) => {
      check.text(prefix, 'prefix');
      if (prefix === '') throw usageError('prefix must not be empty; use txn to delete all keys');
      const { deleted, revision } = await (await wire.store()).deletePrefix(prefix);
      return { deleted, revision };
    });
  }

  /** Sets a key if the condition holds. A mismatch is not an error: `swapped` is false. */
  cas(
    key: string,
    condition: KvCondition,
    value: string | Uint8Array,
    options: KvWriteOptions = {},
  ): Promise<CasResult> {
    return this.#runner.call(options, writeFields, async (wire) => {
      checkWrite(key, value, options);
      const expected = toExpected(condition);
      const { lease, ttlSeconds } = options;
      if (lease === undefined) {
        const { swapped, version } = await wire.kv.compareAndSet(key, { condition: expected }, value, ttlSeconds);
        return { swapped, version };
      }
      const { succeeded, revision, results } = await (await wire.store()).txn({
        compare: [expected.$case === 'value' ? { key, value: expected.value } : { key, version: expected.value }],
        success: [{ op: 'put', key, value, lease }],
        failure: [{ op: 'get', key }],
      });
      return { swapped: succeeded, version: results[0]?.op === 'get' ? (results[0].pairs[0]?.version ?? 0) : revision };
    });
  }

  /** Compares keys, then runs one of two lists in one revision. A failed comparison is not an error. */
  txn(txn: KvTxn, options: CallOptions = {}): Promise<KvTxnResult> {
    return this.#runner[hasWrites(txn) ? 'call' : 'read'](options, {}, async (wire) => {
      check.txn(txn, 'txn');
      return (await wire.store()).txn(txn);
    });
  }

  /** Reads one page of keys, in order. */
  list(options: KvListOptions = {}): Promise<KvPage> {
    const fields = { ...check.readFields, prefix: check.text, after: check.textOrBytes, limit: check.count };
    return this.#runner.read(options, fields, async (wire) => {
      const { prefix = '', after = '', limit = 0, consistency = 'quorum' } = options;
      const { pairs, more, revision = 0 } = await wire.kv.list({ prefix, after, limit, consistency });
      return { pairs: pairs.map(toPair), more, revision };
    });
  }

  /**
   * Yields each change of the keys once, in order. If its node fails, it resumes on another one, however long that takes.
   * @throws RaftctlError E_NO_REVISION if the next revision has been compacted
   */
  watch(keys: KvKeys, options: KvWatchOptions = {}): AsyncGenerator<KvEvent> {
    return this.#runner.watch(options, { fromRevision: check.integer(1) }, async function* (wire, signal) {
      check.keys()(keys, 'keys');
      yield* (await wire.store()).watch(keys, { fromRevision: options.fromRevision }, signal);
    });
  }
}

/** The replicated register: a single byte string. Strings are written as UTF-8. */
export class Register {
  readonly #runner: Runner;

  /** Only the client creates it. @hidden */
  constructor(runner: Runner) {
    this.#runner = runner;
  }

  /** Reads the value and its version. */
  read(options: ReadOptions = {}): Promise<RegisterValue> {
    return this.#runner.read(options, check.readFields, async (wire) => {
      const { value = new Uint8Array(), version = 0 } = (await wire.register.read(options.consistency)).value ?? {};
      return { value, version };
    });
  }

  /** Replaces the value. */
  write(value: string | Uint8Array, options: CallOptions = {}): Promise<WriteResult> {
    return this.#runner.call(options, {}, async (wire) => {
      const { version } = await wire.register.write(check.toBytes(value, 'value'));
      return { version };
    });
  }

  /** Replaces the value if the condition holds. A mismatch is not an error: `swapped` is false. */
  cas(condition: RegisterCondition, value: string | Uint8Array, options: CallOptions = {}): Promise<CasResult> {
    return this.#runner.call(options, {}, async (wire) => {
      const expect = toRegisterExpectation(condition);
      const { swapped, version } = await wire.register.compareAndWrite(expect, check.toBytes(value, 'value'));
      return { swapped, version };
    });
  }
}

const getFields = { ...check.readFields, revision: check.integer(1) };
const writeFields = { ttlSeconds: check.count, lease: check.leaseId };

function checkWrite(key: string, value: string | Uint8Array, { lease, ttlSeconds }: KvWriteOptions): void {
  check.text(key, 'key');
  check.textOrBytes(value, 'value');
  if (lease !== undefined && ttlSeconds !== undefined)
    throw usageError('options must not have both lease and ttlSeconds');
}

function toPair({ key, value, version, rawKey, rawValue }: kv.KvPair): KvPair {
  return { key, value, version, ...(rawKey && { rawKey }), ...(rawValue && { rawValue }) };
}

function toExpected(condition: { version?: number; value?: string; absent?: true }) {
  check.oneField({ version: check.integer(0), value: check.text, absent: check.oneOf(true) })(condition, 'condition');
  const { version = 0, value } = condition;
  return value === undefined ? { $case: 'version' as const, value: version } : { $case: 'value' as const, value };
}

function toRegisterExpectation(condition: { version?: number; value?: string | Uint8Array }): RegisterExpectation {
  check.oneField({ version: check.integer(0), value: check.textOrBytes })(condition, 'condition');
  const { version = 0, value } = condition;
  if (value === undefined) return { condition: { $case: 'version', value: version } };
  return { condition: { $case: 'value', value: Buffer.from(value) } };
}
