import { Flags } from '@oclif/core';
import { ClusterCommand } from '../src/cli/command/cluster-command.js';
import { wholeClusterFlags } from '../src/cli/command/flags.js';
import {
  eventLine,
  eventTypeFlag,
  requireLines,
  runForEvent,
  toEventData,
  watchNotices,
} from '../src/cli/status/events.js';
import { sinceFlag, withinPeriod } from '../src/cli/status/period.js';
import { variablesOf } from '../src/clusters/choosing/resolve.js';
import { LineWriter } from '../src/output/interrupted.js';
import { safeJson } from '../src/output/json.js';

export default class Watch extends ClusterCommand<typeof Watch> {
  static override summary = 'print events as they happen';
  static override description =
    'Runs until Ctrl-C. If the node that sends the events fails, another one continues without a gap. If all nodes are down, it waits. It ends if they seem to refuse its certificate. --exec runs a shell command for one event at a time. Its environment has RAFTCTL_EVENT_SEQ, _TS, _TYPE, _TERM, _NODE, _CAUSE, _TEXT, _CHANGE, _BY, _REASON and _JSON, and the variables that select this cluster. Commands are shown only with --type audit.';
  static override examples = [
    'raftctl watch --type leader,config',
    'raftctl watch -o ndjson --since 48210',
    'raftctl watch --type health --exec \'logger "$RAFTCTL_EVENT_TEXT"\'',
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    type: eventTypeFlag,
    since: sinceFlag,
    exec: Flags.string({ description: 'shell command to run for each event', helpValue: 'CMD' }),
  };
  static override kind = 'Event';

  async execute() {
    requireLines(this.format);
    const { type: types = [], since, exec } = this.flags;
    const options = { types, ...watchNotices(this.progress), ...(since && { since: since.seq ?? 0 }) };
    const variables = variablesOf(await this.chosenCluster());
    const isWithin = withinPeriod(since);
    const client = await this.nodes();
    const lines = new LineWriter();
    for await (const received of lines.whileOpen((signal) => client.watchEvents({ ...options, signal }))) {
      if (!isWithin(received)) continue;
      const event = toEventData(received);
      await lines.write(this.format === 'ndjson' ? safeJson(JSON.stringify(event)) : eventLine(event));
      const failure = exec && (await runForEvent(exec, event, variables));
      if (failure) this.progress(`warning: the command for event ${event.seq} ${failure}`);
    }
    return undefined;
  }
}
