/** How a client secures its channels: which authorities it trusts, and which name it expects. */
import {
  checkServerIdentity,
  createSecureContext,
  getCACertificates,
  type PeerCertificate,
  type SecureContext,
} from 'node:tls';
import { type ChannelCredentials, type ChannelOptions, credentials } from '@grpc/grpc-js';
import { parseAddress, serverNameFor } from '../base/address.js';

/** The credentials of a channel, and the options that go with them. */
interface Security {
  readonly credentials: ChannelCredentials;
  readonly options: ChannelOptions;
}

interface Verification {
  /** Runs after the certificate and its name have been verified. */
  readonly check?: ((certificate: PeerCertificate) => Error | undefined) | undefined;
  readonly rejectUnauthorized?: boolean;
}

export const plainText: Security = { credentials: credentials.createInsecure(), options: {} };

/** For raftctl's nodes. A public authority must not certify a node, so the system's store does not count. */
export function nodeContext(tls: TlsOptions | undefined): SecureContext {
  return contextOf(tls, () => getCACertificates('extra'));
}

/** For the servers of other products. Without `tls.ca`, it trusts the system's store and Node's own. */
export function foreignContext(tls: TlsOptions | undefined): SecureContext {
  return contextOf(tls, () => [...new Set([...getCACertificates('system'), ...getCACertificates('default')])]);
}

/** Every trusted certificate is a trust anchor, as in Go. By default, OpenSSL would also want its root. */
function contextOf(tls: TlsOptions | undefined, defaultAuthorities: () => string[]): SecureContext {
  const [ca, key, cert] = [tls?.ca, tls?.key, tls?.cert].map((pem) => (pem === undefined ? pem : Buffer.from(pem)));
  return createSecureContext({ ca: ca ?? defaultAuthorities(), key, cert, allowPartialTrustChain: true });
}

/** The name that the certificate of the server at this address must have. */
export function expectedName(address: string, tls: TlsOptions | undefined): string {
  return tls?.serverName || (parseAddress(address)?.host ?? 'localhost');
}

export function tlsSecurity(context: SecureContext, name: string, { check, ...verify }: Verification): Security {
  return {
    credentials: credentials.createFromSecureContext(context, {
      ...verify,
      checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate) ?? check?.(certificate),
    }),
    options: { 'grpc.ssl_target_name_override': serverNameFor(name) },
  };
}

/** TLS credentials, as the contents of PEM files. */
export interface TlsOptions {
  /** The authorities that sign the nodes' certificates. Default: only those of `NODE_EXTRA_CA_CERTS`. */
  readonly ca?: string | Uint8Array;
  /** The client certificate. Requires `key`. */
  readonly cert?: string | Uint8Array;
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array;
  /** The name to expect in the nodes' certificates. Default: the dialled host. */
  readonly serverName?: string;
}
