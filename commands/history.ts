import { usageError } from '../src/base/errors.js';
import { inputFlag, nameFlag, numberFlag } from '../src/cli/command/flags.js';
import type { Result } from '../src/cli/results.js';
import { allEventTypes, eventTypeFlag, toHistory } from '../src/cli/status/events.js';
import { HistoryCommand, historyFlags, timelineText, wideTable } from '../src/cli/status/history.js';
import { logFilesIn } from '../src/cli/status/log-files.js';
import { logHistoryText, toLogHistoryData } from '../src/cli/status/log-history.js';
import { periodOf } from '../src/cli/status/period.js';
import { ownKind } from '../src/clusters/choosing/kinds.js';
import { escapeControl, isUtf8 } from '../src/output/style.js';

export default class History extends HistoryCommand<typeof History> {
  static override summary = 'show what happened: changes, elections and outages';
  static override description = [
    'Prints one timeline, oldest first, and needs no leader. Commands have the type audit. Writes to keys are not recorded. -o wide adds terms, votes and the ids of changes.',
    'Only raftctl’s own nodes keep a history. For etcd, Vault, Nomad and Consul, give the logs of the members to --logs, or the output of raftctl watch. That needs no cluster. The logs may come from journalctl, kubectl logs or a container runtime, also with gzip. -o wide names the line of each statement.',
  ].join('\n\n');
  static override examples = [
    'raftctl history --since 7d',
    'raftctl history --logs etcd-1.log etcd-2.log etcd-3.log',
    'raftctl history --since yesterday --until yesterday --verb member',
    'raftctl history --type leader,health -o wide',
  ];
  static override flags = {
    ...historyFlags,
    type: eventTypeFlag,
    logs: inputFlag({
      description: 'read these files or folders, not a cluster',
      multiple: true,
      exclusive: ['type', 'who', 'verb'],
    }),
    'log-zone': nameFlag({
      description: 'zone of lines without one [default: local]',
      helpValue: 'ZONE',
      dependsOn: ['logs'],
    }),
    'log-year': numberFlag({
      description: 'year of the first line without one',
      min: 2000,
      max: 2199,
      dependsOn: ['logs'],
    }),
  };
  static override kind = 'History';

  async #fromLogs(paths: readonly string[]) {
    const { isZone, readLogs, toTimeline } = await import('../src/logs/index.js');
    const { since, until, limit, 'log-zone': zone = Temporal.Now.timeZoneId(), 'log-year': year } = this.flags;
    if (!isZone(zone))
      throw usageError(`--log-zone: "${zone}" is not a time zone`, 'write it as UTC, Europe/Paris or +02:00');
    const period = periodOf(since, until);
    const logs = await readLogs(logFilesIn(paths), { zone, year, period, nowMs: Date.now() });
    for (const { file, reason } of logs.skipped) {
      const message = `skipped ${file}: ${reason}`;
      this.note({ code: 'W_SKIPPED_FILE', message });
      if (this.format === 'table' || this.wide) this.progress(escapeControl(message));
    }
    const timeline = toTimeline(logs, period);
    const shown = this.newest(timeline.rows, limit);
    const screen = { ...this.tableOptions, wide: this.wide, style: this.style, unicode: isUtf8(process.env) };
    this.kind = 'LogHistory';
    return { data: toLogHistoryData(logs, timeline, shown), text: () => logHistoryText(logs, timeline, shown, screen) };
  }

  async execute(): Promise<Result<'History' | 'LogHistory'>> {
    if (this.flags.logs) return this.#fromLogs(this.flags.logs);
    if ((await this.requireKind()) !== ownKind) {
      throw await this.refusal(undefined, 'give it the logs of the members: raftctl history --logs FILE');
    }
    const { all, selected, oldest } = await this.select(this.flags.type ?? allEventTypes, this.flags);
    // The event that ends a leadership may be outside the selection.
    const seqs = new Set(selected.map(({ seq }) => seq));
    const events = toHistory(all, Date.now()).filter(({ seq }) => seqs.has(seq));
    const text = async () => (this.wide ? wideTable : timelineText)(events, this.tableOptions);
    return { data: { events, oldest: oldest ?? null }, text };
  }
}
