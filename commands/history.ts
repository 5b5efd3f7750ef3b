import { allEventTypes, eventTypeFlag, toHistory } from '../src/cli/status/events.js';
import { HistoryCommand, historyFlags, timelineText, wideTable } from '../src/cli/status/history.js';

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

  async execute() {
    const { all, selected, oldest } = await this.select(this.flags.type ?? allEventTypes, this.flags);
    // The event that ends a leadership may be outside the selection.
    const seqs = new Set(selected.map(({ seq }) => seq));
    const events = toHistory(all, Date.now()).filter(({ seq }) => seqs.has(seq));
    const text = async () => (this.wide ? wideTable : timelineText)(events, this.tableOptions);
    return { data: { events, oldest: oldest ?? null }, text };
  }
}
