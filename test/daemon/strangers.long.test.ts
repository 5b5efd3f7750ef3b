import { join } from 'node:path';
import { ChannelCredentials, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { CertificateIdentity } from '../../src/base/certificate-identity.js';
import { createClient } from '../../src/client/library/index.js';
import type { Daemon } from '../../src/daemon/index.js';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { KvServiceClient, KvServiceService } from '../../src/gen/raftctl/v1/kv.js';
import { ChangeMembersRequest, type Member, MemberServiceClient } from '../../src/gen/raftctl/v1/member.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { unary } from '../server/control-server.js';
import { offerSnapshot, SpeakingPeer } from './speaking-peer.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

let running: InProcessCluster;
let authority: TestAuthority;
let nodes: Daemon[];
let admin: ChannelCredentials;
const peers: SpeakingPeer[] = [];

/** Leaders stay, however busy the machine is. */
const calm = { tickMs: 20, electionTicks: 50, heartbeatTicks: 2 };
/** Later than any configuration that a cluster can have. */
const later = 2 ** 52;

beforeEach(async () => {
  running = new InProcessCluster();
  authority = new TestAuthority();
  admin = credentialsOf({ kind: 'client', clusterId: testClusterId, role: 'admin', name: 'a' });
  nodes = await Promise.all([1, 2, 3].map((id) => startNode(id)));
  await running.bootstrapOverGrpc(nodes, admin, testClusterId);
  await running.writeOnLeader(nodes, 'k', admin);
});
afterEach(async () => {
  for (const peer of peers.splice(0)) peer.close();
  await running.close();
});

function credentialsOf(identity: CertificateIdentity): ChannelCredentials {
  const { cert, key } = authority.certify(identity);
  return ChannelCredentials.createSsl(Buffer.from(authority.cert), Buffer.from(key), Buffer.from(cert));
}

const nodeCredentials = (nodeId: number) => credentialsOf({ kind: 'node', clusterId: testClusterId, nodeId });

function startNode(id: number, listen?: string): Promise<Daemon> {
  return running.startNode(id, {
    listen,
    tls: authority.issueNode(join(running.folder, `tls-${id}`), id),
    config: calm,
  });
}

/** Restarts a node at the same address. */
async function restart(id: number): Promise<void> {
  await nodeAt(id).stop();
  nodes[id - 1] = await startNode(id, nodeAt(id).address);
}

/** The leader, once it has written something. */
function leaderOf(): Promise<Daemon> {
  return running.writeOnLeader(nodes, 'probe', admin);
}

const nodeAt = (id: number) => nodes[id - 1] as Daemon;

function speak(
  to: number,
  from: number,
  said: ConstructorParameters<typeof SpeakingPeer>[2] | object = {},
): SpeakingPeer {
  const peer = new SpeakingPeer(nodeAt(to), nodeCredentials(from), { from, to, configIndex: later, ...said });
  peers.push(peer);
  return peer;
}

async function read(key: string): Promise<string | undefined> {
  const kv = running.clientOf(KvServiceClient, await leaderOf(), admin);
  return (await unary(kv, KvServiceService.get, { key, consistency: 0 })).pair?.value;
}

/** Makes these the voters, and waits until that is done. */
async function change(ids: number[]): Promise<void> {
  const client = running.clientOf(MemberServiceClient, await leaderOf(), admin);
  const request = ChangeMembersRequest.fromPartial({ voters: { ids }, learners: { ids: [] } });
  // A leader that is removed ends the stream with an error. Wait until every remaining node has applied the change.
  client
    .changeMembers(request)
    .on('error', () => {})
    .resume();
  for (const id of ids) {
    await running.untilStatus(nodeAt(id), ({ members }) => members.length === ids.length, admin);
  }
}

describe('a fresh node without --join', () => {
  test('takes no snapshot from a removed node, and then joins on the word of two members', async () => {
    await change([1, 2]);
    await nodeAt(3).stop();
    nodes.push(await startNode(4));
    const said = { from: 3, to: 4, configIndex: later, members: [3, 4].map((id) => ({ id, address: '' })) };
    const snapshot = { data: new Uint8Array(), metadata: { index: 1000, term: 50, confState: { voters: [3] } } };
    const offer = () =>
      offerSnapshot(nodeAt(4), nodeCredentials(3), said, {
        msgType: MessageType.SNAPSHOT,
        term: 50,
        snapshot,
      } as object);
    // The first attempt must not vouch for the second.
    for (const ended of [await offer(), await offer()]) expect(ended).toMatchObject({ code: status.PERMISSION_DENIED });

    const peers = [{ id: 4, address: nodeAt(4).address }];
    const request = ChangeMembersRequest.fromPartial({ peers, voters: { ids: [1, 2] }, learners: { ids: [4] } });
    running
      .clientOf(MemberServiceClient, await leaderOf(), admin)
      .changeMembers(request)
      .on('error', () => {})
      .resume();
    await running.untilStatus(nodeAt(4), ({ members }) => members.length === 3, admin);
  });

  test('joins a single member on the word of the admin who adds it', async () => {
    await change([1]);
    nodes.push(await startNode(4));
    const { cert, key } = authority.certify({ kind: 'client', clusterId: testClusterId, role: 'admin', name: 'a' });
    const client = createClient({ endpoints: [nodeAt(1).address], tls: { ca: authority.cert, cert, key } });
    afterThisTest(() => client.close());
    await client.changeMembers({ learners: [4], peers: [{ id: 4, address: nodeAt(4).address }], acceptWarnings: true });
    await running.untilStatus(nodeAt(4), ({ members }) => members.length === 2, admin);
  });
});

describe('a valid certificate of a node that is not a member', () => {
  test('is heard by no node, whatever its holder says of its configuration', async () => {
    for (const to of [1, 2, 3]) {
      const peer = speak(to, 9);
      peer.say({ msgType: MessageType.HEARTBEAT, term: later }, { msgType: MessageType.TIMEOUT_NOW, term: 1 });
      expect(await peer.ended).toMatchObject({
        code: status.PERMISSION_DENIED,
        details: expect.stringContaining(`node 9 is not a member as far as node ${to} knows`),
      });
      const snapshot = { data: new Uint8Array(), metadata: { index: 1000, term: 50, confState: { voters: [9] } } };
      const offered = { msgType: MessageType.SNAPSHOT, term: 50, snapshot } as object;
      expect(
        await offerSnapshot(nodeAt(to), nodeCredentials(9), { from: 9, to, configIndex: later }, offered),
      ).toMatchObject({
        code: status.PERMISSION_DENIED,
      });
    }
    const { hardState } = await running.untilStatus(nodeAt(1), ({ leader }) => leader !== 0, admin);
    expect(hardState?.term).toBeLessThan(100);
    expect(await read('k')).toBe('1');
  });

  test('is not heard after the removal of its node, nor after restarts', async () => {
    const { instance } = await running.untilStatus(nodeAt(3), () => true, admin);
    await change([1, 2]);
    await nodeAt(3).stop();
    const said = { instance };
    expect(await speak(1, 3, said).ended).toMatchObject({ code: status.PERMISSION_DENIED });
    await Promise.all([1, 2].map(restart));
    for (const to of [1, 2]) expect(await speak(to, 3, said).ended).toMatchObject({ code: status.PERMISSION_DENIED });
  });
});

describe('a valid certificate of a member', () => {
  test('is refused without its data directory, whatever configuration it claims', async () => {
    const isKnown = ({ id, instance }: Member) => id === 3 && instance !== undefined;
    await running.untilStatus(nodeAt(1), ({ members }) => members.some(isKnown), admin);
    await nodeAt(3).stop();
    for (const instance of ['a'.repeat(32), undefined]) {
      expect(await speak(1, 3, { instance }).ended).toMatchObject({
        code: status.FAILED_PRECONDITION,
        details: expect.stringContaining('node 3 has another data directory'),
      });
    }
  });

  test('does not end elections by a term that none can reach', async () => {
    const { instance } = await running.untilStatus(nodeAt(3), () => true, admin);
    await nodeAt(3).stop();
    for (const to of [1, 2]) {
      const peer = speak(to, 3, { instance, committed: { index: 1, term: later } });
      await peer.accepted();
      peer.say({ msgType: MessageType.HEARTBEAT, term: later }, { msgType: MessageType.REQUEST_VOTE, term: later });
      // The node has taken in what was said before this, and answers it.
      peer.say({ msgType: MessageType.REQUEST_PRE_VOTE, term: 1, index: 1, logTerm: 1 });
    }
    await leaderOf();
    await Promise.all([1, 2].map(restart));
    const { hardState } = await running.untilStatus(nodeAt(1), ({ leader }) => leader !== 0, admin);
    expect(hardState?.term).toBeLessThan(100);
    await leaderOf();
  });
});
