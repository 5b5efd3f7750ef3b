import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag } from '../../src/cli/command/flags.js';
import { checkError, checkText, type OfflineCheckData } from '../../src/cli/recovery/offline.js';

export default class OfflineFsck extends BaseCommand<typeof OfflineFsck> {
  static override summary = 'read all of a stopped node’s data directory, and name what is damaged';
  static override description =
    'Every entry of the log with the chain of checksums, every record of the state, every snapshot file, settings and notes. Goes on behind what is damaged, and ends with exit 14 then. Mends nothing. Refused while the node runs (exit 10).';
  static override examples = [
    '<%= config.bin %> <%= command.id %> --data-dir data/1',
    "<%= config.bin %> <%= command.id %> --data-dir data/1 --json | jq -r '.data.damaged[]'",
  ];
  static override flags = { 'data-dir': dataDirFlag };
  static override kind = 'OfflineCheck';

  async run(): Promise<OfflineCheckData> {
    const { offlineCheck } = await import('../../src/daemon/offline/index.js');
    const { entries, stateRecords, snapshotFiles, damaged, damagedCount, ...looked } = await offlineCheck(
      this.flags['data-dir'],
    );
    const data = { ...looked, entries, stateRecords, snapshotFiles, damaged, damagedCount };
    const error = checkError(data);
    if (error !== undefined) this.fail(error);
    return data;
  }

  protected override text(data: OfflineCheckData): string {
    return checkText(data);
  }
}
