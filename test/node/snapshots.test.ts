import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { silentLogger } from '../../src/base/logger.js';
import { Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import { ProgressState } from '../../src/gen/raftctl/v1/cluster.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import type { NodeContext } from '../../src/node/context.js';
import { defaultNodeConfig, type NodeConfig, noMetrics } from '../../src/node/options.js';
import type { LogStore, Transport } from '../../src/node/ports.js';
import { Snapshots } from '../../src/node/snapshots.js';
import { get, put } from './calls.js';
import { MemoryCluster } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

/** The parts of a node that a test replaces. */
interface Fakes {
  config?: NodeConfig;
  commit?: number;
  /** Makes the node a leader with one peer at this match index. */
  peerMatch?: number;
  peerState?: 'probe' | 'snapshot';
  sendSnapshot?: Transport['sendSnapshot'];
  isInstalling?(): boolean;
  requireSpace?(bytes: number): void;
  onTransferEnded?(to: number, delivered: boolean): void;
  onRedundantOffer?(message: Message): void;
}

/** Snapshots over a real store and a fake core. */
function snapshotsOf(store: LogStore, fakes: Fakes): Snapshots {
  const { config = defaultNodeConfig, sendSnapshot, onRedundantOffer = () => {} } = fakes;
  const unstable = {
    get snapshot() {
      return fakes.isInstalling?.() ? {} : undefined;
    },
  };
  const progress = new Map([
    [2, { state: fakes.peerState ?? 'replicate', matched: fakes.peerMatch, pendingSnapshot: 3 }],
  ]);
  const context: NodeContext = Object.create({
    isVoter: () => false,
    options: { config, store, transport: { sendSnapshot }, clock: () => 0, logger: silentLogger, metrics: noMetrics },
    core: {
      raft: { term: 1, raftLog: { committed: fakes.commit ?? 1, unstable }, tracker: { progress } },
      reportSnapshot: (to: number, status: string) => fakes.onTransferEnded?.(to, status === 'finish'),
    },
    space: { requireForSnapshot: (bytes: number) => fakes.requireSpace?.(bytes) },
    snapshotTransfers: new Map(),
    isBootstrapped: true,
    isLeader: fakes.peerMatch !== undefined,
    linkTo: () => ({ connected: true }),
    notLeaderError: () => new RaftctlError('E_NOT_LEADER', 'another node leads'),
    wake: () => {},
  });
  return new Snapshots(context, { onRedundantOffer, onSent: () => {} });
}

function offer(index: number): Message {
  const confState = { voters: [1, 2], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const snapshot = { data: new Uint8Array(0), metadata: { index, term: 1, confState } };
  return Message.fromPartial({ msgType: MessageType.SNAPSHOT, from: 2, to: 1, term: 1, snapshot });
}

it('stages no second snapshot as long as the first one waits to be installed, however many turns that takes', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store } = await cluster.leader();
  const finished: number[] = [];
  vi.spyOn(store.snapshots, 'receive').mockImplementation(async ({ index }) => ({
    write: () => Promise.resolve(),
    abort: () => Promise.resolve(),
    finish: async () => void finished.push(index),
  }));
  let isInstalling = false;
  const snapshots = snapshotsOf(store, { isInstalling: () => isInstalling });
  const first = offer(5);
  await (await snapshots.receive(first, 0)).finish();
  expect(snapshots.stage(first)).toBe(true);
  // The core takes it, but the disk is busy: the turns that follow write nothing.
  isInstalling = true;
  snapshots.onTurnEnded();
  snapshots.onTurnEnded();
  const second = await snapshots.receive(offer(7), 0);
  await expect(second.write(new Uint8Array(1))).rejects.toMatchObject({ code: 'E_OVERLOADED', retryable: true });
  isInstalling = false;
  snapshots.onTurnEnded();
  const third = await snapshots.receive(offer(8), 0);
  await third.write(new Uint8Array(1));
  await third.finish();
  expect(finished).toEqual([5, 8]);
});

it('drops a received snapshot that another transfer has overwritten, while the node was joining its cluster', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store } = await cluster.leader();
  const done = () => Promise.resolve();
  vi.spyOn(store.snapshots, 'receive').mockResolvedValue({ write: done, abort: done, finish: done });
  const snapshots = snapshotsOf(store, {});
  const first = offer(5);
  await (await snapshots.receive(first, 0)).finish();
  snapshots.onTurnEnded();
  await (await snapshots.receive(offer(7), 0)).write(new Uint8Array(1));
  expect(snapshots.stage(first)).toBe(false);
});

it('needs disk space for the offered file, less the free pages of its database', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store } = await cluster.leader();
  const dbBytes = store.snapshots.stateBytes + store.logBytes + 30_000_000;
  vi.spyOn(store, 'status').mockReturnValue({ ...store.status(), dbBytes });
  const requireSpace = vi.fn();
  await (await snapshotsOf(store, { requireSpace }).receive(offer(5), 80_000_000)).abort();
  expect(requireSpace).toHaveBeenCalledExactlyOnceWith(50_000_000);
});

it('keeps the entries after a snapshot that a peer is receiving', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const leader = await cluster.leader();
  for (let count = 0; count < 5; count++) await put(leader, `key-${count}`);
  await cluster.until(() => leader.store.flushedApplied > 5 || undefined);
  const { logFirst } = await snapshotsOf(leader.store, { peerMatch: 0, peerState: 'snapshot' }).take(0);
  expect(logFirst).toBe(4);
});

it('gives up only on the stuck voter when the log reaches its limit', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const leader = await cluster.leader();
  while (leader.store.flushedApplied < 20) await put(leader, 'key');
  const [stuck, distant] = [3, leader.store.flushedApplied - 2];
  const snapshots = snapshotsOf(leader.store, { config: { ...defaultNodeConfig, snapshotLogBytes: 1 } });
  expect((await snapshots.take(0, [stuck, distant])).logFirst).toBe(distant + 1);
});

it('stops sending a snapshot when its term has ended', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store } = await cluster.leader();
  const { index } = await store.snapshots.create();
  const delivered = await new Promise((resolve) => {
    snapshotsOf(store, {
      sendSnapshot: async (_message, _source, onSent) => onSent(1),
      onTransferEnded: (_to, wasDelivered) => resolve(wasDelivered),
    }).send({ ...offer(index), term: 0 });
  });
  expect(delivered).toBe(false);
});

it('stops receiving a snapshot when the disk is nearly full', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store } = await cluster.leader();
  let free = 1_000_000;
  const requireSpace = (bytes: number) => {
    if (free < bytes) throw new RaftctlError('E_NO_SPACE', 'nearly full');
  };
  const sink = await snapshotsOf(store, { requireSpace }).receive(offer(5), 0);
  const beginning = Buffer.alloc(500);
  beginning.writeUInt32BE(10_000);
  await sink.write(beginning);
  free = 100;
  await expect(sink.write(new Uint8Array(500))).rejects.toMatchObject({ code: 'E_NO_SPACE' });
  await sink.abort();
});

it('takes snapshots at the usual interval while a slow peer holds the log back, and compacts in the end', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store } = await cluster.leader();
  let [applied, logBytes, firstIndex] = [100, 1000, 2];
  const log: string[] = [];
  vi.spyOn(store, 'flushedApplied', 'get').mockImplementation(() => applied);
  vi.spyOn(store, 'logBytes', 'get').mockImplementation(() => logBytes);
  vi.spyOn(store, 'firstIndex').mockImplementation(() => firstIndex);
  vi.spyOn(store, 'compact').mockImplementation(async (index) => {
    log.push(`compacted to ${index}`);
    logBytes = Math.round((logBytes * (applied - index)) / (applied - firstIndex + 1));
    firstIndex = index + 1;
  });
  vi.spyOn(store.snapshots, 'create').mockImplementation(async () => {
    log.push(`snapshot at ${applied}`);
    const confState = { voters: [1], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
    return { index: applied, term: 1, bytes: 1, createdMs: 0, confState, checksum: 0 };
  });
  const snapshots = snapshotsOf(store, {
    config: { ...defaultNodeConfig, snapshotLogBytes: 1000, keepEntries: 0 },
    peerMatch: 1,
  });
  const turns = async (count: number) => {
    for (let turn = 0; turn < count; turn++) {
      snapshots.maybeTake();
      await new Promise(setImmediate);
      applied++;
      logBytes += 10;
    }
  };
  await turns(90);
  expect(log).toEqual(['snapshot at 100']);
  await turns(20);
  expect(log).toEqual(['snapshot at 100', 'snapshot at 200', 'compacted to 200']);
});

it.each([
  { state: 800_000_000, log: 400_000_000, why: 'half as much' },
  { state: 40_000_000, log: 80_000_000, why: 'twice as much, where that is little' },
])('compacts the log of a large state only after it has grown by $why', async ({ state, log }) => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store } = await cluster.leader();
  const compact = vi.spyOn(store, 'compact').mockResolvedValue();
  vi.spyOn(store, 'flushedApplied', 'get').mockReturnValue(defaultNodeConfig.snapshotEntries * 2);
  const stateBytes = vi.spyOn(store.snapshots, 'stateBytes', 'get').mockReturnValue(state);
  const logBytes = vi.spyOn(store, 'logBytes', 'get').mockReturnValue(30_000_000);
  const snapshots = snapshotsOf(store, {});
  for (const bytes of [30_000_000, 31_000_000, 60_000_000]) {
    logBytes.mockReturnValue(bytes);
    snapshots.maybeTake();
  }
  // The size of the state is not read on every turn.
  expect(stateBytes).toHaveBeenCalledOnce();
  logBytes.mockReturnValue(log - 1_000_000);
  snapshots.maybeTake();
  expect(compact).not.toHaveBeenCalled();
  logBytes.mockReturnValue(log + 1_000_000);
  snapshots.maybeTake();
  expect(compact).toHaveBeenCalledOnce();
});

/** A store whose state is large, and whose log is due for compaction. */
async function largeStore() {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store, node } = await cluster.leader();
  // The node would otherwise compact this store too.
  await node.stop();
  vi.spyOn(store, 'flushedApplied', 'get').mockReturnValue(50_000);
  vi.spyOn(store.snapshots, 'stateBytes', 'get').mockReturnValue(40_000_000);
  const logBytes = vi.spyOn(store, 'logBytes', 'get').mockReturnValue(90_000_000);
  return { store, logBytes, compact: vi.spyOn(store, 'compact').mockResolvedValue() };
}

it.each(['probe', 'snapshot'] as const)('keeps the log of a large state for a peer in state %s', async (peerState) => {
  const { store, logBytes, compact } = await largeStore();
  const snapshots = snapshotsOf(store, { peerMatch: 40_000, peerState });
  snapshots.maybeTake();
  await new Promise(setImmediate);
  expect(compact).not.toHaveBeenCalled();
  // A peer that never catches up must not fill the disk.
  logBytes.mockReturnValue(180_000_000);
  snapshots.maybeTake();
  expect(compact).toHaveBeenCalledOnce();
});

it('keeps the log of a large state if there is no space for the snapshot that would replace it', async () => {
  const { store, compact } = await largeStore();
  const requireSpace = vi.fn(() => {
    throw new RaftctlError('E_NO_SPACE', 'no space');
  });
  snapshotsOf(store, { requireSpace }).maybeTake();
  expect(requireSpace).toHaveBeenCalledWith(40_000_000);
  expect(compact).not.toHaveBeenCalled();
});

it('compacts a large state without a snapshot file, and writes one when a follower needs it', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3], { keepEntries: 2 });
  const leader = await cluster.leader();
  const lagging = (leader.id % 3) + 1;
  await cluster.crash(lagging);
  for (let count = 0; count < 10; count++) await put(leader, `key-${count}`, String(count));
  const { store } = leader;
  const last = store.lastIndex();
  await cluster.until(() => store.flushedApplied >= last || undefined);

  vi.spyOn(store.snapshots, 'stateBytes', 'get').mockReturnValue(40_000_000);
  const logBytes = vi.spyOn(store, 'logBytes', 'get').mockReturnValue(90_000_000);
  await cluster.until(() => store.firstIndex() >= last - 1 || undefined);
  logBytes.mockRestore();
  expect(store.snapshots.list()).toEqual([]);

  const follower = await cluster.start(lagging);
  await cluster.untilCaughtUp(leader, lagging);
  expect(store.snapshots.list()).toHaveLength(1);
  expect(await get(follower, 'key-0', Consistency.LINEARIZABLE)).toBe('0');
});

it('takes no snapshot right after installing one, although its own newest file is much older', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store } = await cluster.leader();
  const old = await store.snapshots.create();
  const installed = old.index + defaultNodeConfig.snapshotEntries;
  vi.spyOn(store, 'firstIndex').mockReturnValue(installed + 1);
  const flushed = vi.spyOn(store, 'flushedApplied', 'get').mockReturnValue(installed);
  const create = vi.spyOn(store.snapshots, 'create').mockRejectedValue(new Error('none is wanted'));
  const snapshots = snapshotsOf(store, {});
  snapshots.maybeTake();
  expect(create).not.toHaveBeenCalled();
  flushed.mockReturnValue(installed + defaultNodeConfig.snapshotEntries);
  snapshots.maybeTake();
  expect(create).toHaveBeenCalledOnce();
});

it('saves all acknowledged writes, including those whose apply is not flushed yet', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const leader = await cluster.leader();
  for (let count = 0; count < 5; count++) {
    const { index } = await put(leader, `key-${count}`);
    const saved = await leader.node.saveSnapshot(false);
    expect(saved.info.index).toBeGreaterThanOrEqual(index);
  }
});

it('verifies a snapshot that a peer found damaged before sending it again', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store } = await cluster.leader();
  const info = await store.snapshots.create();
  const log: string[] = [];
  vi.spyOn(store.snapshots, 'open').mockReturnValue({
    info,
    async *chunks() {
      yield new Uint8Array(1);
      log.push('read');
      throw new RaftctlError('E_CORRUPT', 'its checksum does not match');
    },
  });
  vi.spyOn(store, 'flushedApplied', 'get').mockReturnValue(info.index + 1);
  vi.spyOn(store.snapshots, 'create').mockImplementation(async () => {
    log.push('taken anew');
    return info;
  });
  const refusals = [new RaftctlError('E_CONN_REFUSED', 'connection lost'), new RaftctlError('E_CORRUPT', 'damaged')];
  const sendSnapshot = vi.fn<Transport['sendSnapshot']>(() => Promise.reject(refusals.shift()));
  await new Promise<void>((resolve) => {
    const onTransferEnded = (to: number, delivered: boolean) => {
      log.push(`to ${to}: ${delivered}`);
      if (refusals.length === 0) resolve();
      else snapshots.send(Message.fromPartial({ to }));
    };
    const snapshots = snapshotsOf(store, { sendSnapshot, onTransferEnded });
    snapshots.send(Message.fromPartial({ to: 2 }));
  });
  expect(log).toEqual(['to 2: false', 'read', 'taken anew', 'to 2: false']);
});

it('stops the node if a snapshot finds the state damaged', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store, fatal } = await cluster.leader();
  const path = join(store.status().dataDir, 'data.mdb');
  const bytes = readFileSync(path);
  for (let at = bytes.indexOf('127.0.0.1:7001'); at !== -1; at = bytes.indexOf('127.0.0.1:7001', at + 1)) bytes[at] = 0;
  writeFileSync(path, bytes, { flag: 'r+' });
  await expect(store.snapshots.create()).rejects.toMatchObject({ code: 'E_CORRUPT' });
  expect(await fatal).toMatchObject({ code: 'E_CORRUPT' });
});

it('passes a redundant offer to the core, so that the leader stops repeating it', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { store } = await cluster.leader();
  const known: number[] = [];
  const snapshots = snapshotsOf(store, {
    onRedundantOffer: ({ snapshot }) => known.push(snapshot?.metadata?.index ?? 0),
    commit: 7,
  });
  await expect(snapshots.receive(offer(7), 0)).rejects.toMatchObject({ code: 'E_REFUSED' });
  // An offer from a former leader.
  await expect(snapshots.receive({ ...offer(6), term: 0 }, 0)).rejects.toMatchObject({ code: 'E_REFUSED' });
  expect(known).toEqual([7]);
});

it('resumes writes if the quorum depends on a snapshot whose confirmation was lost', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  const { id } = await cluster.leader();
  const [behind = 0, other = 0] = [1, 2, 3].filter((one) => one !== id);
  for (const one of [id, other]) cluster.network.cut(one, behind);
  for (let count = 0; count < 5; count++) await cluster.onLeader((leader) => put(leader, `key-${count}`));
  await cluster.onLeader(({ node }) => node.triggerSnapshot(0));
  const ahead = await cluster.leader();
  const end = cluster.network.ends.get(ahead.id);
  if (end === undefined) throw new Error('the leader has no end of the network');
  const send = end.sendSnapshot.bind(end);
  const sending = vi.spyOn(end, 'sendSnapshot');
  sending.mockImplementationOnce(async (...told) => {
    // Both the response to the snapshot and the end of the transfer are lost.
    cluster.network.lose(MessageType.APPEND_RESPONSE, ahead.id);
    await send(...told);
    const { index = 0 } = told[0].snapshot?.metadata ?? {};
    await cluster.until(() => cluster.at(behind).store.flushedApplied >= index || undefined);
    await cluster.turns(behind, 3);
    cluster.network.heal();
    throw new Error('the connection broke');
  });
  // Appends that the leader still holds for a batch would make the snapshot unnecessary.
  const stateOfBehind = () => ahead.node.status().progress.find((peer) => peer.id === behind)?.state;
  await cluster.until(() => stateOfBehind() !== ProgressState.REPLICATE || undefined);
  await cluster.crash(ahead.id === id ? other : id);
  cluster.network.heal();
  const { index } = await cluster.onLeader((leader) => put(leader, 'last'));
  expect(sending.mock.calls.length).toBeGreaterThan(1);
  await cluster.until(() => cluster.at(behind).store.flushedApplied >= index || undefined);
});
