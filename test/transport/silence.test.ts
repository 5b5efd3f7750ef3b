import { type AddressInfo, createServer } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { MISSED_PING_MS } from '../../src/base/limits.js';
import { type Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import type { LinkStatus } from '../../src/node/ports.js';
import { Pulse } from '../../src/transport/pulse.js';
import { append, message, Nodes } from './network.js';
import { Wire } from './wire.js';

const nodes = new Nodes();
const wires: Wire[] = [];
afterEach(async () => {
  vi.restoreAllMocks();
  await nodes.stop();
  for (const wire of wires.splice(0)) wire.close();
});

/** Two nodes, the first of which reaches the second only through a wire that can be frozen. */
async function wired(config = {}, identity = {}, clock = () => performance.now()) {
  const [one, two] = [nodes.make(1, { config, identity }), nodes.make(2, { config, clock })];
  await Promise.all([one.start(), two.start()]);
  two.transport.setPeers([{ ...one.member, address: '127.0.0.1:1' }]);
  await two.until(() => two.unreachable.length > 0);
  const wire = await Wire.to(two.port);
  wires.push(wire);
  one.transport.setPeers([wire.inFrontOf(two.member)]);
  one.transport.send([append(1, 2, 0, 0, 0)]);
  await two.until(() => two.received.length === 1);
  two.received.length = 0;
  two.unreachable.length = 0;
  return { one, two, wire };
}

describe('a peer that falls silent while its connection stays open', () => {
  it('is noticed by both sides, and reached again once the wire is back', async () => {
    const { one, two, wire } = await wired();
    wire.freeze();
    const silent = ({ connected, error }: LinkStatus) => !connected && error === 'no answer';
    await Promise.all([one.until(() => silent(one.link(2))), two.until(() => silent(two.link(1)))]);
    // Once for the stream that broke, and once more for each dial that went into the frozen wire.
    expect([new Set(one.unreachable), new Set(two.unreachable)]).toEqual([new Set([2]), new Set([1])]);

    wire.thaw();
    await two.until(() => {
      one.transport.send([message(1, 2)]);
      return two.received.length > 0;
    });
    expect(one.link(2).connected).toBe(true);
  });

  it('stays connected longer on both sides if the leader expects a delay', async () => {
    const { one, two, wire } = await wired({}, { isDelayed: () => true });
    const beat = vi.spyOn(Pulse.prototype, 'beat');
    wire.freeze();
    await one.until(() => one.unreachable.length + two.unreachable.length > 0);
    // Both nodes beat. The control stream would otherwise end after three beats of each, and the bulk stream after six.
    expect(beat.mock.calls.length).toBeGreaterThan(16);
  });

  it('times out if it never sends a hello', async () => {
    const mute = createServer();
    await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
    const one = await nodes.make(1, { config: { helloTimeoutMs: 50 } }).start();
    const address = `127.0.0.1:${(mute.address() as AddressInfo).port}`;
    one.transport.setPeers([{ id: 2, name: 'mute', address, addedIndex: 1 }]);
    one.transport.send([message(1, 2)]);
    expect(one.link(2)).toMatchObject({ connected: false, error: 'dialled, no answer yet' });
    await one.until(() => one.unreachable.length > 0);
    expect(one.link(2)).toMatchObject({ connected: false, error: 'no answer' });
    mute.close();
  });
});

describe('a link that keeps breaking', () => {
  it('is reported after the third silence, also across connections', async () => {
    let nowMs = 0;
    const [one, two] = [nodes.make(1, { clock: () => nowMs }), nodes.make(2)];
    await Promise.all([one.start(), two.start()]);
    one.transport.setPeers([two.member]);
    two.transport.setPeers([one.member]);
    // The clock stands still, so each jump is one silence.
    const silence = async () => {
      nowMs += 2000;
      await one.until(() => one.link(2).lastSeenMs === 0 && one.link(2).declinesLeadership !== undefined);
      return one.link(2).flaps;
    };
    await silence();
    expect([await silence(), await silence()]).toEqual([undefined, undefined]);
    one.transport.reconnect('the test asks for it');
    expect(await silence()).toBe(3);
  });
});

describe('the copy of an acknowledgement', () => {
  const response = (index: number, fields: Partial<Message> = {}) =>
    message(1, 2, { msgType: MessageType.APPEND_RESPONSE, index, ...fields });

  /** Node 1 follows, and its pings report this round trip. The leader's clock moves only if a test sets it. */
  async function follower(baseRttMs = 240) {
    vi.spyOn(Pulse.prototype, 'echoed').mockImplementation(function (this: Pulse) {
      this.baseRttMs = baseRttMs;
      return undefined;
    });
    const clock = { nowMs: 0 };
    const { one, two, wire } = await wired({ pingIntervalMs: 60_000 }, {}, () => clock.nowMs);
    await one.until(() => one.link(2).baseRttMs === baseRttMs && two.link(1).baseRttMs === baseRttMs);
    /** Returns the indexes of all responses that the leader has got. An append follows the copies, to mark their end. */
    const arrivedAfter = async (...responses: Message[]) => {
      one.transport.send([...responses, append(1, 2, 100, 10)]);
      await two.until(() => two.received.at(-1)?.index === 100);
      return two.received.slice(0, -1).map(({ index }) => index);
    };
    return { one, two, wire, clock, arrivedAfter };
  }

  it('reaches a distant leader while the control connection stalls', async () => {
    const { wire, arrivedAfter } = await follower();
    wire.freezeOldestOneWay();
    expect(await arrivedAfter(response(5), response(6), response(9, { reject: true }))).toEqual([6]);
  });

  it('is not sent to a near leader', async () => {
    const { wire, arrivedAfter } = await follower(10);
    wire.freezeOldestOneWay();
    expect(await arrivedAfter(response(5))).toEqual([]);
  });

  it('is dropped if it arrives after its original, but a later term starts afresh', async () => {
    const { one, two, wire, arrivedAfter } = await follower();
    wire.freezeNewest();
    one.transport.send([response(5)]);
    await two.until(() => two.received.length > 0);
    wire.thaw();
    wire.freezeOldestOneWay();
    expect(await arrivedAfter(response(3, { term: 2 }))).toEqual([5, 3]);
  });

  it('does not keep a dead control connection open', async () => {
    const { wire, clock, arrivedAfter } = await follower();
    const heardEntries = vi.spyOn(Pulse.prototype, 'heardEntries');
    wire.freezeOldestOneWay();
    clock.nowMs += MISSED_PING_MS;
    expect(await arrivedAfter(response(5))).toEqual([]);
    // Only the append counts as entries.
    expect(heardEntries).toHaveBeenCalledOnce();
  });
});

describe('the connection for appends', () => {
  it('is replaced if it goes silent', async () => {
    const { one, two, wire } = await wired();
    wire.freezeNewest();
    await one.until(() => one.unreachable.length > 0);
    one.transport.send([append(1, 2, 1, 10)]);
    await two.until(() => two.received.length > 0);
    expect(two.received).toMatchObject([{ index: 1 }]);
  });

  it('keeps the link while heartbeats are late, but not for ever', async () => {
    const { one, two, wire } = await wired();
    const beat = vi.spyOn(Pulse.prototype, 'beat');
    wire.freezeOldestOneWay();
    let index = 1;
    await two.until(() => {
      one.transport.send([append(1, 2, index++, 10)]);
      return two.unreachable.length > 0;
    });
    // Both nodes beat. Without the appends, the link would end after three beats of each.
    expect(beat.mock.calls.length).toBeGreaterThan(12);
  });

  it('ends the link if it cannot be replaced', async () => {
    const { one, wire } = await wired();
    wire.banNewest();
    await one.until(() => !one.link(2).connected);
    expect(one.link(2).error).toBe('connection refused');
  });

  it('delivers the last appends of a node that stops', async () => {
    const { one, two } = await wired({ pingIntervalMs: 60_000, closeMs: 60_000 });
    one.transport.send([append(1, 2, 1, 2_000_000)]);
    await one.stop();
    await two.until(() => !two.link(1).connected);
    expect(two.received.map(({ index }) => index)).toEqual([1]);
  });

  it('carries the entries of a repeated probe again after a response', async () => {
    const { one, two } = await wired();
    const probe = append(1, 2, 1, 10);
    one.transport.send([probe, probe]);
    two.transport.send([message(2, 1, { msgType: MessageType.APPEND_RESPONSE })]);
    await one.until(() => one.received.length === 1);
    one.transport.send([probe]);
    await two.until(() => two.received.length === 3);
    expect(two.received.map(({ entries }) => entries.length)).toEqual([1, 0, 1]);
  });
});

describe('a peer that reads slowly', () => {
  it('holds bounded memory, and its heartbeats overtake the appends', async () => {
    const queueBytesMax = 8 * 1024 * 1024;
    const { one, two, wire } = await wired({ queueBytesMax, pingIntervalMs: 60_000 });
    wire.freezeNewest();
    const appendBytes = 64 * 1024;
    const offered = 1000;
    for (let i = 0; i < offered; i++) one.transport.send([append(1, 2, i, appendBytes)]);
    await one.until(() => one.unreachable.length > 0);
    expect(one.unreachable).toEqual([2]);
    // The send buffer is full, and the rest waits in the queue.
    await new Promise((resolve) => setImmediate(resolve));
    one.transport.send([message(1, 2, { commit: 99 })]);
    await two.until(() => two.received.length > 0);
    expect(two.received).toEqual([message(1, 2, { commit: 99 })]);

    wire.thaw();
    const taken = queueBytesMax / appendBytes;
    await two.until(() => two.received.at(-1)?.msgType === MessageType.APPEND && two.received.length > taken - 8);
    expect(two.received.length).toBeLessThan(taken + 32);
    const indexes = two.received.filter(({ msgType }) => msgType === MessageType.APPEND).map(({ index }) => index);
    expect(indexes).toEqual(indexes.map((_, i) => i));
  });
});
