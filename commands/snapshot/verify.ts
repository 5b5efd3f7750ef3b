import { durationMsOf, parseDuration } from '../../src/base/amounts.js';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { fileArg, flagType, identityFlags } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { lockedFileOutput, snapshotFileData, snapshotFileText } from '../../src/cli/snapshot/report.js';
import { openSnapshot } from '../../src/input/snapshot-input.js';
import { filesToVerify } from '../../src/operations/backup/backup-folder.js';
import { checkLockedBackup } from '../../src/operations/backup/locked-backup.js';
import { type Evidence, verdictOf } from '../../src/operations/backup/proof.js';
import { progressBar } from '../../src/output/progress-bar.js';
import { verifySnapshot } from '../../src/snapshots/readers.js';

/** An age may be longer than a timer can wait. */
const ageFlag = flagType('DURATION', (text) => durationMsOf(text) ?? parseDuration(text));

export default class SnapshotVerify extends BaseCommand<typeof SnapshotVerify> {
  static override summary = 'verify snapshot files, or the newest backups in a folder';
  static override description = [
    'Reads each file to its end, and says what it has checked and what it could not. Exits with 14 at the first damaged or truncated file, and with 2 at a file of another format. Needs no cluster.',
    "The command takes snapshots of raftctl, etcd, Vault, Nomad and Consul, also with gzip, and a copy of etcd's member/snap/db.",
    'In a folder of snapshot save --dir, it reads the newest backup of each series. With --max-age, it exits with 5 if a backup is missing or too old. An encrypted backup needs --identity, or --max-age compares it with the hash in its name.',
  ].join('\n\n');
  static override examples = [
    'raftctl snapshot verify prod.snap',
    'raftctl snapshot verify backups --max-age 26h',
    'raftctl snapshot verify prod-*.snap -q',
    'raftctl snapshot verify prod.snap --json',
  ];
  static override args = {
    files: fileArg({
      description: 'snapshot files, folders, or - for standard input',
      required: true,
      multiple: true,
    }),
  };
  static override flags = {
    'max-age': ageFlag({ description: 'fail if the newest backup in a folder is older' }),
    ...identityFlags,
  };
  static override kind = 'SnapshotFileList';

  async execute(): Promise<Result<'SnapshotFileList'>> {
    const wanted = [];
    const evidence: Evidence[] = [];
    for (const given of this.args.files) {
      const found = await filesToVerify(given, this.flags['max-age']);
      wanted.push(...found.files);
      evidence.push({ subject: given, fault: found.error });
    }
    const { width } = this.tableOptions;
    const mayStayLocked = this.flags['max-age'] !== undefined && !this.flags.identity;
    const files = [];
    for (const file of wanted) {
      if (mayStayLocked && file.path.endsWith('.age')) {
        const locked = await checkLockedBackup(file.path);
        files.push(lockedFileOutput(file, locked, width));
        evidence.push({ subject: file.path, gaps: locked.gaps });
        continue;
      }
      using bar = progressBar('verifying', 'bytes');
      const verified = {
        ...file,
        snapshot: await verifySnapshot(await openSnapshot(file.path, this.ageIdentity), bar.update),
        stale: null,
      };
      files.push({ data: snapshotFileData(verified), text: snapshotFileText(verified, 'verified', width) });
    }
    const { error, warnings } = verdictOf(evidence);
    for (const warning of warnings) this.caution(warning);
    this.fail(error);
    const text = files.map((file) => file.text).join('\n');
    return { data: { files: files.map(({ data }) => data) }, text, paths: wanted.map(({ path }) => path) };
  }
}
