import { chmodSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { isHostName } from '../../base/address.js';
import { formatIdentity, isClientName, isClusterId } from '../../base/certificate-identity.js';
import { codeOf, RaftctlError, usageError } from '../../base/errors.js';
import { type ClientRole, clientRoles, isClientRole } from '../../base/permissions.js';
import { CertificateAuthority, newClusterId, newToken, tokenLine } from '../../credentials/index.js';
import { findDuplicate } from '../../input/values.js';
import { renderTable, type TableOptions } from '../../output/table.js';
import { cannotWrite, type WrittenFile, writeNewFile } from '../../output/write-file.js';
import {
  authorityDays,
  authorityName,
  readAuthority,
  requireLasting,
  requireOwnFolder,
  validFor,
} from './authority-folder.js';

interface CertsPlan {
  readonly dir: string;
  /** Defaults to the id in the existing CA, or a new one. */
  readonly clusterId: string | undefined;
  readonly nodes: readonly ReturnType<typeof parseNodeCertificate>[];
  readonly clients: readonly ReturnType<typeof parseClientCertificate>[];
  readonly days: number;
}

/** `data` of `certs create`. */
export type CertsData = Omit<ReturnType<typeof createCerts>, 'written'>;

/** Parses `1=db-1.example,10.0.0.1`. @throws RaftctlError E_USAGE */
export function parseNodeCertificate(text: string) {
  const [, id, hosts = ''] = /^n?([1-9][0-9]*)=(.+)$/.exec(text) ?? [];
  const names = hosts.split(',');
  if (id === undefined || !Number.isSafeInteger(Number(id)) || !names.every(isHost)) {
    throw usageError(`"${text}" must be ID=HOST or ID=HOST,HOST, without a port`);
  }
  return { id: Number(id), hosts: names };
}

const isHost = (name: string) => isIP(name) !== 0 || isHostName(name);

/** Parses `admin:ops`. @throws RaftctlError E_USAGE */
export function parseClientCertificate(text: string) {
  const [role = '', name = '', ...more] = text.split(':');
  if (more.length > 0) throw usageError(`"${text}" must be ROLE:NAME`);
  if (isClientRole(role)) return { kind: 'client', role, name: parseClientName(name) } as const;
  throw new RaftctlError('E_USAGE', `there is no role "${role}"`, { facts: [`roles: ${clientRoles.join(', ')}`] });
}

/**
 * Creates certificates, and their CA unless it exists. It never overwrites a file.
 * @throws RaftctlError E_CONFLICT if a file exists, E_REFUSED for an authority or a folder of another user, E_USAGE
 * for an invalid plan or folder
 */
export function createCerts(plan: CertsPlan, now: Date) {
  const { dir, nodes, clients, days } = plan;
  if (plan.clusterId !== undefined && !isClusterId(plan.clusterId)) {
    throw usageError(`--cluster-id ${plan.clusterId}: must be 32 lower-case hex digits`);
  }
  const wanted = [
    ...nodes.map(({ id, hosts }) => ({ file: `node-${id}`, hosts, who: { kind: 'node', nodeId: id } as const })),
    ...clients.map((who) => ({ file: who.name, hosts: [], who })),
  ];
  if (wanted.length === 0) throw usageError('nothing to make: give --node ID=HOST or --client ROLE:NAME');
  requireOwnFolder(dir);
  refuseTaken(dir, ['ca', ...wanted.map(({ file }) => file)]);
  const newFiles: NewFile[] = [];
  const { authority, clusterId } = openAuthority(plan, now, newFiles);
  const isNewCa = newFiles.length > 0;
  const { notBefore, notAfter } = validFor(days, now);
  requireLasting(authority, dir, now, days);
  const files = wanted.map(({ file, hosts, who }) => {
    const identity = { ...who, clusterId };
    const made = authority.issue({ name: file, identity, hosts, notBefore, notAfter });
    const [cert, key] = [join(dir, `${file}.pem`), join(dir, `${file}-key.pem`)];
    newFiles.push([key, made.key, 0o600], [cert, made.cert, 0o644]);
    return { identity: formatIdentity(identity), cert, key, expires: notAfter.toISOString() };
  });
  const written = writeAllOrNone(dir, newFiles);
  return { clusterId, dir, ca: join(dir, 'ca.pem'), isNewCa, files, written };
}

type NewFile = Parameters<typeof writeNewFile>;

/** Files of a failed attempt would block the next one. */
function writeAllOrNone(dir: string, files: readonly NewFile[]): WrittenFile[] {
  const written: WrittenFile[] = [];
  try {
    if (mkdirSync(dir, { recursive: true, mode: 0o700 }) !== undefined) chmodSync(dir, 0o700);
    for (const file of files) written.push(writeNewFile(...file));
    return written;
  } catch (thrown) {
    for (const { path } of written) rmSync(path);
    if (thrown instanceof RaftctlError) throw thrown;
    // Node's recursive mkdir reports a read-only file system as ENOENT.
    if (codeOf(thrown) === 'ENOENT') throw usageError(`--dir ${dir}: no folder can be made there`);
    return cannotWrite(dir)(thrown);
  }
}

/** Checks all file names before the first file is written. */
function refuseTaken(dir: string, names: readonly string[]): void {
  const [authority = [], ...others] = names.map((name) => [`${name}.pem`, `${name}-key.pem`]);
  const files = others.flat();
  const twice = findDuplicate([...authority, ...files]);
  if (twice !== undefined) throw usageError(`two files would be called ${twice}`);
  const there = files.find((file) => existsSync(join(dir, file)));
  if (there === undefined) return;
  throw new RaftctlError('E_CONFLICT', `${join(dir, there)} already exists, and is not overwritten`, {
    hint: 'for a later expiry: raftctl certs renew --help; for a new key or name, move the certificate and its key away',
  });
}

/** Loads the authority, or creates one and adds its files to `newFiles`. */
function openAuthority({ dir, clusterId }: CertsPlan, now: Date, newFiles: NewFile[]) {
  const [certFile, keyFile] = [join(dir, 'ca.pem'), join(dir, 'ca-key.pem')];
  if (existsSync(certFile)) return withClusterId(readAuthority(dir), certFile, clusterId);
  const ofCluster = clusterId ?? newClusterId();
  const authority = CertificateAuthority.create({
    name: `${authorityName}${ofCluster}`,
    ...validFor(authorityDays, now),
  });
  newFiles.push([keyFile, authority.exportKey(), 0o600], [certFile, authority.cert, 0o644]);
  return { authority, clusterId: ofCluster };
}

function withClusterId(authority: CertificateAuthority, certFile: string, wantedId: string | undefined) {
  const clusterId = authority.name.startsWith(authorityName) ? authority.name.slice(authorityName.length) : wantedId;
  if (clusterId === undefined) throw usageError(`${certFile} does not say its cluster: give --cluster-id`);
  if (wantedId !== undefined && wantedId !== clusterId) {
    throw new RaftctlError('E_CONFLICT', `${certFile} is the CA of cluster ${clusterId}, not of ${wantedId}`);
  }
  return { authority, clusterId };
}

/** The new files, and the next step. */
export async function certsText(data: CertsData, options: TableOptions): Promise<string> {
  const rows = data.files.map(({ identity, cert, key, expires }) => [identity, cert, key, expires.slice(0, 10)]);
  const table = await renderTable(['IDENTITY', 'CERTIFICATE', 'KEY', 'EXPIRES'], rows, options, ['IDENTITY']);
  const authority = data.isNewCa ? `${data.ca}, which is new` : data.ca;
  return `${table}\n\ncluster id  ${data.clusterId}\nCA          ${authority}\n\nnext, for an empty cluster: raftctl cluster bootstrap --peer ID=HOST:PORT …`;
}

/** Writes a token to a new file. The result has the line for the nodes, and never the token itself. */
export function makeToken(name: string, role: ClientRole, file: string) {
  parseClientName(name);
  const token = newToken();
  const written = writeNewFile(file, `${token}\n`, 0o600);
  return { name, role, file, line: tokenLine(role, name, token), written: [written] };
}

function parseClientName(text: string): string {
  if (isClientName(text)) return text;
  throw usageError(`"${text}" is not a valid name: it must be 1 to 64 letters, digits and . _ @ -`);
}
