/** Converts events and log entries to plain data. It loads no gRPC, because commands also read them from files. */
import { RaftctlError } from '../../base/errors.js';
import type { HistoryEvent, AuditRecord as WireRecord } from '../../gen/raftctl/v1/history.js';
import type { GetLogInfoResponse, ListEntriesRequest, ListEntriesResponse } from '../../gen/raftctl/v1/log.js';
import { entryTypeNames, eventTypeNames } from '../wire-names.js';
import type { AuditRecord, ClusterEvent, LogEntry, LogOptions, LogPage } from './cluster-types.js';

/** The number of log entries that are read if no range is given. */
export const lastDefault = 50;

export function toEvent(event: HistoryEvent): ClusterEvent {
  const { seq, atMs, type, cause, text, node, term, changeId, by, reason, confState, votes, audit } = event;
  return {
    seq,
    at: toDate(atMs),
    type: eventTypeNames[type] ?? 'unknown',
    cause,
    text,
    node: node || undefined,
    term,
    changeId: changeId || undefined,
    by: by || undefined,
    reason: reason || undefined,
    configuration: confState,
    votes,
    audit: audit && toAuditRecord(audit),
  };
}

function toAuditRecord({ identity, role, from, target, result, requestId, times }: WireRecord): AuditRecord {
  return {
    identity: identity || undefined,
    role: role || undefined,
    from,
    target,
    result,
    requestId: requestId || undefined,
    times: times || 1,
  };
}

/** The entries to ask for, in a log with these bounds. @throws RaftctlError E_NOT_FOUND if all are compacted */
export function toLogRange({ from, to, last = lastDefault }: LogOptions, info: GetLogInfoResponse): ListEntriesRequest {
  const { node, firstIndex, lastIndex } = toLogPage(info, []);
  if (to !== undefined && to < firstIndex) {
    const message = `node ${node} has compacted the entries below ${firstIndex}`;
    throw new RaftctlError('E_NOT_FOUND', message, { hint: `raftctl log list --from ${firstIndex}` });
  }
  const tailStart = Math.max(firstIndex, lastIndex - last + 1);
  return { from: from ?? (to === undefined ? tailStart : firstIndex), to: to ?? 0, limit: 0 };
}

export function toLogPage({ nodeId, log }: GetLogInfoResponse, entries: readonly ListEntriesResponse[]): LogPage {
  return {
    node: nodeId,
    firstIndex: log?.first ?? 0,
    lastIndex: log?.last ?? 0,
    commitIndex: log?.commit ?? 0,
    appliedIndex: log?.applied ?? 0,
    bytes: log?.bytes ?? 0,
    entries: entries.map(toLogEntry),
  };
}

export function toLogEntry({ entry, committed, summary, size }: ListEntriesResponse): LogEntry {
  const { index = 0, term = 0, entryType = 0, data = new Uint8Array() } = entry ?? {};
  return { index, term, type: entryTypeNames[entryType], size, committed, summary, data };
}

/** The protocol has 0 for an unknown time. */
export function toDate(unixMs = 0): Date | undefined {
  return unixMs === 0 ? undefined : new Date(unixMs);
}
