import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag } from '../../src/cli/command/flags.js';
import { fsckError, fsckText } from '../../src/cli/recovery/offline.js';
import type { Result } from '../../src/cli/results.js';

export default class OfflineFsck extends BaseCommand<typeof OfflineFsck> {
  static override summary = 'check the data directory of a stopped node for damage';
  static override description =
    'Verifies the log, the state, snapshot files, settings and notes. Lists all damage and exits with 14, but repairs nothing. Exits with 10 if the node is running.';
  static override examples = [
    'raftctl offline fsck --data-dir data/1',
    "raftctl offline fsck --data-dir data/1 --json | jq -r '.data.damaged[]'",
  ];
  static override flags = { 'data-dir': dataDirFlag };
  static override kind = 'OfflineCheck';

  async execute(): Promise<Result<'OfflineCheck'>> {
    const { offlineCheck } = await import('../../src/offline/index.js');
    const data = await offlineCheck(this.flags['data-dir']);
    this.fail(fsckError(data));
    return { data, text: fsckText(data) };
  }
}
