import { Flags } from '@oclif/core';
import { ClusterCommand } from '../src/cli/command/cluster-command.js';
import { variablesOf } from '../src/cli/command/connection.js';
import { safeJson } from '../src/cli/command/documents.js';
import { numberFlag, wholeClusterFlags } from '../src/cli/command/flags.js';
import { eventLine, parseEventTypes, requireLines, runForEvent, toEventData } from '../src/cli/status/events.js';
import { LineWriter, readerGone } from '../src/cli/terminal/interrupted.js';

export default class Watch extends ClusterCommand<typeof Watch> {
  static override summary = 'print events as they happen';
  static override description =
    'Runs until Ctrl-C. If the node that sends the events fails, another one continues without a gap. --exec runs a shell command for one event at a time. Its environment has RAFTCTL_EVENT_SEQ, _TS, _TYPE, _TERM, _NODE, _CAUSE, _TEXT, _CHANGE, _BY, _REASON and _JSON, and the variables that select this cluster. Types: leader, config, change, health, snapshot, member, recovery, alarm, and (only on request) audit.';
  static override examples = [
    'raftctl watch --types leader,config',
    'raftctl watch -o ndjson --since 48210',
    'raftctl watch --types health --exec \'logger "$RAFTCTL_EVENT_TEXT"\'',
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    types: Flags.string({ description: 'only events of these types', helpValue: 'TYPE,…' }),
    since: numberFlag({ description: 'start with the past events after this sequence number', helpValue: 'SEQ' }),
    exec: Flags.string({ description: 'shell command to run for each event', helpValue: 'CMD' }),
  };
  static override kind = 'Event';

  async execute() {
    requireLines(this.format);
    const { types, since, exec } = this.flags;
    const onMove = (address: string, { message }: Error) => this.progress(`${message}; continuing at ${address}`);
    const options = { types: parseEventTypes(types), onMove, ...(since !== undefined && { since }) };
    const variables = variablesOf(await this.chosenCluster());
    const lines = new LineWriter();
    for await (const received of (await this.connect()).watchEvents(options, readerGone())) {
      const event = toEventData(received);
      await lines.write(this.format === 'ndjson' ? safeJson(JSON.stringify(event)) : eventLine(event));
      const failure = exec && (await runForEvent(exec, event, variables));
      if (failure) this.progress(`warning: the command for event ${event.seq} ${failure}`);
    }
    return undefined;
  }
}
