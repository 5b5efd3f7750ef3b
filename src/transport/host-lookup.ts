import { ADDRCONFIG } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { formatAddress, parseAddress } from '../base/address.js';
import { codeOf } from '../base/errors.js';

type Addresses = { address: string; family: number }[];

/** A slower lookup means that DNS is in trouble. */
const slowMs = 500;
/** The wait for a name without known addresses. It is below the dial timeout, so that the error names DNS. */
const firstWaitMs = 1500;
/** How long the trouble is assumed to last after its last sign. */
const troubleMs = 30_000;

/**
 * Resolves the names of peers, so that a failure of DNS does not divide the cluster.
 *
 * Node runs only a few lookups at a time, and cannot cancel one. Redials of a lost region, whose names get no answer,
 * would fill that queue. So each name has at most one lookup in flight. If it is slow or the resolver fails, the last
 * known addresses are used. That is safe, because peers identify themselves.
 */
export class HostLookup {
  readonly #known = new Map<string, Addresses>();
  readonly #pending = new Map<string, Promise<Addresses>>();
  #troubleEndsMs = 0;

  constructor(
    private readonly resolve = (host: string): Promise<Addresses> => lookup(host, { all: true, hints: ADDRCONFIG }),
  ) {}

  /** The `lookup` option of a socket. */
  readonly forSocket: LookupFunction = (host, { all }, done) => {
    this.addressesOf(host).then(
      (found) => (all ? done(null, found) : done(null, found[0]?.address ?? '', found[0]?.family)),
      (error) => done(error, ''),
    );
  };

  /** Rejects if the name does not exist, or has never resolved. A late answer serves the next call. */
  async addressesOf(host: string): Promise<Addresses> {
    const timeout = pause(this.#known.has(host) ? slowMs : firstWaitMs, undefined, { ref: false });
    const found = await Promise.race([this.#pending.get(host) ?? this.#start(host), timeout]).catch((thrown) => {
      if (codeOf(thrown) === 'EAI_AGAIN') return undefined;
      this.#known.delete(host);
      throw thrown;
    });
    if (found === undefined) this.#troubleEndsMs = performance.now() + troubleMs;
    const addresses = found ?? this.#known.get(host);
    if (addresses === undefined) throw new Error(`DNS gives no answer for ${host}`);
    return addresses;
  }

  /** The target for a grpc-js channel: the address itself, or its known IP addresses while DNS is in trouble. */
  targetFor(address: string): string {
    const parsed = parseAddress(address);
    if (parsed === undefined || isIP(parsed.host) !== 0) return address;
    // This refreshes the known addresses for the next channel.
    this.addressesOf(parsed.host).catch(() => undefined);
    const known = this.#known.get(parsed.host);
    if (known === undefined || performance.now() >= this.#troubleEndsMs) return address;
    // A target has one family, so IPv4 addresses among others are mapped to IPv6.
    const family = Math.max(...known.map((one) => one.family));
    const hosts = known.map((one) => (one.family === family ? one.address : `::ffff:${one.address}`));
    return `ipv${family}:${hosts.map((host) => formatAddress({ host, port: parsed.port })).join()}`;
  }

  #start(host: string): Promise<Addresses> {
    const started = this.resolve(host).finally(() => this.#pending.delete(host));
    started.then(
      (found) => this.#known.set(host, found),
      () => undefined,
    );
    this.#pending.set(host, started);
    return started;
  }
}

/** One for the whole process, like the queue of lookups. */
export const hostLookup = new HostLookup();
