import { optional, usageError } from '../../base/errors.js';
import type * as kv from '../../gen/raftctl/v1/kv.js';
import { KvServiceService as KvService } from '../../gen/raftctl/v1/kv.js';
import { type RegisterExpectation, RegisterServiceService as RegisterService } from '../../gen/raftctl/v1/register.js';
import { hasWrites } from '../../rpc/keys/messages.js';
import type { KvComparison, KvEvent, KvKeys, KvOperation, KvPair, KvTxn, KvTxnResult } from '../../rpc/keys/types.js';
import { compareAndSetKey, deleteKey, putKey } from '../../wire/key-writes.js';
import { proposeOnce, read } from '../machine-calls.js';
import type { ClientContext } from '../routing/context.js';
import { getKey, writeKey } from '../sharing/key-calls.js';
import { countKeys, deletePrefix, getAt, transact } from '../store/store-calls.js';
import { watchKeys } from '../store/watch.js';
import * as check from './arguments.js';
import type {
  CallOptions,
  CasResult,
  DeletePrefixResult,
  DeleteResult,
  KvCondition,
  KvDeleteOptions,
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

/** The replicated key-value store. Strings are stored as UTF-8. Concurrent calls on single keys share requests. */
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
    return this.#runner.read(options, getFields, async (context) => {
      check.text(key, 'key');
      const { revision, consistency } = options;
      if (revision !== undefined) return getAt(context, key, revision, consistency);
      const { pair } = await getKey(context, key, consistency);
      return pair && toPair(pair);
    });
  }

  /**
   * Sets a key. Use `JSON.stringify` to store an object.
   * @throws RaftctlError E_TOO_LARGE; E_NOT_FOUND if the lease has ended
   */
  put(key: string, value: string | Uint8Array, options: KvWriteOptions = {}): Promise<WriteResult> {
    return this.#runner.call(options, writeFields, async (context) => {
      checkWrite(key, value, options);
      const { lease, ttlSeconds, withPrevious } = options;
      if (lease !== undefined) {
        const { swapped: _, ...written } = await putWithLease(
          context,
          [],
          { op: 'put', key, value: check.copyOf(value), lease },
          options,
        );
        return written;
      }
      const fields = { key, ...valueFields(value), omitPrev: withPrevious ? undefined : true, ttlSeconds };
      const response = await writeKey(context, KvService.put, putKey, fields);
      return {
        version: response.version,
        ...toApplied(response),
        ...(options.withPrevious && (await previousOf(context, response))),
      };
    });
  }

  /** Deletes a key if it exists. */
  delete(key: string, options: KvDeleteOptions = {}): Promise<DeleteResult> {
    return this.#runner.call(options, { withPrevious: check.boolean }, async (context) => {
      check.text(key, 'key');
      const response = await writeKey(context, KvService.delete, deleteKey, { key });
      return {
        deleted: response.deleted,
        ...toApplied(response),
        ...(options.withPrevious && (await previousOf(context, response))),
      };
    });
  }

  /** Deletes all keys with a prefix, in one revision. @throws RaftctlError E_TOO_LARGE above 1,000,000 keys */
  deletePrefix(prefix: string, options: CallOptions = {}): Promise<DeletePrefixResult> {
    return this.#runner.call(options, {}, async (context) => {
      check.text(prefix, 'prefix');
      if (prefix === '') throw usageError('prefix must not be empty; use txn to delete all keys');
      return deletePrefix(context, prefix);
    });
  }

  /** Sets a key if the condition holds. A mismatch is not an error: `swapped` is false. */
  cas(
    key: string,
    condition: KvCondition,
    value: string | Uint8Array,
    options: KvWriteOptions = {},
  ): Promise<CasResult> {
    return this.#runner.call(options, writeFields, async (context) => {
      checkWrite(key, value, options);
      const expected = check.copyOf(toExpected(condition));
      const { lease, ttlSeconds } = options;
      if (lease !== undefined) {
        const version = expected.$case === 'version' ? expected.value : 0;
        const comparison = expected.$case === 'value' ? { key, value: expected.value } : { key, version };
        return putWithLease(context, [comparison], { op: 'put', key, value: check.copyOf(value), lease }, options);
      }
      const fields = { key, expect: { condition: expected }, ...valueFields(value), ttlSeconds };
      const response = await writeKey(context, KvService.compareAndSet, compareAndSetKey, fields);
      const { swapped, version } = response;
      return {
        swapped,
        version,
        ...toApplied(response),
        ...(options.withPrevious && (await previousOf(context, response))),
      };
    });
  }

  /** Compares keys, then runs one of two lists in one revision. A failed comparison is not an error. */
  txn(txn: KvTxn, options: CallOptions = {}): Promise<KvTxnResult> {
    return this.#runner[hasWrites(txn) ? 'call' : 'read'](options, {}, async (context) => {
      check.txn(txn, 'txn');
      return transact(context, check.copyOf(txn));
    });
  }

  /** Reads one page of keys, in order. */
  list(options: KvListOptions = {}): Promise<KvPage> {
    const fields = { ...getFields, prefix: check.text, after: check.textOrBytes, limit: check.count };
    return this.#runner.read(options, fields, async (context) => {
      const { prefix = '', after = '', limit = 0, revision, consistency } = options;
      const cursor: Pick<kv.ListRequest, 'after' | 'rawAfter'> =
        typeof after === 'string' ? { after } : { after: '', rawAfter: after };
      const page = await read(context, KvService.list, { prefix, limit, revision, ...cursor }, consistency);
      return { pairs: page.pairs.map(toPair), more: page.more, revision: page.revision ?? 0 };
    });
  }

  /** The number of keys, without their values. */
  count(keys: KvKeys, options: CallOptions = {}): Promise<number> {
    return this.#runner.read(options, {}, async (context) => {
      check.keys()(keys, 'keys');
      return countKeys(context, keys);
    });
  }

  /**
   * Yields each change of the keys once, in order. If its node fails, it resumes on another one, however long that takes.
   * @throws RaftctlError E_NO_REVISION if the next revision has been compacted
   */
  watch(keys: KvKeys, options: KvWatchOptions = {}): AsyncGenerator<KvEvent> {
    const fields = { fromRevision: check.integer(1), onStart: check.callback, onLoss: check.callback };
    return this.#runner.watch(options, fields, async function* (context, signal) {
      check.keys()(keys, 'keys');
      yield* watchKeys(context, keys, options, signal);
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
    return this.#runner.read(options, check.readFields, async (context) => {
      const response = await read(context, RegisterService.read, {}, options.consistency);
      const { value = new Uint8Array(), version = 0, modifiedIndex = 0 } = response.value ?? {};
      return { value, version, modifiedIndex };
    });
  }

  /** Replaces the value. */
  write(value: string | Uint8Array, options: CallOptions = {}): Promise<WriteResult> {
    return this.#runner.call(options, {}, async (context) => {
      const response = await proposeOnce(context, RegisterService.write, { value: check.toBytes(value, 'value') });
      return { version: response.version, ...toApplied(response) };
    });
  }

  /** Replaces the value if the condition holds. A mismatch is not an error: `swapped` is false. */
  cas(condition: RegisterCondition, value: string | Uint8Array, options: CallOptions = {}): Promise<CasResult> {
    return this.#runner.call(options, {}, async (context) => {
      const fields = { expect: check.copyOf(toRegisterExpectation(condition)), value: check.toBytes(value, 'value') };
      const response = await proposeOnce(context, RegisterService.compareAndWrite, fields);
      return { swapped: response.swapped, version: response.version, ...toApplied(response) };
    });
  }
}

const getFields = { ...check.readFields, revision: check.integer(1) };
const writeFields = { ttlSeconds: check.count, lease: check.leaseId, withPrevious: check.boolean };

function checkWrite(key: string, value: string | Uint8Array, { lease, ttlSeconds }: KvWriteOptions): void {
  check.text(key, 'key');
  check.textOrBytes(value, 'value');
  if (lease !== undefined && ttlSeconds !== undefined)
    throw usageError('options must not have both lease and ttlSeconds');
}

/** Only a transaction can name a lease. */
async function putWithLease(
  context: ClientContext,
  compare: readonly KvComparison[],
  put: KvOperation & { op: 'put' },
  { withPrevious }: KvWriteOptions,
): Promise<CasResult> {
  const get = { op: 'get', key: put.key } as const;
  const txn = { compare, success: withPrevious ? [get, put] : [put], failure: compare.length === 0 ? [] : [get] };
  const { succeeded, revision, results, duplicate } = await transact(context, txn);
  const previous = results[0]?.op === 'get' ? results[0].pairs[0] : undefined;
  const version = succeeded ? revision : (previous?.version ?? 0);
  return { swapped: succeeded, version, duplicate, ...(withPrevious && previous && { previous }) };
}

function valueFields(value: string | Uint8Array) {
  return typeof value === 'string' ? { value } : { value: '', rawValue: Buffer.from(value) };
}

function toApplied({ index, term, duplicate }: { index: number; term: number; duplicate: boolean }) {
  return { index, term, duplicate };
}

/** A retry returns no value of over 1 KiB. The history still has it, unless that was compacted meanwhile. */
async function previousOf(context: ClientContext, { prev }: { prev?: kv.KvPair | undefined }) {
  if (!prev) return {};
  if (!prev.valueOmitted) return { previous: toPair(prev) };
  const read = await optional(transact(context, { success: [{ op: 'get', key: prev.key, revision: prev.version }] }));
  const [result] = read?.results ?? [];
  const [pair] = result?.op === 'get' ? result.pairs : [];
  return {
    previous:
      pair?.version === prev.version
        ? { ...toPair(prev), ...pair, modifiedIndex: prev.modifiedIndex }
        : { ...toPair(prev), valueOmitted: true },
  };
}

function toPair({ key, value, version, modifiedIndex, rawKey, rawValue }: kv.KvPair): KvPair {
  return { key, value, version, modifiedIndex, ...(rawKey && { rawKey }), ...(rawValue && { rawValue }) };
}

function toExpected(condition: { version?: number; value?: string; absent?: true }) {
  check.oneField({ version: check.integer(0), value: check.text, absent: check.oneOf(true) })(condition, 'condition');
  const { version = 0, value, absent } = condition;
  if (absent) return { $case: 'absent' as const, value: true };
  return value === undefined ? { $case: 'version' as const, value: version } : { $case: 'value' as const, value };
}

function toRegisterExpectation(condition: { version?: number; value?: string | Uint8Array }): RegisterExpectation {
  check.oneField({ version: check.integer(0), value: check.textOrBytes })(condition, 'condition');
  const { version = 0, value } = condition;
  if (value === undefined) return { condition: { $case: 'version', value: version } };
  return { condition: { $case: 'value', value: Buffer.from(value) } };
}
