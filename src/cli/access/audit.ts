import { Flags, type Interfaces } from '@oclif/core';
import { unverifiedName } from '../../base/permissions.js';
import { formatTime } from '../../base/units.js';
import type { ClusterEvent } from '../../client/index.js';
import { renderTable, type TableOptions } from '../../output/table.js';
import { nameFlag } from '../command/flags.js';

type AuditData = NonNullable<ReturnType<typeof toAuditData>>;

/** Flags that select audit records. */
export const auditFilterFlags = {
  who: nameFlag({ description: 'only requests of this user' }),
  verb: Flags.string({ description: 'only this command, or this group of commands', helpValue: 'VERB' }),
};

/** Converts an audit record; undefined for other events. `node` is null for work on stopped nodes. */
export function toAuditData({ seq, at = new Date(0), by = '', cause, node, reason, audit }: ClusterEvent) {
  if (audit === undefined) return undefined;
  const { role, identity, from, target, result, requestId, times } = audit;
  return {
    seq,
    ts: at.toISOString(),
    who: by,
    role: role ?? null,
    identity: identity ?? null,
    from,
    verb: cause,
    target,
    result,
    reason: reason ?? null,
    requestId: requestId ?? null,
    times,
    node: node ?? null,
  };
}

/** Whether the flags select an event. A name also selects the callers that only claimed it. */
export function matchesFilter(
  { by, cause, audit }: ClusterEvent,
  { who, verb }: Interfaces.InferredFlags<typeof auditFilterFlags>,
) {
  const isVerb = verb === undefined || (audit !== undefined && `${cause} `.startsWith(`${verb} `));
  return isVerb && (who === undefined || by === who || by === unverifiedName(who));
}

/** Records as a table with all their fields, for `-o wide`. */
export function auditTable(records: readonly AuditData[], options: TableOptions): Promise<string> {
  const rows = records.map(({ ts, who, from, verb, target, result, reason, requestId, identity, times }) => {
    const row = [formatTime(ts), who, from, verb, target, times === 1 ? result : `${result} (${times} times)`];
    return [...row, reason ?? '-', requestId ?? '-', identity ?? '-'];
  });
  return renderTable(
    ['TIME', 'WHO', 'FROM', 'VERB', 'TARGET', 'RESULT', 'REASON', 'REQUEST-ID', 'IDENTITY'],
    rows,
    options,
  );
}
