import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { messageOf, RaftctlError, usageError } from '../../base/errors.js';
import type { MemberId } from '../../base/member-id.js';
import { formatTime, orUnknown } from '../../base/units.js';
import type { ClusterEvent } from '../../client/index.js';
import { eventTypeNames } from '../../client/wire-names.js';
import { toConfigData } from '../../model/configuration.js';
import { escapeControl } from '../../output/style.js';
import { closest } from '../command/errors.js';
import { flagType } from '../command/flags.js';

/** An event in `history` and `watch`. Fields that are unknown or do not apply are null. */
export type EventData = ReturnType<typeof toEventData>;

/** Callbacks that print a line when a watch moves to another node, or waits for one. */
export function watchNotices(print: (line: string) => void) {
  return {
    onMove: (address: string, { message }: Error) => print(escapeControl(`${message}; continuing at ${address}`)),
    onOutage: ({ message }: Error) => print(`${escapeControl(message)}; waiting for a node`),
  };
}

/** Converts an event for JSON output. */
export function toEventData(event: ClusterEvent) {
  return {
    /** The same on all nodes, so a watcher can resume on any of them. */
    seq: event.seq,
    /** Its approximate position in the log. */
    index: event.seq,
    /** By the cluster's time. */
    ts: event.at?.toISOString() ?? null,
    type: event.type,
    term: event.term,
    node: (event.node ?? null) as MemberId | null,
    /** A stable word for programs. */
    cause: event.cause,
    detail: event.text,
    changeId: event.changeId ?? null,
    config: event.configuration === undefined ? null : toConfigData(event.seq, event.configuration),
    who: event.by ?? null,
    reason: event.reason ?? null,
    /** The votes that a leader had when it won. More may have arrived later. */
    votes: event.votes.length === 0 ? null : event.votes,
    /** For the type `audit`. Then `cause` is the command. */
    call:
      event.audit === undefined
        ? null
        : {
            from: event.audit.from,
            target: event.audit.target,
            result: event.audit.result,
            times: event.audit.times,
          },
  };
}

/** Converts a list of events. An event that starts a leadership gets its duration as `heldMs`. */
export function toHistory(events: readonly ClusterEvent[], nowMs: number) {
  const starts = events
    .filter(({ type, node }) => type === 'leader' && node !== undefined)
    .filter(({ term }, at, all) => term !== all[at - 1]?.term);
  return events.map((event) => {
    const at = starts.indexOf(event);
    const [startMs, next] = [event.at?.getTime(), starts[at + 1]];
    const endMs = next === undefined ? nowMs : next.at?.getTime();
    const isKnown = at >= 0 && startMs !== undefined && endMs !== undefined;
    return { ...toEventData(event), heldMs: isKnown ? Math.max(0, endMs - startMs) : null };
  });
}

/** `2026-09-15 10:21:02Z  leader    node 1 was elected`. */
export function eventLine(event: EventData): string {
  const { ts, type, who, reason } = event;
  const by = [who && `by ${who}`, reason].filter(Boolean).join(': ');
  return escapeControl(
    `${orUnknown(ts, formatTime).padEnd(20)}  ${type.padEnd(8)}  ${detailOf(event)}${by && `  (${by})`}`,
  );
}

/** The text of an event, for people. The stored text of a member's update does not name that member. */
export function detailOf({ type, node, detail }: EventData): string {
  return type === 'member' ? `node ${node} ${detail}` : detail;
}

/** Every type of event, including `audit`. */
export const allEventTypes = Object.values(eventTypeNames).filter((name) => name !== 'unknown');

/** Parses a comma-separated list of types. @throws RaftctlError E_USAGE for an unknown type */
function parseEventTypes(text: string): typeof allEventTypes {
  return text.split(',').map((word) => {
    const type = allEventTypes.find((name) => name === word);
    if (type !== undefined) return type;
    const near = closest(word, allEventTypes);
    throw new RaftctlError('E_USAGE', `there are no events of type "${word}"`, {
      facts: [`there are: ${allEventTypes.join(', ')}`],
      ...(near && { hint: `did you mean ${near}?` }),
    });
  });
}

/** `--type`. */
export const eventTypeFlag = flagType('TYPE,…', parseEventTypes, { completes: allEventTypes, separators: ',' })({
  description: `only these types: ${allEventTypes.join(', ')}`,
});

/** For commands that stream `what`. @throws RaftctlError E_USAGE for a format that holds only one document */
export function requireLines(format: string, what = 'events'): void {
  if (format !== 'json' && format !== 'yaml') return;
  throw usageError(`${what} are many documents: ${format} is for one`, 'use -o ndjson');
}

/** The variables that describe an event to the command of `watch --exec`. */
export function eventVariables(event: EventData): NodeJS.ProcessEnv {
  const { seq, ts, type, term, node, cause, detail: text, changeId: change, who: by, reason } = event;
  const fields = { seq, ts, type, term, node, cause, text, change, by, reason, json: JSON.stringify(event) };
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [`RAFTCTL_EVENT_${name.toUpperCase()}`, String(value ?? '')]),
  );
}

/** Runs a shell command with the event in its environment. @returns why it failed, if it did */
export async function runForEvent(command: string, event: EventData, variables: NodeJS.ProcessEnv) {
  const env = { ...process.env, ...variables, ...eventVariables(event) };
  try {
    const child = spawn(command, { shell: true, env, stdio: ['ignore', 'inherit', 'inherit'] });
    const [exitCode, signal] = await once(child, 'close');
    return exitCode === 0 ? undefined : `ended with ${signal ?? `exit ${exitCode}`}`;
  } catch (thrown) {
    return messageOf(thrown);
  }
}
