import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { ChannelCredentials, type ServiceError } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { CertificateIdentity } from '../../src/base/certificate-identity.js';
import { DATA_FORMAT } from '../../src/base/peer-facts.js';
import { retry } from '../../src/base/poll.js';
import type { Daemon, DaemonOptions } from '../../src/daemon/index.js';
import { forwardAudit, peerTls } from '../../src/daemon/peers.js';
import { readTlsFiles } from '../../src/daemon/tls-files.js';
import { type ConfState, MessageType } from '../../src/gen/raft/v1/raft.js';
import {
  EventType,
  HistoryEvent,
  HistoryServiceClient,
  HistoryServiceService,
} from '../../src/gen/raftctl/v1/history.js';
import { KvServiceClient, KvServiceService } from '../../src/gen/raftctl/v1/kv.js';
import {
  AnnounceRequest,
  ChangeMembersRequest,
  MemberServiceClient,
  MemberServiceService,
} from '../../src/gen/raftctl/v1/member.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { detailOf, failure, unary } from '../server/control-server.js';
import { SpeakingPeer } from './speaking-peer.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

let running: InProcessCluster;
let authority: TestAuthority;
let admin: ChannelCredentials;
const nodes = new Map<number, Daemon>();

/** Leaders stay, however busy the machine is. */
const calm = { tickMs: 20, electionTicks: 50, heartbeatTicks: 2 };

beforeEach(async () => {
  // A port that the system chooses could go to another process while its node is down.
  running = await InProcessCluster.prepare({ ids: [1, 2, 3, 4, 5] });
  authority = new TestAuthority();
  admin = credentialsOf({ kind: 'client', clusterId: testClusterId, role: 'admin', name: 'a' });
});
afterEach(async () => {
  nodes.clear();
  await running.close();
});

function credentialsOf(identity: CertificateIdentity): ChannelCredentials {
  const { cert, key } = authority.certify(identity);
  return ChannelCredentials.createSsl(Buffer.from(authority.cert), Buffer.from(key), Buffer.from(cert));
}

const nodeCredentials = (nodeId: number) => credentialsOf({ kind: 'node', clusterId: testClusterId, nodeId });

/** Starts or restarts a node. */
async function start(id: number, options: Partial<DaemonOptions> = {}): Promise<Daemon> {
  const tls = authority.issueNode(join(running.folder, `tls-${id}`), id);
  const daemon = await running.startNode(id, { tls, config: calm, ...options });
  nodes.set(id, daemon);
  return daemon;
}

function nodeAt(id: number): Daemon {
  const found = nodes.get(id);
  if (found === undefined) throw new Error(`node ${id} was never started`);
  return found;
}

async function cluster(...ids: number[]): Promise<void> {
  const daemons = await Promise.all(ids.map((id) => start(id)));
  await running.bootstrapOverGrpc(daemons, admin, testClusterId);
}

/** The leader as node `asked` sees it. */
async function leaderOf(asked: number): Promise<Daemon> {
  const { leader } = await running.untilStatus(nodeAt(asked), (state) => state.leader !== 0, admin);
  return nodeAt(leader);
}

function isLeaderLost(thrown: unknown): boolean {
  const code = detailOf(thrown as ServiceError)?.code ?? '';
  return ['E_NOT_LEADER', 'E_NO_LEADER', 'E_OUTCOME_UNKNOWN'].includes(code);
}

/** Makes these the voters, and waits until that is done. @param asked one of them, that knows the leader */
async function change(asked: number, ids: number[]): Promise<void> {
  const peers = ids.map((id) => ({ id, name: `n${id}`, address: nodeAt(id).address }));
  const requestId = `voters-${ids.join('-')}`;
  const request = ChangeMembersRequest.fromPartial({ requestId, voters: { ids }, learners: { ids: [] }, peers });
  const sendToLeader = async () => {
    const leader = await running.writeOnLeader([...nodes.values()], 'probe', admin);
    await running.clientOf(MemberServiceClient, leader, admin).changeMembers(request).toArray();
  };
  // The leader may change before or during the call. The next one knows by the id whether the change has begun.
  await retry(sendToLeader, { intervalMs: 50, timeoutMs: 45_000 }, isLeaderLost);
  const isDone = ({ voters = [], votersOutgoing = [] }: Partial<ConfState> = {}) =>
    votersOutgoing.length === 0 && voters.toSorted().join() === ids.toSorted().join();
  await running.untilStatus(nodeAt(asked), ({ confState }) => isDone(confState), admin);
}

test('a fresh node receives a snapshot far above the size limit for strangers', async () => {
  await cluster(1);
  const kv = running.clientOf(KvServiceClient, await running.writeOnLeader([nodeAt(1)], 'probe', admin), admin);
  for (const key of 'abcdefgh') {
    const value = JSON.stringify(randomBytes(500_000).toString('base64'));
    await unary(kv, KvServiceService.put, { key, value, session: undefined });
  }
  await start(2, { join: [nodeAt(1).address] });
  await change(2, [1, 2]);
  expect(running.logger.warnings.map(({ fields }) => fields['reason'])).not.toContain('its request is too large');
});

describe('a node that was down while the members changed', () => {
  test('rejoins through the one member that it knows, although a new one leads', async () => {
    await cluster(1, 2, 3);
    await leaderOf(1);
    await nodeAt(3).stop();
    await Promise.all([start(4), start(5)]);
    await change(1, [1, 3, 4, 5]);
    await nodeAt(2).stop();
    await running.writeOnLeader([...nodes.values()], 'after', admin);
    const back = await start(3);
    await running.untilStatus(back, ({ members }) => members.map(({ id }) => id).join() === '1,3,4,5', admin);
    // Its vote is needed now.
    await nodeAt(1).stop();
    await running.writeOnLeader([...nodes.values()], 'more', admin);
  });

  test('needs the address of a member to rejoin if it knows none', async () => {
    await cluster(1, 2, 3);
    await leaderOf(1);
    await nodeAt(3).stop();
    await Promise.all([start(4), start(5)]);
    await change(1, [1, 3, 4, 5]);
    await change(4, [3, 4, 5]);
    // Without node 3 there is no leader.
    await Promise.all([1, 2, 5].map((id) => nodeAt(id).stop()));
    const back = await start(3, { join: [nodeAt(4).address] });
    await running.untilStatus(back, ({ members }) => members.map(({ id }) => id).join() === '3,4,5', admin);
  });
});

describe('a fresh node', () => {
  test.each([
    ['that was started without the address of a member', false],
    ['that was started with one', true],
  ])('%s is not spoilt by a stranger', async (_, isTold) => {
    await cluster(1, 2);
    const leading = await leaderOf(1);
    const fresh = await start(3, isTold ? { join: [leading.address] } : {});
    const said = { from: 9, to: 3, incarnation: 77, committed: { index: 2 ** 50, term: 2 ** 52 } };
    const stranger = new SpeakingPeer(fresh, nodeCredentials(9), said);
    stranger.say(
      { msgType: MessageType.HEARTBEAT, term: 2 ** 52 },
      { msgType: MessageType.REQUEST_VOTE, term: 2 ** 52 },
      { msgType: MessageType.APPEND, term: 2 ** 52 },
    );
    // The reason depends on whether a member has answered yet.
    const reason = /node 9 is not a member as far as node 3 knows|node 3 has not reached its cluster yet/;
    await expect(stranger.accepted()).rejects.toThrow(reason);
    await change(1, [1, 2, 3]);
    const state = await running.untilStatus(fresh, ({ leader }) => leader !== 0, admin);
    expect(state).toMatchObject({ clusterId: testClusterId, incarnation: 1 });
    expect(state.hardState?.term).toBeLessThan(100);
    stranger.close();
  });
});

describe('an announcement', () => {
  test('is taken from the node that the certificate names, and of no other', async () => {
    await cluster(1);
    const leading = await leaderOf(1);
    const client = running.clientOf(MemberServiceClient, leading, nodeCredentials(9));
    const announce = (id: number, more: object = { instance: 'a'.repeat(32) }) =>
      unary(
        client,
        MemberServiceService.announce,
        AnnounceRequest.fromPartial({
          abilities: { dataFormat: DATA_FORMAT },
          member: { id, name: `n${id}`, address: '127.0.0.1:1', ...more },
          version: '0.1.0',
        }),
      );
    for (const id of [1, 4]) {
      const { detail } = await failure(announce(id));
      expect(detail).toMatchObject({
        code: 'E_PERMISSION',
        message: `node 9 cannot announce node ${id}, only itself`,
      });
    }
    expect((await failure(announce(9, {}))).error.details).toBe('member.instance: must be given');
    expect(await announce(9)).toMatchObject({ isMember: false, members: { members: [{ id: 1 }] } });
  });
});

test('an audit record needs the certificate and the data directory of a member, and is attributed to it', async () => {
  await cluster(1);
  const leader = await leaderOf(1);
  const members = running.clientOf(MemberServiceClient, leader, admin);
  const instance = await vi.waitUntil(
    async () => (await unary(members, MemberServiceService.listMembers, {})).members[0]?.instance,
    20_000,
  );
  const forged = HistoryEvent.fromPartial({ node: 7, cause: 'forged', audit: { identity: 'admin' } });
  const send = async (nodeId: number, claimed: string) => {
    const files = authority.issueNode(join(running.folder, 'sender'), nodeId);
    return forwardAudit(leader.address, forged, claimed, peerTls(await readTlsFiles(files, nodeId)));
  };
  await expect(send(9, instance)).rejects.toThrow('node 9 is not a member');
  await expect(send(1, 'a'.repeat(32))).rejects.toThrow('node 1 has another data directory');
  await send(1, instance);
  const history = running.clientOf(HistoryServiceClient, leader, admin);
  const { events } = await unary(history, HistoryServiceService.listEvents, {
    since: 0,
    types: [EventType.AUDIT],
    limit: 0,
  });
  expect(events.filter(({ cause }) => cause === 'forged')).toMatchObject([{ node: 1 }]);
});
