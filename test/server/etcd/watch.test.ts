import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { silentLogger } from '../../../src/base/logger.js';
import { seededRandom } from '../../../src/base/random.js';
import {
  type Event,
  WatchCreateRequest_FilterType as Filter,
  type RequestOp,
  ResponseHeader,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../../src/gen/etcdserverpb/etcd.js';
import { KvCommand } from '../../../src/gen/raftctl/v1/kv.js';
import { inRange } from '../../../src/kv/machine/history.js';
import { readEvents } from '../../../src/kv/machine/index.js';
import { SharedEvent } from '../../../src/kv/watches/events.js';
import { LargeRevision } from '../../../src/kv/watches/large-revision.js';
import { defaultWatchLimits, WatchHub } from '../../../src/kv/watches/watch-hub.js';
import { WatchIndex } from '../../../src/kv/watches/watch-index.js';
import type { Caller } from '../../../src/server/callers/callers.js';
import type { Burst } from '../../../src/server/calls/bursts.js';
import { Call, type CallStream } from '../../../src/server/calls/call.js';
import { callerError } from '../../../src/server/calls/error-status.js';
import { toEtcdStatus } from '../../../src/server/etcd/errors.js';
import { watchDefinition, watchService } from '../../../src/server/etcd/watch-service.js';
import { afterThisTest } from '../../clean-up.js';
import { bytes, put, Replica, remove, text, txnCommand } from '../../kv/machine/kv-requests.js';
import { waitUntil } from '../../wait-until.js';

const progressMs = 700;

/** A store with a hub. The test decides when entries are applied. */
class Store {
  readonly replica = new Replica();
  readonly hub: WatchHub;
  announce: (cause: 'entries' | 'snapshot') => void = () => {};

  constructor(limits: Partial<typeof defaultWatchLimits> = {}) {
    const onApplied = (listener: Store['announce']) => {
      this.announce = listener;
      return () => {};
    };
    const node = { machineView: () => this.replica.keyspace, onApplied };
    this.hub = new WatchHub(node, (thrown) => callerError(thrown, silentLogger), {
      ...defaultWatchLimits,
      sliceMs: Infinity,
      gatherMsPerResponse: 0,
      ...limits,
    });
  }

  apply(op: KvCommand['op']): void {
    this.replica.applyBytes(KvCommand.encode({ op }).finish());
    this.announce('entries');
  }

  write(...success: RequestOp[]): void {
    this.apply(txnCommand({ success }));
  }

  compactAndSweep(value: number): void {
    this.apply({ $case: 'compact', value });
    this.apply({ $case: 'sweep', value });
  }
}

/** The client of one stream. It can stop reading. */
class Client {
  readonly responses: WatchResponse[] = [];
  writes = 0;
  readonly ended: Promise<unknown>;
  readonly leave: () => Promise<unknown>;
  readonly stream = new Duplex({
    objectMode: true,
    read() {},
    write: ({ messages }: Burst, _, done) => {
      this.writes++;
      for (const one of messages)
        this.responses.push(WatchResponse.decode(watchDefinition.watch.responseSerialize(one)));
      done();
    },
  });

  constructor({ hub }: Store, name = 'ann') {
    const surface = { getDeadline: () => Infinity } as CallStream;
    const stream = Object.assign(this.stream, surface);
    const caller = { name, from: '10.0.0.1:5000' } as Caller;
    const permits = { ask: () => undefined, found() {}, untilRoom: () => undefined };
    const call = new Call<Burst>(stream, undefined, caller, 'client', permits, undefined, toEtcdStatus);
    const context = {
      header: (revision = 0) => ResponseHeader.create({ revision }),
      logger: silentLogger,
      config: { watchProgressMs: progressMs },
      node: { requireBootstrapped() {} },
      store: { async catchUp() {} },
    };
    call.stallMs = 600_000;
    stream.on('error', () => {});
    this.ended = Promise.resolve(watchService(context, hub).watch.run(undefined, call)).catch(({ message }) => message);
    this.leave = () => {
      call.abort(new RaftctlError('E_ABORTED', 'the caller has gone'));
      return this.ended;
    };
    afterThisTest(this.leave);
  }

  ask(requestUnion: WatchRequest['requestUnion']): Promise<void> {
    this.stream.push(Buffer.from(WatchRequest.encode({ requestUnion }).finish()));
    return nextTurn();
  }

  watch(key: string, end = '', more: Partial<WatchCreateRequest> = {}): Promise<void> {
    const value = WatchCreateRequest.create({ key: bytes(key), rangeEnd: bytes(end), ...more });
    return this.ask({ $case: 'createRequest', value });
  }

  askProgress(): Promise<void> {
    return this.ask({ $case: 'progressRequest', value: {} });
  }

  /** The new responses, after all work is done. Nothing here waits for I/O, so counting turns is exact. */
  async read(): Promise<string[]> {
    this.stream.uncork();
    for (let turn = 0; turn < 20; turn++) await nextTurn();
    return this.responses.splice(0).map((response) => `${response.watchId}: ${show(response)}`);
  }
}

const showEvent = ({ type, kv, prevKv }: Event) =>
  `${type ? '-' : ''}${text(kv!.key)}@${kv!.modRevision}${prevKv ? ` was ${text(prevKv.value)}` : ''}`;

function show({ header, events, created, canceled, cancelReason, compactRevision, fragment }: WatchResponse): string {
  if (canceled) return cancelReason || (compactRevision ? `compacted at ${compactRevision}` : 'canceled');
  if (created) return 'created';
  return events.map(showEvent).join(' ') + (fragment ? ' …' : '') || `progress ${header?.revision}`;
}

function open(limits?: Partial<typeof defaultWatchLimits>): [Store, Client] {
  const store = new Store(limits);
  return [store, new Client(store)];
}

function fakeIntervals(): void {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  afterThisTest(() => vi.useRealTimers());
}

test('watches have filters, previous values and ids, and go on after the client has closed its half', async () => {
  const [store, client] = open();
  store.write(put('a', 'old'));
  await client.watch('a', '', { watchId: '1', prevKv: true, filters: [Filter.NODELETE] });
  await client.watch('a');
  await client.watch('', '\0', { filters: [Filter.NOPUT] });
  await client.watch('b', 'a');
  await client.watch('a', '', { watchId: '1' });
  for (const watchId of ['0', '77']) await client.ask({ $case: 'cancelRequest', value: { watchId } });
  client.stream.push(null);
  expect(await client.read()).toEqual([
    ...['1: created', '0: created', '2: created', '-1: mvcc: watcher range is empty'],
    ...['-1: mvcc: duplicate watch ID provided on the WatchStream', '0: canceled'],
  ]);
  store.write(put('a'), put('ab'));
  store.write(remove('a', 'b'));
  expect(await client.read()).toEqual(['1: a@3 was old', '2: -a@4 -ab@4']);
});

test('a progress notice does not overtake events (etcd#15220)', async () => {
  const [store, client] = open({ laggingReadBytes: 1 });
  store.write(put('a'));
  store.write(put('a'));
  await Promise.all([client.watch('a', '', { startRevision: '1' }), client.askProgress()]);
  expect(await client.read()).toEqual(['0: created', '0: a@2', '0: a@3', '-1: progress 3']);
  store.write(put('a'));
  await client.askProgress();
  expect(await client.read()).toEqual(['0: a@4', '-1: progress 4']);
});

test.each([
  ['a read of the history is full', { laggingReadBytes: 1 }, 'small'],
  ['a response is full', { laggingReadBytes: Infinity }, 'x'.repeat(600_000)],
])('a client may resume after the header of any events, also if %s', async (_, limits, value) => {
  const [store, client] = open(limits);
  for (let count = 0; count < 4; count++) store.write(put('a', value));
  await client.watch('a', '', { startRevision: '1' });
  await waitUntil(() => client.responses.flatMap(({ events }) => events).length === 4);
  const withEvents = client.responses.slice(1);
  expect(withEvents.length).toBeGreaterThan(1);
  for (const { header, events } of withEvents) expect(header?.revision).toBe(events.at(-1)?.kv?.modRevision);
});

test('a starved stream holds no events and loses none, and others do not wait for it (etcd#17529)', async () => {
  const [store, slow] = open({ streamUnsentBytesMax: 1 });
  const fast = new Client(store);
  slow.stream.cork();
  await Promise.all([slow.watch('a'), fast.watch('a')]);
  for (const revision of [2, 3, 4]) {
    store.write(put('a'));
    expect(await fast.read()).toContain(`0: a@${revision}`);
  }
  expect(slow.stream.writableLength).toBe(1);
  expect(await slow.read()).toEqual(['0: created', '0: a@2 a@3 a@4']);
});

test('a watch gets a deletion at the compacted revision, and cannot start before it (etcd#18089, #19179)', async () => {
  const [store, client] = open();
  store.write(put('a'), put('b'));
  store.write(remove('a', 'c'));
  store.compactAndSweep(3);
  await Promise.all(['2', '3'].map((startRevision) => client.watch('a', 'c', { startRevision, prevKv: true })));
  expect(await client.read()).toEqual(['0: created', '1: created', '0: compacted at 3', '1: -a@3 -b@3']);
});

test('a compaction ends only the watches that still need its revisions', async () => {
  const [store, slow] = open({ streamUnsentBytesMax: 1 });
  const fast = new Client(store);
  slow.stream.cork();
  await Promise.all([slow.watch('a'), slow.watch('quiet'), fast.watch('a')]);
  store.write(put('a'));
  store.write(put('a'));
  store.apply({ $case: 'compact', value: 3 });
  expect(await fast.read()).toEqual(['0: created', '0: a@2 a@3']);
  store.write(put('quiet'));
  expect(await slow.read()).toEqual(['0: created', '1: created', '1: quiet@4', '0: compacted at 3']);
});

test('a watch from the future gets no earlier event or progress, even after a snapshot (etcd#20221)', async () => {
  const [store, client] = open();
  await client.watch('a', '', { startRevision: '4' });
  store.replica.put('a', '');
  store.announce('snapshot');
  await client.askProgress();
  expect(await client.read()).toEqual(['0: created']);
  store.write(put('a'));
  store.write(put('a'));
  expect(await client.read()).toEqual(['0: a@4']);
});

test('only watches that are idle, and that asked for it, get regular progress notices', async () => {
  fakeIntervals();
  const [store, client] = open();
  for (const key of ['a', 'b', 'c']) await client.watch(key, '', { progressNotify: key !== 'c' });
  await client.read();
  store.write(put('a'));
  vi.advanceTimersByTime(progressMs);
  expect(await client.read()).toEqual(['0: a@2', '1: progress 2']);
  vi.advanceTimersByTime(progressMs - 1);
  expect(await client.read()).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(await client.read()).toEqual(['0: progress 2', '1: progress 2']);
});

test('a large revision is one response, unless the watch takes fragments', async () => {
  const [store, client] = open();
  await client.watch('a', 'z');
  await client.watch('a', 'z', { fragment: true });
  await client.read();
  store.write(...['a', 'b', 'c'].map((key) => put(key, 'x'.repeat(400_000))));
  store.write(put('d'));
  const lines = await client.read();
  expect(lines.filter((line) => line.startsWith('0'))).toEqual(['0: a@2 b@2 c@2', '0: d@3']);
  expect(lines.filter((line) => line.startsWith('1'))).toEqual(['1: a@2 b@2 …', '1: c@2', '1: d@3']);
});

test('a revision of many events is read in steps, once for all watches, and arrives whole', async () => {
  const [store, client] = open({ revisionEventsMax: 2 });
  for (const key of 'abcde') store.write(put(key, key));
  await client.watch('a', 'z');
  await client.watch('a', 'z', { fragment: true });
  await client.watch('d', 'z', { prevKv: true });
  await client.watch('a', 'z', { filters: [Filter.NODELETE] });
  await client.read();
  store.write(remove('a', 'z'));
  store.write(put('d'));
  const steps = vi.spyOn(LargeRevision.prototype, 'step');
  afterThisTest(() => steps.mockRestore());
  expect((await client.read()).toSorted((a, b) => Number(a[0]) - Number(b[0]))).toEqual([
    ...['0: -a@7 -b@7 -c@7 -d@7 -e@7', '0: d@8'],
    ...['1: -a@7 -b@7 …', '1: -c@7 -d@7 …', '1: -e@7', '1: d@8'],
    ...['2: -d@7 was d -e@7 was e', '2: d@8', '3: d@8'],
  ]);
  expect(steps).toHaveBeenCalledTimes(3);
});

test('one caller cannot take all watches or streams, and its share is free when it leaves', async () => {
  const [store, ann] = open({ watches: { nodeMax: 3, callerMax: 2 }, streams: { nodeMax: 9, callerMax: 1 } });
  const bob = new Client(store, 'bob');
  for (const client of [ann, ann, ann, bob, bob]) await client.watch('a');
  expect((await ann.read())[2]).toBe('-1: raftctl: this caller is at its limit of 2 watches on this node');
  expect(await bob.read()).toEqual(['0: created', '-1: raftctl: this node is at its limit of 3 watches']);
  expect(await new Client(store).ended).toContain('its limit of 1 watch streams');
  await ann.leave();
  expect([store.hub.watches.total, store.hub.streams.total]).toEqual([1, 1]);
});

test('clients that read nothing cannot go on asking, and one is dropped if others need the memory', async () => {
  fakeIntervals();
  const [store, deaf] = open({ unsentBytesMax: 10_000 });
  const [alsoDeaf, other] = [new Client(store), new Client(store)];
  const flood = (client: Client) => {
    client.stream.cork();
    return Promise.all(Array.from({ length: 1500 }, () => client.watch('b')));
  };
  await Promise.all([other.watch('a'), flood(deaf)]);
  expect(store.hub.watches.total).toBe(1 + 1024);
  store.write(put('a'));
  expect(await other.read()).toEqual(['0: created', '0: a@2']);
  await flood(alsoDeaf);
  store.write(put('a'));
  expect(await other.read()).toEqual([]);
  vi.advanceTimersByTime(10_000);
  expect(await deaf.ended).toContain('reads nothing');
  expect(await other.read()).toEqual(['0: a@3']);
});

test('a caller that leaves while the node catches up frees its stream', async () => {
  const store = new Store();
  await new Client(store).leave();
  expect(store.hub.streams.total).toBe(0);
});

test('an apply costs one read, and a key meets only its own of 10,000 watches', async () => {
  const [store, client] = open();
  for (const key of ['a', 'a', 'b']) await client.watch(key);
  for (const key of ['a', 'b']) store.write(put(key));
  const reads = vi.spyOn(store.replica.keyspace, 'range');
  expect(await client.read()).toHaveLength(6);
  expect(reads).toHaveBeenCalledOnce();

  const index = new WatchIndex();
  for (let at = 0; at < 5000; at++) {
    for (const end of [`${at}/\0`, `${at}0`]) index.add({ start: `${at}/`, end });
  }
  expect([...index.match([{ key: '17/x' }]).keys()]).toEqual([new Set([{ start: '17/', end: '170' }])]);
});

test('an event is encoded once, and the responses of a stream leave in one write', async () => {
  const [store, client] = open();
  const other = new Client(store);
  for (const one of [client, client, client, other]) await one.watch('a');
  await client.read();
  const before = client.writes;
  const encodings = vi.spyOn(SharedEvent.prototype, 'encoded');
  afterThisTest(() => encodings.mockRestore());
  store.write(put('a'));
  expect(await client.read()).toEqual(['0: a@2', '1: a@2', '2: a@2']);
  expect(await other.read()).toEqual(['0: created', '0: a@2']);
  expect(client.writes - before).toBe(1);
  expect(new Set(encodings.mock.results.map(({ value }) => value)).size).toBe(1);
});

test('after many responses, new events wait for a limited time, and then share a response', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  afterThisTest(() => vi.useRealTimers());
  const [store, client] = open({ gatherMsPerResponse: 100, gatherMsMax: 50, streamUnsentBytesMax: 1 });
  for (const key of 'aa') await client.watch(key);
  await client.read();
  store.write(put('a'));
  expect(await client.read()).toEqual(['0: a@2', '1: a@2']);
  store.write(put('a'));
  vi.advanceTimersByTime(40);
  store.write(put('a'));
  expect(await client.read()).toEqual([]);
  vi.advanceTimersByTime(10);
  expect(await client.read()).toEqual(['0: a@3 a@4', '1: a@3 a@4']);
  store.write(put('a'));
  await client.askProgress();
  expect(await client.read()).toEqual(['0: a@5', '1: a@5', '-1: progress 5']);
});

test('streams that lag share their reads, and a short lag does not wait for a long replay', async () => {
  const [store, client] = open({ laggingReadBytes: 1 });
  const others = Array.from({ length: 20 }, () => new Client(store));
  for (let count = 0; count < 10; count++) store.write(put('a'));
  const reads = vi.spyOn(store.replica.keyspace, 'range');
  for (const one of [client, ...others]) void one.watch('a', '', { startRevision: '2' });
  await client.watch('a', '', { startRevision: '11' });
  expect((await client.read()).slice(2, 5)).toEqual(['0: a@2', '1: a@11', '0: a@3']);
  expect(reads).toHaveBeenCalledTimes(11);
});

test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  'random watches get exactly their history, and headers never go back (seed %i)',
  async (seed) => {
    const random = seededRandom(seed);
    const below = (count: number) => Math.floor(random() * count);
    const key = () => Array.from({ length: 1 + below(3) }, () => '\0ab\xff'[below(4)]).join('');
    const [store, client] = open({
      streamUnsentBytesMax: 3000,
      liveReadBytes: 200,
      laggingReadBytes: 900,
      revisionEventsMax: seed > 6 ? 1 + (seed % 3) : Infinity,
      sliceMs: seed % 2 ? 0 : Infinity,
      gatherMsPerResponse: seed % 3 ? 0 : 10,
    });
    const { replica } = store;
    const watches = [{ key: bytes('a'), rangeEnd: bytes(''), startRevision: '1', watchId: '0' }];
    await client.watch('a');
    const other = new Client(store);
    const replay = () => other.watch('', '\0', { startRevision: String(1 + below(replica.revision)) });
    const addWatch = () => {
      const [start = '', end = ''] = [key(), key()].sort();
      const range = { key: bytes(start), rangeEnd: bytes(['', '\0', end, end][below(start === end ? 2 : 4)] ?? '') };
      watches.push({
        ...range,
        startRevision: String(1 + below(replica.revision + 3)),
        watchId: String(watches.length),
      });
      return client.watch('', '', watches.at(-1));
    };
    const write = () => store.write(put(key()), put(key()));
    const stall = () => (client.stream.writableCorked ? client.stream.uncork() : client.stream.cork());
    const steps = [
      write,
      write,
      write,
      () => store.write(remove(key(), key())),
      addWatch,
      replay,
      stall,
      nextTurn,
      () => client.askProgress(),
      () => store.announce('snapshot'),
    ];
    for (let step = 0; step < 300; step++) await steps[below(steps.length)]?.();
    client.stream.uncork();
    do await nextTurn();
    while (store.hub.laggingStreams > 0 || store.hub.revision < replica.revision);

    // Events carry the position of their own watch instead, which is checked below.
    const revisions = client.responses.flatMap(({ header, events }) => (events.length > 0 ? [] : header!.revision));
    expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
    for (const watch of watches) {
      const history = Array.from(
        readEvents(replica.keyspace, Number(watch.startRevision), Infinity),
        ({ event }) => event,
      );
      const seen: Event[] = [];
      let complete = Infinity;
      for (const { watchId, created, events, header } of client.responses) {
        if (watchId === '-1') complete = Math.max(complete, header!.revision);
        if (watchId !== watch.watchId) continue;
        if (!created) expect(events[0]?.kv?.modRevision).toBeGreaterThan(complete);
        complete = created ? 0 : header!.revision;
        expect(events.at(-1)?.kv?.modRevision ?? 0).toBeLessThanOrEqual(complete);
        seen.push(...events);
      }
      expect(seen.map(showEvent)).toEqual(history.filter(({ kv }) => inRange(watch, kv.key)).map(showEvent));
    }
  },
);
