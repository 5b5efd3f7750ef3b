import { hostname, userInfo } from 'node:os';
import { Flags, type Interfaces } from '@oclif/core';
import type { HistoryEvent } from '../../client/index.js';
import { nameFlag } from '../command/flags.js';
import { type Column, renderTable, type TableOptions } from '../terminal/table.js';
import { formatTime } from '../terminal/units.js';

type AuditData = NonNullable<ReturnType<typeof toAuditData>>;

/** Flags that select audit records. */
export const auditFilterFlags = {
  who: nameFlag({ description: 'only requests of this user' }),
  verb: Flags.string({ description: 'only this command, or this group of commands', helpValue: 'VERB' }),
};

/** Converts an audit record; undefined for other events. `node` is null for work on stopped nodes. */
export function toAuditData({ seq, atMs, by, cause, node, reason, audit }: HistoryEvent) {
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

/** Whether the flags select a record. */
export function matchesFilter({ who, verb }: AuditData, wanted: Interfaces.InferredFlags<typeof auditFilterFlags>) {
  const isVerb = wanted.verb === undefined || verb === wanted.verb || verb.startsWith(`${wanted.verb} `);
  return isVerb && (wanted.who === undefined || who === wanted.who);
}

const heads = ['TIME', 'WHO', 'FROM', 'VERB', 'TARGET', 'RESULT'];
const columns: readonly Column[] = heads.map((head) => (head === 'FROM' ? { head, optional: true } : { head }));
const wideColumns = [...heads, 'REASON', 'REQUEST-ID', 'IDENTITY'];

/** Records as a table, oldest first. */
export function auditText(records: readonly AuditData[], wide: boolean, options: TableOptions): Promise<string> {
  const rows = records.map(({ ts, who, from, verb, target, result, reason, requestId, identity, times }) => {
    // The cluster id is long, and the same in every row.
    const shown = wide ? target : target.replace(/ of cluster [0-9a-f]{32}$/, '');
    const row = [formatTime(ts), who, from, verb, shown, times === 1 ? result : `${result} (${times} times)`];
    return wide ? [...row, reason ?? '-', requestId ?? '-', identity ?? '-'] : row;
  });
  return renderTable(wide ? wideColumns : columns, rows, options);
}

const userCharsMax = 64;

/** `user@host`, for the record of a change. It is not verified. */
export function localUser(): string {
  return `${userName()}@${hostname()}`.replaceAll(/\p{C}/gu, '').slice(0, userCharsMax);
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // A container may run under a user id that has no name.
    return String(process.getuid?.() ?? 'unknown');
  }
}
