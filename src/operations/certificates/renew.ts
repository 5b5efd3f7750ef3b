/**
 * Renews the certificates in the folder of an authority. No key changes, so each certificate is one file that is
 * replaced in one step: after a crash, or with only some files copied, every certificate still matches its key.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { formatIdentity, identityIn } from '../../base/certificate-identity.js';
import { messageOf, RaftctlError, reasonOf, usageError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { counted } from '../../base/words.js';
import { type CertificateAuthority, isCertifiedBy, withFirstCertificate } from '../../credentials/index.js';
import { CREDENTIAL_BYTES_MAX } from '../../input/read-input.js';
import { escapeControl } from '../../output/style.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../../output/table.js';
import { type WrittenFile, writeWholeFile } from '../../output/write-file.js';
import {
  authorityDays,
  authorityName,
  readAuthority,
  requireLasting,
  requireOwnFolder,
  validFor,
} from './authority-folder.js';

const DAY_MS = 86_400_000;

interface RenewalPlan {
  readonly dir: string;
  /** Names of files, with or without `.pem`. Default: all. */
  readonly only?: readonly string[] | undefined;
  /** Without it, each certificate lasts as long as it did before. */
  readonly days?: number | undefined;
  /** The present members, if a cluster has told them. Its other nodes are skipped. */
  readonly cluster?: { readonly id: string; readonly members: readonly number[] } | undefined;
  readonly withAuthority: boolean;
  readonly dryRun: boolean;
}

/** `data` of `certs renew`. */
export type RenewalData = Omit<Awaited<ReturnType<typeof renewCerts>>, 'written'>;

interface CertificateFile {
  readonly path: string;
  readonly text: string;
  readonly certificate: X509Certificate;
}

export interface Skipped {
  readonly file: string;
  readonly reason: string;
}

/**
 * @throws RaftctlError E_USAGE for a bad folder or name, E_REFUSED if the authority ends too early or belongs to another
 * user, E_PARTIAL if only some files could be written
 */
export async function renewCerts(plan: RenewalPlan, now: Date) {
  const { dir, dryRun } = plan;
  const only = plan.only?.map((name) => `${basename(name, '.pem')}.pem`);
  const withAuthority = plan.withAuthority || only?.includes('ca.pem') === true;
  const authority = openAuthority(dir, withAuthority);
  const ca = { path: join(dir, 'ca.pem'), text: authority.cert, certificate: new X509Certificate(authority.cert) };
  const found = chosenNames(dir, only).map((name) => {
    const file = readSigned(join(dir, name), ca.certificate);
    if (only && 'reason' in file) throw usageError(`${file.file} cannot be renewed: ${file.reason}`);
    return 'reason' in file
      ? file
      : (objection(file, plan, now) ??
          (withAuthority ? undefined : outlasting(file, ca.certificate, plan, now)) ??
          file);
  });
  const chosen = found.flatMap((file) => ('reason' in file ? [] : { ...file, days: plan.days ?? daysOf(file) }));
  if (!withAuthority) requireLasting(authority, dir, now, Math.max(0, ...chosen.map(({ days }) => days)));
  // The authority comes first, so that no certificate outlasts it after a crash.
  const renewals = [
    ...(withAuthority ? [{ ...ca, ...validFor(authorityDays, now) }] : []),
    ...chosen.map((file) => ({ ...file, ...validFor(file.days, now) })),
  ];
  const written: WrittenFile[] = [];
  for (const renewal of dryRun ? [] : renewals) {
    const text = withFirstCertificate(renewal.text, authority.renew(renewal.certificate, renewal));
    const file = await replaceFile(renewal.path, text).catch((thrown: unknown) => {
      if (written.length === 0) throw thrown;
      const hint = 'all files are usable; remove the cause, and run the command again';
      const facts = written.map(({ path }) => `${path} is renewed`);
      throw new RaftctlError('E_PARTIAL', messageOf(thrown), { facts, changed: 'yes', hint });
    });
    written.push(file);
  }
  const renewed = renewals.map(({ path, certificate, notAfter }) => {
    const identity = identityIn(certificate.subjectAltName);
    return {
      cert: path,
      kind: certificate.ca ? 'authority' : (identity?.kind ?? 'other'),
      identity: identity === undefined ? null : formatIdentity(identity),
      oldExpires: certificate.validToDate.toISOString(),
      expires: notAfter.toISOString(),
    };
  });
  return { dir, dryRun, renewed, skipped: found.filter((file) => 'reason' in file), written };
}

function openAuthority(dir: string, isRenewed: boolean): CertificateAuthority {
  const missing = ['ca.pem', 'ca-key.pem'].find((name) => !existsSync(join(dir, name)));
  if (missing !== undefined) {
    throw usageError(`there is no ${join(dir, missing)}`, 'give the folder that certs create has made, with its CA');
  }
  requireOwnFolder(dir);
  const authority = readAuthority(dir);
  const own = new X509Certificate(authority.cert);
  if (isRenewed && !(authority.name.startsWith(authorityName) && own.checkIssued(own))) {
    throw usageError(`${join(dir, 'ca.pem')} was not made by certs create`, 'renew it with the tool that has made it');
  }
  return authority;
}

function chosenNames(dir: string, only: readonly string[] | undefined): string[] {
  const all = readdirSync(dir).filter((name) => name.endsWith('.pem') && name !== 'ca.pem');
  // A client may be called `api-key`.
  const names = all
    .filter((name) => !name.endsWith('-key.pem') || all.includes(name.replace(/\.pem$/, '-key.pem')))
    .sort();
  const unknown = only?.find((name) => name !== 'ca.pem' && !names.includes(name));
  if (unknown === undefined) return names.filter((name) => only?.includes(name) ?? true);
  throw new RaftctlError('E_USAGE', `there is no certificate ${join(dir, unknown)}`, {
    facts: [`there are: ${names.map((name) => basename(name, '.pem')).join(', ') || 'none'}`],
  });
}

function readSigned(path: string, authority: X509Certificate): CertificateFile | Skipped {
  const skipped = (reason: string) => ({ file: path, reason });
  let text: string;
  let certificate: X509Certificate;
  try {
    const stats = lstatSync(path);
    if (!stats.isFile()) return skipped('it is a link, or not a regular file');
    if (stats.size > CREDENTIAL_BYTES_MAX) return skipped('it is too large');
    text = readFileSync(path, 'utf8');
  } catch (thrown) {
    return skipped(reasonOf(thrown));
  }
  try {
    certificate = new X509Certificate(text);
  } catch {
    return skipped('it holds no certificate');
  }
  if (certificate.ca) return skipped('it is a CA');
  return isCertifiedBy([authority], certificate) ? { path, text, certificate } : skipped('another CA has signed it');
}

/** Certificates cannot be revoked, so an operator ends the access of a client by letting its certificate expire. */
function objection({ path, certificate }: CertificateFile, plan: RenewalPlan, now: Date): Skipped | undefined {
  const { validToDate, subjectAltName } = certificate;
  const date = validToDate.toISOString().slice(0, 10);
  const [identity, { cluster }] = [identityIn(subjectAltName), plan];
  const isOutsider =
    identity?.kind === 'node' && identity.clusterId === cluster?.id && !cluster.members.includes(identity.nodeId);
  if (plan.only || (!isOutsider && (validToDate > now || identity?.kind === 'node'))) return undefined;
  const days = plan.days === undefined ? '' : ` --days ${plan.days}`;
  const command = `raftctl certs renew --dir ${shellWord(plan.dir)} --only ${shellWord(basename(path, '.pem'))}${days}`;
  if (isOutsider) return { file: path, reason: `this node is not a member. If it is about to join: ${command}` };
  return { file: path, reason: `this client has expired on ${date}. To let it in again: ${command}` };
}

/** A certificate of many years would soon outlast its authority. That must not stop the renewal of the others. */
function outlasting(
  file: CertificateFile,
  authority: X509Certificate,
  plan: RenewalPlan,
  now: Date,
): Skipped | undefined {
  const [ends, inDays] = [file.certificate.validToDate, (days: number) => new Date(now.getTime() + days * DAY_MS)];
  if (plan.days !== undefined || plan.only || ends < inDays(365) || inDays(daysOf(file)) <= authority.validToDate)
    return undefined;
  return {
    file: file.path,
    reason: `it lasts until ${ends.toISOString().slice(0, 10)}, and a new one would outlast ca.pem`,
  };
}

function daysOf({ certificate: { validFromDate, validToDate } }: CertificateFile): number {
  return Math.max(1, Math.round((validToDate.getTime() - validFromDate.getTime()) / DAY_MS));
}

function replaceFile(path: string, text: string): Promise<WrittenFile> {
  const { uid, gid, mode } = lstatSync(path);
  return writeWholeFile(path, 0o600, async (file) => {
    await file.writeFile(text);
    await file.chown(uid, gid);
    await file.chmod(mode & 0o777);
  });
}

/** The renewed and the skipped files, and the next steps. */
export async function renewalText(data: RenewalData, options: TableOptions): Promise<string> {
  const { renewed, skipped, dryRun } = data;
  const indented = (line: string) => fitSentence(`  ${escapeControl(line)}`, options.width ?? usualWidth, '    ');
  const rows = renewed.map(({ cert, kind, identity, oldExpires, expires }) => {
    const holder = identity?.split('/').slice(-2).join(' ') ?? kind;
    return [cert, holder, oldExpires.slice(0, 10), expires.slice(0, 10)];
  });
  const table = await renderTable(['CERTIFICATE', 'HOLDER', 'OLD EXPIRY', 'NEW EXPIRY'], rows, options, ['OLD EXPIRY']);
  const count = counted(rows.length, 'certificate');
  const blocks = [
    rows.length > 0 && table,
    skipped.length > 0 && ['skipped:', ...skipped.map(({ file, reason }) => indented(`${file}: ${reason}`))].join('\n'),
    rows.length === 0 && 'nothing to renew',
    rows.length > 0 && dryRun && `dry run: ${count} would be renewed`,
    rows.length > 0 &&
      !dryRun &&
      [`renewed ${count}; the keys are unchanged. Next:`, ...nextSteps(data).map(indented)].join('\n'),
  ];
  return blocks.filter(Boolean).join('\n\n');
}

function nextSteps({ renewed }: RenewalData): string[] {
  const fileOf = (wanted: string) => renewed.find(({ kind }) => kind === wanted)?.cert;
  const [authority, node] = [fileOf('authority'), fileOf('node')];
  const example = node === undefined ? '' : ` (scp ${shellWord(node)} HOST:/etc/raftctl/)`;
  return [
    ...(authority === undefined ? [] : [`copy ${authority} to all nodes and all clients`]),
    `copy each certificate to its holder${example}`,
    'nodes reload them within ten seconds; then: raftctl certs check',
  ];
}
