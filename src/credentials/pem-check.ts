import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { type ErrorDetails, messageOf, RaftctlError } from '../base/errors.js';
import { strayFacts } from '../base/pasted-text.js';
import { objectId, sequence } from './der.js';

/** A PEM file, with its name for error messages. */
export interface PemFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Shorter RSA keys are insecure (NIST SP 800-57). */
const rsaBitsMin = 2048;

/**
 * Validates a certificate and its key. TLS would also fail, but its errors do not name the file.
 * @param nowMs Unix time; undefined to accept any dates
 * @throws RaftctlError E_TLS
 */
export function checkCertifiedKey(cert: PemFile, key: PemFile, nowMs: number | undefined): X509Certificate {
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
  if (nowMs !== undefined) checkTimes(cert.name, certificate, nowMs);
  return certificate;
}

const certificatePattern = /-----BEGIN ((?:X509 |TRUSTED )?CERTIFICATE)-----[^-]*(?:-----END \1-----)?/g;

/** Parses all certificates of a CA file or a chain. @throws RaftctlError E_TLS unless it has some, all intact */
export function certificatesIn(file: PemFile): X509Certificate[] {
  certificateIn(file);
  const blocks = Buffer.from(file.bytes).toString('latin1').match(certificatePattern) ?? [];
  return blocks.map((pem, at) =>
    parse(`certificate ${at + 1} in ${file.name}`, () => new X509Certificate(pem), file.bytes),
  );
}

/** Replaces the first certificate of a PEM file. The rest, such as its chain, stays. */
export function withFirstCertificate(text: string, pem: string): string {
  return text.replace(new RegExp(certificatePattern.source), () => pem.trimEnd());
}

const anyExtendedKeyUsage = '2.5.29.37.0';

/**
 * The CA file for a TLS server, in which every authority is a trust anchor. Node's servers ignore the option
 * `allowPartialTrustChain`, so each intermediate is marked as trusted, as by `openssl x509 -addtrust`. The mark
 * overrides the extended key usages of the certificate, so it repeats them.
 */
export function asTrustAnchors(ca: Uint8Array): string {
  return Buffer.from(ca)
    .toString('latin1')
    .replace(certificatePattern, (pem, label: string) => {
      const certificate = new X509Certificate(pem);
      if (label.startsWith('TRUSTED') || certificate.checkIssued(certificate)) return pem;
      const trust = sequence(sequence(...(certificate.keyUsage ?? [anyExtendedKeyUsage]).map(objectId)));
      const lines = Buffer.concat([certificate.raw, trust])
        .toString('base64')
        .replace(/.{1,64}/g, '$&\n');
      return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----`;
    });
}

/** Longest certificate chain that is followed. */
const chainMax = 10;

/** Whether one of the authorities has signed the certificate, or a link of its chain. Each link must sign the last. */
export function isCertifiedBy(authorities: readonly X509Certificate[], certificate: X509Certificate): boolean {
  let link = certificate;
  for (let links = 0; links < chainMax; links++) {
    const isOurs = (one: X509Certificate) => one.fingerprint256 === link.fingerprint256 || hasSigned(one, link);
    if (authorities.some(isOurs)) return true;
    // The peer chooses this chain, and TLS ignores the certificates that it does not need.
    const next = link.issuerCertificate;
    if (next === undefined || !hasSigned(next, link)) return false;
    link = next;
  }
  return false;
}

function hasSigned(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** Parses the first certificate of the file. */
function certificateIn({ name, bytes }: PemFile): X509Certificate {
  const text = Buffer.from(bytes).toString('latin1');
  if (!text.includes('-----BEGIN ')) {
    throw refusal(`${name} is not a certificate: it is not a PEM file`, { facts: pasteFacts(bytes) });
  }
  if (!/-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----/.test(text)) {
    throw refusal(`${name} holds no certificate`, isKey(text) ? { hint: 'it holds a key: are the two swapped?' } : {});
  }
  return parse(`the certificate in ${name}`, () => new X509Certificate(bytes), bytes);
}

function keyIn({ name, bytes }: PemFile): KeyObject {
  const text = Buffer.from(bytes).toString('latin1');
  if (!text.includes('-----BEGIN ')) {
    throw refusal(`${name} is not a private key: it is not a PEM file`, { facts: pasteFacts(bytes) });
  }
  if (!isKey(text)) {
    const hint = text.includes('CERTIFICATE-----') ? 'it holds a certificate: are the two swapped?' : undefined;
    throw refusal(`${name} holds no private key`, { hint });
  }
  if (/-----BEGIN ENCRYPTED |Proc-Type: *4, *ENCRYPTED/.test(text)) {
    throw refusal(`the private key ${name} is encrypted, and passphrases are not supported`, {
      hint: `openssl pkey -in ${name} -out PLAIN, with mode 0600`,
    });
  }
  return parse(`the private key in ${name}`, () => createPrivateKey(Buffer.from(bytes)), bytes);
}

/** @param file searched for the cause of a failure */
function parse<T>(subject: string, read: () => T, file: Uint8Array = new Uint8Array()): T {
  try {
    return read();
  } catch (cause) {
    throw refusal(`${subject} is damaged`, { facts: [...pasteFacts(file), messageOf(cause)], cause });
  }
}

/** Damage that PEM text takes in a YAML file, a JSON string or a variable. */
const pasteMarks = [
  [/^LS0tLS1CRUdJTi/, 'it is encoded once more, as in a Kubernetes secret; decode it with base64 -d'],
  [/-----\\[nr]/, 'its line ends are written as \\n; replace them with real ones'],
  [/^[ \t]+-----(?:BEGIN|END) /m, 'its lines are indented; remove the spaces in front'],
  [/-----BEGIN [A-Z0-9 ]{1,40}----- ?[A-Z]/, 'its lines are joined; put the variable in quotes when you write it'],
] as const;

function pasteFacts(bytes: Uint8Array): string[] {
  const text = new TextDecoder().decode(bytes);
  if (text.includes('\ufffd')) return ['it is not UTF-8 text: it may be DER, an archive or UTF-16'];
  const mark = pasteMarks.find(([pattern]) => pattern.test(text));
  return mark === undefined ? strayFacts(text) : [mark[1]];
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
