import { durationMsOf, parseWholeNumber } from '../../base/amounts.js';
import { usageError } from '../../base/errors.js';
import type { ClusterEvent } from '../../client/index.js';
import { flagType } from '../command/flags.js';

/** A value of `--since` or `--until`: a sequence number, or the first and last Unix millisecond of a day or time. */
type Moment =
  | { readonly seq: number; readonly firstMs?: never; readonly lastMs?: never }
  | { readonly seq?: never; readonly firstMs: number; readonly lastMs: number };

const momentPattern =
  /^(today|yesterday|\d{4}-\d\d-\d\d)?(?:(?:^|[t ])(\d\d?:\d\d)(:\d\d(?:\.\d+)?)?)? ?(z|utc|[+-]\d\d:?\d\d)?$/;

/**
 * Parses a sequence number, an age (`7d`), a day (`yesterday`, `2026-12-22`), a time of today (`03:40`), or a day with
 * a time. Without a zone it is local time, as in journalctl. @throws RaftctlError E_USAGE
 */
export function parseMoment(text: string, nowMs: number): Moment {
  if (/^\d+$/.test(text)) return { seq: parseWholeNumber(text, { min: 0 }) };
  const agoMs = text === 'now' ? 0 : durationMsOf(text.replace(/ ago$/, ''));
  if (agoMs !== undefined) return { firstMs: nowMs - agoMs, lastMs: nowMs - agoMs };
  const [, day, time, seconds, typedZone = ''] = momentPattern.exec(text.toLowerCase()) ?? [];
  const zone = typedZone.replace(/z|utc/, 'Z');
  const date = dateOf(day ?? 'today', zone, nowMs);
  const at = (clock: string) => Date.parse(`${date}T${clock}${zone}`);
  const minute = time?.padStart(5, '0');
  const firstMs = at(`${minute ?? '00:00'}${seconds ?? ''}`);
  // `Date` reads 30 February as a day in March.
  if ((day ?? time) === undefined || Number.isNaN(firstMs) || !new Date(date).toISOString().startsWith(date)) {
    throw usageError(
      `"${text}" is not a time`,
      "write it as 90m, 7d, yesterday, 03:40, 2026-12-22 or '2026-12-22 03:40Z'",
    );
  }
  return { firstMs, lastMs: seconds?.includes('.') ? firstMs : at(`${minute ?? '23:59'}${seconds ?? ':59'}.999`) };
}

/** The day as `YYYY-MM-DD`. An empty zone is the local one. */
function dateOf(day: string, zone: string, nowMs: number): string {
  if (day !== 'today' && day !== 'yesterday') return day;
  const offsetMs = zone === '' ? new Date(nowMs).getTimezoneOffset() * 60_000 : Date.parse(`1970-01-01T00:00${zone}`);
  return new Date(nowMs - (offsetMs || 0) - (day === 'today' ? 0 : 86_400_000)).toISOString().slice(0, 10);
}

const momentFlag = flagType('WHEN', (text) => parseMoment(text, Date.now()));

export const sinceFlag = momentFlag({
  description: 'from 7d ago, yesterday, 03:40, 2026-12-22 (local time), or after a sequence number',
});
export const untilFlag = momentFlag({ description: 'up to and including this time, day or sequence number' });

/** The period in Unix milliseconds, for events without numbers. @throws RaftctlError E_USAGE */
export function periodOf(since?: Moment, until?: Moment): { fromMs: number; toMs: number } {
  if ((since?.seq ?? until?.seq) !== undefined)
    throw usageError('logs have no sequence numbers', 'give a time, such as 03:40');
  withinPeriod(since, until);
  return { fromMs: since?.firstMs ?? -Infinity, toMs: until?.lastMs ?? Infinity };
}

/**
 * Returns a filter for events, which must come oldest first. An event without a time has that of the one before it.
 * @throws RaftctlError E_USAGE if the period ends before it starts
 */
export function withinPeriod(since?: Moment, until?: Moment): (event: Pick<ClusterEvent, 'seq' | 'at'>) => boolean {
  const { seq: afterSeq = 0, firstMs = -Infinity } = since ?? {};
  const { seq: lastSeq = Infinity, lastMs = Infinity } = until ?? {};
  if (firstMs > lastMs || afterSeq > lastSeq) throw usageError('--until is before --since', 'swap the two values');
  let timeMs = 0;
  return ({ seq, at }) => {
    timeMs = at?.getTime() ?? timeMs;
    return seq > afterSeq && seq <= lastSeq && timeMs >= firstMs && timeMs <= lastMs;
  };
}
