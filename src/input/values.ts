import { normalizeAddress, normalizeEndpoint, splitAddresses } from '../base/address.js';
import { parseDuration } from '../base/amounts.js';
import { usageError } from '../base/errors.js';
import { nameProblem } from '../base/limits.js';

const idPattern = /^[1-9][0-9]*$/;

/** Parses a decimal node id from 1 to 2^53-1. Like all parsers here, it throws E_USAGE. */
export function parseId(text: string): number {
  if (!idPattern.test(text))
    throw usageError(`"${text}" is not a node id`, 'an id is a decimal number from 1 to 2^53-1');
  const id = Number(text);
  if (!Number.isSafeInteger(id)) throw usageError(`${text} is too large for a node id`, 'the largest id is 2^53-1');
  return id;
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

/** A node at an address. Its id or name stays text until the command resolves it. */
export interface ZonedAddress {
  readonly node: string;
  readonly address: string;
  readonly zone?: string;
}

/** Parses `ID=HOST:PORT` or `ID=HOST:PORT@ZONE`. */
export function parseZonedAddress(text: string): ZonedAddress {
  const { rest, ...zone } = splitZone(text);
  const equals = rest.indexOf('=');
  if (equals === -1) throw usageError(`"${rest}" is not ID=HOST:PORT`);
  return { node: parseMember(rest.slice(0, equals)), address: normalizeAddress(rest.slice(equals + 1)), ...zone };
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
