import { afterEach, describe, expect, it } from 'vitest';
import { MessageType } from '../../../src/gen/raft/v1/raft.js';
import { EventType, HistoryEvent } from '../../../src/gen/raftctl/v1/history.js';
import {
  type ChangeMembersRequest,
  type ChangeMembersResponse,
  ChangePhase,
  ChangeResult,
  PromoteWhen,
} from '../../../src/gen/raftctl/v1/member.js';
import { put } from '../calls.js';
import { MemoryCluster } from '../memory-cluster.js';
import { begin, ended, lead, peers, request, sets, shape } from './changes.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

const manual = { when: PromoteWhen.MANUAL, voterDownMs: 0 };
const whenDown = { when: PromoteWhen.VOTER_DOWN, voterDownMs: 1 };

/** Makes node 4 a fourth voter. */
const fourth = { voters: sets(1, 2, 3, 4), peers: peers(4) };

/** Requests a change, and follows it until it ends or pauses. */
async function follow(wanted: Partial<ChangeMembersRequest>): Promise<ChangeMembersResponse[]> {
  const events: ChangeMembersResponse[] = [];
  const asked = request(wanted);
  await cluster.onLeader(async ({ node }) => {
    for await (const event of node.changeMembers(asked)) events.push(event);
  });
  return events;
}

const phase = () => cluster.leader().then(({ node }) => node.getChange('').change?.phase);

describe('a change that waits to be promoted', () => {
  it('is joined only by requests that set no other limits, and keeps its id to itself', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.start(4);
    const waiting = { ...fourth, promotion: manual };
    await follow({ ...waiting, requestId: 'first', maxLag: 7 });
    for (const same of [{}, { maxLag: 7 }, { reason: 'look', requestId: 'first', dryRun: true }])
      expect((await follow({ ...waiting, ...same })).at(-1)?.changeId).toBe('first');
    for (const other of [{ maxLag: 8 }, { stallMs: 1 }, { maxRounds: 1 }])
      await expect(follow({ ...waiting, ...other })).rejects.toThrow(/first is running with a different --/);
    await expect(follow(fourth)).rejects.toMatchObject({
      facts: [
        'it has the same target, but a different --promote-when',
        'to follow it: raftctl member change watch first',
      ],
    });
    await expect(follow({ voters: sets(1), requestId: 'first', dryRun: true })).rejects.toThrow('a different change');
  });

  it('keeps its learner ready, survives a leader change, and continues on request', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.start(4);
    const first = await lead(cluster, 1);
    const last = (await follow({ ...fourth, promotion: manual })).at(-1);
    expect(last).toMatchObject({ phase: ChangePhase.READY });
    expect(last?.text).toBe('4 ready: waiting until an operator promotes 4: raftctl member promote 4');
    expect(shape(first)).toBe('123//4/');
    await expect(follow({ learners: sets() })).rejects.toThrow('is running: 4 ready');

    // A transfer is allowed while the change waits.
    await cluster.onLeader(({ node }) => node.transferLeader(2, undefined));
    await lead(cluster, 2);
    expect(await phase()).toBe(ChangePhase.READY);
    const asked = { id: last?.changeId ?? '', reason: 'OPS-9', by: 'anna@desk' };
    const { change } = await cluster.onLeader(({ node }) => node.promoteChange(asked));
    expect(change).toMatchObject({ promotionRequested: true });
    expect(await ended(cluster, asked.id)).toMatchObject({ result: ChangeResult.DONE });
    expect(shape(await cluster.leader())).toBe('1234///');
    // Retry, as after a lost response.
    await cluster.onLeader(({ node }) => node.promoteChange(asked));
    const { events } = (await cluster.leader()).node.listEvents({ since: 0, types: [], limit: 0 });
    const [requested] = events.filter(({ cause }) => cause === 'promotion-requested');
    expect(requested).toMatchObject({ by: 'anna@desk', reason: 'OPS-9', text: 'to be promoted by anna@desk: OPS-9' });
  });

  it.each([
    ['promoteChange', 'ok', 'done'],
    ['abortChange', 'E_ABORTED', 'aborted'],
  ] as const)('gives its result to the audit record of a caller that left: %s', async (step, result, cause) => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.start(4);
    const id = (await follow({ ...fourth, promotion: manual }))[0]?.changeId ?? '';
    const call = HistoryEvent.create({ type: EventType.AUDIT, changeId: id, audit: { result: 'E_CONN_TIMEOUT' } });
    await cluster.onLeader(({ node }) => node.recordAudit(call));
    const newest = async (type: EventType) =>
      (await cluster.leader()).node.listEvents({ since: 0, types: [type], limit: 1 }).events[0];
    expect((await newest(EventType.AUDIT))?.audit?.result).toBe('E_PENDING');
    await cluster.onLeader<unknown>(({ node }) => node[step]({ id, reason: '', by: '' }));
    await ended(cluster, id);
    expect((await newest(EventType.AUDIT))?.audit?.result).toBe(result);
    expect((await newest(EventType.CHANGE))?.text).toContain(`${cause}: voters 1,2,3 -> 1,2,3,4`);
  });

  it('can be aborted, which removes the learner that it added', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.start(4);
    const id = (await follow({ ...fourth, promotion: manual }))[0]?.changeId ?? '';
    await cluster.onLeader(({ node }) => node.abortChange({ id, reason: '', by: '' }));
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.ABORTED });
    expect(shape(await cluster.leader())).toBe('123///');
    const promoted = cluster.onLeader(({ node }) => node.promoteChange({ id, reason: '', by: '' }));
    await expect(promoted).rejects.toThrow('is not waiting for promotion: it is aborted');
  });

  it('promotes automatically when a voter has been down long enough', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.start(4);
    await lead(cluster, 1);
    const events = await follow({ ...fourth, promotion: whenDown });
    expect(events.at(-1)?.text).toBe('4 ready: waiting until one of voters 1,2,3 has been down for 1ms');
    await cluster.crash(3);
    const id = events[0]?.changeId ?? '';
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE, promotionRequested: true });
    expect(shape(await cluster.leader())).toBe('1234///');
  });

  it.each([
    ['before', [3, 4]],
    ['just after', [4, 3]],
  ])('keeps a voter that returns %s its spare, and still replaces it later', async (_, returning) => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.start(4);
    const leader = await lead(cluster, 1);
    const promotion = { ...whenDown, voterDownMs: 20_000 };
    const id = (await follow({ voters: sets(1, 2, 4), peers: peers(4), promotion, stallMs: 1000 }))[0]?.changeId ?? '';
    await cluster.crash(4);
    await cluster.crash(3);
    await cluster.until(() => leader.node.getChange(id).stillMs > 25_000 || undefined);
    for (const { change } of [leader.node.getChange(id), leader.node.status()])
      expect(change?.text).toBe('no promotion is possible now: the leader has no connection to n4');
    for (const node of returning) {
      await cluster.start(node);
      await put(leader, `after ${node}`);
      await cluster.untilCaughtUp(leader, node);
      await cluster.turns(1, 20);
    }
    expect(await phase()).toBe(ChangePhase.READY);

    await cluster.crash(3);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
  });

  it('gives a spare that failed long ago the whole stall timeout after its promotion', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.start(4);
    const { node } = await lead(cluster, 1);
    const id = (await follow({ ...fourth, promotion: manual, stallMs: 10_000 }))[0]?.changeId ?? '';
    const standsFor = (ms: number) => cluster.until(() => node.getChange(id).stillMs > ms || undefined);
    await cluster.crash(4);
    await standsFor(15_000);
    await node.promoteChange({ id, reason: '', by: '' });
    await standsFor(5000);
    await cluster.start(4);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
  });

  it('takes a voter that acknowledges no entries for down', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.start(4);
    const leader = await lead(cluster, 1);
    const events = await follow({ voters: sets(1, 2, 4), peers: peers(4), promotion: whenDown });
    cluster.network.lose(MessageType.APPEND, 3);
    await put(leader, 'a');
    expect(await ended(cluster, events[0]?.changeId ?? '')).toMatchObject({ result: ChangeResult.DONE });
    expect(shape(leader)).toBe('124///');
  });

  it('waits for the replaced voter to be down, and ignores the others', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.start(4);
    await lead(cluster, 1);
    const events = await follow({ voters: sets(1, 3, 4), peers: peers(4), promotion: whenDown });
    expect(events.at(-1)?.text).toBe('4 ready: waiting until voter 2 has been down for 1ms');
    await cluster.crash(3);
    await cluster.turns(1, 20);
    expect(await phase()).toBe(ChangePhase.READY);
    await cluster.start(3);
    await cluster.until(() => cluster.at(3).node.status().leader === 1 || undefined);
    await cluster.crash(2);
    expect(await ended(cluster, events[0]?.changeId ?? '')).toMatchObject({ result: ChangeResult.DONE });
    expect(shape(await cluster.leader())).toBe('134///');
  });

  it('does not fail if the spare is idle for a while', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.start(4);
    const id = (await follow({ ...fourth, promotion: manual, stallMs: 1000 }))[0]?.changeId ?? '';
    await cluster.crash(4);
    const { node } = await cluster.leader();
    await cluster.until(() => (node.getChange(id).stuck && node.getChange(id).stillMs > 1500 ? true : undefined));
    expect(node.getChange(id)).toMatchObject({ change: { phase: ChangePhase.READY }, canAbort: true });
    expect(node.getChange(id).advice[0]).toMatch(/^start or reconnect n4 at .*, which the change needs as a voter$/);
    await cluster.start(4);
    await cluster.until(() => (node.getChange(id).catchUp.some(({ ready }) => ready === true) ? true : undefined));
  });
});

describe('a new node that is slower than the writes', () => {
  it('fails the change after the last round, and stays a learner', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const leader = await cluster.leader();
    const id = await begin(leader, { ...fourth, maxRounds: 1 }, ChangePhase.CATCHING_UP);
    // The node starts late, so its first round takes longer than an election timeout.
    const { electionTimeoutMs } = leader.node.status();
    await cluster.until(() => leader.node.getChange(id).stillMs > 2 * electionTimeoutMs || undefined);
    await cluster.start(4);
    const change = await ended(cluster, id);
    expect(change).toMatchObject({ result: ChangeResult.FAILED, errorCode: 'E_CHANGE_FAILED' });
    expect(change.text).toMatch(
      /^node 4 is not ready after 1 rounds? of catching up, .*; it stays a learner and does not vote$/,
    );
    expect(shape(await cluster.leader())).toBe('123//4/');
  });
});

describe('a change that keeps a spare', () => {
  it('ends when the learner is ready to vote', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const leader = await cluster.leader();
    const id = await begin(leader, { learners: sets(4), peers: peers(4), keepSpare: true }, ChangePhase.CATCHING_UP);
    expect(leader.node.getChange(id)).toMatchObject({
      catchUp: [{ id: 4, required: true, ready: false }],
      canAbort: true,
    });
    await cluster.start(4);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
    expect(shape(await cluster.leader())).toBe('123//4/');
    // It is promoted without another wait.
    await follow({ voters: sets(1, 2, 3, 4) });
    expect(shape(await cluster.leader())).toBe('1234///');
  });

  it('succeeds after a failure only when the spare is ready', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const spare = { learners: sets(4), peers: peers(4), keepSpare: true, stallMs: 1 };
    await expect(follow(spare)).rejects.toMatchObject({ code: 'E_CHANGE_FAILED' });
    await expect(follow(spare)).rejects.toMatchObject({
      code: 'E_REFUSED',
      hint: expect.stringContaining('node=4:caught-up'),
    });
    await cluster.start(4);
    await expect.poll(() => follow(spare), { timeout: 30_000 }).toMatchObject([{ unchanged: true }]);
  });

  it('can be aborted while the spare is not ready', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const leader = await cluster.leader();
    const id = await begin(leader, { learners: sets(4), peers: peers(4), keepSpare: true }, ChangePhase.CATCHING_UP);
    await cluster.onLeader(({ node }) => node.abortChange({ id, reason: '', by: '' }));
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.ABORTED });
    expect(shape(await cluster.leader())).toBe('123///');
  });
});
