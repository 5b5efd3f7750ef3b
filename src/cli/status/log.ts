import { RaftctlError } from '../../base/errors.js';
import { formatBytes } from '../../base/words.js';
import type { Client, GetLogInfoResponse, ListEntriesResponse } from '../../client/index.js';
import { entryTypeNames } from '../../client/wire-names.js';
import { toLogData } from '../../diagnosis/cluster-data.js';
import { encodeBytes } from '../kv/payload.js';
import { renderTable, type TableOptions } from '../terminal/table.js';

/** The number of entries that are listed if no range is given. */
export const lastDefault = 50;
const summaryCharsMax = 100;

/** A log entry in JSON output. */
type EntryData = ReturnType<typeof toEntryData>;

/** A range of indexes, or the `last` N entries. Without a `node`, the leader is asked. */
type EntryRange = Partial<Record<'from' | 'to' | 'last' | 'node', number | undefined>>;

/** Reads `data` of `log list`. */
export async function readEntries(client: Client, range: EntryRange) {
  const { info, entries } = await client.logEntries((found) => toRequest(range, found), range.node);
  return { node: info.nodeId, ...toLogData(info.log), entries: entries.map(toEntryData) };
}

function toRequest({ from, to, last }: EntryRange, info: GetLogInfoResponse) {
  const log = toLogData(info.log);
  if (to !== undefined && to < log.first) {
    const message = `node ${info.nodeId} has compacted the entries below ${log.first}`;
    throw new RaftctlError('E_NOT_FOUND', message, { hint: `raftctl log list --from ${log.first}` });
  }
  const tailStart = Math.max(log.first, log.last - (last ?? lastDefault) + 1);
  return { from: from ?? (to === undefined ? tailStart : log.first), to: to ?? 0, limit: 0 };
}

/** Converts an entry for JSON output. */
export function toEntryData({ entry, committed, summary, size }: ListEntriesResponse) {
  const { index = 0, term = 0, entryType = 0, data = new Uint8Array() } = entry ?? {};
  return { index, term, type: entryTypeNames[entryType], size, committed, summary, ...encodeBytes(data) };
}

/** Entries as a table. */
export function logEntriesText({ entries }: { entries: readonly EntryData[] }, options: TableOptions): Promise<string> {
  const rows = entries.map(({ index, term, type, size, committed, summary }) => {
    const data = summary.length > summaryCharsMax ? `${summary.slice(0, summaryCharsMax)}…` : summary;
    return [String(index), String(term), type, formatBytes(size), committed ? 'committed' : 'appended', data];
  });
  return renderTable(['INDEX', 'TERM', 'TYPE', 'SIZE', 'STATE', 'DATA'], rows, options);
}
