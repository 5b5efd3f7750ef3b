import { formatDuration } from '../../src/base/words.js';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import {
  dirFlag,
  durationFlag,
  fileArg,
  fileFlag,
  identityFlags,
  inputFlag,
  nameFlag,
} from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { readPassword } from '../../src/clusters/access/credential-files.js';
import { filesToVerify } from '../../src/operations/backup/backup-folder.js';
import { comparisonText } from '../../src/operations/backup/compare.js';
import { isProven, verdictOf } from '../../src/operations/backup/proof.js';
import { type Drill, runDrill } from '../../src/operations/drill/drill.js';
import { removeLeftovers } from '../../src/operations/drill/private-folder.js';
import { escapeControl } from '../../src/output/style.js';
import { fitSentence } from '../../src/output/table.js';

export default class SnapshotDrill extends BaseCommand<typeof SnapshotDrill> {
  static override summary = 'prove a backup by restoring it into a private copy';
  static override description = [
    'Restores a snapshot in TMPDIR, starts one member on it, compares its revision and every key with the file, and removes the copy. The copy reaches no cluster, and no other user can reach it.',
    "The command takes snapshots of raftctl's own nodes and of etcd. For etcd, it needs etcd and etcdutl of the cluster's version. In a folder of snapshot save --dir, it takes the newest backup of each series.",
    'Exits with 14 if the file is damaged, with 5 if it has no keys or the copy does not start, with 13 if the copy differs, and with 12 if its keys cannot be compared.',
  ].join('\n\n');
  static override examples = ['raftctl snapshot drill prod.snap', 'raftctl snapshot drill backups --json'];
  static override args = { file: fileArg({ description: 'snapshot file, or folder of backups', required: true }) };
  static override flags = {
    ...identityFlags,
    'bin-dir': dirFlag({ description: 'folder with etcd and etcdutl [default: the path]' }),
    user: nameFlag({ description: 'user of etcd, if the snapshot demands a login', dependsOn: ['password-file'] }),
    'password-file': inputFlag({ description: 'file with the password of that user', dependsOn: ['user'] }),
    'state-machine': fileFlag({ description: 'module of a custom state machine', helpValue: 'MODULE' }),
    'wait-timeout': durationFlag({ description: 'time to wait for the copy to serve', default: 300_000 }),
  };
  static override kind = 'DrillList';

  async execute(): Promise<Result<'DrillList'>> {
    const { user, 'password-file': passwordFile = '', 'bin-dir': binDir } = this.flags;
    for (const path of await removeLeftovers())
      this.progress(`removed the folder of a killed drill: ${escapeControl(path)}`);
    const options = {
      binDir,
      identity: this.ageIdentity,
      login: user === undefined ? undefined : { name: user, password: await readPassword(passwordFile) },
      stateMachine: this.flags['state-machine'],
      timeoutMs: this.flags['wait-timeout'],
      onStep: (step: string) => this.progress(escapeControl(step)),
    };
    const { files, error } = await filesToVerify(this.args.file, undefined);
    const results = [];
    for (const { path } of files) results.push(await runDrill(path, options));
    this.fail(verdictOf([{ subject: this.args.file, fault: error }, ...results.map(({ evidence }) => evidence)]).error);
    const text = results.flatMap(({ drill, evidence }) => (evidence.fault ? [] : this.#lines(drill))).join('\n');
    return {
      data: { drills: results.map(({ drill, evidence }) => ({ ...drill, proven: isProven(evidence) })) },
      text,
      paths: files.map(({ path }) => path),
    };
  }

  #lines({ path, server, restoreMs, comparison }: Drill): string[] {
    const lines = [
      `${server} has served it after ${formatDuration(restoreMs)}`,
      ...(comparison ? [comparisonText(comparison)] : []),
    ];
    const verdict = comparison ? 'restored and compared' : 'restored, but not compared';
    return [
      `${verdict}  ${escapeControl(path)}`,
      ...lines.map((line) => fitSentence(`  ${escapeControl(line)}`, this.tableOptions.width, '    ')),
    ];
  }
}
