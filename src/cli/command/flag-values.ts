import { normalizeAddress, normalizeEndpoint, splitAddresses } from '../../base/address.js';
import { usageError } from '../../base/errors.js';
import { nameProblem, TIMEOUT_MS_MAX } from '../../base/limits.js';

/** The id and the address of a node. */
export interface MemberAddress {
  readonly id: number;
  readonly address: string;
}

const idPattern = /^[1-9][0-9]*$/;

/** Parses a decimal node id from 1 to 2^53-1. Like all parsers here, it throws E_USAGE. */
export function parseId(text: string): number {
  if (!idPattern.test(text))
    throw usageError(`"${text}" is not a node id`, 'an id is a decimal number from 1 to 2^53-1');
  const id = Number(text);
  if (!Number.isSafeInteger(id)) throw usageError(`${text} is too large for a node id`, 'the largest id is 2^53-1');
  return id;
}

/** Turns the word for one node into its id. */
export type IdOf = (word: string) => number;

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

/** Inclusive bounds with their units, such as `100ms`. */
export interface AmountRange {
  readonly least: string;
  readonly most: string;
}

/** Parses a duration or a size within a range. */
export function parseWithin(text: string, parse: (text: string) => number, { least, most }: AmountRange): number {
  const amount = parse(text);
  if (amount < parse(least)) throw usageError(`${text} is too little`, `the minimum is ${least}`);
  if (amount > parse(most)) throw usageError(`${text} is too much`, `the maximum is ${most}`);
  return amount;
}

/** Parses `1,3` or `none` into ascending ids. It refuses duplicates. */
export function parseIdSet(text: string, idOf: IdOf = parseId): readonly number[] {
  if (text === 'none') return [];
  const places = text.split(',');
  if (places.includes('')) throw usageError(`"${text}" has an empty item`, 'write a set as 1,3 or none');
  const ids = places.map(idOf).sort((a, b) => a - b);
  const twice = findDuplicate(ids);
  if (twice !== undefined) throw usageError(`"${text}" names ${twice} twice`, 'give each node once');
  return ids;
}

/** Parses disjoint, non-empty groups of ids, such as `1,2/3`. */
export function parsePartition(text: string, idOf: IdOf = parseId): readonly (readonly number[])[] {
  const groups = text.split('/').map((group) => parseIdSet(group, idOf));
  if (groups.some(({ length }) => length === 0))
    throw usageError(`"${text}" has an empty group`, 'write groups as 1,2/3');
  const twice = findDuplicate(groups.flat());
  if (twice !== undefined) throw usageError(`"${text}" has ${twice} on two sides`, 'give each node once');
  return groups;
}

/** Checks the word for a member of any kind of cluster: its name, its id, or the start of its UUID. */
export function parseMember(text: string): string {
  if (text === '') throw usageError('"" is not a node id', 'give the id or the name of a member');
  return text;
}

/** Splits `1,b` or `none` into the words for members. */
export function parseMemberSet(text: string): readonly string[] {
  if (text === 'none') return [];
  const words = text.split(',');
  if (words.includes('')) throw usageError(`"${text}" has an empty item`, 'write a set as 1,3 or none');
  const twice = findDuplicate(words);
  if (twice !== undefined) throw usageError(`"${text}" names ${twice} twice`, 'give each node once');
  return words;
}

/** Splits disjoint, non-empty groups of members, such as `1,2/3`. */
export function parseMemberGroups(text: string): readonly (readonly string[])[] {
  const groups = text.split('/').map(parseMemberSet);
  if (groups.some(({ length }) => length === 0))
    throw usageError(`"${text}" has an empty group`, 'write groups as 1,2/3');
  const twice = findDuplicate(groups.flat());
  if (twice !== undefined) throw usageError(`"${text}" has ${twice} on two sides`, 'give each node once');
  return groups;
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

/** Parses `90%` or `0.9` into a number from 0 to 1. */
export function parseShare(text: string): number {
  const [, amount, percent] = /^([0-9]+(?:\.[0-9]+)?)(%?)$/.exec(text) ?? [];
  const share = Number(amount) / (percent === '%' ? 100 : 1);
  if (amount === undefined || share > 1) throw usageError(`"${text}" is not a share`, 'write it as 90% or 0.9');
  return share;
}

/** Parses and normalizes comma-separated addresses. */
export function parseAddressList(text: string): readonly string[] {
  return [...new Set(splitAddresses(text).map(normalizeAddress))];
}

/** Like `parseAddressList`, but a URL keeps its scheme. */
export function parseEndpointList(text: string): readonly string[] {
  return [...new Set(splitAddresses(text).map(normalizeEndpoint))];
}

/** Parses `ID=HOST:PORT`. */
export function parseMemberAddress(text: string, idOf: IdOf = parseId): MemberAddress {
  const equals = text.indexOf('=');
  if (equals === -1) throw usageError(`"${text}" is not ID=HOST:PORT`);
  return { id: idOf(text.slice(0, equals)), address: normalizeAddress(text.slice(equals + 1)) };
}

/** The priorities that a member can have. */
export const priorityRange = { min: -(2 ** 31), max: 2 ** 31 - 1 };

/** Why a member cannot get this zone, starting with "must"; undefined if it can. An empty text means no zone. */
export function zoneProblem(zone: string): string | undefined {
  // `leader prefer ZONE` would read it as a flag.
  if (zone.startsWith('-')) return 'must not begin with a dash';
  // The history shows a missing zone as `none`.
  if (zone === 'none') return 'must not be "none"';
  return nameProblem(zone);
}

/** Parses a new zone. */
export function parseZone(text: string, noZoneHint = "for no zone, give --zone ''"): string {
  const problem = zoneProblem(text);
  if (problem === undefined) return text;
  throw usageError(`a zone ${problem}`, text === 'none' ? noZoneHint : undefined);
}

/** Splits the `@ZONE` off `ID=HOST:PORT@ZONE`. A URL has no zone. */
export function splitZone(text: string): { readonly rest: string; readonly zone?: string } {
  const at = text.indexOf('@', text.indexOf('='));
  if (at === -1 || text.slice(0, at).includes('://')) return { rest: text };
  if (at === text.length - 1) throw usageError(`"${text}" has no zone after the @`);
  return { rest: text.slice(0, at), zone: parseZone(text.slice(at + 1), 'for no zone, leave out @none') };
}

/** Parses `ID=HOST:PORT` or `ID=HOST:PORT@ZONE`. */
export function parseZonedAddress(text: string, idOf?: IdOf): MemberAddress & { readonly zone?: string } {
  const { rest, ...zone } = splitZone(text);
  return { ...parseMemberAddress(rest, idOf), ...zone };
}

/** When a node that is ready to vote becomes a voter. */
export interface WhenToPromote {
  readonly when: 'ready' | 'manual' | 'voter-down';
  /** How long a voter must be down; 0 unless `when` is `voter-down`. */
  readonly voterDownMs: number;
}

/** Parses `ready`, `manual` or `voter-down>30s`. */
export function parsePromotion(text: string): WhenToPromote {
  if (text === 'ready' || text === 'manual') return { when: text, voterDownMs: 0 };
  if (!text.startsWith('voter-down')) {
    throw usageError(`"${text}" does not say when to promote`, "write ready, manual or 'voter-down>30s'");
  }
  const [, duration] = /^voter-down[>=](.+)$/.exec(text) ?? [];
  if (duration === undefined) {
    throw usageError(
      `"${text}" has no duration`,
      "write it in quotes, because > is special to the shell: 'voter-down>30s'",
    );
  }
  const voterDownMs = parseDuration(duration);
  if (voterDownMs === 0) throw usageError(`"${text}": the duration must be more than 0`, "as 'voter-down>30s'");
  return { when: 'voter-down', voterDownMs };
}

const requestIdBytesMax = 64;

/** Accepts any text of 1 to 64 bytes as a request id. */
export function parseRequestId(text: string): string {
  const bytes = Buffer.byteLength(text);
  if (bytes === 0) throw usageError('the request id is empty', 'it is any text of 1 to 64 bytes, such as a UUID');
  if (bytes > requestIdBytesMax) throw usageError(`the request id has ${bytes} bytes`, 'the longest has 64 bytes');
  return text;
}

/** The first value that occurs twice. */
export function findDuplicate<Value>(values: readonly Value[]): Value | undefined {
  return values.find((value, index) => values.indexOf(value) !== index);
}
