import { Flags } from '@oclif/core';
import { RaftctlError } from '../src/base/errors.js';
import { wholeClusterFlags } from '../src/cli/command/flags.js';
import {
  eventLine,
  eventTypeFlag,
  requireLines,
  runForEvent,
  toEventData,
  watchNotices,
} from '../src/cli/status/events.js';
import { FollowingCommand } from '../src/cli/status/following-command.js';
import { sinceFlag, withinPeriod } from '../src/cli/status/period.js';
import { SeenEvents } from '../src/cli/status/seen-events.js';
import { ownKind } from '../src/clusters/choosing/kinds.js';
import { variablesOf } from '../src/clusters/choosing/resolve.js';
import { assess } from '../src/diagnosis/assess.js';
import { measuring } from '../src/operations/measuring/following.js';
import { LineWriter } from '../src/output/interrupted.js';
import { safeJson } from '../src/output/json.js';

export default class Watch extends FollowingCommand<typeof Watch> {
  static override summary = 'print events as they happen';
  static override description = [
    'Prints elections, outages and member changes until Ctrl-C. raftctl’s own nodes record their events, so --since works there, and the failure of a node leaves no gap. If all nodes are down, it waits. Commands are shown only with --type audit.',
    'On etcd, Vault, Nomad and Consul, which record no events, it prints what it sees, including alarms and slowness. raftctl history --logs reads that output.',
    '--exec runs a shell command for one event at a time. Its environment has RAFTCTL_EVENT_SEQ, _TS, _TYPE, _TERM, _NODE, _CAUSE, _TEXT, _CHANGE, _BY, _REASON and _JSON, and the variables that select this cluster.',
  ].join('\n\n');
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

  async execute(): Promise<void> {
    requireLines(this.format);
    const { type: types = [], exec } = this.flags;
    const isOwn = (await this.requireKind()) === ownKind;
    const variables = variablesOf(await this.chosenCluster());
    const lines = new LineWriter();
    for await (const event of lines.whileOpen((signal) => (isOwn ? this.#recorded(signal) : this.#seen(signal)))) {
      if (types.length > 0 && !types.some((type) => type === event.type)) continue;
      await lines.write(this.format === 'ndjson' ? safeJson(JSON.stringify(event)) : eventLine(event));
      const failure = exec && (await runForEvent(exec, event, variables));
      if (failure) this.progress(`warning: the command for event ${event.seq} ${failure}`);
    }
  }

  /** raftctl's own nodes record their events. */
  async *#recorded(signal: AbortSignal) {
    const { type: types = [], since } = this.flags;
    const options = { types, ...watchNotices(this.progress), ...(since && { since: since.seq ?? 0 }) };
    const isWithin = withinPeriod(since);
    const client = await this.nodes();
    for await (const event of client.watchEvents({ ...options, signal })) if (isWithin(event)) yield toEventData(event);
  }

  async *#seen(signal: AbortSignal) {
    if (this.flags.since)
      throw await this.refusal('--since', 'for the past, read its logs: raftctl history --logs FILE');
    const events = new SeenEvents();
    for await (const sight of measuring(await this.follow())(signal)) {
      // Wrong credentials do not mend themselves.
      if (sight instanceof RaftctlError && sight.code === 'E_PERMISSION') throw sight;
      yield* events.next(sight instanceof RaftctlError ? sight : assess(sight.seen, sight.cluster.advice), Date.now());
    }
  }
}
