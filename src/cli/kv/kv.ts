import { RaftctlError, usageError } from '../../base/errors.js';
import { counted } from '../../base/words.js';
import type {
  Client,
  KvEvent,
  KvExpectation,
  KvOperationResult,
  KvPair,
  KvTxnResult,
  PlainPair,
  ProposeResponse,
  RegisterExpectation,
} from '../../client/index.js';
import type { Output } from '../command/base-command.js';
import { stringifyWithRaw } from '../command/documents.js';
import type { OutputFormat } from '../command/flags.js';
import { shellWord } from '../terminal/shell.js';
import { encodeBytes, type Proposals, readPayload } from './payload.js';
import { keyData, keyText, storedText, valueData, valueText } from './values.js';

/** Marks a write that was recognised by its request id. */
const APPLIED_BEFORE = ' (applied before)';

interface WriteResponse {
  readonly index: number;
  readonly term: number;
  /** After the write; 0 if the key does not exist. */
  readonly version: number;
  readonly duplicate: boolean;
}

/** `data` of `kv get`. `valueOmitted` marks a previous value that was too large for the response to a write. */
export function toKvValueData(key: string, pair: (PlainPair & Partial<KvPair>) | undefined) {
  if (pair === undefined) return { key, value: null, found: false, version: 0, modifiedIndex: null };
  const { version, modifiedIndex = null } = pair;
  if (pair.valueOmitted) return { key, value: null, found: true, version, modifiedIndex, valueOmitted: true };
  return { ...keyData(pair), ...valueData(pair), found: true, version, modifiedIndex };
}

/** Output of `kv put`, `kv delete` and `kv cas`: `greeting version 3 index 42`. */
export function kvWriteOutput(
  key: string,
  response: WriteResponse & { readonly prev?: KvPair | undefined },
  requestId: string,
  applied: boolean,
): Output {
  const { index, term, version, duplicate } = response;
  const prev = response.prev === undefined ? null : toKvValueData(key, response.prev);
  const data = { key, index, term, requestId, version, applied, duplicate, prev };
  const result = version === 0 ? 'deleted' : `version ${version}`;
  const text = `${storedText(key)} ${result} index ${index}${duplicate ? APPLIED_BEFORE : ''}`;
  return applied ? { data, text, names: [`key/${storedText(key)}`] } : { data, text: '' };
}

/** Output of `kv delete --prefix`. */
export function prefixDeletedOutput(
  prefix: string,
  result: { deleted: number; revision: number; duplicate: boolean },
  requestId: string,
): Output {
  const text = `${counted(result.deleted, 'key')} deleted, revision ${result.revision}${result.duplicate ? APPLIED_BEFORE : ''}`;
  return { data: { prefix, ...result, requestId }, text, value: String(result.deleted) };
}

/** Output of `kv txn`. The text is laid out like that of etcdctl. */
export function txnOutput(txn: KvTxnResult, requestId: string): Output {
  const results = txn.results.map((result) =>
    result.op === 'get' ? { ...result, pairs: result.pairs.map((pair) => toKvValueData(pair.key, pair)) } : result,
  );
  const verdict = `${txn.succeeded ? 'SUCCESS' : 'FAILURE'}${txn.duplicate ? APPLIED_BEFORE : ''}`;
  const text = [verdict, ...txn.results.flatMap((result) => ['', ...resultLines(result)])].join('\n');
  return { data: { ...txn, results, requestId }, text, value: String(txn.revision) };
}

function resultLines(result: KvOperationResult): string[] {
  if (result.op === 'get') return result.pairs.flatMap((pair) => [keyText(pair), valueText(pair)]);
  return [result.op === 'put' ? 'OK' : String(result.deleted)];
}

/** The error of a transaction whose operations for failure have run. */
export function comparisonFailed({ results }: KvTxnResult): RaftctlError {
  const hasWritten = results.some((result) => result.op === 'put' || (result.op === 'delete' && result.deleted > 0));
  return new RaftctlError('E_CONFLICT', 'a comparison failed', { changed: hasWritten ? 'yes' : 'no' });
}

/** A line of `kv watch`: `7 put ships/1 Kon-Tiki`. */
export function kvEventLine(event: KvEvent, format: OutputFormat): string {
  const { type, version } = event;
  if (format === 'quiet') return keyText(event);
  if (format === 'name') return `key/${keyText(event)}`;
  if (format !== 'ndjson') return `${version} ${type} ${keyText(event)}${type === 'put' ? ` ${valueText(event)}` : ''}`;
  const value = type === 'put' ? valueData(event) : { value: null };
  return stringifyWithRaw({ type, ...keyData(event), ...value, version }, JSON.stringify);
}

interface ExpectFlags {
  readonly 'expect-absent': boolean;
  readonly 'expect-version': number | undefined;
  readonly 'expect-value': string | undefined;
}

/** The condition of `kv cas`. @throws RaftctlError E_USAGE unless exactly one flag is given */
export function toExpectation(flags: ExpectFlags): KvExpectation {
  const { 'expect-absent': absent, 'expect-version': version, 'expect-value': value } = flags;
  if ([absent, version !== undefined, value !== undefined].filter(Boolean).length !== 1) {
    throw usageError('give one of: --expect-absent, --expect-version N, --expect-value VALUE');
  }
  if (version !== undefined) return { condition: { $case: 'version', value: version } };
  if (value === undefined) return { condition: { $case: 'absent', value: true } };
  return { condition: { $case: 'value', value } };
}

/** The error of a failed compare-and-set. */
export function notSwapped(what: string, version: number): RaftctlError {
  const found = version === 0 ? 'it does not exist' : `it has version ${version}`;
  return new RaftctlError('E_CONFLICT', `${what} is not as expected: ${found}`);
}

/** The error for a missing key. */
export function noSuchKey(key: string, revision?: number): RaftctlError {
  if (revision) return new RaftctlError('E_NOT_FOUND', `there was no key "${key}" at revision ${revision}`);
  return new RaftctlError('E_NOT_FOUND', `there is no key "${key}"`, { hint: 'raftctl kv list' });
}

/** Output of `register write` and `register cas`: `version 3 index 42`. */
export function registerWriteOutput(response: WriteResponse, requestId: string, applied: boolean): Output {
  const { index, term, version, duplicate } = response;
  const text = applied ? `version ${version} index ${index}${duplicate ? APPLIED_BEFORE : ''}` : '';
  return {
    data: { index, term, requestId, version, applied, duplicate },
    text,
    value: applied ? String(version) : undefined,
  };
}

/** The condition of `register cas`. @throws RaftctlError E_USAGE unless exactly one is given */
export async function toRegisterExpectation(version?: number, value?: string): Promise<RegisterExpectation> {
  if ((version === undefined) === (value === undefined)) {
    throw usageError('give one of: --expect-version N, --expect-value DATA');
  }
  if (version !== undefined) return { condition: { $case: 'version', value: version } };
  return { condition: { $case: 'value', value: await readPayload(value ?? '') } };
}

/**
 * Proposes one item, or many over one stream. The error is E_PARTIAL if only some were applied.
 * @throws RaftctlError if none was applied
 */
export async function proposeAll(client: Client, items: Proposals): Promise<{ output: Output; error?: RaftctlError }> {
  const outcomes =
    'payload' in items ? [{ ok: await client.propose(items.kind, items.payload) }] : client.proposeStream(items);
  let [count, duplicates, failed, expired] = [0, 0, 0, 0];
  let [first, last]: (ProposeResponse | undefined)[] = [];
  let [firstError, inDoubt, stop]: (RaftctlError | undefined)[] = [];
  let refusal: string | undefined;
  try {
    for await (const outcome of outcomes) {
      if ('failed' in outcome) {
        failed += 1;
        firstError ??= outcome.failed;
        if (outcome.failed.changed === 'unknown') inDoubt ??= outcome.failed;
        if (outcome.failed.code === 'E_SESSION_EXPIRED') expired += 1;
        else refusal ??= `proposal ${outcome.position + 1}: ${outcome.failed.message}`;
        continue;
      }
      count += 1;
      if (outcome.ok.duplicate) duplicates += 1;
      if (first === undefined || outcome.ok.index < first.index) first = outcome.ok;
      if (last === undefined || outcome.ok.index > last.index) last = outcome.ok;
    }
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
    stop = thrown;
  }
  if (first === undefined || last === undefined) {
    const error = stop ?? firstError ?? usageError('the batch is empty');
    throw error.changed === 'no' ? (inDoubt ?? error) : error;
  }
  const output = proposalOutput(last, client.clientId, { count, duplicates, firstIndex: first.index, failed });
  const error = batchError({ count, failed, expired, refusal, stop }, client.clientId);
  return error === undefined ? { output } : { output, error };
}

interface BatchEnd {
  readonly count: number;
  readonly failed: number;
  /** Failed proposals whose result is no longer kept. */
  readonly expired: number;
  /** The first failure of another kind. */
  readonly refusal: string | undefined;
  /** The error that ended the batch early. */
  readonly stop: RaftctlError | undefined;
}

/** The error for a batch of which a part was applied. A plain retry would apply that part again. */
function batchError({ count, failed, expired, refusal, stop }: BatchEnd, requestId: string): RaftctlError | undefined {
  const lost = `the results of ${expired} of ${failed + count} proposals are no longer kept`;
  const facts = [...(stop?.facts ?? []), ...(refusal === undefined ? [] : [refusal]), ...(expired === 0 ? [] : [lost])];
  if (stop !== undefined) {
    const message = `the batch stopped after ${counted(count, 'applied proposal')}: ${stop.message}`;
    const again = `add or remove no line, and send the batch again with --request-id ${shellWord(requestId)}`;
    // A corrected first line would begin a new session. Another corrected line may be skipped as already sent.
    const refused = refusal === undefined ? '' : '; leave refused lines unchanged, and correct them in another batch';
    const hint = `fix the cause, ${again}${refused}`;
    const changed = stop.changed === 'unknown' ? 'unknown' : 'yes';
    return new RaftctlError(changed === 'unknown' ? stop.code : 'E_PARTIAL', message, { facts, changed, hint });
  }
  if (refusal !== undefined) {
    const message = `${failed - expired} of ${failed + count} proposals were refused`;
    return new RaftctlError('E_PARTIAL', message, { facts, changed: 'yes' });
  }
  const hint = 'in a repeated batch, they were sent before: a new request id would apply them twice';
  return expired === 0 ? undefined : new RaftctlError('E_SESSION_EXPIRED', lost, { hint, changed: 'unknown' });
}

/** `count` proposals were applied, from `firstIndex` on. `duplicates` of them had been applied by an earlier run. */
type ProposalCounts = Record<'count' | 'duplicates' | 'firstIndex' | 'failed', number>;

function proposalOutput(last: ProposeResponse, requestId: string, counts: ProposalCounts): Output {
  const { index, term } = last;
  const { count, duplicates, firstIndex } = counts;
  const encoded = last.result.length === 0 ? undefined : encodeBytes(last.result);
  const result = { result: encoded?.data ?? null, resultEncoding: encoded?.dataEncoding ?? null };
  const duplicate = duplicates === count;
  const position = count > 1 ? `${count} proposals, index ${firstIndex}..${index}` : `index ${index}`;
  const some = duplicates > 0 ? ` (${duplicates} of them applied before)` : '';
  const text = `${position} term ${term}${duplicate ? APPLIED_BEFORE : some}`;
  return { data: { index, term, requestId, ...result, duplicate, ...counts }, text, names: [`entry/${index}`] };
}
