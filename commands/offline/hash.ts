import { formatBytes } from '../../src/base/words.js';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag } from '../../src/cli/command/flags.js';
import { offlineHeader } from '../../src/cli/recovery/offline.js';
import type { Result } from '../../src/cli/results.js';

export default class OfflineHash extends BaseCommand<typeof OfflineHash> {
  static override summary = 'hash the state of a stopped node';
  static override description =
    'Computes the same hash as raftctl cluster verify, at the last applied entry. Use it to compare nodes that stopped at the same index. Exits with 10 if the node is running.';
  static override examples = [
    'raftctl offline hash --data-dir data/1',
    "raftctl offline hash --data-dir data/1 --json | jq -r '.data.state | [.index, .hash] | @tsv'",
  ];
  static override flags = { 'data-dir': dataDirFlag };
  static override kind = 'OfflineHash';

  async execute(): Promise<Result<'OfflineHash'>> {
    const { offlineHash } = await import('../../src/offline/index.js');
    const data = await offlineHash(this.flags['data-dir']);
    const { state } = data;
    const line =
      state && `index ${state.index}   ${state.records} keys, ${formatBytes(state.bytes)}\nsha256 ${state.hash}`;
    return {
      data,
      value: state?.hash,
      text: `${offlineHeader(data)}\n${line ?? 'there is no state: the node belongs to no cluster'}`,
    };
  }
}
