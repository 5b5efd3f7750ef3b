import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { type ErrorDetails, messageOf, RaftctlError } from '../base/errors.js';

/** A PEM file, with its name for error messages. */
export interface PemFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Shorter RSA keys are insecure (NIST SP 800-57). */
const rsaBitsMin = 2048;

/**
 * Validates a certificate and its key. TLS would also fail, but its errors do not name the file.
 * @param nowMs Unix time
 * @throws RaftctlError E_TLS
 */
export function checkCertifiedKey(cert: PemFile, key: PemFile, nowMs: number): X509Certificate {
  const certificate = certificateIn(cert);
  const privateKey = keyIn(key);
  checkStrength(
    cert.name,
    parse(`the key of the certificate ${cert.name}`, () => certificate.publicKey),
  );
  if (!certificate.checkPrivateKey(privateKey)) {
    throw refusal(`the certificate ${cert.name} does not match the key ${key.name}`, {
      hint: 'if the file holds a chain, the leaf certificate must come first',
    });
  }
  checkTimes(cert.name, certificate, nowMs);
  return certificate;
}

const certificatePattern = /-----BEGIN ((?:X509 |TRUSTED )?CERTIFICATE)-----[^-]*(?:-----END \1-----)?/g;

/** Parses all certificates of a CA file or a chain. @throws RaftctlError E_TLS unless it has some, all intact */
export function certificatesIn(file: PemFile): X509Certificate[] {
  certificateIn(file);
  const blocks = Buffer.from(file.bytes).toString('latin1').match(certificatePattern) ?? [];
  return blocks.map((pem, at) => parse(`certificate ${at + 1} in ${file.name}`, () => new X509Certificate(pem)));
}

/** Longest certificate chain that is followed. */
const chainMax = 10;

/** Whether one of the authorities has signed the certificate, or a link of its chain. */
export function isCertifiedBy(authorities: readonly X509Certificate[], certificate: X509Certificate): boolean {
  let link: X509Certificate | undefined = certificate;
  for (let links = 0; link !== undefined && links < chainMax; links++) {
    const { fingerprint256 } = link;
    const issued = link;
    const isOurs = (authority: X509Certificate) =>
      authority.fingerprint256 === fingerprint256 ||
      (issued.checkIssued(authority) && issued.verify(authority.publicKey));
    if (authorities.some(isOurs)) return true;
    link = link.issuerCertificate;
  }
  return false;
}

/** Parses the first certificate of the file. */
function certificateIn({ name, bytes }: PemFile): X509Certificate {
  const text = Buffer.from(bytes).toString('latin1');
  if (!text.includes('-----BEGIN ')) throw refusal(`${name} is not a certificate: it is not a PEM file`);
  if (!/-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----/.test(text)) {
    throw refusal(`${name} holds no certificate`, isKey(text) ? { hint: 'it holds a key: are the two swapped?' } : {});
  }
  return parse(`the certificate in ${name}`, () => new X509Certificate(bytes));
}

function keyIn({ name, bytes }: PemFile): KeyObject {
  const text = Buffer.from(bytes).toString('latin1');
  if (!text.includes('-----BEGIN ')) throw refusal(`${name} is not a private key: it is not a PEM file`);
  if (!isKey(text)) {
    const hint = text.includes('CERTIFICATE-----') ? 'it holds a certificate: are the two swapped?' : undefined;
    throw refusal(`${name} holds no private key`, { hint });
  }
  if (/-----BEGIN ENCRYPTED |Proc-Type: *4, *ENCRYPTED/.test(text)) {
    throw refusal(`the private key ${name} is encrypted, and passphrases are not supported`, {
      hint: `openssl pkey -in ${name} -out PLAIN, with mode 0600`,
    });
  }
  return parse(`the private key in ${name}`, () => createPrivateKey(Buffer.from(bytes)));
}

function parse<T>(subject: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw refusal(`${subject} is damaged`, { facts: [messageOf(cause)], cause });
  }
}

function isKey(text: string): boolean {
  return text.includes('PRIVATE KEY-----');
}

function checkStrength(name: string, { asymmetricKeyType, asymmetricKeyDetails }: KeyObject): void {
  const bits = asymmetricKeyDetails?.modulusLength;
  if (asymmetricKeyType !== 'rsa' || bits === undefined || bits >= rsaBitsMin) return;
  throw refusal(`the key of the certificate ${name} is too weak: RSA of ${bits} bits`, {
    hint: `use ${rsaBitsMin} bits or more, or an elliptic curve key`,
  });
}

function checkTimes(name: string, { validFrom, validTo }: X509Certificate, nowMs: number): void {
  const details = { facts: [`the clock of this machine says ${new Date(nowMs).toUTCString()}`] };
  if (nowMs > Date.parse(validTo)) throw refusal(`the certificate ${name} has expired on ${validTo}`, details);
  if (nowMs < Date.parse(validFrom)) throw refusal(`the certificate ${name} is not valid before ${validFrom}`, details);
}

function refusal(message: string, details: ErrorDetails = {}): RaftctlError {
  return new RaftctlError('E_TLS', message, details);
}
