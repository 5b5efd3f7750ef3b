import { formatBytes } from '../../base/words.js';
import type { LogEntry, LogPage } from '../../client/index.js';
import { renderTable, type TableOptions } from '../../output/table.js';
import { encodeBytes } from '../kv/payload.js';

const summaryCharsMax = 100;

/** A log entry in JSON output. */
type EntryData = ReturnType<typeof toEntryData>;

/** `data` of `log list`. */
export function toLogListData(page: LogPage) {
  const { node, firstIndex: first, lastIndex: last, commitIndex: commit, appliedIndex: applied, bytes } = page;
  return { node, first, last, commit, applied, bytes, entries: page.entries.map(toEntryData) };
}

/** Converts an entry for JSON output. */
export function toEntryData({ data, ...entry }: LogEntry) {
  return { ...entry, ...encodeBytes(data) };
}

/** Entries as a table. */
export function logEntriesText({ entries }: { entries: readonly EntryData[] }, options: TableOptions): Promise<string> {
  const rows = entries.map(({ index, term, type, size, committed, summary }) => {
    const data = summary.length > summaryCharsMax ? `${summary.slice(0, summaryCharsMax)}…` : summary;
    return [String(index), String(term), type, formatBytes(size), committed ? 'committed' : 'appended', data];
  });
  return renderTable(['INDEX', 'TERM', 'TYPE', 'SIZE', 'STATE', 'DATA'], rows, options);
}
