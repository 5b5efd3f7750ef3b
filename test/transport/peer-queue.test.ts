import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Message, Message as MessageCodec, MessageType } from '../../src/gen/raft/v1/raft.js';
import { PROPOSAL_BYTES_LIMIT } from '../../src/node/options.js';
import { defaultTransportConfig } from '../../src/transport/index.js';
import { type Lane, messageBytes, PeerQueue } from '../../src/transport/peer-queue.js';
import { append, message } from './network.js';

const limits = { queueMessagesMax: 20, queueBytesMax: 10_000, messageBytesMax: 4000 };

/** The queue as two plain arrays. */
class Model {
  readonly control: Message[] = [];
  readonly bulk: Message[] = [];

  push(one: Message): string {
    if (messageBytes(one) > limits.messageBytesMax) return 'too-large';
    const lane = one.msgType === MessageType.APPEND ? this.bulk : this.control;
    if (lane.length === limits.queueMessagesMax) return 'full';
    if (sum([...lane, one]) > limits.queueBytesMax) return 'full';
    lane.push(one);
    return 'queued';
  }

  take(from: Lane, bytesMax: number): Message[] {
    const batch: Message[] = [];
    const lane = this[from];
    while (lane[0] !== undefined && (batch.length === 0 || sum([...batch, lane[0]]) <= bytesMax)) {
      batch.push(...lane.splice(0, 1));
    }
    return batch;
  }
}

const sum = (messages: readonly Message[]) => messages.reduce((bytes, one) => bytes + messageBytes(one), 0);

const anyMessage = fc.oneof(
  fc.nat(5000).map((bytes) => append(1, 2, bytes, bytes)),
  fc.nat(300).map((bytes) => message(1, 2, { context: new Uint8Array(bytes) })),
);
const anyLane = fc.constantFrom('control', 'bulk');
const anyStep = fc.oneof(
  { weight: 20, arbitrary: anyMessage.map((one) => ({ kind: 'push' as const, one })) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('take'), lane: anyLane, bytes: fc.nat(6000) }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'clear' as const }) },
);

describe('the queue of a peer', () => {
  it('behaves like two plain arrays while the peer responds', async () => {
    await fc.assert(
      fc.property(fc.array(anyStep, { maxLength: 200 }), (steps) => {
        const queue = new PeerQueue(limits);
        let model = new Model();
        for (const step of steps) {
          queue.onAppendResponse();
          if (step.kind === 'push') expect(queue.push(step.one)).toBe(model.push(step.one));
          else if (step.kind === 'take') {
            const messages = model.take(step.lane, step.bytes);
            expect(queue.takeBatch(step.lane, step.bytes)).toEqual(messages);
          } else {
            queue.clear();
            model = new Model();
          }
          expect(queue.length).toBe(model.control.length + model.bulk.length);
        }
      }),
    );
  });

  it('never underestimates the encoded size of a message', async () => {
    const u64 = fc.maxSafeNat();
    const bytes = fc.uint8Array({ maxLength: 300 });
    const entry = fc.record({
      entryType: fc.constantFrom(0, 1, 2),
      term: u64,
      index: u64,
      data: bytes,
      context: bytes,
    });
    const fields = fc.record({
      msgType: fc.constant(MessageType.FORGET_LEADER),
      to: u64,
      from: u64,
      term: u64,
      logTerm: u64,
      index: u64,
      entries: fc.array(entry, { maxLength: 5 }),
      commit: u64,
      reject: fc.boolean(),
      rejectHint: u64,
      context: bytes,
      requestSnapshot: u64,
      deprecatedPriority: u64,
      commitTerm: u64,
      priority: fc.integer(),
    });
    await fc.assert(
      fc.property(fields, (some) => {
        const one = MessageCodec.fromPartial(some);
        expect(MessageCodec.encode(one).finish().length).toBeLessThanOrEqual(messageBytes(one));
      }),
    );
  });

  it('lets heartbeats and votes overtake appends, but not the order to campaign', () => {
    const queue = new PeerQueue(limits);
    const { APPEND, HEARTBEAT, TIMEOUT_NOW, REQUEST_VOTE } = MessageType;
    for (const msgType of [APPEND, HEARTBEAT, TIMEOUT_NOW, REQUEST_VOTE]) queue.push(message(1, 2, { msgType }));
    expect(queue.takeBatch('control', 10_000).map(({ msgType }) => msgType)).toEqual([HEARTBEAT, REQUEST_VOTE]);
    expect(queue.takeBatch('bulk', 10_000).map(({ msgType }) => msgType)).toEqual([APPEND, TIMEOUT_NOW]);
  });

  it('repeats the entries of a probe only in a new term, or after a loss', () => {
    const queue = new PeerQueue(limits);
    const probe = (term: number) => {
      queue.push({ ...append(1, 2, 7, 1000), term });
      return queue.takeBatch('bulk', 10_000)[0]?.entries.length;
    };
    expect([probe(1), probe(1), probe(2), probe(2)]).toEqual([1, 0, 1, 0]);
    queue.clearBulk();
    expect(probe(2)).toBe(1);
  });

  it('lets a repeated probe ask for the last entry of the first', () => {
    const queue = new PeerQueue(limits);
    queue.push(append(1, 2, 7, 10, 3));
    queue.push(append(1, 2, 7, 10, 5));
    expect(queue.takeBatch('bulk', 10_000)[1]).toMatchObject({ index: 10, logTerm: 1, entries: [] });
  });

  it('keeps only the newest of many empty appends', () => {
    const queue = new PeerQueue(limits);
    const empty = (commit: number) => ({ ...append(1, 2, 100, 0, 0), commit });
    queue.push(append(1, 2, 99, 10));
    for (let commit = 1; commit <= 100; commit++) expect(queue.push(empty(commit))).toBe('queued');
    expect(queue.takeBatch('bulk', 10_000)).toEqual([append(1, 2, 99, 10), empty(100)]);
  });

  it('accepts the largest configurable proposal', () => {
    const queue = new PeerQueue(defaultTransportConfig);
    expect(queue.push(append(1, 2, 1, PROPOSAL_BYTES_LIMIT + 1024))).toBe('queued');
  });

  it('accepts a heartbeat if the append lane is full', () => {
    const queue = new PeerQueue(limits);
    while (queue.push(append(1, 2, queue.length, 1000)) === 'queued');
    expect(queue.push(message(1, 2))).toBe('queued');
  });
});
