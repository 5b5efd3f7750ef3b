import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import type { Daemon } from '../../../src/daemon/index.js';
import { KVClient, KVService, LeaseClient, LeaseService, PutRequest } from '../../../src/gen/etcdserverpb/etcd.js';
import { NodeServiceClient, NodeServiceService } from '../../../src/gen/raftctl/v1/node.js';
import { afterThisTest } from '../../clean-up.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { bytes } from '../../kv/machine/kv-requests.js';
import { waitUntil } from '../../wait-until.js';
import { unary } from '../control-server.js';

/** Starts a node that its peers reach through a router. The router can be closed to all connections. */
async function behindRouter(daemons: InProcessCluster, id: number) {
  const sockets = new Set<Socket>();
  let isOpen = true;
  const router = createServer((socket) => {
    sockets.add(socket.on('error', () => {}));
    if (!isOpen) return socket.resetAndDestroy();
    const onward = connect(Number(node.address.split(':')[1]), '127.0.0.1').on('error', () => {});
    sockets.add(onward);
    return socket.pipe(onward).pipe(socket);
  });
  afterThisTest(() => void router.close());
  await once(router.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(router.address() as AddressInfo).port}`;
  // Elections must not come from the moment in which the nodes reconnect.
  const node = await daemons.startNode(id, { advertise: address, config: { tickMs: 200 } });
  const setOpen = (open: boolean) => {
    isOpen = open;
    for (const socket of sockets) socket.destroy();
  };
  return { id, node, address, setOpen };
}

test('a follower that cannot dial its leader sends its clients elsewhere, until the repair', async () => {
  const daemons = new InProcessCluster();
  afterThisTest(() => daemons.close());
  const nodes = await Promise.all([1, 2, 3].map((id) => behindRouter(daemons, id)));
  await daemons.bootstrapOverGrpc(nodes.map(({ address }) => ({ address }) as Daemon));
  const elected = await daemons.writeOnLeader(
    nodes.map(({ node }) => node),
    'first',
  );
  const leader = nodes.find(({ node }) => node === elected)!;
  const followers = nodes.filter((other) => other !== leader);
  // The followers cannot tell the closed router from a crash, and would elect another leader.
  for (const { id, node } of followers) {
    await unary(daemons.clientOf(NodeServiceClient, node), NodeServiceService.setElections, {
      nodeId: id,
      paused: true,
    });
  }
  const follower = followers[0]!;
  const [leases, kv] = [daemons.clientOf(LeaseClient, follower.node), daemons.clientOf(KVClient, follower.node)];
  const put = () => unary(kv, KVService.put, PutRequest.create({ key: bytes('a') }));
  const { ID } = await unary(leases, LeaseService.leaseGrant, { ID: '0', TTL: '600' });

  leader.setOpen(false);
  const keepAlive = leases.leaseKeepAlive().resume();
  keepAlive.write({ ID });
  await once(keepAlive, 'error');
  await daemons.untilStatus(
    follower.node,
    (status) => status.leader === leader.id && status.links.some(({ id, dialError }) => id === leader.id && dialError),
  );
  await expect(put()).rejects.toThrow('there is no connection available');

  leader.setOpen(true);
  await waitUntil(() => put().catch(() => undefined));
});
