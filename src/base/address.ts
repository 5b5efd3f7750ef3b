/** The address parser. An address is `HOST:PORT` or `[IPV6]:PORT`. A client's endpoint may also be `unix:PATH`. */
import { usageError } from './errors.js';

/** A TCP address. */
export interface Address {
  /** A host name, an IPv4 address, or an IPv6 address without brackets. */
  readonly host: string;
  readonly port: number;
}

const hostCharsMax = 253;
const ipv6 = /^[0-9A-Fa-f:.]+(?:%[\w.-]+)?$/;
const hostAndPort = /^(?:\[([^[\]]+)\]|([^[\]:]+)):(\d{1,5})$/;
const unixPrefix = 'unix:';
/** etcd writes `unix://PATH` for a relative path too, and `unixs:` for TLS. */
const unixUrl = /^unixs?:(?:\/\/)?(.*)$/s;

/** Returns undefined if the text is not an address. Accepts port 0, which is valid for listening. */
export function parseAddress(text: string): Address | undefined {
  const [, bracketed, plain, digits] = hostAndPort.exec(text) ?? [];
  const host = bracketed ?? plain;
  const port = Number(digits);
  if (host === undefined || host.length > hostCharsMax || port > 65_535) return undefined;
  const wellFormed =
    bracketed === undefined ? isHostName(withoutFinalDot(host)) : ipv6.test(host) && host.includes(':');
  return wellFormed ? { host, port } : undefined;
}

/** A final dot marks a name as complete, so that DNS tries no search domain. */
function withoutFinalDot(host: string): string {
  return host.replace(/\.$/, '');
}

export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Removes a leading `http://` or `https://`, and with it a trailing slash. */
export function withoutScheme(text: string): string {
  return text.replace(/^https?:\/\/(.*?)\/?$/, '$1');
}

/** The canonical form of an endpoint, without a scheme. @throws RaftctlError E_USAGE */
export function normalizeAddress(text: string): string {
  // The error must not show a password.
  const malformed = (reason: string) => usageError(`"${text.replace(/[^/]*@/s, '…@')}" is not an address: ${reason}`);
  const path = unixUrl.exec(text)?.[1];
  if (path === '') throw malformed('the path of the Unix socket is missing');
  if (path !== undefined) return unixPrefix + path.replace(/^\/+/, '/');
  const address = parseAddress(withoutScheme(text));
  if (address === undefined) throw malformed('expected HOST:PORT, [IPV6]:PORT or unix:PATH');
  if (address.port === 0) throw malformed('the port must be 1 to 65535');
  // The hosts file does not match a final dot, and DNS need not know this name.
  return formatAddress(address).replace(/^localhost\.:/i, 'localhost:');
}

/** Like `normalizeAddress`, but keeps `http://`, `https://` or `unixs:`. */
export function normalizeEndpoint(text: string): string {
  const address = normalizeAddress(text);
  return isSecureUrl(text) ? toSecureUrl(address) : text.startsWith('http://') ? `http://${address}` : address;
}

/** Whether the scheme of an endpoint demands TLS. */
export function isSecureUrl(text: string): boolean {
  return /^(?:https:\/\/|unixs:)/.test(text);
}

/** The URL that demands TLS for an address in canonical form. */
export function toSecureUrl(address: string): string {
  return address.startsWith(unixPrefix) ? `unixs:${socketPathOf(address)}` : `https://${address}`;
}

/** The path of an address in canonical form; undefined unless it is a Unix socket. */
export function socketPathOf(address: string): string | undefined {
  return address.startsWith(unixPrefix) ? address.slice(unixPrefix.length) : undefined;
}

/** Whether a client can dial this text. */
export function isEndpoint(text: string): boolean {
  return text.startsWith(unixPrefix) ? text !== unixPrefix : (parseAddress(text)?.port ?? 0) > 0;
}

/** Whether other machines can dial this text, so that a member may have it as its address. */
export function isDialable(text: string): boolean {
  const address = parseAddress(text);
  return address !== undefined && address.port > 0 && !isUnspecified(address.host);
}

/** Like `normalizeAddress`, for the address of a member. @throws RaftctlError E_USAGE, also if it is not dialable */
export function normalizeMemberAddress(text: string): string {
  const address = normalizeAddress(text);
  if (isDialable(address)) return address;
  throw usageError(`other members cannot connect to ${text}`, 'give the address at which they reach this member');
}

/** The parts of a comma-separated list of addresses, unchecked. */
export function splitAddresses(text: string): string[] {
  return text.split(',').map((part) => part.trim());
}

/** Whether an endpoint is a Unix socket or has a loopback host. */
export function isLocalAddress(text: string): boolean {
  return text.startsWith(unixPrefix) || isLoopback(parseAddress(text)?.host ?? '');
}

/** Whether the text has the form of a host name or an IPv4 address. */
export function isHostName(text: string): boolean {
  return /^\w(?:[\w.-]*\w)?$/.test(text);
}

/** Whether packets to this host stay on the machine. Names are not resolved: only `localhost` counts. */
export function isLoopback(host: string): boolean {
  return /^(?:localhost|::1|(?:::ffff:)?127(?:\.\d{1,3}){3})$/i.test(host);
}

/** Whether this is a wildcard host. A node can listen on it, but other machines cannot dial it. */
export function isUnspecified(host: string): boolean {
  // The URL parser gives one form to all spellings of an IP address, such as `0x0` and `::ffff:0.0.0.0`.
  const url = `http://${formatAddress({ host: host.replace(/%.*/, ''), port: 80 })}`;
  return URL.canParse(url) && ['0.0.0.0', '[::]', '[::ffff:0:0]'].includes(new URL(url).hostname);
}

/** The host of an address. Also accepts IPv6 without brackets, which is how gRPC reports peers. */
export function hostOf(address: string): string {
  return address.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
}

/**
 * The TLS server name to send through grpc-js, which always sends one. RFC 6066 §3 forbids an IP address there, so a
 * reserved name stands in for it. The caller must check the certificate against the real host.
 */
export function serverNameFor(host: string): string {
  return /^[\d.]+$|:/.test(host) ? 'ip-address.invalid' : withoutFinalDot(host);
}

/** The unit that limits apply to: an IPv4 address, or an IPv6 /64 network, which one caller usually owns entirely. */
export function networkOf(ip: string): string {
  const [, mapped] = /^::ffff:([\d.]+)$/i.exec(ip) ?? [];
  if (mapped !== undefined || !ip.includes(':')) return mapped ?? ip;
  const bytes = ipBytes(ip);
  return `${[0, 2, 4, 6].map((at) => bytes.readUInt16BE(at).toString(16)).join(':')}::/64`;
}

/** The 4 or 16 bytes of a valid IP address. Ignores an IPv6 zone. */
export function ipBytes(ip: string): Buffer {
  if (!ip.includes(':')) return Buffer.from(ip.split('.').map(Number));
  const toHex = (group: string) => (group.includes('.') ? ipBytes(group).toString('hex') : group.padStart(4, '0'));
  const halves = ip.replace(/%.*/, '').split('::');
  const [head = '', tail = ''] = halves.map((half) => half.split(':').filter(Boolean).map(toHex).join(''));
  const bytes = Buffer.alloc(16);
  bytes.write(head.padEnd(32 - tail.length, '0') + tail, 'hex');
  return bytes;
}
