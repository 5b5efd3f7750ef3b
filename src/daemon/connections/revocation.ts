import { X509Certificate } from 'node:crypto';
import type { SecureContextOptions } from 'node:tls';
import { identityIn } from '../../base/certificate-identity.js';

const pemPattern = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** Certificates between that of a caller and an authority; nobody has so many. */
const chainMax = 10;

/** The authorities in a PEM file. */
export function readAuthorities(ca: SecureContextOptions['ca']): readonly X509Certificate[] {
  return [...String(ca).matchAll(pemPattern)].map(([pem]) => new X509Certificate(pem));
}

/**
 * Why a connection that was let in with a certificate would be refused now; undefined if it would not. A node whose certificate has ended stays until its connection breaks:
 * a cluster must not stop at night because all its certificates end at one moment.
 * @param nowMs milliseconds since 1970-01-01 UTC
 */
export function revocationOf(
  certificate: X509Certificate | undefined,
  authorities: readonly X509Certificate[],
  nowMs: number,
): string | undefined {
  if (certificate === undefined) return undefined;
  if (!isCertifiedBy(authorities, certificate)) return 'the authority of its certificate is none of ours any more';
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
