import { jsonProblem } from '../../base/kv-limits.js';
import type * as kv from '../../gen/raftctl/v1/kv.js';
import type { RegisterExpectation } from '../../gen/raftctl/v1/register.js';
import * as check from './arguments.js';
import type {
  CallOptions,
  CasResult,
  DeleteResult,
  KvCondition,
  KvListOptions,
  KvPage,
  KvPair,
  ReadOptions,
  RegisterCondition,
  RegisterValue,
  WriteResult,
} from './data-types.js';
import type { Runner } from './runner.js';

/** The replicated key-value store. Keys and values are text. */
export class Kv {
  readonly #runner: Runner;

  /** Only the client creates it. @hidden */
  constructor(runner: Runner) {
    this.#runner = runner;
  }

  /** Reads a key. Resolves to undefined if it does not exist. */
  get(key: string, options: ReadOptions = {}): Promise<KvPair | undefined> {
    return this.#runner.call(options, check.readFields, async (wire) => {
      check.text(key, 'key');
      const { pair } = await wire.kv.get(key, options.consistency);
      return pair && toPair(pair);
    });
  }

  /** Sets a key. Use `JSON.stringify` to store an object. @throws RaftctlError E_TOO_LARGE */
  put(key: string, value: string, options: CallOptions = {}): Promise<WriteResult> {
    return this.#runner.call(options, {}, async (wire) => {
      check.text(key, 'key');
      const { version } = await wire.kv.put(key, toStored(value), { omitPrev: true });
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

  /** Sets a key if the condition holds. A mismatch is not an error: `swapped` is false. */
  cas(key: string, condition: KvCondition, value: string, options: CallOptions = {}): Promise<CasResult> {
    return this.#runner.call(options, {}, async (wire) => {
      check.text(key, 'key');
      const { swapped, version } = await wire.kv.compareAndSet(key, toKvExpectation(condition), toStored(value));
      return { swapped, version };
    });
  }

  /** Reads one page of keys, in order. */
  list(options: KvListOptions = {}): Promise<KvPage> {
    const fields = { ...check.readFields, prefix: check.text, after: check.text, limit: check.count };
    return this.#runner.call(options, fields, async (wire) => {
      const { prefix = '', after = '', limit = 0, consistency = 'quorum' } = options;
      const { pairs, more } = await wire.kv.list({ prefix, after, limit, consistency });
      return { pairs: pairs.map(toPair), more };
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
    return this.#runner.call(options, check.readFields, async (wire) => {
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

const jsonString = /^\s*"/;

/** The store holds JSON. Other text is quoted, and so is a JSON string, so that every text reads back unchanged. */
function toStored(value: string): string {
  check.text(value, 'value');
  return jsonString.test(value) || jsonProblem(value) !== undefined ? JSON.stringify(value) : value;
}

function toPair({ key, value, version }: kv.KvPair): KvPair {
  return { key, value: jsonString.test(value) ? JSON.parse(value) : value, version };
}

function toKvExpectation(condition: { version?: number; value?: string; absent?: true }): kv.KvExpectation {
  check.oneField({ version: check.integer(0), value: check.text, absent: check.oneOf(true) })(condition, 'condition');
  const { version = 0, value } = condition;
  if (value === undefined) return { condition: { $case: 'version', value: version } };
  return { condition: { $case: 'value', value: toStored(value) } };
}

function toRegisterExpectation(condition: { version?: number; value?: string | Uint8Array }): RegisterExpectation {
  check.oneField({ version: check.integer(0), value: check.textOrBytes })(condition, 'condition');
  const { version = 0, value } = condition;
  if (value === undefined) return { condition: { $case: 'version', value: version } };
  return { condition: { $case: 'value', value: Buffer.from(value) } };
}
