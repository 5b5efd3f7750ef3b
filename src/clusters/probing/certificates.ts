/** Finds the certificates of a cluster and of this client. It only begins handshakes, and sends no secret. */

import { isLocalAddress, isSecureUrl, parseAddress, withoutScheme } from '../../base/address.js';
import { RaftctlError } from '../../base/errors.js';
import { memberName } from '../../base/member-id.js';
import type { Certificate, Member, NotChecked, Observation, SecurePort } from '../../model/observation.js';
import { foreignContext } from '../../rpc/tls.js';
import type { Target } from '../model.js';
import { certificatesIn, isSignedBy, probePort } from './port-probe.js';

/** A certificate, with the member, the endpoint or the client that presents it. */
export interface HeldCertificate extends Certificate {
  readonly holder: string;
}

export interface Inventory {
  /** A certificate is listed once for each holder and use. */
  readonly certificates: readonly HeldCertificate[];
  /** The certificates that may exist, and could not be read. */
  readonly notChecked: readonly NotChecked[];
}

/** The holder of the caller's own files. */
const thisClient = 'this client';

/** A port, or a failure to find it. */
interface HeldPort extends SecurePort {
  readonly holder: string;
  readonly use: 'server' | 'peer';
}

type Probe = (url: string) => Promise<SecurePort>;

/** @param seen the error if no member has answered. Then only the endpoints are known. */
export async function takeInventory(target: Target, seen: Observation | RaftctlError): Promise<Inventory> {
  const hasFailed = seen instanceof RaftctlError;
  const members = hasFailed ? [] : seen.members.filter(({ role }) => role !== 'none');
  const probe = proberFor(target);
  const known = members.flatMap(({ address = '', clientUrls = [] }) => [address, ...clientUrls]).map(withoutScheme);
  // An endpoint may be a load balancer, or a member under another name. One that has failed may want TLS.
  const others = target.endpoints.filter(
    (url) => !known.includes(withoutScheme(url)) && (hasFailed ? !url.startsWith('http://') : isSecureUrl(url)),
  );
  const [ofMembers, ofEndpoints] = await Promise.all([
    Promise.all(members.map((member) => portsOf(member, memberName(member.id, members), target, probe))),
    Promise.all(
      others.map(async (url) => ({ ...(await probe(url)), holder: withoutScheme(url), use: 'server' }) as const),
    ),
  ]);
  const ports = [...ofMembers.flat(), ...ofEndpoints];
  const presented = ports.flatMap(({ holder, use, certificates }) =>
    certificates.map((one) => ({ ...one, holder, use: one.use === 'authority' ? one.use : use })),
  );
  const usesTls = presented.length > 0 || target.endpoints.some(isSecureUrl);
  const trusted = certificatesIn(target.tls?.ca, 'authority');
  const unlisted = hasFailed ? seen.message : seen.isPartial && usesTls && 'the list of members could not be read';
  return {
    certificates: [...presented, ...(usesTls ? ownCertificates(target, trusted, presented) : [])],
    notChecked: [
      ...(unlisted ? [{ check: 'other members, and the ports for peers', reason: unlisted }] : []),
      ...ports.flatMap((port) => gapsOf(port, trusted)),
    ],
  };
}

function proberFor({ endpoints, discover, tls, dialTimeoutMs: timeoutMs }: Target): Probe {
  const context = foreignContext(tls);
  return async (url) => {
    const address = withoutScheme(url);
    const parsed = parseAddress(address);
    const skipped = (problem: string) => ({ address, certificates: [], problem });
    const given = endpoints.map(withoutScheme);
    if (parsed === undefined) return skipped('is not a TCP address');
    if (!discover && !given.includes(address)) return skipped('is not an endpoint, and only endpoints are used');
    if (isLocalAddress(address) && !given.some(isLocalAddress)) return skipped('is local to the member’s machine');
    const options = { timeoutMs, tls: { context, serverName: tls?.serverName, use: 'server' } } as const;
    return { ...(await probePort(parsed, options)), address };
  };
}

async function portsOf(member: Member, holder: string, { endpoints }: Target, probe: Probe): Promise<HeldPort[]> {
  const { address = '', clientUrls = [], peerAddresses, securePeerPorts = [] } = member;
  const peers = securePeerPorts.map((port) => ({ ...port, holder, use: 'peer' }) as const);
  // An address without a scheme is dialled like the endpoints.
  const likeEndpoints = endpoints.some(isSecureUrl) && !address.startsWith('http://');
  const url = [address, ...clientUrls].find(isSecureUrl) ?? (likeEndpoints ? address : undefined);
  if (url === undefined) return peers;
  const port = { ...(await serverPortOf(member, url, probe)), holder };
  const servesPeers = peerAddresses.includes(url) && port.certificates.length > 0;
  return [{ ...port, use: 'server' }, ...(servesPeers ? [{ ...port, use: 'peer' } as const] : []), ...peers];
}

async function serverPortOf({ error, certificates }: Member, address: string, probe: Probe): Promise<SecurePort> {
  if (address === '') {
    return { address: 'its address', certificates: [], problem: 'is not known; name every server with -e' };
  }
  if (error?.code === 'E_WRONG_NODE' || error?.code === 'E_WRONG_CLUSTER') {
    return { address, certificates: [], problem: 'leads to another server' };
  }
  const port = await probe(address);
  // A member may have told an earlier end, that of an authority in its own CA file. It may also be behind a Unix socket.
  const told = certificates.filter(
    ({ use, endsMs }) => use === 'server' && port.certificates.every((shown) => endsMs < shown.endsMs),
  );
  return { ...port, certificates: [...told, ...port.certificates] };
}

/** The CA file may be a bundle of public authorities, so only those that occur in a chain count. */
function ownCertificates({ tls }: Target, trusted: readonly Certificate[], presented: readonly Certificate[]) {
  const own = certificatesIn(tls?.cert, 'client');
  const hasChains = presented.some(({ use }) => use === 'authority');
  const signs = ({ x509: issuer }: Certificate) => [...own, ...presented].some(({ x509 }) => isSignedBy(x509, issuer));
  const isPresented = ({ x509 }: Certificate) =>
    presented.some((one) => one.x509?.fingerprint256 === x509?.fingerprint256);
  const used = trusted.filter((one) => signs(one) || isPresented(one) || !(hasChains || trusted.some(signs)));
  return [...own, ...used].map((one) => ({ ...one, holder: thisClient }));
}

function gapsOf(port: HeldPort, trusted: readonly Certificate[]): NotChecked[] {
  const { holder, use, address, certificates, lacksRoot, problem = 'was not asked' } = port;
  const check = `${use} certificate of ${holder}`;
  if (certificates.length === 0) return [{ check, reason: `${address} ${problem}` }];
  const last = certificates.at(-1)?.x509;
  // An intermediate authority in the CA file is a trust anchor, and needs no root.
  if (!lacksRoot || trusted.some(({ x509 }) => x509?.fingerprint256 === last?.fingerprint256 || isSignedBy(last, x509)))
    return [];
  return [{ check: `CA of the ${check}`, reason: 'it is not presented; add it to the CA file of this client' }];
}
