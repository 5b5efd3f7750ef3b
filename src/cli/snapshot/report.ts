/** The output of `snapshot save`, `verify` and `inspect`, for every format. */
import { formatBytes } from '../../base/words.js';
import type { LockedBackup } from '../../operations/backup/locked-backup.js';
import { escapeControl, factsText } from '../../output/style.js';
import { fitSentence, renderTable, type TableOptions } from '../../output/table.js';
import type { RecordGroup, SnapshotDescription, VerifiedSnapshot } from '../../snapshots/format.js';
import type { SnapshotMember } from '../../snapshots/key-file.js';
import type { InFormat } from '../../snapshots/readers.js';
import { storedText } from '../kv/values.js';

/** A file that was saved or verified. */
interface SnapshotFile {
  /** `-` for standard output or standard input. */
  readonly path: string;
  readonly snapshot: InFormat<VerifiedSnapshot>;
  /** Whether acknowledged writes may be missing. Null for `snapshot verify`, which cannot know. */
  readonly stale: boolean | null;
  /** The member that has sent it. */
  readonly source?: string | undefined;
  /** In a folder: whether a restore has replaced its series. */
  readonly replaced?: boolean | undefined;
  /** It was encrypted after its checks, and this command cannot read it back. */
  readonly isEncrypted?: boolean;
}

/** `data` of `snapshot save`, and of each file of `snapshot verify`. */
export function snapshotFileData({ path, snapshot, stale, source, replaced, isEncrypted }: SnapshotFile) {
  return {
    path,
    ...snapshotData(snapshot),
    verified: true,
    stale,
    ...(isEncrypted && { encrypted: true }),
    ...(source && { from: source }),
    ...(replaced !== undefined && { replaced }),
  };
}

function snapshotData(snapshot: InFormat<VerifiedSnapshot>) {
  const { format, index, term, bytes, sha256, details, members, checked, notChecked } = snapshot;
  return { format, index, term, bytes, sha256, ...details, ...(members && { members }), checked, notChecked };
}

export function snapshotFileText(
  { path, snapshot, stale, source, replaced, isEncrypted }: SnapshotFile,
  done: string,
  width?: number,
): string {
  const { bytes, summary, members = [], sha256 } = snapshot;
  const lines = [
    [formatBytes(bytes), ...summary, ...(source ? [`from ${source}`] : [])].join('  '),
    ...(members.length > 0 ? [`members ${members.map(({ id, name }) => name ?? id).join(', ')}`] : []),
    `sha256 ${sha256}`,
    ...checkLines(snapshot),
    ...(isEncrypted ? ['encrypted with age after these checks; only its identity can show that it opens'] : []),
    ...(stale ? ['stale: newer writes may be missing'] : []),
    ...(replaced ? ['replaced: the cluster was restored after it; its series stays until you move it away'] : []),
  ];
  return [`${done}  ${path}`, ...lines.map((line) => fitSentence(`  ${escapeControl(line)}`, width, '    '))].join(
    '\n',
  );
}

/** The output for an encrypted backup whose identity is not given. */
export function lockedFileOutput(file: Pick<SnapshotFile, 'path' | 'replaced'>, locked: LockedBackup, width?: number) {
  const { bytes, isIntact, checked, notChecked } = locked;
  const lines = [formatBytes(bytes), ...checkLines(locked)].map((line) => fitSentence(`  ${line}`, width, '    '));
  return {
    data: { ...file, bytes, encrypted: true, verified: isIntact, checked, notChecked },
    text: [`${isIntact ? 'unchanged since it was saved' : 'not verified'}  ${file.path}`, ...lines].join('\n'),
  };
}

function checkLines({ checked, notChecked }: Pick<VerifiedSnapshot, 'checked' | 'notChecked'>): string[] {
  return [
    `checked: ${checked.join(', ')}`,
    ...notChecked.map(({ check, reason }) => `not checked: ${check}: ${reason}`),
  ];
}

/** Output of `snapshot inspect`. */
export function inspectionOutput(path: string, file: InFormat<SnapshotDescription>, options: TableOptions) {
  const { id, facts, sha256, members = [], groups } = file;
  const text = async () => {
    const parts = [factsText([...facts, ['SHA256', sha256]])];
    if (members.length > 0)
      parts.push(await renderTable(['ID', 'NAME', 'ROLE', 'PEER'], members.map(memberRow), options));
    if (groups) parts.push(await renderTable(['TYPE', 'PREFIX', 'KEYS', 'SIZE'], groups.map(groupRow), options));
    const checks = checkLines(file).map((line) => fitSentence(line, options.width, '  '));
    return [...parts, checks.join('\n')].join('\n\n');
  };
  return { data: { path, id, ...snapshotData(file), ...(groups && { groups }) }, text, names: [`snapshot/${id}`] };
}

function memberRow({ id, name, role, peerAddresses }: SnapshotMember): string[] {
  return [id, name ?? '-', role, peerAddresses.join(', ')];
}

function groupRow({ type, prefix, keys, bytes }: RecordGroup): string[] {
  return [type, prefix === null ? '(others)' : storedText(prefix) || '-', String(keys), formatBytes(bytes)];
}
