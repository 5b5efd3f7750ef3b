import { X509Certificate } from 'node:crypto';
import type { SecureContextOptions } from 'node:tls';
import { identityIn } from '../../base/certificate-identity.js';

const pemPattern = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** Longest certificate chain that is followed. */
const chainMax = 10;

/** The authorities in a PEM file. */
export function readAuthorities(ca: SecureContextOptions['ca']): readonly X509Certificate[] {
  return [...String(ca).matchAll(pemPattern)].map(([pem]) => new X509Certificate(pem));
}

/**
 * Why the certificate of an open connection is no longer valid; undefined if it is. Expired node certificates are
 * tolerated, because they often all expire at once, which would stop the cluster.
 * @param nowMs Unix milliseconds
 */
export function revocationOf(
  certificate: X509Certificate | undefined,
  authorities: readonly X509Certificate[],
  nowMs: number,
): string | undefined {
  if (certificate === undefined) return undefined;
  if (!isCertifiedBy(authorities, certificate)) return 'the authority of its certificate is no longer trusted';
  const isNode = identityIn(certificate.subjectAltName)?.kind === 'node';
  return !isNode && Date.parse(certificate.validTo) < nowMs ? 'its certificate has expired' : undefined;
}

function isCertifiedBy(authorities: readonly X509Certificate[], certificate: X509Certificate): boolean {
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
