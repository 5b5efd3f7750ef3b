import { Flags } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag, dirFlag } from '../../src/cli/command/flags.js';
import { offlineHeader } from '../../src/cli/recovery/offline.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class OfflineCopy extends BaseCommand<typeof OfflineCopy> {
  static override summary = 'copy the data directory of a stopped node, and verify the copy';
  static override description =
    'Every record is verified before the copy gets its name. A node refuses to start on the copy, because it may have forgotten votes and entries. If the node has never run since, remove copy.json from the copy to put it back. Exits with 10 if the node is running; use raftctl snapshot save for a running cluster.';
  static override examples = [
    'raftctl offline copy --data-dir data/1 --out n1-copy',
    'raftctl offline copy --data-dir data/1 --out n1-copy --compact',
  ];
  static override flags = {
    'data-dir': dataDirFlag,
    out: dirFlag({ description: 'folder to create', required: true }),
    compact: Flags.boolean({ description: 'omit free pages', default: false }),
  };
  static override kind = 'OfflineCopy';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'OfflineCopy'>> {
    const { offlineCopy } = await import('../../src/offline/index.js');
    const { 'data-dir': dataDir, out, compact } = this.flags;
    const data = await offlineCopy(dataDir, out, compact);
    const text = `${offlineHeader(data)}\ncopied and verified  ${data.to}`;
    return { data, changed: true, text, paths: [data.to] };
  }
}
