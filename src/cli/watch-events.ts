import { RaftctlError } from '../base/errors.js';
import type { Client, WatchOptions } from '../client/index.js';
import { runForEvent } from './event-command.js';
import { LineWriter } from './line-writer.js';
import { safeJson } from './raw-json.js';
import { type EventData, eventLine, toEventData } from './status/events.js';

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
