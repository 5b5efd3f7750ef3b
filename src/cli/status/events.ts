import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { EventType, HistoryEvent } from '../../client/index.js';
import { isoTime } from '../cluster/cluster-data.js';
import { toConfigData } from '../cluster/configuration.js';
import { closest } from '../command/errors.js';
import { parseDuration } from '../command/flag-values.js';
import { eventTypeNames } from '../command/wire-names.js';
import { escapeControl } from '../terminal/style.js';
import { renderTable, type TableOptions } from '../terminal/table.js';
import { formatDuration, formatIds, formatTime, orUnknown } from '../terminal/units.js';

/** An event in `cluster history` and `watch`. Fields that are unknown or do not apply are null. */
export type EventData = ReturnType<typeof toEventData>;

/** Converts an event for JSON output. */
export function toEventData(event: HistoryEvent) {
  return {
    /** The same on all nodes, so a watcher can resume on any of them. */
    seq: event.seq,
    /** Its approximate position in the log. */
    index: event.seq,
    /** By the clock of the leader at that time. */
    ts: isoTime(event.atMs || undefined),
    type: eventTypeNames[event.type],
    term: event.term,
    node: event.node || null,
    /** A stable word for programs. */
    cause: event.cause,
    detail: event.text,
    changeId: event.changeId || null,
    config: event.confState === undefined ? null : toConfigData(event.seq, event.confState),
    who: event.by || null,
    reason: event.reason || null,
    /** The votes that a leader had when it won. More may have arrived later. */
    votes: event.votes.length === 0 ? null : event.votes,
  };
}

/** Converts a list of events. An event that starts a leadership gets its duration as `heldMs`. */
export function toHistory(events: readonly HistoryEvent[], nowMs: number) {
  const starts = events
    .filter(({ type, node }) => eventTypeNames[type] === 'leader' && node !== 0)
    .filter(({ term }, at, all) => term !== all[at - 1]?.term);
  return events.map((event) => {
    const at = starts.indexOf(event);
    const endMs = starts[at + 1]?.atMs ?? nowMs;
    const isKnown = at >= 0 && event.atMs !== 0 && endMs !== 0;
    return { ...toEventData(event), heldMs: isKnown ? Math.max(0, endMs - event.atMs) : null };
  });
}

/** Events as a table. */
export function historyText(events: ReturnType<typeof toHistory>, wide: boolean, options: TableOptions) {
  const wideHeads = wide ? ['SEQ', 'CAUSE', 'CHANGE', 'BY', 'REASON', 'HELD', 'VOTES'] : [];
  const rows = events.map(({ ts, term, type, node, detail, seq, cause, changeId, who, reason, heldMs, votes }) => {
    const held = heldMs && formatDuration(heldMs);
    const cells = [term, type, node, detail, seq, cause, changeId, who, reason, held, votes && formatIds(votes)];
    return [orUnknown(ts, formatTime), ...cells.map((cell) => String(cell ?? '-'))];
  });
  return renderTable(['TIME', 'TERM', 'TYPE', 'NODE', 'EVENT', ...wideHeads], rows, options);
}

/** `2026-09-15 10:21:02Z  leader    node 1 was elected`. */
export function eventLine({ ts, type, detail, who, reason }: EventData): string {
  const by = [who && `by ${who}`, reason].filter(Boolean).join(': ');
  return escapeControl(`${orUnknown(ts, formatTime).padEnd(20)}  ${type.padEnd(8)}  ${detail}${by && `  (${by})`}`);
}

/** Other tools' names for event types. */
const synonyms: Readonly<Record<string, string>> = { election: 'leader', restore: 'recovery' };

/** Parses a comma-separated list of types. @throws RaftctlError E_USAGE for an unknown type */
export function parseEventTypes(text: string | undefined): EventType[] {
  const names = Object.values(eventTypeNames);
  return (text?.split(',') ?? []).map((word) => {
    const type = names.indexOf(synonyms[word] ?? word);
    if (type > 0) return type as EventType;
    const near = closest(word, names.slice(1));
    throw new RaftctlError('E_USAGE', `there are no events of type "${word}"`, {
      facts: [`there are: ${names.slice(1).join(', ')}`],
      ...(near && { hint: `did you mean ${near}?` }),
    });
  });
}

/** Parses a sequence number (`48210`) or an age (`2h`). @throws RaftctlError E_USAGE */
export function parseSince(text: string): { readonly seq: number; readonly agoMs?: number } {
  return /^\d+$/.test(text) ? { seq: Number(text) } : { seq: 0, agoMs: parseDuration(text) };
}

/** For commands that stream `what`. @throws RaftctlError E_USAGE for a format that holds only one document */
export function requireLines(format: string, what = 'events'): void {
  if (format !== 'json' && format !== 'yaml') return;
  throw new RaftctlError('E_USAGE', `${what} are many documents: ${format} is for one`, { hint: 'use -o ndjson' });
}

/** Runs a shell command with the event in its environment. @returns why it failed, if it did */
export async function runForEvent(command: string, event: EventData, variables: NodeJS.ProcessEnv) {
  const { seq, ts, type, term, node, cause, detail: text, changeId: change, who: by, reason } = event;
  const fields = { seq, ts, type, term, node, cause, text, change, by, reason, json: JSON.stringify(event) };
  const env = { ...process.env, ...variables };
  for (const [name, value] of Object.entries(fields)) env[`RAFTCTL_EVENT_${name.toUpperCase()}`] = String(value ?? '');
  try {
    const child = spawn(command, { shell: true, env, stdio: ['ignore', 'inherit', 'inherit'] });
    const [exitCode, signal] = await once(child, 'close');
    return exitCode === 0 ? undefined : `ended with ${signal ?? `exit ${exitCode}`}`;
  } catch (thrown) {
    return messageOf(thrown);
  }
}
