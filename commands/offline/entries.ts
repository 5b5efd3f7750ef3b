import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag, numberFlag } from '../../src/cli/command/flags.js';
import { offlineHeader } from '../../src/cli/recovery/offline.js';
import type { Result } from '../../src/cli/results.js';
import { logEntriesText, toEntryData } from '../../src/cli/status/log.js';
import { lastDefault, toLogEntry } from '../../src/client/library/records.js';

export default class OfflineEntries extends BaseCommand<typeof OfflineEntries> {
  static override summary = 'list the log entries of a stopped node';
  static override description =
    'Verifies the checksum chain, and exits with 14 on damage. Without a range, it lists the last 50 entries. Exits with 10 if the node is running; use raftctl log list instead.';
  static override examples = [
    'raftctl offline entries --data-dir data/1 --last 20',
    'raftctl offline entries --data-dir data/1 --from 100 --to 120',
  ];
  static override flags = {
    'data-dir': dataDirFlag,
    from: numberFlag({ description: 'first index', min: 1, helpValue: 'INDEX' }),
    to: numberFlag({ description: 'last index', min: 1, helpValue: 'INDEX' }),
    last: numberFlag({ description: 'the last N entries', min: 1, exclusive: ['from', 'to'] }),
  };
  static override kind = 'OfflineEntries';

  async execute(): Promise<Result<'OfflineEntries'>> {
    const { offlineEntries } = await import('../../src/offline/index.js');
    const { from, to, last, 'data-dir': dataDir } = this.flags;
    const tail = last ?? (from === undefined && to === undefined ? lastDefault : undefined);
    const { lastIndex, entries, ...rest } = await offlineEntries(dataDir, { from, to, last: tail });
    const data = { ...rest, last: lastIndex, entries: entries.map(toLogEntry).map(toEntryData) };
    const text = async () => `${offlineHeader(data)}\n\n${await logEntriesText(data, this.tableOptions)}`;
    return { data, text, names: data.entries.map(({ index }) => `entry/${index}`) };
  }
}
