import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Client, EventType, HistoryEvent, WatchOptions } from '../../client/index.js';
import { type ConfigData, toConfigData } from '../cluster/configuration.js';
import { safeJson } from '../command/documents.js';
import { closest } from '../command/errors.js';
import { parseDuration } from '../command/flag-values.js';
import { eventTypeNames } from '../command/wire-names.js';
import { LineWriter } from '../terminal/interrupted.js';
import { escapeControl } from '../terminal/style.js';
import { type Column, renderTable, type TableOptions } from '../terminal/table.js';
import { formatDuration, formatTime } from '../terminal/units.js';

/** One thing that happened, as `cluster history` and `watch` tell it. */
export interface EventData {
  /** The same on all nodes: a watcher goes on after it anywhere. */
  readonly seq: number;
  /** Where in the log it was recorded, give or take the events that one entry makes. */
  readonly index: number;
  /** By the clock of the leader of then; null where it is not known. */
  readonly ts: string | null;
  readonly type: string;
  readonly term: number;
  /** Whom it is about; null for the cluster. */
  readonly node: number | null;
  /** Stable word for programs. */
  readonly cause: string;
  readonly detail: string;
  readonly changeId: string | null;
  /** Of `config`: the configuration from there on. */
  readonly config: ConfigData | null;
  readonly who: string | null;
  readonly reason: string | null;
  /** Of an election: whose votes had come when it was won; null where that is not known, and for all else. */
  readonly votes: readonly number[] | null;
}

/** An event as data. */
export function toEventData(event: HistoryEvent): EventData {
  const { seq, atMs, type, term, node, cause, text, changeId, confState, by, reason } = event;
  return {
    seq,
    index: seq,
    ts: atMs === 0 ? null : new Date(atMs).toISOString(),
    type: eventTypeNames[type],
    term,
    node: node || null,
    cause,
    detail: text,
    changeId: changeId || null,
    config: confState === undefined ? null : toConfigData(seq, confState),
    who: by || null,
    reason: reason || null,
    votes: votesOf(event),
  };
}

/** A leader has one vote at least, its own: none at all says that they were not written down. */
function votesOf({ votes }: HistoryEvent): readonly number[] | null {
  return votes.length === 0 ? null : votes;
}

/** Other words for types, from what people know from elsewhere. */
const synonyms: Readonly<Record<string, string>> = { election: 'leader', restore: 'recovery' };

/** Reads types parted by commas. @throws RaftctlError E_USAGE for one that there is not */
export function parseEventTypes(text: string): EventType[] {
  const names = Object.values(eventTypeNames).filter((name) => name !== 'unknown');
  return text.split(',').map((word) => {
    const place = Object.values(eventTypeNames).findIndex((name) => name === (synonyms[word] ?? word));
    if (place > 0) return place as EventType;
    const near = closest(word, names);
    throw new RaftctlError('E_USAGE', `there are no events of type "${word}"`, {
      facts: [`there are: ${names.join(', ')}`],
      ...(near === undefined ? {} : { hint: `did you mean ${near}?` }),
    });
  });
}

/** From where on: after a sequence number, or so long ago. */
export interface Since {
  readonly seq: number;
  readonly agoMs: number | undefined;
}

/** Reads `48210` or `2h`. @throws RaftctlError E_USAGE */
export function parseSince(text: string): Since {
  if (/^[0-9]+$/.test(text)) return { seq: Number(text), agoMs: undefined };
  return { seq: 0, agoMs: parseDuration(text) };
}

/** `2026-09-15 10:21:02Z  leader  n1 elected`. */
export function eventLine({ ts, type, detail, who, reason }: EventData): string {
  const by = [who === null ? '' : `by ${who}`, reason ?? ''].filter(Boolean).join(': ');
  return escapeControl(`${timeText(ts)}  ${type.padEnd(8)}  ${detail}${by === '' ? '' : `  (${by})`}`);
}

function timeText(ts: string | null): string {
  return ts === null ? '?'.padEnd(20) : formatTime(ts);
}

const columns: readonly Column[] = ['TIME', 'TERM', 'TYPE', 'NODE', 'EVENT'].map((head) => ({ head }));
const wideColumns: readonly Column[] = [
  ...columns,
  ...['SEQ', 'CAUSE', 'CHANGE', 'BY', 'REASON', 'HELD', 'VOTES'].map((head) => ({ head })),
];

/** Events as a table, oldest first. */
export function eventsText(
  events: ReturnType<typeof withLeaderships>,
  wide: boolean,
  options: TableOptions,
): Promise<string> {
  const rows = events.map((event) => {
    const { ts, term, type, node, detail, seq, cause, changeId, who, reason } = event;
    const row = [timeText(ts).trimEnd(), String(term), type, node === null ? '-' : String(node), detail];
    return wide
      ? [
          ...row,
          String(seq),
          cause,
          changeId ?? '-',
          who ?? '-',
          reason ?? '-',
          event.heldMs === null ? '-' : formatDuration(event.heldMs),
          event.votes?.join(',') ?? '-',
        ]
      : row;
  });
  return renderTable(wide ? wideColumns : columns, rows, options);
}

/** Adds to each event that starts a leadership how long it lasted: until the next one started, or until now. */
export function withLeaderships(events: readonly HistoryEvent[], now: Date) {
  const starts = events
    .filter(({ type, node }) => eventTypeNames[type] === 'leader' && node !== 0)
    .filter(({ term }, at, all) => term !== all[at - 1]?.term);
  return events.map((event) => {
    const at = starts.indexOf(event);
    const endMs = starts[at + 1]?.atMs ?? now.getTime();
    const isKnown = at >= 0 && event.atMs !== 0 && endMs !== 0;
    return { ...toEventData(event), heldMs: isKnown ? Math.max(0, endMs - event.atMs) : null };
  });
}

/** What becomes of each event. */
export interface EventSink {
  /** One JSON document a line instead of a line for people. */
  readonly documents: boolean;
  /** Command of the shell to run for each. */
  readonly exec: string | undefined;
  /** More variables for that command. */
  readonly variables: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
  /** Says what goes on beside the events. */
  readonly say: (line: string) => void;
}

/** Writes each event as it happens, until the signal is aborted. @throws RaftctlError when no node answers any more */
export async function writeEvents(client: Client, options: WatchOptions, sink: EventSink): Promise<void> {
  const onMove = (address: string, reason: RaftctlError) => sink.say(`${reason.message}; going on at ${address}`);
  const lines = new LineWriter();
  for await (const happened of client.watchEvents({ ...options, onMove }, sink.signal)) {
    const event = toEventData(happened);
    await lines.write(sink.documents ? safeJson(JSON.stringify(event)) : eventLine(event));
    if (sink.exec !== undefined) await runIt(sink.exec, event, sink);
  }
}

async function runIt(command: string, event: EventData, { variables, say }: EventSink): Promise<void> {
  const failure = await runForEvent(command, event, variables);
  if (failure !== undefined) say(`warning: the command for event ${event.seq} ${failure}`);
}

/** @param what is written, one a line @throws RaftctlError E_USAGE for a form that is for one document */
export function requireLines(format: string, what = 'events'): void {
  if (format !== 'json' && format !== 'yaml') return;
  throw new RaftctlError('E_USAGE', `${what} are many documents: ${format} is for one`, { hint: 'use -o ndjson' });
}

/** What a command is told of an event, in variables of its environment. */
export function eventVariables(event: EventData): Record<string, string> {
  const { seq, ts, type, term, node, cause, detail, changeId, who, reason } = event;
  return {
    RAFTCTL_EVENT_SEQ: String(seq),
    RAFTCTL_EVENT_TS: ts ?? '',
    RAFTCTL_EVENT_TYPE: type,
    RAFTCTL_EVENT_TERM: String(term),
    RAFTCTL_EVENT_NODE: node === null ? '' : String(node),
    RAFTCTL_EVENT_CAUSE: cause,
    RAFTCTL_EVENT_TEXT: detail,
    RAFTCTL_EVENT_CHANGE: changeId ?? '',
    RAFTCTL_EVENT_BY: who ?? '',
    RAFTCTL_EVENT_REASON: reason ?? '',
    RAFTCTL_EVENT_JSON: JSON.stringify(event),
  };
}

/**
 * Runs a command of the shell for an event, and waits for its end: events are handed over one after the other, in their order.
 * @param variables more of its environment
 * @returns why it did not end well; undefined where it did
 */
export async function runForEvent(
  command: string,
  event: EventData,
  variables: NodeJS.ProcessEnv,
): Promise<string | undefined> {
  const env = { ...process.env, ...variables, ...eventVariables(event) };
  const child = spawn(command, { shell: true, env, stdio: ['ignore', 'inherit', 'inherit'] });
  try {
    const [exitCode, signal] = await once(child, 'close');
    return exitCode === 0 ? undefined : `ended with ${exitCode === null ? signal : `exit ${exitCode}`}`;
  } catch (thrown) {
    return messageOf(thrown);
  }
}
