/** The folder of `certs create` and `certs renew`: who may own it, and how long its authority can sign. */
import { X509Certificate } from 'node:crypto';
import { closeSync, existsSync, fstatSync, lstatSync, openSync, readFileSync, type Stats, statSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf, RaftctlError, usageError } from '../../base/errors.js';
import { accessText, refuseOpenFile } from '../../base/file-access.js';
import { shellWord } from '../../base/shell-word.js';
import { CertificateAuthority } from '../../credentials/index.js';

const dayMs = 86_400_000;
/** Certificates are backdated, so that they are valid at once on a machine with a slow clock. */
const clockSkewMs = 300_000;

export const authorityDays = 3650;
/** The common name of an authority of `certs create`, before the id of its cluster. */
export const authorityName = 'raftctl cluster ';

/** The dates of a certificate that is made now. */
export function validFor(days: number, now: Date) {
  return { notBefore: new Date(now.getTime() - clockSkewMs), notAfter: new Date(now.getTime() + days * dayMs) };
}

/** The owner of a folder can replace its files. Root can do that anywhere. @throws RaftctlError E_REFUSED */
export function requireOwnFolder(dir: string): void {
  const folder = existsSync(dir) ? statSync(dir) : undefined;
  if (folder !== undefined && folder.uid !== 0) requireOwn(dir, folder);
}

/** @throws RaftctlError E_USAGE if the files are unusable, E_REFUSED if they belong to another user */
export function readAuthority(dir: string): CertificateAuthority {
  const [certFile, keyFile] = [join(dir, 'ca.pem'), join(dir, 'ca-key.pem')];
  try {
    return CertificateAuthority.load({ cert: readOwnFile(certFile), key: readOwnFile(keyFile) });
  } catch (thrown) {
    if (thrown instanceof RaftctlError) throw thrown;
    throw usageError(`${certFile} is not a CA that can sign: ${messageOf(thrown)}`);
  }
}

/** A certificate stops working when its authority expires, whatever its own date says. @throws RaftctlError E_REFUSED */
export function requireLasting({ cert, name }: CertificateAuthority, dir: string, now: Date, days: number): void {
  const ends = new X509Certificate(cert).validToDate;
  const daysLeft = Math.ceil((ends.getTime() - now.getTime()) / dayMs);
  if (days <= daysLeft) return;
  const date = ends.toISOString().slice(0, 10);
  const problem = ends < now ? `has expired on ${date}` : `is valid until ${date}, not for ${days} days`;
  const remedy = name.startsWith(authorityName)
    ? `raftctl certs renew --dir ${shellWord(dir)} --authority`
    : 'replace the CA as in docs/security.md';
  const shorter = daysLeft > 1 ? `, or give --days ${daysLeft - 1}` : '';
  throw new RaftctlError('E_REFUSED', `${join(dir, 'ca.pem')} ${problem}`, { hint: `${remedy}${shorter}` });
}

/** Reads a file of the authority. It checks the open file, so that no other can take its place in between. */
function readOwnFile(path: string): string {
  requireOwn(path, lstatSync(path));
  const file = openSync(path, 'r');
  try {
    const stats = fstatSync(file);
    requireOwn(path, stats);
    refuseOpenFile(path, stats, process, { code: 'E_USAGE', isSecret: false });
    return readFileSync(file, 'utf8');
  } finally {
    closeSync(file);
  }
}

/** A user who plants an authority keeps its key, and can then issue any identity of the cluster. */
function requireOwn(path: string, stats: Stats): void {
  const caller = process.getuid?.() ?? stats.uid;
  if (stats.uid === caller || (caller === 0 && process.env['SUDO_UID'] === String(stats.uid))) return;
  throw new RaftctlError('E_REFUSED', `${path} belongs to another user, who could issue any identity of the cluster`, {
    facts: [accessText(stats)],
    hint: 'run this as that user, or give a --dir of your own; if you trust that CA, copy ca.pem and ca-key.pem there',
  });
}
