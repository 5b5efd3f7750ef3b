import { expect, it } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { type Entry, EntryType, MessageType } from '../../src/gen/raft/v1/raft.js';
import { AppendBatcher } from '../../src/node/loop/append-batcher.js';
import { Driver, type DriverHooks } from '../../src/node/loop/driver.js';
import { defaultNodeConfig, noMetrics } from '../../src/node/options.js';
import { RawNode } from '../../src/raft/index.js';
import { EMPTY } from '../../src/raft/messages.js';
import { entry, message, storageWith, testConfig } from '../raft/network.js';

/** Node 2 of three, whose disk flushes when the test says so. Records its actions in order. */
class Follower {
  readonly done: string[] = [];
  hasWaiters = false;
  private readonly timers: (() => void)[] = [];
  private readonly turns: (() => void)[] = [];
  private readonly flushes: (() => void)[] = [];
  private readonly storage = storageWith({ voters: [1, 2, 3] });
  private readonly driver: Driver;

  constructor() {
    const apply = (entries: readonly Entry[]) => {
      const { index, term } = entries.at(-1) as Entry;
      this.done.push(`applied up to ${index}`);
      return { index, term, configIndex: 0, confState: this.storage.initialState().confState };
    };
    const nothing = () => {};
    const hooks: DriverHooks = {
      ...{
        beforeReady: nothing,
        onTick: nothing,
        onFlushed: nothing,
        onSnapshotInstalled: nothing,
        sendSnapshot: nothing,
        onSend: nothing,
      },
      ...{
        onReadStates: nothing,
        onSoftState: nothing,
        onEntriesDropped: nothing,
        onLost: nothing,
        afterTurn: nothing,
      },
      isQuorumDistant: () => false,
      hasWaiters: () => this.hasWaiters,
      fitToDisk: (message) => message,
      toEntries: () => [],
      apply,
      onFatal: (reason) => {
        throw reason;
      },
    };
    this.driver = new Driver(new RawNode(testConfig(2), this.storage), {
      ...{ config: defaultNodeConfig, logger: silentLogger, metrics: noMetrics, hooks },
      clock: () => 0,
      batcher: new AppendBatcher(0, () => true),
      workload: { flushed: nothing },
      defer: (turn) => this.turns.push(turn),
      later: (run) => this.timers.push(run),
      transport: {
        send: (messages) => {
          for (const { msgType, index } of messages) {
            if (msgType === MessageType.APPEND_RESPONSE) this.done.push(`acknowledged up to ${index}`);
            if (msgType === MessageType.READ_INDEX) this.done.push('forwarded a read');
          }
        },
      },
      store: {
        entries: (...range) => this.storage.entries(...range),
        settled: async () => {},
        write: ({ entries, snapshot }) => {
          if (snapshot !== undefined) {
            this.done.push(`took over the state up to ${snapshot.index}`);
            this.storage.applySnapshot({ data: EMPTY, metadata: snapshot });
          }
          this.storage.append([...entries]);
          return new Promise((resolve) => this.flushes.push(resolve));
        },
      },
    });
  }

  /** The leader sends one entry and its commit index. */
  async receive(index: number, commit: number, entryType = EntryType.NORMAL): Promise<void> {
    const before = { index: index - 1, logTerm: index === 1 ? 0 : 1 };
    const append = { from: 1, to: 2, term: 1, ...before, commit, entries: [{ ...entry(index, 1), entryType }] };
    this.driver.inbox.offerMessages([message(MessageType.APPEND, append)]);
    await this.settle();
  }

  /** The leader has sent its state as of this entry. */
  async receiveState(index: number): Promise<void> {
    const { confState } = this.storage.initialState();
    const snapshot = { data: EMPTY, metadata: { index, term: 1, confState } };
    this.driver.inbox.offerMessages([message(MessageType.SNAPSHOT, { from: 1, to: 2, term: 1, snapshot })]);
    await this.settle();
  }

  /** Node 3 takes this node for the leader, and asks it to confirm a read. */
  async receiveRead(): Promise<void> {
    const entries = [{ ...entry(0, 0), data: new Uint8Array(8) }];
    this.driver.inbox.offerMessages([message(MessageType.READ_INDEX, { from: 3, to: 2, entries })]);
    await this.settle();
  }

  async flush(): Promise<void> {
    this.flushes.shift()?.();
    await this.settle();
  }

  async tick(): Promise<void> {
    this.driver.inbox.tick();
    await this.settle();
  }

  async endBatch(): Promise<void> {
    this.timers.shift()?.();
    await this.runTurns();
  }

  async settle(): Promise<void> {
    this.driver.schedule();
    await this.runTurns();
  }

  private async runTurns(): Promise<void> {
    while (this.turns.length > 0) {
      this.turns.shift()?.();
      // Let flush callbacks run before the next turn.
      await new Promise(setImmediate);
    }
  }
}

it('a follower acknowledges new entries before it applies committed ones', async () => {
  const follower = new Follower();
  await follower.receive(1, 0);
  await follower.flush();
  await follower.receive(2, 1);
  expect(follower.done).toEqual(['acknowledged up to 1']);
  await follower.flush();
  expect(follower.done).toEqual(['acknowledged up to 1', 'acknowledged up to 2', 'applied up to 1']);
});

it('a follower with a slow disk applies at the next tick, or at the next commit', async () => {
  const ticking = new Follower();
  await ticking.receive(1, 0);
  await ticking.flush();
  await ticking.receive(2, 1);
  await ticking.tick();
  expect(ticking.done).toEqual(['acknowledged up to 1', 'applied up to 1']);

  const busy = new Follower();
  await busy.receive(1, 0);
  await busy.flush();
  await busy.receive(2, 1);
  await busy.receive(3, 2);
  expect(busy.done).toEqual(['acknowledged up to 1', 'applied up to 1']);
});

/** Has acknowledged five entries in quick succession, and knows that four are committed. */
async function busyFollower() {
  const follower = new Follower();
  for (let index = 1; index <= 5; index++) {
    await follower.receive(index, index - 1);
    await follower.flush();
  }
  return { follower, applies: () => follower.done.filter((step) => step.startsWith('applied')) };
}

it('a busy follower acknowledges each entry, and applies them in batches', async () => {
  const { follower, applies } = await busyFollower();
  expect(follower.done.at(-1)).toBe('acknowledged up to 5');
  expect(applies()).toEqual(['applied up to 1']);
  await follower.endBatch();
  expect(applies()).toEqual(['applied up to 1', 'applied up to 4']);
});

it('a call on a busy follower does not wait for the end of the batch', async () => {
  const { follower, applies } = await busyFollower();
  follower.hasWaiters = true;
  await follower.settle();
  expect(applies()).toEqual(['applied up to 1', 'applied up to 4']);
});

it('a follower applies a configuration change at once, because it cannot campaign before that', async () => {
  const follower = new Follower();
  await follower.receive(1, 0, EntryType.CONF_CHANGE_V2);
  await follower.flush();
  await follower.receive(2, 1);
  expect(follower.done).toEqual(['acknowledged up to 1', 'applied up to 1']);
});

it('a follower applies deferred entries before it installs a snapshot', async () => {
  const follower = new Follower();
  await follower.receive(1, 0);
  await follower.flush();
  await follower.receive(2, 1);
  await follower.receiveState(9);
  expect(follower.done).toEqual(['acknowledged up to 1', 'applied up to 1', 'took over the state up to 9']);
});

it('does not forward the read of another node, which the leader would drop with a warning', async () => {
  const follower = new Follower();
  await follower.receive(1, 0);
  await follower.flush();
  await follower.receiveRead();
  expect(follower.done).toEqual(['acknowledged up to 1']);
});
