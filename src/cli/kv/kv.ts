import { RaftctlError, usageError } from '../../base/errors.js';
import { counted } from '../../base/words.js';
import type {
  KvCondition,
  KvEvent,
  KvOperationResult,
  KvTxnResult,
  PreviousPair,
  RegisterCondition,
  WriteResult,
} from '../../client/index.js';
import type { Keys } from '../../clusters/keys/keys.js';
import { stringifyWithRaw } from '../command/documents.js';
import type { OutputFormat } from '../command/flags.js';
import { readPayload } from './payload.js';
import { keyData, keyText, storedText, valueData, valueText } from './values.js';

type RequestId = Keys['requestId'];

/** Marks a write that an earlier run with the same request id has applied. */
export const APPLIED_BEFORE = ' (applied before)';

/** `data` of `kv get`. `valueOmitted` marks a previous value that was too large for the response to a write. */
export function toKvValueData(key: string, pair: PreviousPair | undefined) {
  if (pair === undefined) return { key, value: null, found: false, version: 0, modifiedIndex: null };
  const { version, modifiedIndex = null } = pair;
  if (pair.valueOmitted)
    return { ...keyData(pair), value: null, found: true, version, modifiedIndex, valueOmitted: true };
  return { ...keyData(pair), ...valueData(pair), found: true, version, modifiedIndex };
}

/** Output of `kv put`, `kv delete` and `kv cas`: `greeting version 3 index 42`. etcd tells no index. */
export function kvWriteOutput(key: string, response: WriteResult, requestId: RequestId, applied: boolean) {
  const { index = null, term = null, version, duplicate } = response;
  const prev = response.previous === undefined ? null : toKvValueData(key, response.previous);
  const data = { key, index, term, requestId, version, applied, duplicate, prev };
  const result = version === 0 ? 'deleted' : `version ${version}`;
  const text = `${storedText(key)} ${result}${index === null ? '' : ` index ${index}`}${duplicate ? APPLIED_BEFORE : ''}`;
  const changed = applied && !duplicate;
  return applied ? { data, changed, text, names: [`key/${storedText(key)}`] } : { data, changed, text: '' };
}

/** Output of `kv delete --prefix`. */
export function prefixDeletedOutput(
  prefix: string,
  result: { deleted: number; revision: number; duplicate: boolean },
  requestId: RequestId,
) {
  const text = `${counted(result.deleted, 'key')} deleted, revision ${result.revision}${result.duplicate ? APPLIED_BEFORE : ''}`;
  return {
    data: { prefix, ...result, requestId },
    changed: result.deleted > 0 && !result.duplicate,
    text,
    value: String(result.deleted),
  };
}

/** Output of `kv txn`. The text is laid out like that of etcdctl. */
export function txnOutput(txn: KvTxnResult, requestId: RequestId) {
  const results = txn.results.map((result) =>
    result.op === 'get' ? { ...result, pairs: result.pairs.map((pair) => toKvValueData(pair.key, pair)) } : result,
  );
  const verdict = `${txn.succeeded ? 'SUCCESS' : 'FAILURE'}${txn.duplicate ? APPLIED_BEFORE : ''}`;
  const text = [verdict, ...txn.results.flatMap((result) => ['', ...resultLines(result)])].join('\n');
  return {
    data: { ...txn, results, requestId },
    changed: hasWritten(txn) && !txn.duplicate,
    text,
    value: String(txn.revision),
  };
}

function resultLines(result: KvOperationResult): string[] {
  if (result.op === 'get') return result.pairs.flatMap((pair) => [keyText(pair), valueText(pair)]);
  return [result.op === 'put' ? 'OK' : String(result.deleted)];
}

/** The error of a transaction whose operations for failure have run. */
export function comparisonFailed(txn: KvTxnResult): RaftctlError {
  return new RaftctlError('E_CONFLICT', 'a comparison failed', { changed: hasWritten(txn) ? 'yes' : 'no' });
}

function hasWritten({ results }: KvTxnResult): boolean {
  return results.some((result) => result.op === 'put' || (result.op === 'delete' && result.deleted > 0));
}

/** A line of `kv watch`: `7 put ships/1 Kon-Tiki`. */
export function kvEventLine(event: KvEvent, format: OutputFormat): string {
  const { type, version } = event;
  if (format === 'quiet') return keyText(event);
  if (format === 'name') return `key/${keyText(event)}`;
  if (format !== 'ndjson') return `${version} ${type} ${keyText(event)}${type === 'put' ? ` ${valueText(event)}` : ''}`;
  return stringifyWithRaw(toKvEventData(event), JSON.stringify);
}

export function toKvEventData(event: KvEvent) {
  const { type, version } = event;
  return { type, ...keyData(event), ...(type === 'put' ? valueData(event) : { value: null }), version };
}

interface ExpectFlags {
  readonly 'expect-absent': boolean;
  readonly 'expect-version': number | undefined;
  readonly 'expect-value': string | undefined;
}

/** The condition of `kv cas`. @throws RaftctlError E_USAGE unless exactly one flag is given */
export function toCondition(flags: ExpectFlags): KvCondition {
  const { 'expect-absent': absent, 'expect-version': version, 'expect-value': value } = flags;
  if ([absent, version !== undefined, value !== undefined].filter(Boolean).length !== 1) {
    throw usageError('give one of: --expect-absent, --expect-version N, --expect-value VALUE');
  }
  if (version !== undefined) return { version };
  return value === undefined ? { absent: true } : { value };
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
export function registerWriteOutput(response: WriteResult, requestId: string, applied: boolean) {
  const { index, term, version, duplicate } = response;
  const text = applied ? `version ${version} index ${index}${duplicate ? APPLIED_BEFORE : ''}` : '';
  return {
    data: { index, term, requestId, version, applied, duplicate },
    changed: applied && !duplicate,
    text,
    value: applied ? String(version) : undefined,
  };
}

/** The condition of `register cas`. @throws RaftctlError E_USAGE unless exactly one is given */
export async function toRegisterCondition(version?: number, value?: string): Promise<RegisterCondition> {
  if ((version === undefined) === (value === undefined)) {
    throw usageError('give one of: --expect-version N, --expect-value DATA');
  }
  return version === undefined ? { value: await readPayload(value ?? '') } : { version };
}
