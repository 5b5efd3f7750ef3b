import { expect } from 'vitest';
import {
  DeleteRangeRequest,
  KVService,
  LeaseService,
  PutRequest,
  RangeRequest,
  type WatchCreateRequest,
  WatchCreateRequest_FilterType,
} from '../../../../src/gen/etcdserverpb/etcd.js';
import type { Method } from '../../../../src/rpc/channels.js';
import type { Requests } from './requests.js';
import type { Headed, Twin } from './twin.js';

const watchesMax = 4;
const unfit = 'etcdserver: a key, a lease or a revision is missing';
const everything = RangeRequest.create({ key: Buffer.of(0), rangeEnd: Buffer.of(0) });

/** Sends the same requests to two empty clusters, and fails at the first answer that differs. */
export class Twins {
  /** The errors and the kinds of success that both have given. They show that a run reaches the hard cases. */
  readonly seen = new Set<string>();
  readonly #watches = new Map<string, WatchCreateRequest>();
  #count = 0;

  constructor(
    private readonly etcd: Twin,
    private readonly other: Twin,
    private readonly requests: Requests,
  ) {}

  /** Sends at least `count` requests. */
  async run(count: number): Promise<void> {
    const { requests } = this;
    const weighted: [weight: number, step: () => Promise<unknown>][] = [
      [25, () => this.#call(KVService.range, requests.range())],
      [20, () => this.#call(KVService.put, requests.put())],
      [4, () => this.#call(KVService.deleteRange, requests.deleteRange())],
      [35, () => this.#call(KVService.txn, requests.txn())],
      [1, () => this.#compact()],
      [2, () => this.#moveOn()],
      [4, () => this.#call(LeaseService.leaseGrant, { ID: requests.lease(), TTL: requests.ttl() })],
      [2, () => this.#call(LeaseService.leaseRevoke, { ID: requests.lease() })],
      [1, () => this.#call(LeaseService.leaseKeepAlive, { ID: requests.lease() })],
      [2, () => this.#readLeases()],
      [3, () => (this.#watches.size < watchesMax ? this.#createWatch() : this.#cancelWatch())],
    ];
    const steps = weighted.flatMap(([weight, step]) => Array<typeof step>(weight).fill(step));
    while (this.#count < count) await requests.pick(steps)();
    while (this.#watches.size > 0) await this.#cancelWatch();
    await this.#moveOn();
  }

  /** After this linearizable read, the serializable reads of the next member are current too. */
  async #moveOn(): Promise<void> {
    this.other.moveOn();
    await this.#call(KVService.range, everything);
  }

  async #compact(): Promise<void> {
    // A compaction would cancel a watch that happens to lag.
    for (const [id, watch] of this.#watches) await this.#compareEvents(id, watch);
    const revision = this.requests.someRevision();
    // etcd accepts a compaction at 0 once, and raftctl until the first real one.
    if (revision === '0' && this.requests.compacted === 0) return;
    if (await this.#call(KVService.compact, { revision, physical: true })) this.requests.compacted = Number(revision);
  }

  /** The order of leases and of their keys is arbitrary. The remaining time depends on the clock. */
  async #readLeases(): Promise<void> {
    await this.#call(LeaseService.leaseLeases, {}, ({ leases }) => leases.sort((a, b) => a.ID.localeCompare(b.ID)));
    const request = { ID: this.requests.lease(), keys: this.requests.chance(0.8) };
    await this.#call(LeaseService.leaseTimeToLive, request, (response) => {
      response.keys.sort(Buffer.compare);
      if (response.TTL > 0 && Math.abs(response.grantedTTL - response.TTL) < 3600) response.TTL = response.grantedTTL;
    });
  }

  async #createWatch(): Promise<void> {
    const value = this.requests.watch();
    const { watchId, canceled } = await this.#same('Watch', value, async (twin) => {
      await twin.sendToWatches({ $case: 'createRequest', value });
      return twin.nextOfWatch('created');
    });
    const start = Number(value.startRevision);
    if (canceled) return;
    if (start === 0 || start >= this.requests.compacted) this.#watches.set(watchId, value);
    else {
      // etcd sends the revision 0 here. It also keeps the id in use, until the client cancels the watch.
      await this.#same('compacted watch', value, async (twin) => ({
        ...(await twin.nextOfWatch(watchId)),
        header: {},
      }));
      for (const twin of [this.etcd, this.other].filter(({ isEtcd }) => isEtcd)) {
        await twin.sendToWatches({ $case: 'cancelRequest', value: { watchId } });
        await twin.nextOfWatch(watchId);
      }
    }
  }

  async #cancelWatch(): Promise<void> {
    const [watchId, watch] = this.requests.pick([...this.#watches]);
    await this.#compareEvents(watchId, watch);
    this.#watches.delete(watchId);
    await this.#same('cancel', watch, async (twin) => {
      await twin.sendToWatches({ $case: 'cancelRequest', value: { watchId } });
      return twin.nextOfWatch(watchId);
    });
  }

  /** Causes one more event, to know when all have arrived. Progress notices could overtake them (etcd#15220). */
  async #compareEvents(id: string, watch: WatchCreateRequest): Promise<void> {
    const { key, startRevision, filters } = watch;
    do await this.#call(KVService.put, PutRequest.create({ key }));
    while (this.requests.revision < Number(startRevision));
    if (filters.includes(WatchCreateRequest_FilterType.NOPUT)) {
      await this.#call(KVService.deleteRange, DeleteRangeRequest.create({ key }));
    }
    await this.#same('events', watch, (twin) => twin.eventsUntil(id, this.requests.revision));
  }

  /** Returns whether the call succeeded. @param normalize removes from a response what may differ */
  async #call<Request, Response extends Headed>(
    method: Method<Request, Response>,
    request: Request,
    normalize?: (response: Response) => void,
  ): Promise<boolean> {
    const answer = await this.#same(method.path.replace(/.*\//, ''), request, async (twin) => {
      const own = await twin.call(method, request);
      if (typeof own !== 'string') normalize?.(own);
      // If a transaction has several faults, etcd before 3.7 finds them in another order.
      else if (this.requests.minor < 7 && method.path === KVService.txn.path && /not found|mvcc/.test(own))
        return unfit;
      return own;
    });
    if (typeof answer === 'string') return false;
    this.requests.revision = answer.header?.revision ?? 0;
    return true;
  }

  async #same<Answer>(name: string, request: unknown, ask: (twin: Twin) => Promise<Answer>): Promise<Answer> {
    const [expected, actual] = await Promise.all([ask(this.etcd), ask(this.other)]);
    const { revision, compacted } = this.requests;
    const where = `request ${++this.#count}, at revision ${revision}, compacted at ${compacted}`;
    expect(readable(actual), `${where}: ${name} ${JSON.stringify(readable(request))}`).toEqual(readable(expected));
    if (typeof expected === 'string') expect(expected, where).toContain('etcdserver: ');
    this.seen.add(typeof expected === 'string' ? expected : name);
    return expected;
  }
}

/** Shows bytes as text, with long runs counted, and leaves out the fields that have their default. */
function readable(value: unknown): unknown {
  if (value instanceof Uint8Array) {
    return Buffer.from(value)
      .toString('latin1')
      .replace(/([a-z])\1{9,}/g, (run, letter) => `${letter}{${run.length}}`);
  }
  if (Array.isArray(value)) return value.map(readable);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([, field]) => field && field !== '0' && field.length !== 0);
  return Object.fromEntries(fields.map(([name, field]) => [name, readable(field)]));
}
