import { describe, expect, it, vi } from 'vitest';
import { KV_COMMAND_KEYS_BASIC_MAX } from '../../src/base/kv-limits.js';
import { silentLogger } from '../../src/base/logger.js';
import { applyLagMax, whyNotReady } from '../../src/base/readiness.js';
import { Compare, Compare_CompareResult, Compare_CompareTarget } from '../../src/gen/etcdserverpb/etcd.js';
import { ConfState } from '../../src/gen/raft/v1/raft.js';
import { KvAnswer, KvCommand, KvQuery, KvRefusal, KvResult } from '../../src/gen/raftctl/v1/kv.js';
import { SpaceLevel } from '../../src/gen/raftctl/v1/member.js';
import { Command, CommandKind, Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { LeaseClock } from '../../src/kv/lease-clock.js';
import { KvMachine, readLease, readRevisions } from '../../src/kv/machine/index.js';
import { writeLease } from '../../src/kv/machine/records.js';
import type { Proposal } from '../../src/node/api.js';
import { encodeCommands } from '../../src/node/loop/proposals.js';
import type { StateView } from '../../src/node/ports.js';
import { KeyspacePrefix, scopedTxn } from '../../src/node/state/keyspace.js';
import { ReplicatedState } from '../../src/node/state/replicated-state.js';
import { afterThisTest } from '../clean-up.js';
import { bytes, nested, put, remove, txnCommand } from '../kv/machine/kv-requests.js';
import { MemoryKeyspace } from '../state-machine/memory-keyspace.js';
import { MemoryCluster, type TestNode } from './memory-cluster.js';
import { applyWhole } from './whole-entry.js';

type Operation = KvCommand['op'];

const proposal = (op: Operation, sequence?: number): Proposal => ({
  kind: CommandKind.MACHINE,
  payload: KvCommand.encode({ op }).finish(),
  session: sequence === undefined ? undefined : { clientId: 'ann', sequence, lowestPending: 1 },
});
const grant = (id: string): Operation => ({ $case: 'grant', value: { id, ttlSeconds: 10 } });
const revoke = (id: string): Operation => ({ $case: 'revoke', value: { id, serial: 0 } });
const fill = (prefix: string, count: number, lease = '0', value = 'x') =>
  txnCommand({ success: Array.from({ length: count }, (_, at) => put(`${prefix}${10 + at}`, value, { lease })) });
const recordsOf = (view: StateView) => view.range({ start: new Uint8Array() });

describe('an entry that is applied in slices', () => {
  const at = (index: number) => ({ index, term: 1, configIndex: 0, confState: ConfState.create() });
  const newState = () => new ReplicatedState(new KvMachine(), 10);
  const allExist = (key: string, rangeEnd: string) =>
    Compare.create({
      key: bytes(key),
      rangeEnd: bytes(rangeEnd),
      target: Compare_CompareTarget.VERSION,
      result: Compare_CompareResult.GREATER,
    });
  const earlier = [grant('1'), grant('2'), fill('a', 9, '1'), fill('b', 9, '2'), fill('c', 3, '0', 'x'.repeat(9000))];
  const commands: Operation[] = [
    fill('d', 2),
    // The deletions overlap, and make the comparisons false.
    txnCommand({
      compare: [allExist('a', 'c')],
      success: [
        remove('a13', 'a17'),
        put('e', '', { lease: '1' }),
        nested({ compare: [allExist('a14', '')], success: [remove('a15', 'b14')], failure: [put('f')] }),
        ...['c10', 'c11'].map((key) => put(key, '', { ignoreValue: true })),
      ],
      failure: [put('g')],
    }),
    txnCommand({ success: [remove('a', 'z'), put('\xff', '', { lease: '3' })] }),
    revoke('2'),
    revoke('2'),
    { $case: 'compact', value: 7 },
    { $case: 'sweep', value: 7 },
    txnCommand({ success: [remove('a', '\0')] }),
    fill('a', 2, '1'),
  ];
  const inSession = commands.map((op, position) => proposal(op, position + 1));

  it.each([
    ['without a session', [], commands.map((op) => proposal(op))],
    ['in a session', [], inSession],
    ['of which some are retries', inSession.slice(3, 4), inSession],
    ['alone', [], inSession.slice(1, 2)],
    ['in a large entry', inSession.slice(3, 4), inSession],
  ])('has one result, however often a restart continues its commands %s', (how, retried, proposals) => {
    const data = encodeCommands(proposals, undefined, how === 'in a large entry');
    const prepared = () => {
      const keyspace = new MemoryKeyspace();
      for (const [index, one] of [...earlier.map((op) => proposal(op)), ...retried].entries()) {
        applyWhole(newState(), keyspace, at(index + 1), encodeCommands([one]));
      }
      return keyspace;
    };
    const whole = prepared();
    const { outcomes } = applyWhole(newState(), whole, at(9), data);

    for (const work of [1, 5, 13]) {
      /** Returns the result, and the disk at each pause. */
      const run = (keyspace: MemoryKeyspace, progress?: Uint8Array) => {
        const slice = { workLeft: work };
        const steps = newState().apply(keyspace, at(9), data, slice, progress);
        const pauses: { keyspace: MemoryKeyspace; progress: Uint8Array }[] = [];
        for (let step = steps.next(); ; step = steps.next()) {
          if (step.done) {
            expect(keyspace.dump()).toBe(whole.dump());
            return { pauses, ...step.value };
          }
          pauses.push({ keyspace: new MemoryKeyspace(recordsOf(keyspace)), progress: step.value });
          slice.workLeft = work;
        }
      };
      const first = run(prepared());
      expect(first.outcomes).toEqual(outcomes);
      expect(first.pauses.length).toBeGreaterThan(2);
      for (const { keyspace, progress } of first.pauses) {
        const [again] = run(keyspace, progress).pauses;
        if (again !== undefined) run(again.keyspace, again.progress);
      }
    }
  });

  it('has the higher limit only if it is of the large kind, and a retry keeps its outcome in either kind', () => {
    const keyspace = new MemoryKeyspace();
    const machine = scopedTxn(keyspace, KeyspacePrefix.machine);
    const refusalOf = (op: Operation, sequence: number, isLarge: boolean) => {
      const data = encodeCommands([proposal(op, sequence)], undefined, isLarge);
      const [outcome] = applyWhole(newState(), keyspace, at(1), data).outcomes;
      return outcome && 'result' in outcome ? KvResult.decode(outcome.result).refusal : outcome;
    };
    refusalOf(grant('1'), 1, false);
    writeLease(machine, { ...readLease(machine, '1')!, keys: KV_COMMAND_KEYS_BASIC_MAX });
    for (const isLarge of [false, true]) expect(refusalOf(fill('a', 1, '1'), 2, isLarge)).toBe(KvRefusal.TOO_MANY_KEYS);
    for (const isLarge of [true, false, true]) expect(refusalOf(fill('a', 1, '1'), 3, isLarge)).toBeUndefined();
    expect(readRevisions(machine).revision).toBe(2);
  });
});

describe('nodes in the middle of a long entry', () => {
  const KEYS = 60;
  const everyKey = KvQuery.encode({ op: { $case: 'list', value: { prefix: 'k', limit: 0, after: '' } } }).finish();
  const count = async ({ node }: TestNode, consistency: Consistency) =>
    KvAnswer.decode((await node.query(everyKey, consistency)).result).pairs.length;

  /** Each node stops after some slices of the revocation of lease 1, as if its database were slow. */
  async function inTheMiddle() {
    const cluster = await MemoryCluster.bootstrapped([1, 2, 3], {}, { sliceWork: 8 });
    afterThisTest(() => cluster.close());
    const leader = await cluster.leader();
    let index = 0;
    for (const op of [grant('1'), grant('2'), fill('k', KEYS, '1')])
      ({ index } = await leader.node.propose(proposal(op)));
    const released = new Map<number, () => void>();
    for (const [id, { node, store }] of cluster.nodes) {
      await node.untilApplied(index);
      const { promise, resolve } = Promise.withResolvers<void>();
      const settled = store.settled.bind(store);
      vi.spyOn(store, 'settled')
        .mockImplementationOnce(settled)
        .mockImplementationOnce(settled)
        .mockReturnValueOnce(promise);
      released.set(id, resolve);
    }
    const revoked = leader.node.propose(proposal(revoke('1')));
    revoked.catch(() => {});
    const hasBegun = ({ store }: TestNode) => vi.mocked(store.settled).mock.calls.length >= 4;
    await cluster.until(() => [...cluster.nodes.values()].every(hasBegun) || undefined);
    const release = (...ids: number[]) => {
      for (const id of ids) released.get(id)?.();
    };
    const expectEqualStates = async () => {
      const dumps = new Set<string>();
      for (const one of cluster.nodes.values()) {
        expect(await count(one, Consistency.LINEARIZABLE)).toBe(0);
        dumps.add(new MemoryKeyspace(recordsOf(one.node.machineView())).dump());
      }
      expect(dumps.size).toBe(1);
    };
    const followers = [1, 2, 3].filter((id) => id !== leader.id) as [number, number];
    return { cluster, leader, followers, index, revoked, release, expectEqualStates };
  }

  it('show the state before it, and let later writes and snapshots wait', async () => {
    const { cluster, leader, index, revoked, release, expectEqualStates } = await inTheMiddle();
    const snapshot = leader.node.triggerSnapshot(0);
    const later = leader.node.propose(proposal(fill('z', 1)));
    const fresh = count(leader, Consistency.LINEARIZABLE);
    for (const one of cluster.nodes.values()) {
      expect(one.store.applied).toMatchObject({ index, progress: expect.anything() });
      expect(await count(one, Consistency.LOCAL)).toBe(KEYS);
      expect(readRevisions(one.node.machineView()).revision).toBe(2);
    }
    release(1, 2, 3);
    expect([KvResult.decode((await revoked).result).revision, KvResult.decode((await later).result).revision]).toEqual([
      3, 4,
    ]);
    expect(await fresh).toBe(0);
    expect((await snapshot).snapshot.index).toBeGreaterThan(index);
    await expectEqualStates();
  });

  it('stay ready, however many entries wait for it', async () => {
    const { cluster, leader, index, release, expectEqualStates } = await inTheMiddle();
    const noOp = { kind: CommandKind.UNSPECIFIED, payload: new Uint8Array() };
    const later = Array.from({ length: applyLagMax + 1 }, () => leader.node.propose(noOp));
    for (const { node } of cluster.nodes.values()) {
      await cluster.until(() => node.status().log!.commit > index + later.length || undefined);
      expect(whyNotReady(node.status())).toEqual([]);
    }
    release(1, 2, 3);
    await Promise.all(later);
    await expectEqualStates();
    expect(leader.node.status().inLongEntry).toBeUndefined();
  });

  it('renew other leases, also after a crash of the leader', async () => {
    const { cluster, leader, followers, release, expectEqualStates } = await inTheMiddle();
    const renewAt = async ({ node }: TestNode) => {
      const checks = ['1', '2', '3'].map((id) => ({ id, renew: true }));
      const times = await new LeaseClock(node, silentLogger, 1000).check(checks);
      return times.map(({ expiring, ttlSeconds }) => (expiring ? 'undecided' : ttlSeconds));
    };
    expect(await renewAt(leader)).toEqual(['undecided', 10, 'undecided']);
    await cluster.crash(leader.id);
    const next = await cluster.leader();
    expect(await renewAt(next)).toEqual(['undecided', 10, 'undecided']);
    release(...followers);
    await cluster.start(leader.id);
    await expectEqualStates();
    expect(await renewAt(next)).toEqual([0, 10, 0]);
  });

  it('continue after a restart, and answer no read before the end', async () => {
    const { cluster, followers, index, release, expectEqualStates } = await inTheMiddle();
    await cluster.crash(followers[0]);
    const restarted = await cluster.start(followers[0]);
    expect(restarted.store.applied).toMatchObject({ index, progress: expect.anything() });
    expect(await count(restarted, Consistency.LOCAL)).toBe(0);
    release(1, 2, 3);
    await expectEqualStates();
  });

  it('drop it for a snapshot', async () => {
    const { cluster, leader, followers, revoked, release, expectEqualStates } = await inTheMiddle();
    const [slow, other] = followers;
    const end = cluster.network.ends.get(slow)!;
    cluster.network.ends.delete(slow);
    release(leader.id, other);
    await revoked;
    for (const prefix of 'yz') await leader.node.propose(proposal(fill(prefix, 1)));
    await cluster.until(() => leader.store.flushedApplied === leader.store.lastIndex() || undefined);
    await leader.node.triggerSnapshot(0);
    cluster.network.ends.set(slow, end);
    await expectEqualStates();
    release(slow);
    await leader.node.propose(proposal(txnCommand({ success: [remove('y', '\0')] })));
    await expectEqualStates();
  });
});

describe('a leader', () => {
  /** Lease 1 has room for 100 more keys under the basic limit. */
  async function withNearlyFullLease() {
    const cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    afterThisTest(() => cluster.close());
    const { node, store } = await cluster.leader();
    const { index } = await node.propose(proposal(grant('1')));
    for (const one of cluster.nodes.values()) {
      await one.node.untilApplied(index);
      const machine = scopedTxn(one.store.beginApply(), KeyspacePrefix.machine);
      writeLease(machine, { ...readLease(machine, '1')!, keys: KV_COMMAND_KEYS_BASIC_MAX - 100 });
      await one.store.write({ entries: [], applied: one.store.applied });
    }
    let sessions = 0;
    /** Each command gets an entry of its own. */
    const write = async (op: Operation) => {
      const session = { clientId: String(++sessions), sequence: 1, lowestPending: 1 };
      const { index, result } = await node.propose({ ...proposal(op), session });
      const [entry] = store.entries(index, index + 1, 0, { kind: 'empty', canAsync: false });
      return [CommandKind[Command.decode(entry!.data).kind], KvResult.decode(result).refusal];
    };
    return { node, write };
  }
  const ordinary = ['MACHINE', undefined];
  const large = ['LARGE_BATCH', undefined];

  it('writes a large entry only for a command that needs it, and counts the puts in flight', async () => {
    const { write } = await withNearlyFullLease();
    expect(await write(fill('a', 100))).toEqual(ordinary);
    expect(await write(txnCommand({ success: [remove('a', '\0')] }))).toEqual(ordinary);
    expect(await Promise.all([write(fill('a', 100, '1')), write(fill('b', 1, '1'))])).toEqual([ordinary, large]);
    expect(await write(fill('c', 1))).toEqual(ordinary);
  });

  it('writes a large entry only while all members support that, and have space', async () => {
    const { node, write } = await withNearlyFullLease();
    const { transport } = node['options'];
    const links = transport.links();
    const spy = vi.spyOn(transport, 'links');
    const refused = ['MACHINE', KvRefusal.TOO_MANY_KEYS];
    spy.mockReturnValue(links.with(0, { ...links[0]!, abilities: { ...links[0]!.abilities!, features: [] } }));
    expect(await write(fill('a', 101, '1'))).toEqual(refused);
    spy.mockReturnValue(links.with(0, { ...links[0]!, space: SpaceLevel.LOW }));
    expect(await write(fill('a', 101, '1'))).toEqual(refused);
    spy.mockRestore();
    expect(await write(fill('a', 101, '1'))).toEqual(large);
  });
});
