import { Flags } from '@oclif/core';
import { RaftctlError, usageError } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import {
  dirFlag,
  fileArg,
  inputFlag,
  memberFlag,
  numberFlag,
  overwriteFlag,
  reasonFlag,
  wholeClusterFlags,
} from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { snapshotFileData, snapshotFileText } from '../../src/cli/snapshot/report.js';
import type { Download } from '../../src/clusters/snapshots.js';
import { type Encrypt, encryptionTo, refuseAgeName } from '../../src/input/age.js';
import { resolveMember } from '../../src/input/member-names.js';
import { listBackups } from '../../src/operations/backup/backup-folder.js';
import { addBackup, prepareBackupFolder, type Rotation, removeExpired } from '../../src/operations/backup/rotation.js';
import {
  refuseTerminal,
  type SavedSnapshot,
  saveSnapshotFile,
  streamSnapshot,
  withRestarts,
} from '../../src/operations/backup/save.js';
import { escapeControl } from '../../src/output/style.js';
import { refuseToOverwrite, standardOutput } from '../../src/output/write-file.js';

const keepFlag = (description: string) => numberFlag({ description, min: 1, dependsOn: ['dir'] });

export default class SnapshotSave extends ClusterCommand<typeof SnapshotSave> {
  static override summary = 'save a verified backup of the cluster';
  static override description = [
    'The snapshot contains every write that was acknowledged before the call. You get a complete, verified file, or none. For etcd, Vault, Nomad and Consul, it is the file that their own tools save.',
    'With --dir, the file is named after the cluster and the time. The --keep flags then remove older backups of the same series, and no other files. With - as the file, the snapshot goes to stdout and the result to stderr. A pipe can end early, so check the exit code.',
    'If the hashes of etcd’s members differ, the backup may be wrong. Then the file is kept, no older one is removed, and the exit code is 12.',
    '--stale also works without a leader. Vault has neither --stale nor --from, and Nomad and Consul take --from only with --stale.',
  ].join('\n\n');
  static override examples = [
    'raftctl snapshot save prod.snap --overwrite --reason nightly',
    'raftctl snapshot save --dir backups --gzip --keep 24 --keep-daily 7',
    'raftctl snapshot save "prod-$(date +%F).snap"',
    'raftctl snapshot save last.snap --from 3 --stale',
    "raftctl snapshot save - | ssh backup 'f=$(mktemp -p .) && cat >$f && raftctl snapshot verify $f && mv $f a.snap'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = { file: fileArg({ description: 'file to write, or - for stdout' }) };
  static override flags = {
    dir: dirFlag({ description: 'instead of FILE: add a backup to this folder', exclusive: ['overwrite'] }),
    keep: keepFlag('keep the newest N backups; with no --keep flag, all stay'),
    'keep-daily': keepFlag('keep the last backup of N days'),
    'keep-weekly': keepFlag('keep the last backup of N weeks'),
    gzip: Flags.boolean({ description: 'compress the file', default: false }),
    recipient: Flags.string({
      description: 'encrypt to this public key of age',
      helpValue: 'KEY',
      multiple: true,
      multipleNonGreedy: true,
    }),
    'recipients-file': inputFlag({ description: 'encrypt to each public key in this file' }),
    from: memberFlag({ description: 'source node [default: the leader; without one, the most up-to-date node]' }),
    stale: Flags.boolean({ description: 'skip the quorum check; recent writes may be missing', default: false }),
    overwrite: overwriteFlag,
    reason: reasonFlag,
  };
  static override kind = 'SnapshotFile';
  static override readonly writesFiles = true;

  #encrypt: Encrypt | undefined;

  async execute(): Promise<ChangeResult<'SnapshotFile'>> {
    this.#encrypt = await encryptionTo(this.flags.recipient, this.flags['recipients-file']);
    const { file } = this.args;
    const { dir } = this.flags;
    if (dir !== undefined && file === undefined) return this.#toFolder(dir);
    if (dir === undefined && file !== undefined) return file === standardOutput ? this.#toPipe() : this.#toFile(file);
    throw usageError(
      'name either a file or a folder',
      'raftctl snapshot save prod.snap, or: raftctl snapshot save --dir backups',
    );
  }

  async #toFile(path: string) {
    const { overwrite, gzip } = this.flags;
    if (this.#encrypt === undefined) refuseAgeName(path, 'add --recipient KEY or --recipients-file FILE');
    await refuseToOverwrite(path, overwrite);
    const saved = await this.#save((download) => saveSnapshotFile(path, download, { gzip, encrypt: this.#encrypt }));
    return { ...this.#output(path, saved), written: [saved.file] };
  }

  async #toPipe() {
    const options = { gzip: this.flags.gzip, encrypt: this.#encrypt };
    // Encrypted bytes cannot be compressed later in the pipe.
    if (options.gzip && !options.encrypt)
      throw usageError('--gzip is for files', 'raftctl snapshot save - | gzip >prod.snap.gz');
    refuseTerminal(process.stdout);
    this.resultStream = process.stderr;
    const saved = await this.#save((download) => streamSnapshot(process.stdout, download, options));
    return { ...this.#output(standardOutput, saved), paths: [] };
  }

  async #toFolder(folder: string) {
    const { gzip, keep: last = 0, 'keep-daily': daily = 0, 'keep-weekly': weekly = 0 } = this.flags;
    await prepareBackupFolder(folder);
    const snapshots = await this.ability('snapshots');
    const run = { timeMs: Date.now(), isStale: this.flags.stale, before: await listBackups(folder) };
    const saved = await this.#save(async (download) =>
      addBackup(folder, { ...(await snapshots.identify()), ...run }, download, { gzip, encrypt: this.#encrypt }),
    );
    if (saved.warning !== undefined) this.caution(saved.warning);
    const { removed, warnings, error }: Rotation =
      last + daily + weekly === 0
        ? { removed: [], warnings: [] }
        : await removeExpired(folder, saved, { last, daily, weekly });
    for (const warning of warnings) this.caution(warning);
    this.fail(error);
    const { data, text, paths } = this.#output(saved.path, saved);
    const lines = [text, ...removed.map((path) => `removed  ${escapeControl(path)}`)];
    return { data: { ...data, removed }, changed: true, written: [saved.file], text: lines.join('\n'), paths };
  }

  /** Passes a download to `save`, and another one if its source is lost. */
  async #save<Saved>(save: (download: Download) => Promise<Saved>) {
    const { from, stale, reason } = this.flags;
    const snapshots = await this.ability('snapshots');
    const id = from === undefined ? undefined : resolveMember(from, (await (await this.cluster()).observe()).members);
    // A pipe cannot take bytes back, and a named source has no substitute.
    const restartsMax = this.args.file === standardOutput || from !== undefined ? 0 : 2;
    return withRestarts(restartsMax, {
      open: () =>
        snapshots.download({ from: id, stale, reason, warn: (code, message) => this.caution({ code, message }) }),
      save: async (download) => ({ ...(await save(download)), source: download.source }),
      report: this.progress,
    });
  }

  #output(path: string, { snapshot, source, mismatch }: SavedSnapshot & { source: string | undefined }) {
    if (mismatch !== undefined) {
      const { message, ...details } = mismatch;
      this.fail(
        new RaftctlError('E_PARTIAL', `the backup is saved and replaces no other, because ${message}`, details),
      );
    }
    const saved = { path, snapshot, stale: this.flags.stale, source, isEncrypted: this.#encrypt !== undefined };
    const text = snapshotFileText(
      saved,
      mismatch?.isSuspect ? 'saved, but suspect' : 'saved and verified',
      this.tableOptions.width,
    );
    return { data: snapshotFileData(saved), changed: true, text, paths: [path] };
  }
}
