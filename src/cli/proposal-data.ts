import type { ProposeResponse } from '../client/index.js';
import { encodeBytes } from './kv/payload.js';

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
