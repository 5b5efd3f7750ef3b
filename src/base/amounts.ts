/** Parsers of numbers, durations and sizes, as flags and variables write them. All throw E_USAGE. */
import { usageError } from './errors.js';
import { TIMEOUT_MS_MAX } from './limits.js';

/** Inclusive bounds. */
export interface NumberRange {
  readonly min: number;
  readonly max?: number | undefined;
}

/** Parses a decimal integer within a range. It refuses a number that JavaScript would round. */
export function parseWholeNumber(text: string, { min, max = Number.MAX_SAFE_INTEGER }: NumberRange): number {
  if (!/^(?:-(?!0+$))?[0-9]+$/.test(text))
    throw usageError(`"${text}" is not a whole number`, 'write it in decimal digits, as 1000');
  const number = Number(text);
  if (number < min) throw usageError(`${text} is too small`, `the minimum is ${min}`);
  if (number > max)
    throw usageError(`${text} is too large`, `the maximum is ${max === Number.MAX_SAFE_INTEGER ? '2^53-1' : max}`);
  return number;
}

/** Milliseconds in each unit. */
export const durationUnits: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

/** The milliseconds in `500ms`, `1.5m`, `7d` or `1h30m`, without a limit; undefined for any other text. */
export function durationMsOf(text: string): number | undefined {
  const parts = text.split(/(?<=[a-z])(?=[0-9])/);
  const ms = parts.reduce((sum, part) => sum + (parseAmount(part, durationUnits) ?? Number.NaN), 0);
  return Number.isNaN(ms) ? undefined : ms;
}

/** Parses a duration that a timer can wait for, into milliseconds. Every number except 0 needs a unit. */
export function parseDuration(text: string): number {
  if (text === '0') return 0;
  const ms = durationMsOf(text);
  if (ms === undefined)
    throw usageError(`"${text}" is not a duration`, 'write it with its unit, as 500ms, 2s, 5m, 1h30m, 7d or 2w');
  if (ms > TIMEOUT_MS_MAX) throw usageError(`"${text}" is too long`, 'the longest duration is 24 days');
  return ms;
}

/** Bytes in each unit. */
export const sizeUnits: Readonly<Record<string, number>> = {
  B: 1,
  KB: 1e3,
  MB: 1e6,
  GB: 1e9,
  TB: 1e12,
  KiB: 1024,
  MiB: 1024 ** 2,
  GiB: 1024 ** 3,
  TiB: 1024 ** 4,
};

/** Parses `64KiB` or `1GB` into bytes. The unit is required. */
export function parseSize(text: string): number {
  const bytes = parseAmount(text, sizeUnits);
  if (bytes === undefined) throw usageError(`"${text}" is not a size`, 'write it with its unit, as 64KiB or 1GB');
  if (!Number.isSafeInteger(bytes)) throw usageError(`"${text}" is too large for a size`);
  return bytes;
}

function parseAmount(text: string, units: typeof sizeUnits): number | undefined {
  const [, amount, unit = ''] = /^([0-9]+(?:\.[0-9]+)?)([A-Za-z]{1,3})$/.exec(text) ?? [];
  return units[unit] && Math.round(Number(amount) * units[unit]);
}
