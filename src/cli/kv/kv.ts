import { RaftctlError } from '../../base/errors.js';
import { checkJson, checkKey } from '../../base/kv-limits.js';
import type {
  BatchItem,
  Client,
  KvExpectation,
  KvPair,
  ProposeResponse,
  RegisterExpectation,
} from '../../client/index.js';
import { RawJson } from '../command/documents.js';
import { escapeControl } from '../terminal/style.js';
import { encodeBytes, readPayload, readText } from './payload.js';

/** `data` of `kv get`. */
export interface KvValueData {
  readonly key: string;
  /** The JSON value as it was stored, digit by digit; null where there is no such key, and where it is left out. */
  readonly value: RawJson | null;
  readonly found: boolean;
  /** 0 where there is no such key. */
  readonly version: number;
  readonly modifiedIndex: number | null;
  /** Only of what was there before a write: its value was too large to be said with others, or to be remembered for a repetition. */
  readonly valueOmitted?: true;
}

/** `data` of `kv put`, `kv delete` and `kv cas`. */
export interface KvWriteData {
  readonly key: string;
  readonly index: number;
  readonly term: number;
  readonly requestId: string;
  /** After the call; 0 where the key does not exist. */
  readonly version: number;
  /** Whether it was written, deleted or swapped. */
  readonly applied: boolean;
  /** That was so before, under the same request id. */
  readonly duplicate: boolean;
  /** What was there before; null for nothing. */
  readonly prev: KvValueData | null;
}

/** A pair as data. */
export function toKvValueData(key: string, pair: KvPair | undefined): KvValueData {
  if (pair === undefined) return { key, value: null, found: false, version: 0, modifiedIndex: null };
  const { version, modifiedIndex } = pair;
  if (pair.valueOmitted) return { key, value: null, found: true, version, modifiedIndex, valueOmitted: true };
  return { key, value: new RawJson(pair.value), found: true, version, modifiedIndex };
}

/** What was there before a write. */
export function toPrev(key: string, pair: KvPair | undefined): KvValueData | null {
  return pair === undefined ? null : toKvValueData(key, pair);
}

/** A key and the JSON text of a value, as the command line gives them. @throws RaftctlError E_USAGE */
export async function readKeyAndValue(key: string, value: string): Promise<{ key: string; value: string }> {
  checkKey(key);
  const text = (await readText(value)).replace(/\r?\n$/, '');
  try {
    checkJson(text);
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
    const quoted = JSON.stringify(text.slice(0, hintCharsMax));
    throw new RaftctlError('E_USAGE', thrown.message, { hint: `a text is JSON with its quotes: '${quoted}'` });
  }
  return { key, value: text };
}

/** Of a value that is shown as an example. */
const hintCharsMax = 30;

/** Flags of a compare-and-set. */
export interface ExpectFlags {
  readonly 'expect-absent': boolean;
  readonly 'expect-version': number | undefined;
  readonly 'expect-value': string | undefined;
}

/** The one expectation that the flags give. @throws RaftctlError E_USAGE */
export function toExpectation(flags: ExpectFlags): KvExpectation {
  const { 'expect-absent': absent, 'expect-version': version, 'expect-value': value } = flags;
  if ([absent, version !== undefined, value !== undefined].filter(Boolean).length !== 1) {
    throw new RaftctlError('E_USAGE', 'give one of: --expect-absent, --expect-version N, --expect-value JSON');
  }
  if (version !== undefined) return { condition: { $case: 'version', value: version } };
  if (value === undefined) return { condition: { $case: 'absent', value: true } };
  checkJson(value);
  return { condition: { $case: 'value', value } };
}

/** What a compare-and-set ends with that did not swap. */
export function notSwapped(what: string, version: number): RaftctlError {
  const found = version === 0 ? 'it does not exist' : `it has version ${version}`;
  return new RaftctlError('E_CONFLICT', `${what} is not as expected: ${found}`);
}

/** A write that was applied, in one line: `greeting version 3 index 42`. */
export function kvWriteText({ key, version, index, duplicate }: KvWriteData): string {
  const what = version === 0 ? 'deleted' : `version ${version}`;
  return `${escapeControl(key)} ${what} index ${index}${duplicate ? APPLIED_BEFORE : ''}`;
}

/** What a read ends with that found nothing. */
export function noSuchKey(key: string): RaftctlError {
  return new RaftctlError('E_NOT_FOUND', `there is no key "${key}"`, { hint: 'raftctl kv list' });
}

/** `data` of `register read`. */
export interface RegisterValueData {
  readonly value: string;
  readonly valueEncoding: 'utf8' | 'base64';
  readonly bytes: number;
  /** 0 while it was never written. */
  readonly version: number;
  readonly modifiedIndex: number;
}

/** `data` of `register write` and `register cas`. */
export interface RegisterWriteData {
  readonly index: number;
  readonly term: number;
  readonly requestId: string;
  readonly version: number;
  readonly applied: boolean;
  /** It was applied before, under the same request id. */
  readonly duplicate: boolean;
}

/** A write that was applied, in one line: `version 3 index 42`. */
export function registerWriteText({ version, index, duplicate }: RegisterWriteData): string {
  return `version ${version} index ${index}${duplicate ? APPLIED_BEFORE : ''}`;
}

/** The register as data. */
export function toRegisterValueData(
  register: { readonly value: Uint8Array; readonly version: number; readonly modifiedIndex: number } | undefined,
): RegisterValueData {
  const { value = new Uint8Array(), version = 0, modifiedIndex = 0 } = register ?? {};
  const { data, dataEncoding } = encodeBytes(value);
  return { value: data, valueEncoding: dataEncoding, bytes: value.length, version, modifiedIndex };
}

/** The one expectation that the flags give. @throws RaftctlError E_USAGE */
export async function toRegisterExpectation(flags: {
  readonly 'expect-version': number | undefined;
  readonly 'expect-value': string | undefined;
}): Promise<RegisterExpectation> {
  const { 'expect-version': version, 'expect-value': value } = flags;
  if ((version === undefined) === (value === undefined)) {
    throw new RaftctlError('E_USAGE', 'give one of: --expect-version N, --expect-value DATA');
  }
  if (version !== undefined) return { condition: { $case: 'version', value: version } };
  return { condition: { $case: 'value', value: await readPayload(value ?? '') } };
}

/** What stands behind a change that was known again by its request id. */
export const APPLIED_BEFORE = ' (applied before)';

/** `data` of `propose`. */
export interface ProposalData {
  readonly index: number;
  readonly term: number;
  readonly requestId: string;
  /** What the state machine answered; null for nothing. */
  readonly result: string | null;
  readonly resultEncoding: 'utf8' | 'base64' | null;
  /** It had been applied before, under the same request id; of several: all of them. */
  readonly duplicate: boolean;
  /** Proposals that were applied. */
  readonly count: number;
  /** Those among them that had been applied before. */
  readonly duplicates: number;
  /** Index of the first of them; `index` is that of the last. */
  readonly firstIndex: number;
  readonly failed: number;
}

/** The answer to the last of some proposals as data. */
export function toProposalData(
  last: ProposeResponse,
  requestId: string,
  counts: Pick<ProposalData, 'count' | 'duplicates' | 'firstIndex' | 'failed'> = {
    count: 1,
    duplicates: last.duplicate ? 1 : 0,
    firstIndex: last.index,
    failed: 0,
  },
): ProposalData {
  const { data, dataEncoding } = encodeBytes(last.result);
  const empty = last.result.length === 0;
  return {
    index: last.index,
    term: last.term,
    requestId,
    result: empty ? null : data,
    resultEncoding: empty ? null : dataEncoding,
    duplicate: counts.duplicates === counts.count,
    ...counts,
  };
}

/** `index 42 term 7`. */
export function proposalText({ index, term, count, duplicates, firstIndex, duplicate }: ProposalData): string {
  const where = count > 1 ? `${count} proposals, index ${firstIndex}..${index}` : `index ${index}`;
  const some = duplicates > 0 ? ` (${duplicates} of them applied before)` : '';
  return `${where} term ${term}${duplicate ? APPLIED_BEFORE : some}`;
}

/** What became of a batch. */
export interface BatchResult {
  readonly data: ProposalData;
  /** What the batch ends with where not all of it was applied. */
  readonly error: RaftctlError | undefined;
}

/** Proposes all items over one stream. @throws RaftctlError where none was applied */
export async function proposeMany(
  client: Client,
  items: Iterable<BatchItem> | AsyncIterable<BatchItem>,
): Promise<BatchResult> {
  let [count, duplicates, failed] = [0, 0, 0];
  let [first, last]: (ProposeResponse | undefined)[] = [];
  let refusal: { position: number; error: RaftctlError } | undefined;
  for await (const outcome of client.proposeStream(items)) {
    if ('failed' in outcome) {
      failed += 1;
      refusal ??= { position: outcome.position, error: outcome.failed };
      continue;
    }
    count += 1;
    if (outcome.ok.duplicate) duplicates += 1;
    if (first === undefined || outcome.ok.index < first.index) first = outcome.ok;
    if (last === undefined || outcome.ok.index > last.index) last = outcome.ok;
  }
  if (first === undefined || last === undefined) {
    throw refusal?.error ?? new RaftctlError('E_USAGE', 'the batch is empty');
  }
  const data = toProposalData(last, client.clientId, { count, duplicates, firstIndex: first.index, failed });
  if (refusal === undefined) return { data, error: undefined };
  const facts = [`proposal ${refusal.position + 1}: ${refusal.error.message}`];
  const message = `${failed} of ${failed + count} proposals were refused`;
  return { data, error: new RaftctlError('E_PARTIAL', message, { facts, changed: 'yes' }) };
}
