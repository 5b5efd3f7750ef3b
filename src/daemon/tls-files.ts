import { X509Certificate } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { duplexPair } from 'node:stream';
import {
  checkServerIdentity,
  connect,
  createSecureContext,
  createServer,
  type PeerCertificate,
  type SecureContext,
  type SecureContextOptions,
} from 'node:tls';
import { parseAddress } from '../base/address.js';
import { identityIn, type NodeCertificateIdentity } from '../base/certificate-identity.js';
import { messageOf, RaftctlError, refusePemAsPath } from '../base/errors.js';
import { refuseOpenFile } from '../base/file-access.js';
import { asTrustAnchors, certificatesIn, checkCertifiedKey, isCertifiedBy } from '../credentials/index.js';
import { CREDENTIAL_BYTES_MAX, readInputFile } from '../input/read-input.js';
import type { NodeCertificate } from '../node/options.js';
import type { TlsFiles } from './daemon-options.js';

/** The validated contents of the TLS files. */
export interface TlsMaterial extends SecureContextOptions {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
  /** The certificates in `ca`. */
  readonly authorities: readonly X509Certificate[];
  /** The authorities that have signed `cert`, or its chain. */
  readonly issuers: readonly X509Certificate[];
  /** For dialling peers. Creating one blocks the loop for milliseconds, and a dead peer is dialled twice a second. */
  readonly dialContext: SecureContext;
  readonly identity: NodeCertificateIdentity;
  /** The facts that other nodes are told. */
  readonly shown: NodeCertificate;
  /** When `cert` becomes valid, in Unix milliseconds. */
  readonly startsMs: number;
}

/**
 * Reads a node's certificate, key and authority. The certificate must name `nodeId`.
 * @throws RaftctlError E_TLS if a file is missing or invalid, other users can read the key, or two nodes with
 * these files would refuse each other
 */
export async function readTlsFiles(files: TlsFiles, nodeId: number): Promise<TlsMaterial> {
  for (const path of [files.ca, files.cert, files.key]) refusePemAsPath(path);
  // If the key file is missing, reading it reports that.
  const keyStats = await stat(files.key).catch(() => undefined);
  if (keyStats !== undefined) refuseOpenFile(files.key, keyStats, process, { code: 'E_TLS', isSecret: true });
  const [ca, cert, key] = await Promise.all([readPem(files.ca), readPem(files.cert), readPem(files.key)]);
  const authorities = certificatesIn({ name: files.ca, bytes: ca });
  const certificate = checkCertifiedKey({ name: files.cert, bytes: cert }, { name: files.key, bytes: key }, Date.now());
  let dialContext: SecureContext;
  try {
    dialContext = createSecureContext({ ca, cert, key, allowPartialTrustChain: true });
  } catch (cause) {
    throw new RaftctlError('E_TLS', `the certificate ${files.cert} cannot be used with the key ${files.key}`, {
      facts: [messageOf(cause)],
      cause,
    });
  }
  const identity = checkIdentity(files.cert, certificate, nodeId);
  const chain = certificatesIn({ name: files.cert, bytes: cert });
  const issuers = authorities.filter((authority) => chain.some((link) => isCertifiedBy([authority], link)));
  if (issuers.length === 0) {
    throw new RaftctlError('E_TLS', `no CA in ${files.ca} has signed the certificate ${files.cert}`, {
      hint: 'give the CA file of the cluster; if an intermediate CA has signed it, append that to the certificate',
    });
  }
  const problem = await handshakeProblem({ ca, cert, key, dialContext });
  if (problem !== undefined) throw new RaftctlError('E_TLS', `TLS refuses the certificate ${files.cert} ${problem}`);
  return {
    ca,
    cert,
    key,
    authorities,
    issuers,
    dialContext,
    identity,
    shown: nodeCertificate({ cert, authorities }),
    startsMs: Math.max(0, Date.parse(certificate.validFrom)),
  };
}

/**
 * Why two nodes with these files would refuse each other; undefined if they would not. A handshake in memory lets
 * OpenSSL judge key usages, path lengths and extensions.
 */
async function handshakeProblem({
  ca,
  cert,
  key,
  dialContext,
}: Pick<TlsMaterial, 'ca' | 'cert' | 'key' | 'dialContext'>): Promise<string | undefined> {
  const [accepted, socket] = duplexPair();
  const server = createServer({ ca: asTrustAnchors(ca), cert, key, requestCert: true, rejectUnauthorized: false });
  const asClient = new Promise<string | undefined>((resolve) => {
    server.on('tlsClientError', ({ message }) => resolve(`as a client: ${message}`));
    server.on('secureConnection', ({ authorized, authorizationError }) =>
      resolve(authorized ? undefined : `as a client: ${authorizationError}`),
    );
  });
  server.emit('connection', accepted);
  const client = connect({ socket, secureContext: dialContext, checkServerIdentity: () => undefined });
  const asServer = new Promise<string | undefined>((resolve) => {
    client.on('error', ({ message }) => resolve(`as a server: ${message}`));
    client.on('secureConnect', () => resolve(undefined));
  });
  const problem = (await asServer) ?? (await asClient);
  client.destroy();
  return problem;
}

/** The names and expiry of a certificate, and the host name check that TLS would make. It expires with its chain. */
export function nodeCertificate({ cert, authorities }: Pick<TlsMaterial, 'cert' | 'authorities'>): NodeCertificate {
  const certificate = new X509Certificate(cert);
  const { subjectAltName = '' } = certificate;
  const [, ...chain] = certificatesIn({ name: 'the certificate file', bytes: cert });
  const names = subjectAltName === '' ? [] : subjectAltName.split(', ');
  const whole = certificate.toLegacyObject();
  return {
    names: names.slice(0, certificateNamesMax),
    endsMs: endOf(certificate, [...chain, ...authorities]),
    covers: (address) => mismatchAt(address, whole) === undefined,
    // The check reads only these fields.
    mismatch: (address, shown) =>
      mismatchAt(address, { subject: {}, subjectaltname: shown.join(', ') } as PeerCertificate),
  };
}

function mismatchAt(address: string, certificate: PeerCertificate): string | undefined {
  const { host = '' } = parseAddress(address) ?? {};
  try {
    return checkServerIdentity(host, certificate)?.message;
  } catch (thrown) {
    // The names may come from another node, and be malformed.
    return messageOf(thrown);
  }
}

const certificateNamesMax = 64;

/** When the longest-lived chain from a certificate through `others` expires, in Unix milliseconds. */
function endOf(certificate: X509Certificate, others: readonly X509Certificate[]): number {
  const issuers = others.filter((other) => isCertifiedBy([other], certificate));
  const rest = others.filter((other) => !issuers.includes(other));
  const ends = issuers.map((issuer) => endOf(issuer, rest));
  return Math.min(Date.parse(certificate.validTo), ends.length === 0 ? Infinity : Math.max(...ends));
}

function readPem(path: string): Promise<Buffer> {
  return readInputFile(path, { bytesMax: CREDENTIAL_BYTES_MAX }).catch((cause: unknown) => {
    throw new RaftctlError('E_TLS', messageOf(cause), { cause });
  });
}

function checkIdentity(path: string, { subjectAltName }: X509Certificate, nodeId: number): NodeCertificateIdentity {
  const identity = identityIn(subjectAltName);
  if (identity?.kind !== 'node') {
    throw new RaftctlError('E_TLS', `the certificate ${path} is not that of a node`, {
      facts: [
        `its names are ${subjectAltName ?? 'none'}`,
        'expected a URI spiffe://raftctl/<cluster id>/node/<node id>',
      ],
      hint: 'raftctl certs create --help',
    });
  }
  if (identity.nodeId === nodeId) return identity;
  throw new RaftctlError('E_TLS', `the certificate ${path} is that of node ${identity.nodeId}, not of node ${nodeId}`);
}
