import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { connectivityState } from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { ForwardChannels, possibleLeaders } from '../../src/daemon/relay/forward-channels.js';
import { NodeStatus } from '../../src/gen/raftctl/v1/cluster.js';

test('the channel to a new leader is already connected if it was a spare', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const peer = { id: 2, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
  const channels = new ForwardChannels(() => undefined);
  channels.keep([peer]);
  const [session] = await once(server, 'session');
  await once(session, 'localSettings');

  channels.keep([peer]);
  const client = channels.take(peer);
  onTestFinished(() => client.close());
  channels.keep([]);
  expect(client.getChannel().getConnectivityState(false)).toBe(connectivityState.READY);
});

test('the leader, learners, and unreachable voters get no spare', () => {
  const [leader, learner, near, unreachable, distant] = [2, 3, 4, 5, 6];
  const ids = [leader, learner, near, unreachable, distant];
  const status = NodeStatus.create({
    leader,
    members: ids.map((id) => ({ id })),
    confState: { voters: ids.filter((id) => id !== learner) },
    links: ids.map((id) => ({ id, connected: id !== unreachable, baseRttMs: id === near ? 1 : 240 })),
  });
  expect(possibleLeaders(status)).toMatchObject([{ id: near }, { id: distant }]);
});
