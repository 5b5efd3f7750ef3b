import { ChannelCredentials, Client, connectivityState, status } from '@grpc/grpc-js';
import type { Random } from '../../src/base/random.js';
import * as etcd from '../../src/gen/etcdserverpb/etcd.js';
import { codecOf, type Method } from '../../src/rpc/channels.js';
import { oneOf } from '../base/choice.js';
import type { KeyedCall } from '../linearizability/workload.js';
import { type Api, callMs } from './api.js';
import type { MixedCluster } from './mixed-cluster.js';

/** The errors of a node that stops or has no leader, and of a lease that has expired. */
const expectedCodes: readonly unknown[] = [
  status.UNAVAILABLE,
  status.DEADLINE_EXCEEDED,
  status.CANCELLED,
  status.NOT_FOUND,
];

/** The call was not sent, so it had no effect. */
class NotConnected extends Error {}

/**
 * etcd's API, with no retries. Each call goes to a random node, so followers of each build pass writes to leaders of the
 * other.
 */
export class EtcdApi implements Api {
  readonly name = "etcd's API";
  readonly #clients: ReadonlyMap<number, Client>;

  constructor(
    private readonly cluster: MixedCluster,
    private readonly random: Random,
  ) {
    const options = { 'grpc.initial_reconnect_backoff_ms': 100, 'grpc.max_reconnect_backoff_ms': 200 };
    const credentials = ChannelCredentials.createInsecure();
    this.#clients = new Map(cluster.ids.map((id) => [id, new Client(cluster.address(id), credentials, options)]));
  }

  async call(call: KeyedCall): ReturnType<Api['call']> {
    const key = Buffer.from(call.key);
    switch (call.f) {
      case 'read': {
        const { kvs } = await this.#send(etcd.KVService.range, etcd.RangeRequest.create({ key }));
        return { value: textOf(kvs[0]), version: kvs[0]?.modRevision ?? 0 };
      }
      case 'write': {
        const request = etcd.PutRequest.create({ key, value: Buffer.from(call.value), prevKv: true });
        const { prevKv, header } = await this.#send(etcd.KVService.put, request);
        return { prev: textOf(prevKv), version: header?.revision ?? 0 };
      }
      case 'cas': {
        const get = { request: { $case: 'requestRange', value: etcd.RangeRequest.create({ key }) } } as const;
        const txn = { compare: [holds(key, call.from)], success: [get, put(call.key, call.to)], failure: [get] };
        const { succeeded, responses, header } = await this.#send(etcd.KVService.txn, txn);
        const first = responses[0]?.response;
        const before = first?.$case === 'responseRange' ? first.value.kvs[0] : undefined;
        const version = succeeded ? header?.revision : before?.modRevision;
        return { prev: textOf(before), swapped: succeeded, version: version ?? 0 };
      }
      case 'delete': {
        const request = etcd.DeleteRangeRequest.create({ key, prevKv: true });
        return { prev: textOf((await this.#send(etcd.KVService.deleteRange, request)).prevKvs[0]), version: 0 };
      }
    }
  }

  async grant(ttlSeconds: number): Promise<string> {
    return (await this.#send(etcd.LeaseService.leaseGrant, { TTL: String(ttlSeconds), ID: '0' })).ID;
  }

  async putAll(keys: readonly string[], value: string, lease: string): Promise<void> {
    const success = keys.map((key) => put(key, value, lease));
    await this.#send(etcd.KVService.txn, { compare: [], success, failure: [] });
  }

  async revoke(lease: string): Promise<void> {
    await this.#send(etcd.LeaseService.leaseRevoke, { ID: lease });
  }

  outcomeOf(thrown: unknown): 'fail' | 'info' {
    if (thrown instanceof NotConnected) return 'fail';
    if (thrown instanceof Error && 'code' in thrown && expectedCodes.includes(thrown.code)) return 'info';
    throw thrown;
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }

  #send<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response> {
    const connected = this.cluster.running
      .flatMap((id) => this.#clients.get(id) ?? [])
      .filter((client) => client.getChannel().getConnectivityState(true) === connectivityState.READY);
    if (connected.length === 0) throw new NotConnected('no node is connected');
    const client = oneOf(this.random, connected);
    return new Promise((resolve, reject) => {
      client.makeUnaryRequest(...codecOf(method), request, { deadline: Date.now() + callMs }, (error, response) =>
        error ? reject(error) : resolve(response as Response),
      );
    });
  }
}

function put(key: string, value: string, lease = '0'): etcd.RequestOp {
  const request = etcd.PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value), lease });
  return { request: { $case: 'requestPut', value: request } };
}

/** The condition that a key has this value. Null means that it is absent. */
function holds(key: Uint8Array, value: string | null): etcd.Compare {
  const { VERSION, VALUE } = etcd.Compare_CompareTarget;
  return value === null
    ? etcd.Compare.create({ key, target: VERSION, targetUnion: { $case: 'version', value: '0' } })
    : etcd.Compare.create({ key, target: VALUE, targetUnion: { $case: 'value', value: Buffer.from(value) } });
}

function textOf(pair: etcd.KeyValue | undefined): string | null {
  return pair === undefined ? null : Buffer.from(pair.value).toString();
}
