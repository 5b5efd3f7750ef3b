import { allEventTypes, eventTypeFlag } from '../src/cli/status/events.js';
import { HistoryCommand, historyFlags } from '../src/cli/status/history.js';

export default class History extends HistoryCommand<typeof History> {
  static override summary = 'show who changed what, with elections and outages';
  static override description =
    'One timeline, oldest first; needs no leader. Commands have the type audit. Writes to keys are not recorded. -o wide adds terms, votes and the ids of changes.';
  static override examples = [
    'raftctl history --since 7d',
    'raftctl history --since yesterday --until yesterday --verb member',
    'raftctl history --type leader,health -o wide',
  ];
  static override flags = { ...historyFlags, type: eventTypeFlag };
  static override kind = 'History';

  execute() {
    return this.timeline(this.flags.type ?? allEventTypes, this.flags);
  }
}
