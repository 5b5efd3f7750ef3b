import { setTimeout as sleep } from 'node:timers/promises';
import { optional, orError, RaftctlError } from '../../base/errors.js';
import { retry } from '../../base/poll.js';
import type * as client from '../../client/index.js';
import {
  KVService,
  LeaseService,
  RangeRequest,
  type WatchCreateRequest,
  WatchService,
} from '../../gen/etcdserverpb/etcd.js';
import type { Method } from '../../rpc/channels.js';
import {
  hasWrites,
  rethrowInOwnWords,
  toPair,
  toRange,
  toRangeRequest,
  toTxnRequest,
  toTxnResult,
} from '../../rpc/keys/messages.js';
import { resumeWatch, type WatchSource } from '../../rpc/keys/watch.js';
import { KeyPager, keyAfter, ListPage, listedRange } from '../keys/key-pager.js';
import type { Keys, RangePage, RangeQuery } from '../keys/keys.js';
import type { EtcdConnection, Receiver } from './connection.js';
import { alarmsOf } from './survey.js';

const pauseMs = 200;
const neverRetried = 'etcd cannot recognize a retry, so see what the keys hold before you repeat it: raftctl kv list';

/** The keys of etcd. A read is retried on any member. A write is sent once, because etcd has no sessions. */
export class EtcdKeys implements Keys {
  readonly requestId = null;
  readonly unanswered: { readonly hint: string }[] = [];
  readonly #pager = new KeyPager((query, limit) => this.range(query, limit));

  constructor(private readonly connection: EtcdConnection) {}

  async clusterId(): Promise<string> {
    return (await this.connection.lastSurvey()).clusterId;
  }

  range(query: RangeQuery, limit: number): Promise<RangePage> {
    const read = this.#read(KVService.range, toRangeRequest(query, limit), query.consistency === 'local');
    return read.catch((thrown) => rethrowInOwnWords(thrown, `revision ${query.revision}`));
  }

  async get(key: string, options: client.KvGetOptions): Promise<client.KvPair | undefined> {
    return (await this.range({ ...toRange({ key }), ...options }, 1)).kvs.map(toPair)[0];
  }

  async list(options: client.KvListOptions): Promise<client.KvPage> {
    const list = new ListPage(options.limit);
    for (let query: RangeQuery = { ...options, ...listedRange(options) }; ;) {
      const { kvs, more, header } = await this.#pager.page(query, list.room);
      const { revision = header?.revision ?? 0 } = query;
      const isCut = !list.add(kvs);
      const last = kvs.at(-1);
      if (!more || list.room === 0 || last === undefined) return { pairs: list.pairs, more: more || isCut, revision };
      query = { ...query, key: keyAfter(last.key), revision };
    }
  }

  async *listAll(options: client.KvListOptions): AsyncGenerator<client.KvPair[]> {
    const query = { ...options, ...listedRange(options) };
    const revision = options.revision ?? (await this.range(query, 1)).header?.revision;
    for await (const { kvs } of this.#pager.pages({ ...query, revision })) yield kvs.map(toPair);
  }

  async count(keys: client.KvKeys): Promise<number> {
    return (await this.#read(KVService.range, countRequest(keys))).count;
  }

  async put(key: string, value: string | Uint8Array, ttlSeconds?: number): Promise<client.WriteResult> {
    const { swapped: _, ...written } = await this.#putIf([], key, value, ttlSeconds);
    return written;
  }

  cas(key: string, condition: client.KvCondition, value: string | Uint8Array, ttlSeconds?: number) {
    return this.#putIf([{ key, ...('absent' in condition ? { version: 0 } : condition) }], key, value, ttlSeconds);
  }

  async delete(key: string): Promise<client.DeleteResult> {
    const { deleted, prevKvs } = await this.#write(KVService.deleteRange, { ...toRange({ key }), prevKv: true });
    return { deleted: deleted > 0, duplicate: false, previous: prevKvs.map(toPair)[0] };
  }

  async deletePrefix(prefix: string): Promise<client.DeletePrefixResult> {
    const { deleted, header } = await this.#write(KVService.deleteRange, { ...toRange({ prefix }), prevKv: false });
    return { deleted, revision: header?.revision ?? 0, duplicate: false };
  }

  async txn(txn: client.KvTxn): Promise<client.KvTxnResult> {
    const request = toTxnRequest(txn);
    const sent = hasWrites(txn) ? this.#write(KVService.txn, request) : this.#read(KVService.txn, request);
    const response = await sent.catch((thrown) => rethrowInOwnWords(thrown, 'a revision that the transaction reads'));
    return toTxnResult(response, false);
  }

  async *watch(keys: client.KvKeys, options: client.KvWatchOptions & { readonly signal: AbortSignal }) {
    const { connection } = this;
    const { signal } = options;
    // A member that lags would take an old revision for the current one.
    const { header } = await this.#read(KVService.range, countRequest(keys));
    const { fromRevision = (header?.revision ?? 0) + 1 } = options;
    let isFirst = true;
    const source: WatchSource = {
      startDeadlineMs: performance.now() + connection.options.timeoutMs,
      async open() {
        if (!isFirst) {
          await connection.survey();
          // This renews an expired login. A watch would report that only in its own words.
          await connection.call('voter', KVService.range, countRequest(keys));
        }
        isFirst = false;
        const address = await connection.urlOf('voter');
        const watch = (value: WatchCreateRequest) =>
          connection.follow(address, WatchService.watch, { requestUnion: { $case: 'createRequest', value } }, signal);
        return { address, watch };
      },
      backOff: () => sleep(pauseMs),
    };
    yield* resumeWatch(source, keys, { ...options, fromRevision }, signal);
  }

  async #putIf(compare: client.KvComparison[], key: string, value: string | Uint8Array, ttlSeconds?: number) {
    const lease = ttlSeconds === undefined ? undefined : await this.#grant(ttlSeconds);
    const get = { op: 'get', key } as const;
    const txn = { compare, success: [get, { op: 'put', key, value, lease } as const], failure: [get] };
    const { succeeded, revision, results } = await this.txn(txn);
    // Otherwise each attempt to take a lock would leave a lease for its whole time.
    if (!succeeded && lease) await optional(this.connection.change('voter', LeaseService.leaseRevoke, { ID: lease }));
    const previous = results[0]?.op === 'get' ? results[0].pairs[0] : undefined;
    return { swapped: succeeded, version: succeeded ? revision : (previous?.version ?? 0), duplicate: false, previous };
  }

  /** A lease whose answer is lost has no keys, and expires. So the error says that nothing was changed. */
  async #grant(ttlSeconds: number): Promise<string> {
    await this.#requireSafeRevisions();
    const request = { TTL: String(ttlSeconds), ID: '0' };
    const lease = await orError(this.connection.change('voter', LeaseService.leaseGrant, request));
    if (lease instanceof RaftctlError) throw lease.with({ changed: 'no' });
    return lease.ID;
  }

  /** @param isLocal whether a member without a leader may answer */
  async #read<Request, Response>(method: Method<Request, Response>, request: Request, isLocal = false) {
    const { connection } = this;
    await this.#requireSafeRevisions();
    let isFirst = true;
    const attempt = async () => {
      const { members, leader } = await (isFirst ? connection.lastSurvey() : connection.survey());
      isFirst = false;
      const answering = isLocal && leader?.url === undefined ? members.find(({ url }) => url) : undefined;
      const to: Receiver = answering?.id ?? 'voter';
      return connection.call(to, method, request);
    };
    const isLost = (thrown: unknown) => thrown instanceof RaftctlError && thrown.retryable;
    const result = await orError(
      retry(attempt, { intervalMs: pauseMs, timeoutMs: connection.options.timeoutMs }, isLost),
    );
    if (result instanceof RaftctlError) throw result.with({ changed: 'no' });
    return result;
  }

  async #write<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response> {
    await this.#requireSafeRevisions();
    const wasFull = alarmsOf((await this.connection.lastSurvey()).members).some(({ type }) => type === 'NOSPACE');
    this.unanswered.push({ hint: neverRetried });
    const result = await orError(this.connection.change('voter', method, request)).finally(() => this.unanswered.pop());
    if (!(result instanceof RaftctlError)) return result;
    // etcd may apply the write that raises the alarm, and still answer it with this error.
    if (result.code === 'E_NO_SPACE' && !wasFull) throw result.with({ changed: 'unknown' });
    if (result.changed !== 'unknown' || result.code === 'E_TOO_LARGE') throw result;
    throw new RaftctlError(
      'E_OUTCOME_UNKNOWN',
      'sent the change, then lost the answer — it may or may not have been applied',
      {
        facts: [result.message, ...result.facts],
        changed: 'unknown',
        hint: neverRetried,
        cause: result,
      },
    );
  }

  /** A restore can raise etcd's revision beyond the numbers of JavaScript. No response could then be decoded. */
  async #requireSafeRevisions(): Promise<void> {
    const { members } = await this.connection.lastSurvey();
    if (members.every(({ status }) => (status?.revision ?? 0n) < Number.MAX_SAFE_INTEGER)) return;
    const message = `the revision of this cluster is above ${Number.MAX_SAFE_INTEGER}, the limit of the kv commands`;
    throw new RaftctlError('E_REFUSED', message, { hint: 'etcdctl --help' });
  }
}

function countRequest(keys: client.KvKeys): RangeRequest {
  return RangeRequest.create({ ...toRange(keys), countOnly: true });
}
