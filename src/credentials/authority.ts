import {
  createHash,
  createPrivateKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { ipBytes } from '../base/address.js';
import { type CertificateIdentity, formatIdentity } from '../base/certificate-identity.js';
import * as der from './der.js';

/** A certificate and its private key, as PEM text. */
export interface CertifiedKey {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateRequest {
  /** The common name. It is for display only. */
  readonly name: string;
  readonly identity?: CertificateIdentity | undefined;
  /** Host names and IP addresses at which the holder may be dialled. */
  readonly hosts?: readonly string[];
  readonly notBefore: Date;
  readonly notAfter: Date;
}

const ids = {
  ecdsaWithSha256: '1.2.840.10045.4.3.2',
  commonName: '2.5.4.3',
  subjectKeyIdentifier: '2.5.29.14',
  keyUsage: '2.5.29.15',
  subjectAltName: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  authorityKeyIdentifier: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
  serverAuth: '1.3.6.1.5.5.7.3.1',
  clientAuth: '1.3.6.1.5.5.7.3.2',
} as const;

const signatureAlgorithm = der.sequence(der.objectId(ids.ecdsaWithSha256));

/** Key usage bits (RFC 5280 §4.2.1.3). */
const usage = { digitalSignature: 0x80, certificateSigning: 0x04, revocationListSigning: 0x02 } as const;

/** Issues X.509 v3 certificates (RFC 5280) with P-256 keys, for tests and small clusters. It has no revocation. */
export class CertificateAuthority {
  private constructor(
    readonly name: string,
    /** The authority's certificate, as PEM text. */
    readonly cert: string,
    private readonly key: KeyObject,
  ) {}

  /** Creates a self-signed authority. */
  static create(request: Pick<CertificateRequest, 'name' | 'notBefore' | 'notAfter'>): CertificateAuthority {
    const { privateKey, publicKey } = newKey();
    const extensions = [
      extension(ids.basicConstraints, der.sequence(der.boolean(true), der.integer(Buffer.of(0))), 'critical'),
      extension(ids.keyUsage, usageBits(usage.certificateSigning | usage.revocationListSigning), 'critical'),
      extension(ids.subjectKeyIdentifier, der.octetString(keyIdentifier(publicKey))),
    ];
    const cert = certify(request, publicKey, extensions, { subject: commonName(request.name), key: privateKey });
    return new CertificateAuthority(request.name, cert, privateKey);
  }

  /** @throws Error if the certificate and the key are not those of one authority */
  static load({ cert, key }: CertifiedKey): CertificateAuthority {
    const certificate = new X509Certificate(cert);
    const privateKey = createPrivateKey(key);
    if (!certificate.checkPrivateKey(privateKey)) throw new Error('the key does not match the certificate');
    if (!certificate.ca) throw new Error('the certificate is not a CA certificate');
    if (privateKey.asymmetricKeyType !== 'ec') throw new Error('its key is not an elliptic curve key');
    const name = /^CN=(.*)$/.exec(certificate.subject)?.[1];
    if (name === undefined) throw new Error('the CA was not made by raftctl certs create');
    return new CertificateAuthority(name, cert, privateKey);
  }

  /** The private key, as PEM text. */
  exportKey(): string {
    return exportKey(this.key);
  }

  /** Creates a key and its certificate. Only a certificate with hosts is also valid for a server. */
  issue(request: CertificateRequest): CertifiedKey {
    const { privateKey, publicKey } = newKey();
    const { hosts = [], identity } = request;
    const purposes = hosts.length > 0 ? [ids.serverAuth, ids.clientAuth] : [ids.clientAuth];
    const names = [
      ...(identity === undefined ? [] : [der.taggedBytes(6, Buffer.from(formatIdentity(identity)))]),
      ...hosts.map(hostName),
    ];
    const { subject, keyId } = issuerOf(new X509Certificate(this.cert));
    const extensions = [
      extension(ids.basicConstraints, der.sequence(), 'critical'),
      extension(ids.keyUsage, usageBits(usage.digitalSignature), 'critical'),
      extension(ids.extendedKeyUsage, der.sequence(...purposes.map(der.objectId))),
      extension(ids.subjectKeyIdentifier, der.octetString(keyIdentifier(publicKey))),
      ...(keyId ? [extension(ids.authorityKeyIdentifier, der.sequence(der.taggedBytes(0, keyId)))] : []),
      ...(names.length === 0 ? [] : [extension(ids.subjectAltName, der.sequence(...names))]),
    ];
    const cert = certify(request, publicKey, extensions, { subject, key: this.key });
    return { cert, key: exportKey(privateKey) };
  }

  /**
   * Signs one of its certificates again, with a new serial number and new dates. The key, the subject and all
   * extensions stay, byte for byte.
   * @returns PEM text
   */
  renew(
    certificate: X509Certificate,
    { notBefore, notAfter }: Pick<CertificateRequest, 'notBefore' | 'notAfter'>,
  ): string {
    const fields = der.partsOf(der.partsOf(certificate.raw)[0]!);
    const serialAt = serialPlace(fields);
    const [issuer, validity] = [fields[serialAt + 2]!, der.sequence(der.time(notBefore), der.time(notAfter))];
    return signed(fields.toSpliced(serialAt, 4, newSerial(), signatureAlgorithm, issuer, validity), this.key);
  }
}

/** A certificate must repeat the subject and the key identifier of its authority. Each tool computes another identifier. */
function issuerOf({ raw }: X509Certificate): { subject: Buffer; keyId: Buffer | undefined } {
  const fields = der.partsOf(der.partsOf(raw)[0]!);
  const extensions = fields.at(-1)?.[0] === 0xa3 ? der.partsOf(der.contentOf(fields.at(-1)!)).map(der.partsOf) : [];
  const value = extensions.find(([id]) => id?.equals(der.objectId(ids.subjectKeyIdentifier)))?.at(-1);
  return { subject: fields[serialPlace(fields) + 4]!, keyId: value && der.contentOf(der.contentOf(value)) };
}

/** Version 1 has no field for the version before the serial number (RFC 5280 §4.1). */
const serialPlace = (fields: readonly Buffer[]) => (fields[0]?.[0] === 0xa0 ? 1 : 0);

/** Signs a certificate and returns it as PEM text. */
function certify(
  { name, notBefore, notAfter }: CertificateRequest,
  publicKey: KeyObject,
  extensions: readonly Buffer[],
  signer: { readonly subject: Buffer; readonly key: KeyObject },
): string {
  const fields = [
    der.tagged(0, der.integer(Buffer.of(2))),
    newSerial(),
    signatureAlgorithm,
    signer.subject,
    der.sequence(der.time(notBefore), der.time(notAfter)),
    commonName(name),
    publicKey.export({ type: 'spki', format: 'der' }),
    der.tagged(3, der.sequence(...extensions)),
  ];
  return signed(fields, signer.key);
}

function signed(fields: readonly Uint8Array[], key: KeyObject): string {
  const body = der.sequence(...fields);
  const certificate = der.sequence(body, signatureAlgorithm, der.bitString(sign('sha256', body, key)));
  return new X509Certificate(certificate).toString();
}

function newSerial(): Buffer {
  const serial = randomBytes(16);
  // The serial number must be positive and minimally encoded (RFC 5280 §4.1.2.2).
  serial[0] = ((serial[0] ?? 0) & 0x7f) | 0x40;
  return der.integer(serial);
}

const newKey = () => generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
const exportKey = (key: KeyObject) => key.export({ type: 'pkcs8', format: 'pem' }).toString();
const commonName = (text: string) =>
  der.sequence(der.set(der.sequence(der.objectId(ids.commonName), der.utf8String(text))));

function extension(id: string, value: Uint8Array, critical?: 'critical'): Buffer {
  const flag = critical === undefined ? [] : [der.boolean(true)];
  return der.sequence(der.objectId(id), ...flag, der.octetString(value));
}

/** DER requires trailing zero bits to be declared as unused. */
function usageBits(bits: number): Buffer {
  let unused = 0;
  while (unused < 7 && (bits & (1 << unused)) === 0) unused++;
  return der.bitString(Buffer.of(bits), unused);
}

/** Like method 1 of RFC 5280 §4.2.1.2, but with truncated SHA-256. The identifier only needs to be unique. */
function keyIdentifier(publicKey: KeyObject): Buffer {
  const encoded = publicKey.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(encoded).digest().subarray(0, 20);
}

/** A subject alternative name: dNSName or iPAddress. */
function hostName(host: string): Buffer {
  return isIP(host) === 0 ? der.taggedBytes(2, Buffer.from(host)) : der.taggedBytes(7, ipBytes(host));
}
