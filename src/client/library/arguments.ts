/** Checks the types of arguments, which plain JavaScript does not. The nodes check the rules of the cluster. */
import { usageError } from '../../base/errors.js';

/** @throws RaftctlError E_USAGE, with the name of the argument */
export type Check = (value: unknown, name: string) => void;
/** A check for each field of a type. With `satisfies`, a new field cannot be forgotten. */
export type FieldsOf<T> = Readonly<Record<keyof T, Check>>;
export type Fields = Readonly<Record<string, Check>>;

function rule(expected: string, holds: (value: unknown) => boolean): Check {
  return (value, name) => {
    if (!holds(value)) throw usageError(`${name} must be ${expected}, not ${describe(value)}`);
  };
}

/** Never quotes a string, which may be a secret. */
function describe(value: unknown): string {
  if (value === null || ['undefined', 'number', 'boolean'].includes(typeof value)) return String(value);
  if (typeof value === 'string' && !value.isWellFormed()) return 'malformed Unicode';
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (value instanceof AbortSignal) return 'an AbortSignal';
  return Array.isArray(value) ? 'an array' : 'an object';
}

export function integer(min: number, max = Infinity): Check {
  const range = max === Infinity ? `of ${min} or more` : `from ${min} to ${max}`;
  return rule(
    `an integer ${range}`,
    (value) => Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max,
  );
}

/** The limit of Node's timers, and of the protocol's 32-bit fields. */
export const int32Max = 2 ** 31 - 1;

const isText = (value: unknown) => typeof value === 'string' && value.isWellFormed();

export const text = rule('a string', isText);
export const textOrBytes = rule('a string or a Uint8Array', (value) => isText(value) || value instanceof Uint8Array);
export const boolean = rule('true or false', (value) => typeof value === 'boolean');
export const callback = rule('a function', (value) => typeof value === 'function');
export const signal = rule('an AbortSignal', (value) => value instanceof AbortSignal);
export const id = integer(1);
export const count = integer(1, int32Max);
export const milliseconds = rule(
  `a number above 0 and up to ${int32Max}`,
  (value) => typeof value === 'number' && value > 0 && value <= int32Max,
);
export const leaseId = rule(
  'the decimal id of a lease',
  (value) => typeof value === 'string' && /^-?\d{1,19}$/.test(value) && `${BigInt.asIntN(64, BigInt(value))}` === value,
);
export const iterable = rule(
  'an array or another iterable',
  (value) => typeof value === 'object' && value !== null && (Symbol.iterator in value || Symbol.asyncIterator in value),
);

const array = rule('an array', Array.isArray);
const record = rule('an object', (value) => describe(value) === 'an object');

export function oneOf(...choices: readonly unknown[]): Check {
  return (value, name) => {
    if (!choices.includes(value)) throw usageError(`${name} must be ${choices.join(' or ')}`);
  };
}

export function listOf(check: Check): Check {
  return (value, name) => {
    array(value, name);
    for (const [at, item] of (value as unknown[]).entries()) check(item, `${name}[${at}]`);
  };
}

/** Refuses unknown fields, so that a misspelt condition is not ignored. An undefined field counts as absent. */
export function object(fields: Fields, required: readonly string[] = []): Check {
  return (value, name) => {
    record(value, name);
    const given = value as Record<string, unknown>;
    const unknown = Object.keys(given).find((key) => !Object.hasOwn(fields, key));
    if (unknown !== undefined) throw usageError(`${name}.${unknown} is unknown; use ${Object.keys(fields).join(', ')}`);
    for (const [key, check] of Object.entries(fields)) {
      if (given[key] !== undefined || required.includes(key)) check(given[key], `${name}.${key}`);
    }
  };
}

/** An object with exactly one of the fields. */
export function oneField(fields: Fields): Check {
  return (value, name) => {
    object(fields)(value, name);
    if (Object.values(value as object).filter((field) => field !== undefined).length === 1) return;
    throw usageError(`${name} must have exactly one of ${Object.keys(fields).join(', ')}`);
  };
}

/** The check of the last argument of a call, which has these fields besides those of `CallOptions`. */
export function options(fields: Fields = {}): Check {
  return object({ ...fields, signal, timeoutMs: milliseconds });
}

export const readFields = { consistency: oneOf('quorum', 'leader', 'local') };

/** Checks the value, and encodes a string as UTF-8. */
export function toBytes(value: string | Uint8Array, name: string): Uint8Array {
  textOrBytes(value, name);
  // The caller may reuse its buffer while the call waits or retries.
  return Buffer.from(value);
}

/** An object that has exactly one of `choices`, the fields `required`, and any other of `fields`. */
function variant(choices: Fields, fields: Fields, required: readonly string[] = []): Check {
  return (value, name) => {
    record(value, name);
    const chosen = Object.keys(choices).filter((key) => key in (value as object));
    object({ ...choices, ...fields }, [...chosen, ...required])(value, name);
    if (chosen.length !== 1) throw usageError(`${name} must have exactly one of ${Object.keys(choices).join(', ')}`);
  };
}

/** The check of `KvKeys` with these other fields. */
export function keys(fields: Fields = {}): Check {
  return (value, name) => {
    record(value, name);
    const end = 'key' in (value as object) ? { end: textOrBytes } : {};
    variant({ key: textOrBytes, prefix: textOrBytes }, { ...fields, ...end })(value, name);
  };
}

const operationChecks = {
  get: keys({ op: text, limit: integer(1), revision: integer(1) }),
  put: object({ op: text, key: textOrBytes, value: textOrBytes, lease: leaseId }, ['key', 'value']),
  delete: keys({ op: text }),
};

const operations = listOf((value, name) => {
  record(value, name);
  const { op } = value as { op: keyof typeof operationChecks };
  oneOf(...Object.keys(operationChecks))(op, `${name}.op`);
  operationChecks[op](value, name);
});

const comparison = variant(
  { version: integer(0), value: textOrBytes, createRevision: integer(0), writeCount: integer(0), lease: leaseId },
  { key: textOrBytes, operator: oneOf('=', '!=', '<', '>') },
  ['key'],
);

export const txn = object({ compare: listOf(comparison), success: operations, failure: operations });

/** A copy of an argument and of all bytes in it, as of now. The caller may change them while the call waits or retries. */
export function copyOf<Value>(value: Value): Value {
  if (value instanceof Uint8Array) return Buffer.from(value) as Value;
  if (Array.isArray(value)) return value.map(copyOf) as Value;
  if (describe(value) !== 'an object') return value;
  return Object.fromEntries(Object.entries(value as object).map(([name, field]) => [name, copyOf(field)])) as Value;
}
