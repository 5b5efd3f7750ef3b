import * as fc from 'fast-check';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { RaftctlError } from '../../src/base/errors.js';
import { SESSION_RESULTS_MAX } from '../../src/base/limits.js';
import { ConfState } from '../../src/gen/raft/v1/raft.js';
import { KvCommand, KvResult } from '../../src/gen/raftctl/v1/kv.js';
import { Command, CommandBatch, CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { liveKeys } from '../../src/kv/machine/history.js';
import { KvMachine } from '../../src/kv/machine/index.js';
import type { OutcomeListener, Proposal, ProposalResult } from '../../src/node/api.js';
import { batchLength, encodeCommands } from '../../src/node/loop/proposals.js';
import type { StateMachine } from '../../src/node/ports.js';
import { KeyspacePrefix, scopedView } from '../../src/node/state/keyspace.js';
import { ReplicatedState } from '../../src/node/state/replicated-state.js';
import { decodeSessionRecord } from '../../src/node/state/session-records.js';
import type { SessionOutcome } from '../../src/node/state/sessions.js';
import { everything } from '../kv/machine/kv-requests.js';
import { MemoryKeyspace } from '../state-machine/memory-keyspace.js';
import { tickMs } from './cluster-clock.js';
import { MemoryCluster, type TestNode } from './memory-cluster.js';
import { applyWhole } from './whole-entry.js';

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (data: Uint8Array) => new TextDecoder().decode(data);

const readable = (result: ProposalResult) => ({ ...result, result: text(result.result) });

const raw = (clientId: string, sequence: number, lowestPending = 1): Proposal => ({
  kind: CommandKind.RAW,
  payload: bytes(`${clientId}#${sequence}`),
  session: { clientId, sequence, lowestPending },
});
const inARow = (clientId: string, from: number, count: number, lowestPending?: number) =>
  Array.from({ length: count }, (_, at) => raw(clientId, from + at, lowestPending));

/** A log of batches, applied to a machine that records each proposal. */
class Log {
  readonly keyspace = new MemoryKeyspace();
  readonly applied: string[] = [];
  readonly #state: ReplicatedState;
  #index = 0;

  /** @param more padding for each result */
  constructor(sessionsMax = 10, more = new Uint8Array()) {
    const machine: StateMachine = {
      name: 'notes',
      apply: (_, { payload }) => Uint8Array.of(...bytes(String(this.applied.push(text(payload)))), ...more),
      read: () => new Uint8Array(),
      describe: (kind, payload) => `${kind} ${text(payload)}`,
    };
    this.#state = new ReplicatedState(machine, sessionsMax);
  }

  propose(proposals: readonly Proposal[]): readonly SessionOutcome[] {
    return this.apply(encodeCommands(proposals));
  }

  apply(data: Uint8Array): readonly SessionOutcome[] {
    const at = { index: ++this.#index, term: 1, configIndex: 1, confState: ConfState.create() };
    return applyWhole(this.#state, this.keyspace, at, data).outcomes;
  }

  describe(proposals: readonly Proposal[]): string {
    return this.#state.describe(encodeCommands(proposals));
  }
}

describe('proposals that share an entry', () => {
  it('have one kind and consecutive sequences, up to the size limit', () => {
    const lengthOf = (...proposals: Proposal[]) => batchLength(proposals, 0, 1000);
    const free = { kind: CommandKind.RAW, payload: bytes('x') };
    expect(lengthOf(...inARow('a', 5, 3))).toBe(3);
    expect(lengthOf(raw('a', 5), raw('a', 7))).toBe(1);
    expect(lengthOf(raw('a', 5), raw('b', 6))).toBe(1);
    expect(lengthOf(raw('a', 5, 4), raw('a', 6, 3)), 'the second one still waits for more').toBe(1);
    expect(lengthOf(raw('a', 5, 4), raw('a', 6, 5))).toBe(2);
    expect(lengthOf(raw('a', 5), { ...raw('a', 6), kind: CommandKind.MACHINE })).toBe(1);
    expect(lengthOf(raw('a', 5), free)).toBe(1);
    expect(lengthOf(free, free, raw('a', 5))).toBe(2);
    const large = { ...free, payload: new Uint8Array(400) };
    expect(lengthOf(large, large, large)).toBe(2);
    expect(
      lengthOf({ ...free, payload: new Uint8Array(2000) }, free),
      'one that is refused takes no other with it',
    ).toBe(1);
    expect(lengthOf(...inARow('a', 1, 2 * SESSION_RESULTS_MAX).map((one) => ({ ...one, payload: bytes('') })))).toBe(
      SESSION_RESULTS_MAX,
    );
  });

  it('exclude invalid proposals, and kinds that cannot be batched', () => {
    const lengthOf = (...proposals: Proposal[]) => batchLength(proposals, 0, 1000);
    const noOp = { kind: CommandKind.UNSPECIFIED, payload: bytes('') };
    expect(lengthOf(noOp, noOp)).toBe(1);
    expect(lengthOf(raw('a', 0, 0), raw('a', 1, 1)), 'a first one that is refused takes no other with it').toBe(1);
    expect(lengthOf(raw('a', 5, 6), raw('a', 6, 6))).toBe(1);
    expect(lengthOf(raw('a', 5, 4), raw('a', 6, 7)), 'also as the second proposal').toBe(1);
    expect(lengthOf(raw('a', Number.MAX_SAFE_INTEGER), raw('a', Number.MAX_SAFE_INTEGER + 1))).toBe(1);
  });

  it('are applied in their order, each with its own result, and described by the first of them', () => {
    const log = new Log();
    expect(log.propose(inARow('a', 1, 3)).map((outcome) => 'result' in outcome && text(outcome.result))).toEqual([
      '1',
      '2',
      '3',
    ]);
    expect(log.applied).toEqual(['a#1', 'a#2', 'a#3']);
    expect(log.describe([raw('a', 4), raw('a', 5), raw('a', 6)])).toBe('raw a#4, and 2 more (client "a" #4 to #6)');
  });

  it('are applied once each, however their client groups them when it sends them again', async () => {
    const attempt = fc.record({
      client: fc.constantFrom('a', 'b'),
      from: fc.integer({ min: 1, max: 20 }),
      count: fc.integer({ min: 1, max: 8 }),
      lowestPending: fc.integer({ min: 0, max: 20 }),
    });
    await fc.assert(
      fc.property(fc.array(attempt, { maxLength: 60 }), (attempts) => {
        const log = new Log();
        const answers = new Map<string, ProposalResult>();
        for (const { client, from, count, lowestPending } of attempts) {
          const proposals = inARow(client, from, count, Math.min(lowestPending, from));
          const outcomes = log.propose(proposals);
          expect(outcomes).toHaveLength(count);
          for (const [position, outcome] of outcomes.entries()) {
            if (!('result' in outcome)) continue;
            const name = `${client}#${from + position}`;
            const first = answers.get(name);
            expect(outcome.duplicate).toBe(first !== undefined);
            if (first === undefined) answers.set(name, outcome);
            else expect(readable(outcome)).toEqual({ ...readable(first), duplicate: true });
          }
        }
        expect(log.applied.toSorted()).toEqual([...answers.keys()].toSorted());
      }),
    );
  });

  it('are each checked for a reused sequence', () => {
    const log = new Log();
    log.propose(inARow('a', 1, 4));
    const [one, two, three, four] = inARow('a', 1, 4) as [Proposal, Proposal, Proposal, Proposal];
    const other = { ...three, payload: bytes('something else') };
    expect(log.propose([one, two, other, four])).toMatchObject([
      { duplicate: true },
      { duplicate: true },
      { reused: expect.stringContaining('sequence 3 of client a was another proposal') },
      { duplicate: true },
    ]);
    expect(log.propose([{ ...two, kind: CommandKind.MACHINE }])).toMatchObject([{ reused: expect.anything() }]);
    expect(log.applied).toHaveLength(4);
  });

  it('can be retried while the client waits for them, and are deleted afterwards', () => {
    const log = new Log();
    for (let from = 1; from <= 3 * SESSION_RESULTS_MAX; from += 100) log.propose(inARow('a', from, 100));
    const last = log.applied.length;
    const lowest = last - SESSION_RESULTS_MAX + 1;
    for (const sequence of [lowest, lowest + 1, last]) {
      expect(log.propose([raw('a', sequence)]), String(sequence)).toMatchObject([{ duplicate: true }]);
    }
    expect(log.propose([raw('a', lowest - 1)])).toMatchObject([{ expired: expect.stringContaining('is below') }]);
    log.propose([raw('a', last + 1, last + 1)]);
    const fresh = new Log();
    fresh.propose([raw('a', 1)]);
    expect(log.keyspace.size).toBe(fresh.keyspace.size);
  });

  it('are forgotten like the single proposals between them, in whatever order they came', async () => {
    const runs = fc.array(fc.record({ from: fc.integer({ min: 1, max: 120 }), count: fc.integer({ min: 1, max: 5 }) }));
    await fc.assert(
      fc.property(runs, fc.integer({ min: 1, max: 130 }), (proposed, lowest) => {
        const log = new Log();
        log.propose([raw('a', 1)]);
        for (const { from, count } of proposed) log.propose(inARow('a', from, count));
        log.propose([raw('a', 200, lowest)]);
        const sessions = scopedView(log.keyspace, KeyspacePrefix.sessions).range({ start: new Uint8Array() });
        const records = Array.from(sessions, decodeSessionRecord);
        const singles = records.filter((record) => record?.type === 'session-result');
        expect(singles.filter(({ sequence }) => sequence < lowest)).toEqual([]);
        expect(records.find((record) => record?.type === 'session')).toMatchObject({ results: singles.length });
        const applied = new Set(log.applied);
        const kept = [...applied].map((name) => Number(name.slice(2))).filter((sequence) => sequence >= lowest);
        for (const sequence of kept) expect(log.propose([raw('a', sequence)])).toMatchObject([{ duplicate: true }]);
      }),
    );
  });

  it('are remembered in records of a bounded size, whatever their results are', () => {
    const log = new Log(10, new Uint8Array(100 * 1024));
    log.propose(inARow('a', 1, 10));
    const sizes = Array.from(log.keyspace.range({ start: new Uint8Array() }), ({ value }) => value.length);
    expect(Math.max(...sizes)).toBeLessThan(400 * 1024);
    for (const sequence of [1, 3, 4, 10]) {
      expect(log.propose([raw('a', sequence)])).toMatchObject([{ index: 1, duplicate: true }]);
    }
    log.propose([raw('a', 11, 11)]);
    expect(log.keyspace.size).toBe(4);
  });

  it('are evicted with their session', () => {
    const log = new Log(1);
    log.propose(inARow('a', 1, 5));
    log.propose([raw('b', 1)]);
    expect([...log.keyspace.range({ start: Uint8Array.of(KeyspacePrefix.sessions) })]).toHaveLength(4);
    expect(log.propose(inARow('a', 6, 2, 6))).toMatchObject([
      { expired: expect.anything() },
      { expired: expect.anything() },
    ]);
  });

  it('have no effect if the batch is empty, and stop a node that does not know their kind', () => {
    const log = new Log();
    const batch = (payload: Uint8Array) => Command.encode({ kind: CommandKind.BATCH, payload }).finish();
    expect(log.apply(batch(Uint8Array.of(0xff)))).toEqual([]);
    const ofTheFuture = CommandBatch.encode({ kind: 99 as CommandKind, payloads: [bytes('x')] }).finish();
    expect(() => log.apply(batch(ofTheFuture))).toThrow(expect.objectContaining({ code: 'E_VERSION_SKEW' }));
  });
});

describe('a cluster', () => {
  let cluster: MemoryCluster;
  afterEach(() => cluster.close());

  /** Until a new leader has applied an entry of its term, it cannot know which results are short enough for a batch. */
  async function settledLeader(): Promise<TestNode> {
    const leader = await cluster.leader();
    return cluster.until(() => {
      const { log } = leader.node.status();
      return log?.applied === log?.last ? leader : undefined;
    });
  }

  const proposeAll = ({ node }: TestNode, proposals: readonly Proposal[], onOutcome: OutcomeListener = () => {}) =>
    new Promise<(ProposalResult | RaftctlError)[]>((resolve) => {
      const outcomes: (ProposalResult | RaftctlError)[] = [];
      let told = 0;
      node.proposeMany(proposals, (outcome, position) => {
        outcomes[position] = outcome;
        onOutcome(outcome, position);
        if (++told === proposals.length) resolve(outcomes);
      });
    });

  const put = (sequence: number, lowestPending: number): Proposal => ({
    kind: CommandKind.MACHINE,
    payload: KvCommand.encode({ op: { $case: 'put', value: { key: `k${sequence}`, value: '1' } } }).finish(),
    session: { clientId: 'a', sequence, lowestPending },
  });
  /** The number of each key's last write, ascending. If each key was written once, they are 1, 2, 3 and so on. */
  const versionsOf = ({ node }: TestNode) =>
    Array.from(liveKeys(node.machineView(), everything), ({ at }) => at.revision - 1).sort((a, b) => a - b);

  it('lets a follower apply forwarded proposals without waiting for a tick', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const { node } = await cluster.leader();
    const follower = cluster.at((node.id % 3) + 1);
    const startMs = cluster.clock.nowMs;
    for (let sequence = 1; sequence <= 20; sequence++) {
      node.proposeMany([put(sequence, 1)], () => {}, { isForwarded: true });
      await cluster.until(() => versionsOf(follower).length === sequence || undefined);
    }
    expect((cluster.clock.nowMs - startMs) / tickMs).toBeLessThan(19);
  });

  it('lets no small proposal overtake a large one that the log has refused', async () => {
    cluster = await MemoryCluster.bootstrapped([1], { uncommittedBytesMax: 3000, messageBytesMax: 1 });
    const sized = (bytes: number, at: number) => ({ ...raw(`c${at}`, 1), payload: new Uint8Array(bytes) });
    const outcomes = await proposeAll(await cluster.leader(), [2000, 2000, 1].map(sized));
    expect(outcomes).toMatchObject([{ duplicate: false }, { code: 'E_OVERLOADED' }, { code: 'E_OVERLOADED' }]);
  });

  it('puts a batch into one entry, and recognizes a retry of each proposal', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const leader = await cluster.leader();
    const first = await proposeAll(leader, [...inARow('a', 1, 3), ...inARow('b', 1, 2)]);
    const [index] = first.map((outcome) => 'index' in outcome && outcome.index);
    expect(first).toMatchObject([
      { index },
      { index },
      { index },
      { index: Number(index) + 1 },
      { index: Number(index) + 1 },
    ]);
    expect(await proposeAll(leader, inARow('a', 2, 3))).toMatchObject([
      { index, duplicate: true },
      { index, duplicate: true },
      { duplicate: false },
    ]);
  });

  it('batches concurrent calls, and answers each separately', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const { node } = await settledLeader();
    const keys = ['a', 'b', 'a', 'c'];
    const puts = keys.map((key) => {
      const payload = KvCommand.encode({ op: { $case: 'put', value: { key, value: '1' } } }).finish();
      return node.propose({ kind: CommandKind.MACHINE, payload });
    });
    const answers = await Promise.all(puts);
    expect(answers.map(({ result }) => KvResult.decode(result).version)).toEqual([2, 3, 4, 5]);
    expect(new Set(answers.map(({ index }) => index)).size).toBe(1);
  });

  it('reports no change for proposals that were still in the inbox when the node stopped', async () => {
    cluster = await MemoryCluster.bootstrapped([1]);
    const { node } = await cluster.leader();
    const early = node.propose(put(1, 1));
    await node.stop();
    await expect(early).rejects.toMatchObject({ code: 'E_STOPPED', changed: 'no' });
  });

  it('refuses proposals with invalid sessions, and accepts the others', async () => {
    cluster = await MemoryCluster.bootstrapped([1]);
    const wrong = [raw('a', 2 ** 53), raw('', 1), raw('a', 0, 0), raw('b', 5, 6)];
    const outcomes = await proposeAll(await cluster.leader(), [...wrong, raw('a', 1), raw('a', 2)]);
    expect(outcomes.map((outcome) => ('code' in outcome ? outcome.code : 'applied'))).toEqual([
      ...wrong.map(() => 'E_USAGE'),
      'applied',
      'applied',
    ]);
  });

  it('lets no proposal overtake one that found the inbox full', async () => {
    cluster = await MemoryCluster.bootstrapped([1], { inboxBytesMax: 10 });
    const sizes = [4, 4, 4, 1];
    const proposals = sizes.map((length) => ({ kind: CommandKind.RAW, payload: new Uint8Array(length) }));
    const outcomes = await proposeAll(await cluster.leader(), proposals);
    expect(outcomes).toMatchObject([
      { duplicate: false },
      { duplicate: false },
      { code: 'E_OVERLOADED' },
      { code: 'E_OVERLOADED' },
    ]);
  });

  it('applies each proposal once although leaders are killed, and all members come to the same state', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const left = new Set(Array.from({ length: 600 }, (_, at) => at + 1));
    for (let round = 0; left.size > 0; round++) {
      const leader = await cluster.leader();
      const isFirst = left.size === 600;
      const sent = [...left].slice(0, 40 + ((round * 37) % 100));
      const ended = proposeAll(
        leader,
        sent.map((sequence) => put(sequence, isFirst ? 1 : Math.min(...left))),
        (outcome, position) => 'index' in outcome && left.delete(sent[position] ?? 0),
      );
      if (round % 3 > 0) {
        await ended;
        continue;
      }
      await cluster.turns(leader.id, 1 + (round % 5));
      await cluster.crash(leader.id);
      await cluster.start(leader.id);
    }
    expect(versionsOf(await cluster.leader())).toEqual(Array.from({ length: 600 }, (_, at) => at + 1));
    const stateOf = (running: TestNode) =>
      Array.from(running.store.view().range({ start: new Uint8Array() }), ({ key, value }) =>
        Buffer.concat([key, value]).toString('latin1'),
      ).join();
    await cluster.until(() => new Set([...cluster.nodes.values()].map(stateOf)).size === 1 || undefined);
  });

  it('stores nothing of an entry during which the state machine threw', async () => {
    cluster = await MemoryCluster.bootstrapped([1]);
    const { applyInSlices } = KvMachine.prototype;
    const broken = vi.spyOn(KvMachine.prototype, 'applyInSlices').mockImplementation(function (
      this: KvMachine,
      txn,
      command,
      slicing,
    ) {
      if (text(command.payload).includes('k3')) throw new Error('no more');
      return applyInSlices.call(this, txn, command, slicing);
    });
    const { fatal } = cluster.at(1);
    const proposals = [1, 2, 3, 4].map((sequence) => put(sequence, 1));
    const outcomes = await proposeAll(await settledLeader(), proposals);
    expect(outcomes).toMatchObject(proposals.map(() => ({ code: 'E_OUTCOME_UNKNOWN' })));
    expect(await fatal).toMatchObject({ message: 'no more' });
    broken.mockRestore();
    await cluster.crash(1);
    await cluster.start(1);
    expect(await proposeAll(await cluster.leader(), proposals)).toMatchObject(
      proposals.map(() => ({ duplicate: true })),
    );
    expect(versionsOf(cluster.at(1))).toEqual([1, 2, 3, 4]);
  });

  it('batches while a member is down that the leader has not met since its start', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    for (const id of [1, 2, 3]) await cluster.crash(id);
    for (const id of [1, 2]) await cluster.start(id);
    const outcomes = await proposeAll(await cluster.leader(), inARow('a', 1, 3));
    expect(new Set(outcomes.map((outcome) => 'index' in outcome && outcome.index)).size).toBe(1);
  });
});
