import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag } from '../../src/cli/command/flags.js';
import { offlineInfoOutput } from '../../src/cli/recovery/offline.js';
import type { Result } from '../../src/cli/results.js';

export default class OfflineInfo extends BaseCommand<typeof OfflineInfo> {
  static override summary = 'show the data directory of a stopped node';
  static override description =
    'Shows node, cluster, incarnation, term, vote, log, configuration and members. Exits with 10 if the node is running; use raftctl node show instead. A directory on a network file system is refused too.';
  static override examples = [
    'raftctl offline info --data-dir data/1',
    "raftctl offline info --data-dir data/1 --json | jq '.data.hardState'",
  ];
  static override flags = { 'data-dir': dataDirFlag };
  static override kind = 'OfflineInfo';

  async execute(): Promise<Result<'OfflineInfo'>> {
    const { offlineInfo } = await import('../../src/offline/index.js');
    return offlineInfoOutput(await offlineInfo(this.flags['data-dir']), this.tableOptions);
  }
}
