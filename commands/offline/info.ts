import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag } from '../../src/cli/command/flags.js';
import { type OfflineInfoData, offlineInfoText, toOfflineInfo } from '../../src/cli/recovery/offline.js';

export default class OfflineInfo extends BaseCommand<typeof OfflineInfo> {
  static override summary = 'show what the data directory of a stopped node says';
  static override description =
    'Node, cluster and incarnation, term and vote, log, configuration and members. Refused while the node runs (exit 10): raftctl node show asks it. A directory on a network file system is refused, too.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> --data-dir data/1',
    "<%= config.bin %> <%= command.id %> --data-dir data/1 --json | jq '.data.hardState'",
  ];
  static override flags = { 'data-dir': dataDirFlag };
  static override kind = 'OfflineInfo';

  async run(): Promise<OfflineInfoData> {
    const { offlineInfo } = await import('../../src/daemon/offline/index.js');
    return toOfflineInfo(await offlineInfo(this.flags['data-dir']));
  }

  protected override text(data: OfflineInfoData): Promise<string> {
    return offlineInfoText(data, this.tableOptions);
  }

  protected override names({ nodeId }: OfflineInfoData): readonly string[] {
    return [`node/${nodeId}`];
  }
}
