import { isEndpoint } from '../base/address.js';
import { type ErrorCode, errorCodes } from '../base/error-codes.js';
import { type Changed, RaftctlError } from '../base/errors.js';
import { type ErrorDetail, Changed as WireChanged } from '../gen/raftctl/v1/errors.js';

/** Limits on the error text that is accepted from an untrusted server. */
const factsMax = 64;
const textCharsMax = 2000;

const changedOf: Partial<Record<WireChanged, Changed>> = { [WireChanged.NO]: 'no', [WireChanged.YES]: 'yes' };

/** Converts an error that a node reported. The unknown code of a newer node becomes E_VERSION_SKEW. */
export function fromDetail(detail: ErrorDetail): RaftctlError {
  const { code, subcode, message, facts, changed, retryable, leaderHint, hint } = detail;
  return new RaftctlError(Object.hasOwn(errorCodes, code) ? (code as ErrorCode) : 'E_VERSION_SKEW', truncate(message), {
    subcode: truncate(subcode) || undefined,
    facts: facts.slice(0, factsMax).map(truncate),
    changed: changedOf[changed] ?? 'unknown',
    retryable,
    leaderHint: !leaderHint?.address || isEndpoint(leaderHint.address) ? leaderHint : undefined,
    hint: truncate(hint) || undefined,
  });
}

export function truncate(text: string): string {
  return text.length <= textCharsMax ? text : `${text.slice(0, textCharsMax)}…`;
}
