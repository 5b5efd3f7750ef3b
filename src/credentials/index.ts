/**
 * Creates and validates certificates and tokens. This folder reads no files and makes no authorization decisions.
 *
 *     authority.ts   issues and renews certificates with an identity (base/certificate-identity.ts)
 *     der.ts         encodes them
 *     pem-check.ts   validates PEM files
 *     token.ts       tokens and their hashes
 */
export { CertificateAuthority, type CertificateRequest, type CertifiedKey } from './authority.js';
export {
  asTrustAnchors,
  certificatesIn,
  checkCertifiedKey,
  isCertifiedBy,
  type PemFile,
  withFirstCertificate,
} from './pem-check.js';
export { isToken, newClusterId, newToken, tokenHash, tokenLine } from './token.js';
