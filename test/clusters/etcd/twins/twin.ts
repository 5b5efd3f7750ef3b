import { once } from 'node:events';
import { ChannelCredentials, Client, type ClientDuplexStream, type ServiceError, status } from '@grpc/grpc-js';
import { expect } from 'vitest';
import {
  type Event,
  KVService,
  RangeRequest,
  type ResponseHeader,
  type WatchRequest,
  type WatchResponse,
  WatchService,
} from '../../../../src/gen/etcdserverpb/etcd.js';
import { codecOf, type Method } from '../../../../src/rpc/channels.js';
import { afterThisTest } from '../../../clean-up.js';

const timeoutMs = 45_000;

export interface Headed {
  header?: ResponseHeader | undefined;
}

/** A client of one of the two clusters. It checks and removes the ids and terms, which differ between clusters. */
export class Twin {
  readonly #clients: Client[];
  #current = 0;
  #watchStream: ClientDuplexStream<WatchRequest, WatchResponse> | undefined;
  readonly #unread: WatchResponse[] = [];

  /** @param addresses HOST:PORT of each member */
  constructor(
    addresses: readonly string[],
    readonly isEtcd = false,
  ) {
    this.#clients = addresses.map((address) => new Client(address, ChannelCredentials.createInsecure()));
    afterThisTest(() => {
      this.#watchStream?.cancel();
      for (const client of this.#clients) client.close();
    });
  }

  /** Later calls go to the next member. The stream of watches stays. */
  moveOn(): void {
    this.#current = (this.#current + 1) % this.#clients.length;
  }

  /** Returns the response, or the status and text of the error. */
  call<Request, Response extends Headed>(
    method: Method<Request, Response>,
    request: Request,
    client = this.#clients[this.#current] as Client,
  ): Promise<Response | string> {
    const options = { deadline: Date.now() + timeoutMs };
    return new Promise<Response>((resolve, reject) => {
      client.makeUnaryRequest(...codecOf(method), request, options, (error, response) =>
        error ? reject(error) : resolve(response as Response),
      );
    }).then(withoutIds, ({ code, details }: ServiceError) => `${status[code]}: ${details}`);
  }

  /** A linearizable read comes first, so that the member with the watches has all earlier writes. */
  async sendToWatches(requestUnion: WatchRequest['requestUnion']): Promise<void> {
    const client = this.#clients[0] as Client;
    await this.call(KVService.range, RangeRequest.create({ key: Buffer.of(1) }), client);
    this.#watchStream ??= client
      .makeBidiStreamRequest(...codecOf<WatchRequest, WatchResponse>(WatchService.watch))
      .on('data', (response) => this.#unread.push(response))
      .on('error', () => {});
    this.#watchStream.write({ requestUnion });
  }

  /** Waits for the next response of a watch, or for that to the last request to create one. */
  async nextOfWatch(id: string | 'created'): Promise<WatchResponse> {
    for (;;) {
      const at = this.#unread.findIndex(({ watchId, created }) => (id === 'created' ? created : watchId === id));
      if (at >= 0) return withoutIds(this.#unread.splice(at, 1)[0] as WatchResponse);
      await once(this.#watchStream ?? expect.unreachable(), 'data', { signal: AbortSignal.timeout(timeoutMs) });
    }
  }

  /** The events of a watch up to one at `revision`. A server may group revisions as it likes, but must not split one. */
  async eventsUntil(id: string, revision: number): Promise<Event[]> {
    const all: Event[] = [];
    for (let reached = 0; reached < revision;) {
      const { events, header } = await this.nextOfWatch(id);
      expect(events[0]?.kv?.modRevision).toBeGreaterThan(reached);
      reached = events.at(-1)?.kv?.modRevision ?? 0;
      expect(header?.revision).toBeGreaterThanOrEqual(reached);
      all.push(...events);
    }
    return all;
  }
}

function withoutIds<Response extends Headed>(response: Response): Response {
  const { clusterId, memberId, raftTerm, revision } = response.header ?? {};
  expect([clusterId, memberId, raftTerm].every(Number), 'the header is complete').toBe(true);
  return { ...response, header: { revision } };
}
