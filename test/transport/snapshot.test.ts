import { crc32 } from 'node:zlib';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { type Message, MessageType, Snapshot } from '../../src/gen/raft/v1/raft.js';
import { SnapshotInfo } from '../../src/gen/raftctl/v1/cluster.js';
import type { SnapshotSink, SnapshotSource } from '../../src/node/ports.js';
import { DialledCall } from '../../src/transport/dialled-call.js';
import { append, cluster, message, type NodeSetup, Nodes, type TestNode } from './network.js';
import { Wire } from './wire.js';

const nodes = new Nodes();
afterEach(() => nodes.stop());

const chunkBytes = 256 * 1024;

/** A file of `chunks` chunks, the n-th of which is full of n. */
function file(chunks: number, stop?: (index: number) => Promise<void> | void): SnapshotSource {
  return {
    info: SnapshotInfo.fromPartial({ index: 10, term: 2, bytes: chunks * chunkBytes }),
    async *chunks() {
      for (let i = 0; i < chunks; i++) {
        await stop?.(i);
        yield new Uint8Array(chunkBytes).fill(i);
      }
    },
  };
}

function snapshotMessage(from: number, to: number): Message {
  const snapshot = Snapshot.fromPartial({ metadata: { index: 10, term: 2, confState: { voters: [1, 2] } } });
  return message(from, to, { msgType: MessageType.SNAPSHOT, snapshot });
}

/** A sink that records its calls. */
class RecordingSink implements SnapshotSink {
  bytes = 0;
  checksum = 0;
  readonly calls: string[] = [];
  private readonly aborted = Promise.withResolvers<void>();
  readonly whenAborted = this.aborted.promise;

  constructor(private readonly onWrite: (bytes: number) => Promise<void> = async () => {}) {}

  async write(chunk: Uint8Array): Promise<void> {
    this.bytes += chunk.length;
    this.checksum = crc32(chunk, this.checksum);
    await this.onWrite(this.bytes);
  }

  async finish(): Promise<void> {
    this.calls.push('finish');
  }

  async abort(): Promise<void> {
    this.calls.push('abort');
    this.aborted.resolve();
  }
}

async function pair(sink: SnapshotSink, setup: NodeSetup = {}): Promise<[TestNode, TestNode]> {
  const [one, two] = [nodes.make(1, setup), nodes.make(2, { onSnapshotOffered: async () => sink, ...setup })];
  await cluster(one, two);
  return [one, two];
}

describe('a snapshot', () => {
  it('arrives byte for byte, is staged, and then the message is stepped', async () => {
    const sink = new RecordingSink();
    const [one, two] = await pair(sink);
    const chunks = 160;
    const progress: number[] = [];
    await one.transport.sendSnapshot(snapshotMessage(1, 2), file(chunks), (bytes) => progress.push(bytes));

    let checksum = 0;
    for (let i = 0; i < chunks; i++) checksum = crc32(new Uint8Array(chunkBytes).fill(i), checksum);
    expect([sink.bytes, sink.checksum, sink.calls]).toEqual([chunks * chunkBytes, checksum, ['finish']]);
    expect(two.staged).toEqual([snapshotMessage(1, 2)]);
    expect(progress).toEqual(Array.from({ length: chunks }, (_, i) => (i + 1) * chunkBytes));
  });

  it('is throttled by the receiving disk, and does not block messages', async () => {
    const gate = Promise.withResolvers<void>();
    const sink = new RecordingSink((bytes) => (bytes > 8 * chunkBytes ? gate.promise : Promise.resolve()));
    const [one, two] = await pair(sink);
    let sent = 0;
    const sending = one.transport.sendSnapshot(snapshotMessage(1, 2), file(200), (bytes) => {
      sent = bytes;
    });
    await two.until(() => sink.bytes > 8 * chunkBytes);
    one.transport.send([append(1, 2, 1, 1000), message(1, 2)]);
    await two.until(() => two.received.length === 2);
    expect(sent).toBeLessThan(100 * chunkBytes);
    gate.resolve();
    await sending;
    expect(sink.bytes).toBe(200 * chunkBytes);
  });

  it('that is not wanted is refused, with the reason', async () => {
    const onSnapshotOffered = () => Promise.reject(new Error('index 10 is applied already'));
    const [one, two] = await pair(new RecordingSink(), { onSnapshotOffered });
    await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), file(2), () => {})).rejects.toMatchObject({
      code: 'E_REFUSED',
      message: 'snapshot to node 2 failed: refused: index 10 is applied already',
    });
    expect(two.staged).toEqual([]);
  });

  it('that does not fit is offered with its size, and is not reported as outdated', async () => {
    const sizes: number[] = [];
    const onSnapshotOffered = async (_: Message, bytes: number) => {
      sizes.push(bytes);
      throw new RaftctlError('E_NO_SPACE', 'no space');
    };
    const [one] = await pair(new RecordingSink(), { onSnapshotOffered });
    const sending = one.transport.sendSnapshot(snapshotMessage(1, 2), file(2), () => {});
    await expect(sending).rejects.toMatchObject({ code: 'E_OVERLOADED' });
    expect(sizes).toEqual([2 * chunkBytes]);
  });

  it('from a non-member is refused', async () => {
    const [one, two] = await pair(new RecordingSink());
    Object.assign(one.identity, { clusterId: 'c2' });
    await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), file(2), () => {})).rejects.toMatchObject({
      code: 'E_REFUSED',
      message: expect.stringContaining('belongs to cluster "c1"'),
    });
    expect(two.staged).toEqual([]);
  });

  it('is aborted on both sides if the receiving disk fails', async () => {
    const sink = new RecordingSink(async (bytes) => {
      if (bytes > 3 * chunkBytes) throw new Error('no space left');
    });
    const [one, two] = await pair(sink);
    await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), file(50), () => {})).rejects.toThrow(
      'no space left',
    );
    expect([sink.calls, two.staged]).toEqual([['abort'], []]);
  });

  it('is reported as corrupt if the receiver finds damage', async () => {
    const sink = new RecordingSink(async () => {
      throw new RaftctlError('E_CORRUPT', 'the checksum of the frame at byte 0 does not match');
    });
    const [one] = await pair(sink);
    await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), file(2), () => {})).rejects.toMatchObject({
      code: 'E_CORRUPT',
      message: 'snapshot to node 2 failed: the checksum of the frame at byte 0 does not match',
    });
  });

  it('is discarded if its file cannot be read completely', async () => {
    const sink = new RecordingSink();
    const [one, two] = await pair(sink);
    const torn = file(50, (index) => {
      if (index === 20) throw new Error('chunk 20 has a wrong checksum');
    });
    await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), torn, () => {})).rejects.toThrow('wrong checksum');
    await sink.whenAborted;
    expect([sink.calls, two.staged]).toEqual([['abort'], []]);
  });

  it('is aborted if the sender stops or the receiver is removed', async () => {
    for (const stop of [(one: TestNode) => one.transport.setPeers([]), (one: TestNode) => void one.transport.close()]) {
      const sink = new RecordingSink();
      const [one] = await pair(sink);
      const halfWay = file(50, async (index) => {
        if (index === 20) stop(one);
      });
      await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), halfWay, () => {})).rejects.toMatchObject({
        code: expect.stringMatching(/^E_(STOPPED|NOT_FOUND)$/),
      });
      await sink.whenAborted;
      expect(sink.calls).toEqual(['abort']);
    }
  });

  it('may outlast the idle timeout while it makes progress', async () => {
    const sink = new RecordingSink();
    const [one] = await pair(sink, { config: { snapshotIdleMs: 800 } });
    const slow = file(50, () => new Promise((resolve) => setTimeout(resolve, 25)));
    await one.transport.sendSnapshot(snapshotMessage(1, 2), slow, () => {});
    expect(sink.calls).toEqual(['finish']);
  });

  it('continues while the link takes chunks, even if the pings are stuck after them', async () => {
    const sink = new RecordingSink();
    const [one] = await pair(sink, { config: { pingIntervalMs: 20 } });
    const ping = vi.spyOn(DialledCall.prototype, 'ping').mockReturnValue();
    onTestFinished(() => ping.mockRestore());
    const slow = file(50, () => new Promise((resolve) => setTimeout(resolve, 25)));
    await one.transport.sendSnapshot(snapshotMessage(1, 2), slow, () => {});
    expect(sink.calls).toEqual(['finish']);
  });

  it('that stalls is aborted on both sides', async () => {
    const sink = new RecordingSink();
    const [one] = await pair(sink, { config: { snapshotIdleMs: 1000 } });
    const stuck = Promise.withResolvers<void>();
    const halted = file(50, (index) => (index === 20 ? stuck.promise : undefined));
    const sending = one.transport.sendSnapshot(snapshotMessage(1, 2), halted, () => {});
    sending.catch(() => {});
    await sink.whenAborted;
    stuck.resolve();
    await expect(sending).rejects.toMatchObject({ name: 'RaftctlError' });
    expect(sink.calls).toEqual(['abort']);
  });

  it('is aborted if the receiver stops responding', async () => {
    const sink = new RecordingSink();
    const [one, two] = await pair(sink, { config: { pingIntervalMs: 20 } });
    const wire = await Wire.to(two.port);
    one.transport.setPeers([wire.inFrontOf(two.member)]);
    const freezing = file(200, (index) => {
      if (index === 20) wire.freeze();
    });
    await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), freezing, () => {})).rejects.toMatchObject({
      code: 'E_CONN_TIMEOUT',
    });
    wire.close();
  });

  it('is aborted when the receiver has restarted, even if its own connection shows nothing', async () => {
    const [one, two] = await pair(new RecordingSink(), { config: { pingIntervalMs: 60_000 } });
    const wire = await Wire.to(two.port);
    onTestFinished(() => wire.close());
    one.transport.setPeers([wire.inFrontOf(two.member)]);
    await one.until(() => one.link(2).declinesLeadership !== undefined);
    const frozen = Promise.withResolvers<void>();
    const freezing = file(200, (index) => {
      if (index !== 20) return;
      wire.freeze();
      frozen.resolve();
    });
    const sending = one.transport.sendSnapshot(snapshotMessage(1, 2), freezing, () => {});
    const failed = expect(sending).rejects.toThrow('snapshot to node 2 failed: it has restarted');
    await frozen.promise;
    await two.restart();
    one.transport.setPeers([two.member]);
    two.transport.setPeers([one.member]);
    await failed;
  });

  it('waits for the one before it from the same node', async () => {
    const gate = Promise.withResolvers<void>();
    const sink = new RecordingSink(() => gate.promise);
    const [one, two] = await pair(sink);
    const first = one.transport.sendSnapshot(snapshotMessage(1, 2), file(4), () => {});
    await two.until(() => sink.bytes > 0);
    await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), file(4), () => {})).rejects.toMatchObject({
      code: 'E_OVERLOADED',
    });
    gate.resolve();
    await first;
    expect(two.staged.length).toBe(1);
  });

  it('is refused if its length differs from the header', async () => {
    for (const [announced, text] of [
      [3 * chunkBytes, 'more than the'],
      [5 * chunkBytes, 'were announced'],
    ] as const) {
      const sink = new RecordingSink();
      const [one] = await pair(sink);
      const lying = { ...file(4), info: SnapshotInfo.fromPartial({ bytes: announced }) };
      await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), lying, () => {})).rejects.toThrow(text);
      expect(sink.calls).toEqual(['abort']);
    }
  });

  it('to an unreachable node fails at once', async () => {
    const [one, two] = await pair(new RecordingSink());
    await two.stop();
    await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), file(2), () => {})).rejects.toMatchObject({
      code: 'E_CONN_REFUSED',
    });
    await expect(one.transport.sendSnapshot(snapshotMessage(1, 7), file(2), () => {})).rejects.toMatchObject({
      code: 'E_NOT_FOUND',
    });
  });

  it('makes a fresh node join the cluster and its incarnation, once it is complete', async () => {
    const joined: unknown[][] = [];
    const sink = new RecordingSink();
    const onAdopt = async (...cluster: unknown[]) => {
      joined.push([...cluster, ...sink.calls]);
      Object.assign(two.identity, { clusterId: 'c1', incarnation: 2 });
    };
    const identity = { clusterId: '', incarnation: 0, configIndex: 0, isVoter: () => false };
    const one = nodes.make(1, { identity: { incarnation: 2, isVoter: () => false } });
    const two = nodes.make(2, { identity, onAdopt, onSnapshotOffered: async () => sink });
    await cluster(one, two);
    await one.transport.sendSnapshot(snapshotMessage(1, 2), file(1), () => {});
    expect(joined).toEqual([['c1', 'kv', 2, 'finish']]);
    expect(two.staged).toHaveLength(1);
  });

  it('is refused if the sender is removed during the transfer', async () => {
    const members = new Set([1, 2]);
    const sink = new RecordingSink(async () => void members.delete(1));
    const identity = { isKnown: (id: number) => members.has(id) };
    const one = nodes.make(1);
    const two = nodes.make(2, { identity, onSnapshotOffered: async () => sink });
    await cluster(one, two);
    await expect(one.transport.sendSnapshot(snapshotMessage(1, 2), file(1), () => {})).rejects.toMatchObject({
      code: 'E_REFUSED',
    });
    expect(two.staged).toEqual([]);
  });
});
