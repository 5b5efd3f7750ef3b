import { Flags } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag } from '../../src/cli/command/flags.js';
import { type LookedAtData, lookedAtText } from '../../src/cli/recovery/offline.js';
import { confirmName } from '../../src/cli/terminal/confirm.js';
import { formatBytes } from '../../src/cli/terminal/units.js';

/** `data` of `offline compact`. */
interface OfflineCompactData extends LookedAtData {
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  readonly backup: string;
}

export default class OfflineCompact extends BaseCommand<typeof OfflineCompact> {
  static override summary = 'give back the free pages of a stopped node’s database';
  static override description =
    'A database file never becomes smaller by itself. The directory is copied first, and where to is said; the database is then written anew without its free pages, held against the old one record by record, and takes its place in one step. Refused while the node runs (exit 10).';
  static override examples = ['<%= config.bin %> <%= command.id %> --data-dir data/1 --confirm prod'];
  static override flags = {
    'data-dir': dataDirFlag,
    'backup-dir': Flags.string({
      description: 'folder for the copy [default: the one that --data-dir is in]',
      helpValue: 'DIR',
    }),
    confirm: Flags.string({ description: 'name of the cluster, instead of typing it', helpValue: 'NAME' }),
  };
  static override kind = 'OfflineCompact';
  static override mutating = true;

  async run(): Promise<OfflineCompactData> {
    const { offlineCompact } = await import('../../src/daemon/offline/index.js');
    const { 'data-dir': dataDir, 'backup-dir': backupDir, confirm } = this.flags;
    const { bytesBefore, bytesAfter, backup, ...looked } = await offlineCompact({
      ...{ dataDir, backupDir, now: new Date() },
      permit: async (facts) => {
        this.progress(lookedAtText(facts));
        const question = `Type the name of the cluster to compact ${dataDir}`;
        await confirmName({ name: facts.confirmedBy, question, given: confirm });
      },
    });
    return { ...looked, bytesBefore, bytesAfter, backup };
  }

  protected override text({ dataDir, bytesBefore, bytesAfter, backup }: OfflineCompactData): string {
    return `compacted  ${dataDir}  ${formatBytes(bytesBefore)} -> ${formatBytes(bytesAfter)}   copy: ${backup}`;
  }

  protected override names({ nodeId }: OfflineCompactData): readonly string[] {
    return [`node/${nodeId}`];
  }
}
