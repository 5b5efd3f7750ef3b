import { formatBytes } from '../../src/base/words.js';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { backupDirFlag, confirmFlag, dataDirFlag } from '../../src/cli/command/flags.js';
import { offlineHeader } from '../../src/cli/recovery/offline.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { confirmName } from '../../src/output/confirm.js';

export default class OfflineCompact extends BaseCommand<typeof OfflineCompact> {
  static override summary = 'shrink the database of a stopped node';
  static override description =
    'A node reuses the free pages of its database, so use this only to give the space to other programs. It backs up the directory, and rewrites the database without its free pages. It compares every record, then replaces the old file atomically. If the disk has no space for the new file, it is built in --backup-dir. Exits with 10 if the node is running.';
  static override examples = ['raftctl offline compact --data-dir data/1 --confirm prod'];
  static override flags = { 'data-dir': dataDirFlag, 'backup-dir': backupDirFlag, confirm: confirmFlag };
  static override kind = 'OfflineCompact';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'OfflineCompact'>> {
    const { offlineCompact } = await import('../../src/offline/index.js');
    const { 'data-dir': dataDir, 'backup-dir': backupDir, confirm } = this.flags;
    const data = await offlineCompact({
      dataDir,
      backupDir,
      now: new Date(),
      permit: async (facts) => {
        this.progress(offlineHeader(facts));
        await confirmName(facts.confirmedBy, `compact ${dataDir}`, confirm);
      },
    });
    const sizes = `${formatBytes(data.bytesBefore)} -> ${formatBytes(data.bytesAfter)}`;
    return {
      data,
      changed: true,
      text: `compacted  ${data.dataDir}  ${sizes}   copy: ${data.backup}`,
      names: [`node/${data.nodeId}`],
    };
  }
}
