import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag } from '../../src/cli/command/flags.js';
import { type LookedAtData, lookedAtText } from '../../src/cli/recovery/offline.js';
import { formatBytes } from '../../src/cli/terminal/units.js';

/** `data` of `offline hash`. */
interface OfflineHashData extends LookedAtData {
  /** Null on a node that belongs to no cluster. */
  readonly state: {
    readonly index: number;
    readonly hash: string;
    readonly records: number;
    readonly bytes: number;
  } | null;
}

export default class OfflineHash extends BaseCommand<typeof OfflineHash> {
  static override summary = 'hash the applied state in the data directory of a stopped node';
  static override description =
    'The hash that raftctl cluster verify tells of a node, behind the last entry that this one has applied: nodes that were stopped at the same index are compared by it. Refused while the node runs (exit 10): raftctl cluster verify compares running nodes.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> --data-dir data/1',
    "<%= config.bin %> <%= command.id %> --data-dir data/1 --json | jq -r '.data.state | [.index, .hash] | @tsv'",
  ];
  static override flags = { 'data-dir': dataDirFlag };
  static override kind = 'OfflineHash';

  async run(): Promise<OfflineHashData> {
    const { offlineHash } = await import('../../src/daemon/offline/index.js');
    const { state, ...looked } = await offlineHash(this.flags['data-dir']);
    return { ...looked, state };
  }

  protected override text(data: OfflineHashData): string {
    const { state } = data;
    if (state === null) return `${lookedAtText(data)}\nthere is no state: the node belongs to no cluster`;
    const { index, records, bytes, hash } = state;
    return `${lookedAtText(data)}\nindex ${index}   ${records} keys, ${formatBytes(bytes)}   sha256 ${hash}`;
  }
}
