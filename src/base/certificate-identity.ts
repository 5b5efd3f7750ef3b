import { type ClientRole, isClientRole } from './permissions.js';

/**
 * The holder of a certificate: a node, or a client with a role. The identity is a SPIFFE URI among the subject
 * alternative names. The common name is ignored.
 *
 *     spiffe://raftctl/<cluster id>/node/<node id>
 *     spiffe://raftctl/<cluster id>/<role>/<name>
 */
export type CertificateIdentity =
  | { readonly kind: 'node'; readonly clusterId: string; readonly nodeId: number }
  | { readonly kind: 'client'; readonly clusterId: string; readonly role: ClientRole; readonly name: string };

export type NodeCertificateIdentity = Extract<CertificateIdentity, { kind: 'node' }>;

const prefix = 'spiffe://raftctl/';

/** Whether the text is a valid name for a client certificate or a token. */
export function isClientName(text: string): boolean {
  return /^[A-Za-z0-9._@-]{1,64}$/.test(text);
}

/** A cluster id has 128 bits, written as 32 lower-case hex digits. */
export function isClusterId(text: string): boolean {
  return /^[0-9a-f]{32}$/.test(text);
}

/** The URI of an identity. */
export function formatIdentity(identity: CertificateIdentity): string {
  const who = identity.kind === 'node' ? `node/${identity.nodeId}` : `${identity.role}/${identity.name}`;
  return `${prefix}${identity.clusterId}/${who}`;
}

/** Returns undefined if the URI is not a valid identity. */
export function parseIdentity(uri: string): CertificateIdentity | undefined {
  if (!uri.startsWith(prefix)) return undefined;
  const [clusterId = '', kind = '', name = '', ...more] = uri.slice(prefix.length).split('/');
  if (more.length > 0 || !isClusterId(clusterId)) return undefined;
  if (kind === 'node') {
    const nodeId = /^[1-9][0-9]{0,15}$/.test(name) ? Number(name) : Number.NaN;
    return Number.isSafeInteger(nodeId) ? { kind, clusterId, nodeId } : undefined;
  }
  return isClientRole(kind) && isClientName(name) ? { kind: 'client', clusterId, role: kind, name } : undefined;
}

/** The verified certificate of a gRPC caller; undefined without one, or if the connection is closed. */
export function certificateOf<Certificate>(call: {
  getAuthContext(): { sslPeerCertificate?: Certificate };
}): Certificate | undefined {
  try {
    return call.getAuthContext().sslPeerCertificate;
  } catch {
    // grpc-js throws if the socket is destroyed but its HTTP/2 session is still open.
    return undefined;
  }
}

/** Whether subject alternative names try to give an identity, be it valid or not. */
export function claimsIdentity(subjectAltName = ''): boolean {
  return subjectAltName.toLowerCase().includes(prefix);
}

/**
 * Finds the identity in subject alternative names as Node prints them: `DNS:localhost, URI:spiffe://…`. Node quotes
 * names with special characters, so one name cannot inject another.
 * @returns undefined unless all names are well-formed and exactly one is an identity
 */
export function identityIn(subjectAltName: string | undefined): CertificateIdentity | undefined {
  let rest = subjectAltName ?? '';
  const found: CertificateIdentity[] = [];
  while (rest !== '') {
    const name = /^([A-Za-z ]+):("(?:[^"\\]|\\.)*"|[^",]*)(?:, |$)/.exec(rest);
    if (name === null) return undefined;
    const [whole, kind, value = ''] = name;
    rest = rest.slice(whole.length);
    const identity = kind === 'URI' ? parseIdentity(value) : undefined;
    if (identity !== undefined) found.push(identity);
    else if (kind === 'URI' && value.includes(prefix)) return undefined;
  }
  return found.length === 1 ? found[0] : undefined;
}
