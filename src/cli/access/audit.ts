import type { HistoryEvent } from '../../client/index.js';
import { type Column, renderTable, type TableOptions } from '../terminal/table.js';
import { formatTime } from '../terminal/units.js';

/** One record of the audit trail. */
export interface AuditData {
  /** The same on all nodes: `audit tail --since` goes on after it anywhere. */
  readonly seq: number;
  readonly ts: string;
  readonly who: string;
  readonly role: string | null;
  /** The URI of a certificate, or whose token it was. */
  readonly identity: string | null;
  readonly from: string;
  /** The command that asks for it. */
  readonly verb: string;
  readonly target: string;
  /** ok, or an error code. */
  readonly result: string;
  readonly reason: string | null;
  readonly requestId: string | null;
  /** So many equal requests at once. */
  readonly times: number;
  /** The node that was asked; null for what was done on stopped nodes. */
  readonly node: number | null;
}

/** What is wanted of the trail. */
export interface AuditFilter {
  readonly who: string | undefined;
  readonly verb: string | undefined;
}

/** A record as data; undefined for an event of another type. */
export function toAuditData({ seq, atMs, by, cause, node, reason, audit }: HistoryEvent): AuditData | undefined {
  if (audit === undefined) return undefined;
  const { role, identity, from, target, result, requestId, times } = audit;
  return {
    seq,
    ts: new Date(atMs).toISOString(),
    who: by,
    role: role || null,
    identity: identity || null,
    from,
    verb: cause,
    target,
    result,
    reason: reason || null,
    requestId: requestId || null,
    times: times || 1,
    node: node || null,
  };
}

/** Whether a record is wanted: by a name, and by a command or the first words of one. */
export function isWanted({ who, verb }: AuditData, wanted: AuditFilter): boolean {
  const isVerb = wanted.verb === undefined || verb === wanted.verb || verb.startsWith(`${wanted.verb} `);
  return isVerb && (wanted.who === undefined || who === wanted.who);
}

const heads = ['TIME', 'WHO', 'FROM', 'VERB', 'TARGET', 'RESULT'];
const columns: readonly Column[] = heads.map((head) => (head === 'FROM' ? { head, optional: true } : { head }));
const wideColumns: readonly Column[] = [...heads, 'REASON', 'REQUEST-ID', 'IDENTITY'].map((head) => ({ head }));

/** Records as a table, oldest first. */
export function auditText(records: readonly AuditData[], wide: boolean, options: TableOptions): Promise<string> {
  const rows = records.map(({ ts, who, from, verb, target, result, reason, requestId, identity, times }) => {
    // Which cluster it is goes without saying, and is long.
    const shown = wide ? target : target.replace(/ of cluster [0-9a-f]{32}$/, '');
    const row = [formatTime(ts), who, from, verb, shown, times === 1 ? result : `${result} (${times} times)`];
    return wide ? [...row, reason ?? '-', requestId ?? '-', identity ?? '-'] : row;
  });
  return renderTable(wide ? wideColumns : columns, rows, options);
}
