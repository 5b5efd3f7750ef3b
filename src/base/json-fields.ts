/** Reads the JSON of a server, which may have any shape. A value of another type counts as absent. */

const textCharsMax = 300;

/** The value at a path of keys. */
export function fieldAt(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce(
    (outer, key) =>
      outer instanceof Object && Object.hasOwn(outer, key) ? (outer as Record<string, unknown>)[key] : undefined,
    value,
  );
}

/** A text that is not empty, cut to a length that can be shown. */
export function textAt(value: unknown, ...path: readonly string[]): string | undefined {
  const text = fieldAt(value, ...path);
  return typeof text === 'string' && text !== '' ? text.slice(0, textCharsMax) : undefined;
}

/** A whole number from 0, which may be written as text. */
export function countAt(value: unknown, ...path: readonly string[]): number | undefined {
  const field = fieldAt(value, ...path);
  const count = typeof field === 'string' && /^\d+$/.test(field) ? Number(field) : field;
  return typeof count === 'number' && Number.isSafeInteger(count) && count >= 0 ? count : undefined;
}

export function flagAt(value: unknown, ...path: readonly string[]): boolean | undefined {
  const flag = fieldAt(value, ...path);
  return typeof flag === 'boolean' ? flag : undefined;
}

export function listAt(value: unknown, ...path: readonly string[]): unknown[] {
  const list = fieldAt(value, ...path);
  return Array.isArray(list) ? list : [];
}

const unitsMs: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1000, ms: 1, µs: 1e-3, ns: 1e-6 };

/** A duration as Go prints it, such as `24h0m0s` or `51.8ms`. */
export function durationMsAt(value: unknown, ...path: readonly string[]): number | undefined {
  const parts = [...(textAt(value, ...path) ?? '').matchAll(/(\d+(?:\.\d+)?)(ms|µs|ns|h|m|s)/gy)];
  if (parts.length === 0) return undefined;
  return parts.reduce((sum, [, amount, unit = '']) => sum + Number(amount) * (unitsMs[unit] ?? 0), 0);
}

/** A bound on the servers in an answer, each of which costs connections. */
export const serversMax = 64;
