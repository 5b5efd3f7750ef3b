import { Metadata } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { originKeys } from '../../../src/base/permissions.js';
import { ClusterServiceClient, ClusterServiceService } from '../../../src/gen/raftctl/v1/cluster.js';
import type { HistoryEvent } from '../../../src/gen/raftctl/v1/history.js';
import { LeaderServiceClient, LeaderServiceService } from '../../../src/gen/raftctl/v1/leader.js';
import {
  ChangeMembersRequest,
  ChangeMembersResponse,
  ChangePhase,
  ChangeRecord,
  MemberServiceClient,
  MemberServiceService,
  UpdateMemberRequest,
} from '../../../src/gen/raftctl/v1/member.js';
import { NodeServiceClient, NodeServiceService } from '../../../src/gen/raftctl/v1/node.js';
import { SnapshotServiceClient, SnapshotServiceService } from '../../../src/gen/raftctl/v1/snapshot.js';
import { BEGUN } from '../../../src/node/history/begun-calls.js';
import { AuditTrail, type AuditTrailOptions, pendingAuditMax } from '../../../src/server/callers/audit-trail.js';
import type { Caller } from '../../../src/server/callers/callers.js';
import { waitUntil } from '../../wait-until.js';
import { ControlServer, failure, RecordingLogger, unary } from '../control-server.js';
import { FakeNode } from '../fake-node.js';

const ops: Caller = {
  name: 'ops',
  role: 'admin',
  via: 'certificate',
  identity: 'spiffe://raftctl/…/admin/ops',
  from: '10.0.0.9:5000',
};
const asked = { verb: 'node drain', target: 'node 2' };

describe('a trail', () => {
  const logger = new RecordingLogger();
  let written: HistoryEvent[];
  let trail: AuditTrail;
  beforeEach(() => {
    written = [];
    vi.useFakeTimers();
  });
  afterEach(() => {
    trail.stop();
    logger.warnings.length = 0;
    vi.useRealTimers();
  });

  function start(recordAudit: AuditTrailOptions['node']['recordAudit'], more: Partial<AuditTrailOptions> = {}) {
    trail = new AuditTrail({
      node: { id: 2, recordAudit, isLeader: () => false },
      logger,
      wallClock: () => 77,
      ...more,
    });
  }
  const write = async (event: HistoryEvent) => void written.push(event);
  const follower = (address: string) => () =>
    Promise.reject(new RaftctlError('E_NOT_LEADER', 'no', { leaderHint: { id: 1, address, term: 3 } }));

  test('records the caller, request, address, reason and outcome', async () => {
    start(write);
    trail.note(ops, { ...asked, reason: 'kernel', requestId: 'r1' }, 'E_REFUSED');
    await waitUntil(() => written.length === 1);
    expect(written[0]).toMatchObject({
      atMs: 77,
      node: 2,
      by: 'ops',
      cause: 'node drain',
      reason: 'kernel',
      audit: {
        identity: ops.identity,
        role: 'admin',
        from: '10.0.0.9:5000',
        target: 'node 2',
        result: 'E_REFUSED',
        requestId: 'r1',
      },
    });
  });

  test('of a follower is forwarded to the leader', async () => {
    const given: [string, string][] = [];
    const forward = async (address: string, event: HistoryEvent) => void given.push([address, event.cause]);
    start(follower('10.0.0.1:7400'), { forward });
    trail.note(ops, asked, 'ok');
    await waitUntil(() => given.length === 1);
    expect(given).toEqual([['10.0.0.1:7400', 'node drain']]);
  });

  test('waits for a leader, and is written once and in order', async () => {
    let isThere = false;
    start(async (event) => {
      if (!isThere) throw new RaftctlError('E_NO_LEADER', 'nobody leads');
      written.push(event);
    });
    for (const target of ['a', 'b', 'c']) trail.note(ops, { ...asked, target }, 'ok');
    await vi.advanceTimersByTimeAsync(5000);
    expect(written).toEqual([]);
    isThere = true;
    await vi.advanceTimersByTimeAsync(1000);
    expect(written.map(({ audit }) => audit?.target)).toEqual(['a', 'b', 'c']);
    expect(new Set(written.map(({ audit }) => audit?.requestId)).size).toBe(3);
  });

  test('drops no pending record, and refuses only the caller that has too many', async () => {
    start(follower(''));
    for (let count = 0; count < pendingAuditMax; count++) {
      trail.admit(ops);
      trail.note(ops, { ...asked, target: `node ${count}` }, 'ok');
    }
    expect(() => trail.admit(ops)).toThrow('256 audit records of ops wait to be written down');
    trail.admit({ ...ops, identity: 'spiffe://raftctl/…/admin/eve' });
    expect(logger.warnings).toEqual([]);
    trail.stop();
    expect(logger.warnings, 'what could not be written down is in the log').toHaveLength(pendingAuditMax);
  });

  test('counts equal requests while their record waits', async () => {
    let isThere = false;
    start(async (event) => {
      if (!isThere) throw new RaftctlError('E_NO_LEADER', 'nobody leads');
      written.push(event);
    });
    for (let count = 0; count < 1000; count++) trail.note(ops, asked, 'ok');
    trail.note(ops, { verb: 'snapshot save', target: 'node 1' }, 'ok');
    isThere = true;
    await vi.advanceTimersByTimeAsync(1000);
    expect(written.map(({ cause, audit }) => [cause, audit?.times])).toEqual([
      ['node drain', 0],
      ['node drain', 999],
      ['snapshot save', 0],
    ]);
  });

  test('omits calls that attempted no change', async () => {
    start(write);
    for (const code of ['E_NOT_LEADER', 'E_USAGE', 'E_STOPPED', 'E_WRONG_NODE'] as const) trail.note(ops, asked, code);
    trail.note(ops, asked, 'ok');
    await waitUntil(() => written.length > 0);
    expect(written).toHaveLength(1);
  });

  test('truncates long texts', async () => {
    start(write);
    trail.note(ops, { verb: 'v', target: 'x'.repeat(10_000), reason: 'y'.repeat(10_000) }, 'ok');
    await waitUntil(() => written.length === 1);
    expect(written[0]?.audit?.target).toHaveLength(300);
    expect(written[0]?.reason).toHaveLength(1000);
  });
});

describe('every change but those of the state machine leaves a record', () => {
  let node: FakeNode;
  let control: ControlServer;
  const [records, begun]: [HistoryEvent[], HistoryEvent[]] = [[], []];
  beforeEach(async () => {
    node = new FakeNode();
    records.length = 0;
    begun.length = 0;
    node.recordAudit = async (event) => void (event.audit?.result === BEGUN ? begun : records).push(event);
    control = await ControlServer.start(node);
  });
  afterEach(() => control.stop());

  async function stream(call: AsyncIterable<unknown>): Promise<void> {
    for await (const _ of call);
  }

  test('with its target', async () => {
    const members = control.client(MemberServiceClient);
    const refuse = () => {
      throw new RaftctlError('E_REFUSED', 'not now');
    };
    Object.assign(node, { abortChange: refuse, updateMember: refuse, transferLeader: refuse, saveSnapshot: refuse });
    const sets = { voters: { ids: [1, 2] }, learners: { ids: [] } };
    const request = ChangeMembersRequest.fromPartial({ ...sets, reason: 'why', requestId: 'r7' });
    await stream(members.changeMembers(request));
    await stream(members.changeMembers({ ...request, dryRun: true }));
    await failure(unary(members, MemberServiceService.abortChange, { id: 'c1', reason: 'no', by: '' }));
    await unary(members, MemberServiceService.leaveJoint, { changeId: '', requestId: 'r8' });
    const update = UpdateMemberRequest.fromPartial({ id: 2, name: 'x', by: 'z' });
    await failure(unary(members, MemberServiceService.updateMember, update));
    const leader = control.client(LeaderServiceClient);
    await failure(unary(leader, LeaderServiceService.transferLeader, { target: 3, maxLag: undefined }));
    await unary(leader, LeaderServiceService.stepDown, { cooldownMs: 0 });
    const nodes = control.client(NodeServiceClient);
    await unary(nodes, NodeServiceService.drain, { nodeId: 1 });
    await unary(nodes, NodeServiceService.undrain, { nodeId: 1 });
    await unary(nodes, NodeServiceService.setElections, { nodeId: 1, paused: true });
    const snapshots = control.client(SnapshotServiceClient);
    await unary(snapshots, SnapshotServiceService.triggerSnapshot, { keepEntries: 0 });
    await stream(snapshots.saveSnapshot({ stale: true, reason: 'backup', streaming: false })).catch(() => {});
    const member = { id: 1, name: 'n1', address: '127.0.0.1:1', addedIndex: 0 };
    const spec = { clusterId: 'ab'.repeat(16), name: '', members: [member], voters: [1], learners: [] };
    await unary(control.client(ClusterServiceClient), ClusterServiceService.bootstrap, { spec, nodeId: 1 });
    await waitUntil(() => records.length === 12);
    expect(begun.map(({ cause }) => cause)).toEqual(['snapshot save']);
    expect(records[0]).toMatchObject({
      by: 'anybody (not verified)',
      reason: 'why',
      audit: { requestId: 'r7', role: 'breakglass' },
    });
    expect(records.map(({ cause, audit }) => [cause, audit?.target, audit?.result])).toEqual([
      ['member change', 'voters 1,2,3 -> 1,2', 'ok'],
      ['member change abort', 'change c1', 'E_REFUSED'],
      ['member change leave', 'the running change', 'ok'],
      ['member update', 'node 2 name none -> x', 'E_REFUSED'],
      ['leader transfer', 'leader 1 -> 3', 'E_REFUSED'],
      ['leader step-down', 'leader 1 -> 2', 'ok'],
      ['node drain', 'node 1 serving -> drained', 'ok'],
      ['node undrain', 'node 1 already serving', 'ok'],
      ['node election pause', 'node 1 electable -> paused', 'ok'],
      ['snapshot trigger', 'node 1', 'ok'],
      ['snapshot save', 'node 1', 'E_REFUSED'],
      ['cluster bootstrap', `node 1 with voters 1 of cluster ${'ab'.repeat(16)}`, 'ok'],
    ]);
  });

  test.each([
    ['jörg@vm', 'member replace', 'jörg@vm (not verified)', 'member replace'],
    ['ops \n', 'snapshot save', 'ops__ (not verified)', 'member change'],
  ])('with the claims of the caller, within limits: %j, %s', async (user, command, by, cause) => {
    const metadata = new Metadata();
    metadata.set(originKeys.user, Buffer.from(user));
    metadata.set(originKeys.command, Buffer.from(command));
    const request = ChangeMembersRequest.fromPartial({ voters: { ids: [1, 2, 4] } });
    await stream(control.client(MemberServiceClient).changeMembers(request, metadata));
    await waitUntil(() => records.length === 1);
    expect(records[0]).toMatchObject({ by, cause });
  });

  test('as pending, if an abort is only noted for the next leader', async () => {
    node.abortChange = async () => ({ notedOnly: true });
    await unary(control.client(MemberServiceClient), MemberServiceService.abortChange, {
      id: 'c1',
      reason: '',
      by: '',
    });
    await waitUntil(() => records.length === 1);
    expect(records[0]?.audit?.result).toBe('E_PENDING');
  });

  test.each([
    ['unknown', 'E_OUTCOME_UNKNOWN'],
    ['no', 'E_TRANSFER_TIMEOUT'],
  ] as const)('as failed only if the outcome of a hand-over is known: changed is %s', async (changed, result) => {
    const fail = () => Promise.reject(new RaftctlError('E_TRANSFER_TIMEOUT', 'node 2 has not taken over', { changed }));
    Object.assign(node, { transferLeader: fail, drain: fail });
    const leader = control.client(LeaderServiceClient);
    await failure(unary(leader, LeaderServiceService.transferLeader, { target: 2, maxLag: undefined }));
    await failure(unary(control.client(NodeServiceClient), NodeServiceService.drain, { nodeId: 1 }));
    await waitUntil(() => records.length === 2);
    expect(records.map(({ audit }) => audit?.result)).toEqual([result, result]);
  });

  test('with the change that it began, also if the node stops', async () => {
    node.listChanges = () => [ChangeRecord.fromPartial({ id: 'c1', from: { voters: [1] }, to: { voters: [1, 2] } })];
    node.changeMembers = async function* () {
      yield ChangeMembersResponse.fromPartial({ changeId: 'c1', phase: ChangePhase.PLANNED });
      throw new RaftctlError('E_STOPPED', 'the node stops');
    };
    const request = ChangeMembersRequest.fromPartial({ voters: { ids: [1, 2] } });
    await failure(stream(control.client(MemberServiceClient).changeMembers(request)));
    await waitUntil(() => records.length === 1);
    expect(records[0]).toMatchObject({
      changeId: 'c1',
      audit: { target: 'voters 1 -> 1,2', result: 'E_OUTCOME_UNKNOWN' },
    });
  });

  test.each([
    ['c1', { target: 'voters 1 -> 1,2', result: 'E_OUTCOME_UNKNOWN' }],
    ['c2', { target: 'voters 1,2,3 -> 1,2', result: 'E_NO_LEADER' }],
  ])('as failed during an election, unless it repeats a change that has begun: %s', async (requestId, audit) => {
    node.listChanges = () => [ChangeRecord.fromPartial({ id: 'c1', from: { voters: [1] }, to: { voters: [1, 2] } })];
    node.changeMembers = () => {
      throw new RaftctlError('E_NO_LEADER', 'the voters are holding an election');
    };
    const request = ChangeMembersRequest.fromPartial({ voters: { ids: [1, 2] }, requestId });
    await failure(stream(control.client(MemberServiceClient).changeMembers(request)));
    await waitUntil(() => records.length === 1);
    expect(records[0]).toMatchObject({ audit });
  });

  test.each([
    [ChangePhase.DONE, 'ok'],
    [ChangePhase.FAILED, 'E_CHANGE_FAILED'],
    [ChangePhase.ABORTED, 'E_ABORTED'],
    [ChangePhase.READY, 'ok'],
    [ChangePhase.CATCHING_UP, 'E_PENDING'],
    [ChangePhase.JOINT, 'E_PENDING'],
  ])('with the outcome of the change, not of the call: %i is %s', async (phase, result) => {
    node.changeMembers = async function* () {
      yield ChangeMembersResponse.fromPartial({ phase: ChangePhase.PLANNED });
      yield ChangeMembersResponse.fromPartial({ phase });
    };
    const request = ChangeMembersRequest.fromPartial({ voters: { ids: [1, 2] } });
    await stream(control.client(MemberServiceClient).changeMembers(request));
    await waitUntil(() => records.length === 1);
    expect(records[0]?.audit?.result).toBe(result);
  });
});
