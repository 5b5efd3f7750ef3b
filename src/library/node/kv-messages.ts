import { checkKey } from '../../base/kv-limits.js';
import * as wire from '../../gen/raftctl/v1/kv.js';
import type { Messages } from './embedded-node.js';

/** A command of the key-value store. Values are stored as they are. `cas` writes only if the key has this version. */
export type KvCommand =
  | { readonly op: 'put'; readonly key: string; readonly value: string | Uint8Array }
  | { readonly op: 'cas'; readonly key: string; readonly version: number; readonly value: string | Uint8Array }
  | { readonly op: 'delete'; readonly key: string };

/** The result of a `KvCommand`. */
export interface KvResult {
  /** False if `cas` found another version, or `delete` found no key. */
  readonly applied: boolean;
  /** The key's version after the command; 0 if the key does not exist. */
  readonly version: number;
}

/** A query of the key-value store. `list` returns one page: if `more` is set, pass its last key as `after`. */
export type KvQuery =
  | { readonly op: 'get'; readonly key: string }
  | { readonly op: 'list'; readonly prefix?: string; readonly after?: string; readonly limit?: number };

/** A key with its value. */
export interface KvPair {
  readonly key: string;
  /** Text, or bytes if the value is not UTF-8. */
  readonly value: string | Uint8Array;
  /** The number of the last write. It is never reused. */
  readonly version: number;
}

export const kvMessages: Messages = {
  encodeCommand(command: KvCommand) {
    if (!['put', 'cas', 'delete'].includes(command.op)) throw new TypeError('op must be put, cas or delete');
    checkFields(command);
    return wire.KvCommand.encode({ op: operationOf(command) }).finish();
  },
  decodeResult(bytes): KvResult {
    const { applied, version } = wire.KvResult.decode(bytes);
    return { applied, version };
  },
  encodeQuery(query: KvQuery) {
    if (!['get', 'list'].includes(query.op)) throw new TypeError('op must be get or list');
    checkFields(query);
    if (query.op === 'get') return wire.KvQuery.encode({ op: { $case: 'get', value: { key: keyOf(query) } } }).finish();
    return wire.KvQuery.encode({ op: { $case: 'list', value: wire.KvListQuery.create(query) } }).finish();
  },
  decodeAnswer(bytes) {
    const { pairs, more } = wire.KvAnswer.decode(bytes);
    return {
      pairs: pairs.map(({ key, value, rawValue, version }): KvPair => ({ key, value: rawValue ?? value, version })),
      more,
    };
  },
};

const fieldsOf = {
  put: ['key', 'value'],
  cas: ['key', 'version', 'value'],
  delete: ['key'],
  get: ['key'],
  list: ['prefix', 'after', 'limit'],
};

/** A field such as `ttlSeconds`, or `version` in a put, must not be ignored. */
function checkFields({ op, ...fields }: KvCommand | KvQuery): void {
  const unknown = Object.keys(fields).find((name) => !fieldsOf[op].includes(name));
  if (unknown !== undefined) throw new TypeError(`${op} has no field ${unknown}, only ${fieldsOf[op].join(', ')}`);
}

function operationOf(command: KvCommand): wire.KvCommand['op'] {
  const key = keyOf(command);
  if (command.op === 'delete') return { $case: 'delete', value: { key } };
  const value = valueFields(command.value);
  if (command.op === 'put') return { $case: 'put', value: { key, ...value, omitPrev: true } };
  if (!Number.isSafeInteger(command.version) || command.version < 0) throw new TypeError('version must be 0 or more');
  const expect = { condition: { $case: 'version', value: command.version } } as const;
  return { $case: 'compareAndSet', value: { key, ...value, expect } };
}

function valueFields(value: unknown): Pick<wire.KvPut, 'value' | 'rawValue'> {
  if (value instanceof Uint8Array) return { value: '', rawValue: value };
  if (typeof value === 'string' && value.isWellFormed()) return { value };
  throw new TypeError('value must be well-formed text or a Uint8Array; use JSON.stringify for other values');
}

function keyOf({ key }: { readonly key: string }): string {
  if (typeof key !== 'string') throw new TypeError('key must be a string');
  checkKey(key);
  return key;
}
