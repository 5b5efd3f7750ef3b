import dns from 'node:dns/promises';
import { formatAddress, isEndpoint } from '../../base/address.js';
import { codeOf, RaftctlError } from '../../base/errors.js';

/** The settings of `ETCDCTL_DISCOVERY_SRV`. */
export interface Discovery {
  readonly domain: string;
  /** Tells the clusters of one domain apart. */
  readonly name: string | undefined;
  /** Whether to also use the records of members without TLS. */
  readonly allowsPlainText: boolean;
}

/** Each name server gets two tries, and the first one this long. */
const queryTimeoutMs = 2000;

/**
 * The client URLs in the SRV records of a domain, those with TLS first.
 * @throws RaftctlError E_DNS without a record. There is no default address, because it may lead to another cluster.
 */
export async function discoverEndpoints({ domain, name, allowsPlainText }: Discovery): Promise<string[]> {
  const resolver = new dns.Resolver({ timeout: queryTimeoutMs, tries: 2 });
  resolver.setServers(dns.getServers());
  const lookUp = async (scheme: string) => {
    const record = `_etcd-client${scheme === 'https' ? '-ssl' : ''}${name ? `-${name}` : ''}._tcp.${domain}`;
    try {
      const found = await resolver.resolveSrv(record);
      const addresses = found
        .sort((a, b) => a.priority - b.priority)
        .map(({ name: host, port }) => formatAddress({ host, port }));
      // The target "." says that there is no such service (RFC 2782).
      const urls = addresses.filter(isEndpoint).map((address) => `${scheme}://${address}`);
      return { urls, fact: `${record}: no usable record` };
    } catch (thrown) {
      return { urls: [], fact: `${record}: ${codeOf(thrown)}` };
    }
  };
  const results = await Promise.all((allowsPlainText ? ['https', 'http'] : ['https']).map(lookUp));
  const urls = results.flatMap((result) => result.urls);
  if (urls.length > 0) return [...new Set(urls)];
  throw new RaftctlError('E_DNS', `ETCDCTL_DISCOVERY_SRV: found no endpoints in ${domain}`, {
    facts: results.map(({ fact }) => fact),
    hint: 'check the records, or unset it and set ETCDCTL_ENDPOINTS',
  });
}
