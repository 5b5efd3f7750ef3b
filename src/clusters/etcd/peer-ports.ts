/** Probes the peer URLs. Open connections hide a wrong URL or an expired certificate until a member restarts. */

import { isLocalAddress, isSecureUrl, parseAddress, withoutScheme } from '../../base/address.js';
import { skippedLoopback } from '../probing/advertised.js';
import { contextOf } from '../probing/http.js';
import { type PortProbe, probePort } from '../probing/port-probe.js';
import type { EtcdOptions } from './channel.js';
import type { Survey, SurveyedMember } from './survey.js';

/** One peer URL. If it is `skipped`, `problem` says why. */
export interface PeerPort extends Omit<PortProbe, 'state'> {
  readonly url: string;
  readonly state: PortProbe['state'] | 'skipped';
  /** The port has TLS and the URL has not, or the other way round. */
  readonly hasWrongScheme?: boolean;
}

/** `skipsLoopback` is unknown if no member answers. */
type Place = Pick<Survey, 'hasTwin'> & Partial<Pick<Survey, 'skipsLoopback'>>;
type Probed = Pick<SurveyedMember, 'peerUrls' | 'status' | 'error'>;

/** Peer ports are often closed to operators, so only a thorough look waits longer for a connection. */
const quickConnectMs = 300;
/** etcd logs each probe of a TLS port, so a command that polls keeps the results this long. */
const keepMs = 15_000;

/** The probes of one cluster, with their recent results. */
export class PeerPorts {
  readonly #recent = new Map<string, { readonly port: PeerPort; readonly untilMs: number }>();

  constructor(private readonly options: EtcdOptions) {}

  probe(member: Probed, survey: Place, isThorough: boolean): Promise<PeerPort[]> {
    return Promise.all(
      member.peerUrls.map(async (url) => {
        const recent = this.#recent.get(url);
        if (recent && member.status && !isThorough && performance.now() < recent.untilMs) return recent.port;
        const port = await this.#probe(url, member, survey, isThorough);
        if (member.status && port.state !== 'refused')
          this.#recent.set(url, { port, untilMs: performance.now() + keepMs });
        else this.#recent.delete(url);
        return port;
      }),
    );
  }

  async #probe(url: string, { error }: Probed, survey: Place, isThorough: boolean): Promise<PeerPort> {
    const { discover, dialTimeoutMs, endpoints } = this.options;
    const skipped = (problem: string) => ({ url, state: 'skipped', certificates: [], problem }) as const;
    const address = parseAddress(withoutScheme(url));
    if (!discover || survey.hasTwin) return skipped('is not an endpoint, and only endpoints are used');
    if (address === undefined) return skipped('is not a TCP address');
    if (isLocal(url) && (survey.skipsLoopback ?? !endpoints.some(isLocal))) return skipped(skippedLoopback);
    // A frozen member has been waited for once already.
    const wantsHandshake = isThorough || error?.code !== 'E_CONN_TIMEOUT';
    const quickMs = isThorough ? dialTimeoutMs : Math.min(dialTimeoutMs, quickConnectMs);
    // The handshake at a URL without TLS only shows whether the port has TLS after all.
    const probe = await probePort(address, {
      timeoutMs: isSecureUrl(url) ? dialTimeoutMs : Math.min(dialTimeoutMs, quickConnectMs),
      connectTimeoutMs: quickMs,
      tls: wantsHandshake ? { context: isSecureUrl(url) ? contextOf(this.options) : undefined } : undefined,
    });
    const hasWrongScheme = isSecureUrl(url) ? probe.isPlain === true : probe.certificates.length > 0;
    return { url, ...probe, hasWrongScheme };
  }
}

/** Whether a URL has a loopback host, or is a Unix socket. */
export function isLocal(url: string): boolean {
  return isLocalAddress(withoutScheme(url).replace(/^unixs:/, 'unix:'));
}
