import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { watchEvents } from '../../src/client/events.js';
import type { Client } from '../../src/client/index.js';
import { openClient } from '../../src/client/library/client.js';
import { EventType, HistoryEvent, type WatchEventsRequest } from '../../src/gen/raftctl/v1/history.js';
import { waitUntil } from '../wait-until.js';
import { type FakeNode, startTrio, withoutLeader } from './fake-node.js';

let nodes: [FakeNode, FakeNode, FakeNode];
let client: Client;
const stop = () => new AbortController();

beforeEach(async () => {
  nodes = await startTrio();
  client = openClient({ endpoints: [nodes[0].address], timeoutMs: 3000 });
});
afterEach(() => {
  client.close();
  for (const node of nodes) node.stop();
});

const event = (seq: number) => ({ event: HistoryEvent.fromPartial({ seq, type: EventType.LEADER, node: seq }) });

/** Streams the events after the requested one, and stays open. */
async function* eventsAfter(since: number, last: number): AsyncGenerator<object> {
  for (let seq = since + 1; seq <= last; seq++) yield event(seq);
  await new Promise(() => {});
}

/** The first sequence numbers that a watch yields. */
async function take(count: number, watching: AsyncGenerator<HistoryEvent>): Promise<number[]> {
  const told: number[] = [];
  for await (const { seq } of watching) if (told.push(seq) === count) break;
  return told;
}

describe('watching events', () => {
  test('starts with future events by default', async () => {
    for (const node of nodes) {
      node.on('listEvents', () => ({ events: [event(41).event], oldest: 3, newest: 41 }));
      node.onStream('watchEvents', ({ since }: WatchEventsRequest) => eventsAfter(since ?? 0, 43));
    }
    expect(await take(2, watchEvents(client.context, {}, stop().signal))).toEqual([42, 43]);
  });

  test('starts after the newest event of any type, and resumes after those that it has passed', async () => {
    for (const node of nodes) {
      node.on('listEvents', () => ({ events: [event(3).event], oldest: 3, newest: 2000 }));
      node.onStream('watchEvents', async function* ({ since = 0 }: WatchEventsRequest) {
        yield since === 2000 ? { position: 4000 } : event(since + 1);
      });
    }
    expect(await take(1, watchEvents(client.context, {}, stop().signal))).toEqual([4001]);
  });

  test('resumes on another node without duplicates or gaps', async () => {
    const moves: string[] = [];
    for (const node of nodes) {
      node.onStream('watchEvents', ({ since }: WatchEventsRequest) => eventsAfter(since ?? 0, (since ?? 0) + 2));
    }
    const asked = () => nodes.filter((node) => node.requests('watchEvents').length > 0);
    const told: number[] = [];
    for await (const { seq } of watchEvents(
      client.context,
      { since: 0, onMove: (to) => moves.push(to) },
      stop().signal,
    )) {
      told.push(seq);
      if (seq === 2) for (const node of asked()) node.stop();
      if (seq === 4) break;
    }
    expect(told).toEqual([1, 2, 3, 4]);
    expect(asked()).toHaveLength(2);
    expect(asked().map(({ address }) => address)).toContain(moves[0]);
  });

  test('fails with the reason if no node answers at the start', async () => {
    for (const node of nodes) node.stop();
    await expect(watchEvents(client.context, { since: 0 }, stop().signal).next()).rejects.toMatchObject({
      exitCode: 3,
    });
  });

  /** Passes event 1, wipes all nodes, and after the timeout gives them this cluster id. Returns the next event. */
  async function afterOutage(clusterId: string) {
    const statuses = nodes.map(({ status }) => ({ ...status }));
    for (const node of nodes) {
      node.onStream('watchEvents', async function* ({ since = 0 }: WatchEventsRequest) {
        yield event(since + 1);
      });
    }
    const onOutage = () => {
      for (const [at, { status }] of nodes.entries()) Object.assign(status, statuses[at], { clusterId });
    };
    const watching = watchEvents(client.context, { since: 0, onOutage }, stop().signal);
    await watching.next();
    for (const { status } of nodes)
      Object.assign(status, { clusterId: '', confState: undefined, members: [], leader: 0 });
    const { value } = await watching.next();
    expect(nodes[0].status.clusterId).toBe(clusterId);
    return value;
  }

  test('waits through an outage that is longer than the timeout', async () => {
    expect(await afterOutage(nodes[0].status.clusterId)).toMatchObject({ seq: 2 });
  });

  test('says once per outage that the only nodes in reach have no leader', async () => {
    withoutLeader(nodes);
    let attempts = 0;
    for (const node of nodes) {
      node.onStream('watchEvents', async function* ({ since = 0 }: WatchEventsRequest) {
        if (++attempts % 3 === 0) yield event(since + 1);
        yield new RaftctlError('E_NO_LEADER', 'no events from a leader', { retryable: true });
      });
    }
    const outages: string[] = [];
    await take(2, watchEvents(client.context, { since: 0, onOutage: ({ code }) => outages.push(code) }, stop().signal));
    expect(outages).toEqual(['E_NO_LEADER', 'E_NO_LEADER']);
  });

  test('does not continue in another cluster at the same addresses', async () => {
    await expect(afterOutage('ee'.repeat(16))).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER' });
  });

  test('asks for the members after an event, because they may have changed', async () => {
    const asked = () => nodes.flatMap((node) => node.requests('getStatus')).length;
    for (const node of nodes) node.onStream('watchEvents', () => eventsAfter(0, 1));
    await watchEvents(client.context, { since: 0 }, stop().signal).next();
    const before = asked();
    await waitUntil(() => asked() > before);
  });

  test('does not retry a permanent error', async () => {
    for (const node of nodes) {
      node.onStream('watchEvents', async function* () {
        yield new RaftctlError('E_USAGE', 'no such type');
      });
    }
    await expect(take(1, watchEvents(client.context, { since: 0 }, stop().signal))).rejects.toMatchObject({
      code: 'E_USAGE',
    });
  });

  test('ends without an error when it is aborted', async () => {
    const gone = stop();
    for (const node of nodes)
      node.onStream('watchEvents', ({ since }: WatchEventsRequest) => eventsAfter(since ?? 0, 1));
    const watching = watchEvents(client.context, { since: 0 }, gone.signal);
    expect((await watching.next()).value).toMatchObject({ seq: 1 });
    gone.abort();
    expect(await watching.next()).toEqual({ value: undefined, done: true });
  });
});
