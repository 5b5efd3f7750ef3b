/**
 * Decides whether an address that a cluster advertises may be dialled. A loopback address means the machine of the
 * server. Through a tunnel it leads to this machine instead, where a cluster with the same ids would get the token.
 */

import { lookup } from 'node:dns/promises';
import { formatAddress, isLocalAddress, parseAddress, withoutScheme } from '../../base/address.js';

/** The reason why such an address is skipped. It follows the address. */
export const skippedLoopback = 'is local to the member’s machine';

/** Whether the server that has answered at a URL is on this machine: the URL is local, and one that it advertises. */
export async function isOnThisMachine(dialled: string, advertised: readonly string[]): Promise<boolean> {
  if (!(await isLoopbackUrl(dialled))) return false;
  return (await Promise.all(advertised.map((url) => isSameAddress(dialled, url)))).includes(true);
}

/** Whether a URL or `HOST:PORT` leads to this machine, wherever it is dialled. */
export async function isLoopbackUrl(url: string): Promise<boolean> {
  return (await resolved(url)).some(isLocalAddress);
}

/** Whether two URLs or `HOST:PORT` lead to the same port of the same host. */
export async function isSameAddress(one: string, other: string): Promise<boolean> {
  if (withoutScheme(one) === withoutScheme(other)) return true;
  const [first, second] = await Promise.all([resolved(one), resolved(other)]);
  return first.some((address) => second.includes(address));
}

/** A connection to the unspecified address reaches loopback. */
const dialledHosts: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' };

/** Each `IP:PORT` of a URL. A socket or a name that does not resolve stays as it is. */
async function resolved(url: string): Promise<string[]> {
  const text = withoutScheme(url).replace(/^unixs:/, 'unix:');
  const address = parseAddress(text);
  if (address === undefined) return [text];
  const found = await lookup(address.host, { all: true }).catch(() => [{ address: address.host }]);
  return found.map(({ address: host }) => formatAddress({ host: dialledHosts[host] ?? host, port: address.port }));
}
