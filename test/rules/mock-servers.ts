/** Mocks of Vault, OpenBao and Consul, after their sources. They serve what cannot be installed, or be made twice. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Target } from '../../src/clusters/model.js';
import { afterThisTest } from '../clean-up.js';

/** One server. Its Raft address is that of its API. */
export interface MockServer {
  readonly name: string;
  readonly url: string;
  readonly address: string;
  isVoter: boolean;
  /** The tokens that it has got. */
  readonly secrets: string[];
  stop(): void;
}

/** A status and a body, or a redirect to a URL. Undefined is 404. */
type Reply = readonly [status: number, body: unknown] | URL | undefined;

async function listen(names: readonly string[], reply: (self: MockServer, path: string, body: string) => Reply) {
  const start = async (name: string): Promise<MockServer> => {
    const server = createServer(async (request, response) => {
      const { 'x-vault-token': ofVault, 'x-consul-token': ofConsul } = request.headers;
      self.secrets.push(...[ofVault ?? [], ofConsul ?? []].flat());
      const result = reply(self, (request.url ?? '').replace(/^\/v1\/|\?.*/g, ''), await text(request));
      if (result instanceof URL) response.writeHead(307, { location: result.href }).end();
      else response.writeHead(result?.[0] ?? 404).end(JSON.stringify(result?.[1]));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const stop = () => server.close().closeAllConnections();
    afterThisTest(stop);
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const self: MockServer = { name, url: `http://${address}`, address, isVoter: true, secrets: [], stop };
    return self;
  };
  return Promise.all(names.map(start));
}

export function targetOf(servers: readonly Pick<MockServer, 'url'>[]): Target {
  const endpoints = servers.map(({ url }) => url);
  return { endpoints, token: 'secret', timeoutMs: 20_000, dialTimeoutMs: 20_000, discover: true };
}

/** Three servers, of which the first is active. A standby of OpenBao answers some calls from its own data. */
export async function mockVault({ clusterId = 'c0ffee', isOpenBao = false } = {}) {
  const own = { initialized: true, sealed: false, cluster_id: clusterId, version: isOpenBao ? '2.5.0' : '1.20.0' };
  const servers = await listen(['v1', 'v2', 'v3'], (self, fullPath, body): Reply => {
    const path = fullPath.replace('sys/', '');
    const [active = self] = cluster.listed;
    const isActive = self === active;
    const data = (content: unknown) => [200, { data: content }] as const;
    if (path === 'seal-status') return [200, { ...own, type: 'shamir', storage_type: 'raft' }];
    if (path === 'health') return [isActive ? 200 : 429, { ...own, standby: !isActive }];
    if (path === 'leader') {
      const addresses = { leader_address: active.url, leader_cluster_address: `https://${active.address}` };
      return [
        200,
        { ha_enabled: true, is_self: isActive, ...addresses, raft_committed_index: 9, raft_applied_index: 9 },
      ];
    }
    const isLocal = isOpenBao && path === 'storage/raft/configuration';
    // A standby that cannot forward a call redirects it.
    if (!isActive && !isLocal && !cluster.forwards) return new URL(`${active.url}/v1/${fullPath}`);
    const { listed } = cluster;
    if (path === 'storage/raft/configuration') {
      const peerOf = (one: MockServer) => ({ node_id: one.name, address: one.address, voter: one.isVoter });
      return data({ config: { servers: listed.map((one) => ({ ...peerOf(one), leader: one === active })) } });
    }
    if (path === 'ha-status') {
      const nodeOf = (one: MockServer) => ({ api_address: one.url, cluster_address: `https://${one.address}` });
      const last_echo = new Date().toISOString();
      return data({ nodes: listed.map((one) => ({ ...nodeOf(one), active_node: one === active, last_echo })) });
    }
    if (path === 'storage/raft/autopilot/configuration') return data({ server_stabilization_time: '10s' });
    if (path === 'storage/raft/autopilot/state') {
      const stateOf = ({ isVoter }: MockServer) => ({
        healthy: true,
        last_index: 9,
        node_type: isVoter ? 'voter' : 'non-voter',
      });
      return data({ servers: Object.fromEntries(listed.map((one) => [one.name, stateOf(one)])) });
    }
    if (!isOpenBao || !/^storage\/raft\/(pro|de)mote$/.test(path)) return undefined;
    for (const one of listed) if (one.name === JSON.parse(body).server_id) one.isVoter = path.endsWith('promote');
    return [204, undefined];
  });
  const cluster = { servers, listed: [...servers], forwards: true };
  return cluster;
}

/** Servers of which the first leads. One without a vote is the standby of a redundancy zone. */
export async function mockConsul(count = 3) {
  const idOf = ({ address }: MockServer) => `id-${address.split(':')[1]}`;
  const gossipOf = (one: MockServer) => {
    const Tags = { role: 'consul', dc: 'dc1', id: idOf(one), port: one.address.split(':')[1], build: '1.22.0' };
    return { Name: one.name, Addr: '127.0.0.1', Status: 1, Tags: { ...Tags, expect: String(count) } };
  };
  const names = Array.from({ length: count }, (_, at) => `c${at + 1}`);
  const servers = await listen(names, (self, path): Reply => {
    const { listed, gossip } = cluster;
    const [leader = self] = listed;
    const entryOf = (one: MockServer) =>
      `{Suffrage:${one.isVoter ? 'Voter' : 'Nonvoter'} ID:${idOf(one)} Address:${one.address}}`;
    const healthOf = (one: MockServer) => ({
      ...{ ID: idOf(one), Name: one.name, Address: one.address, Healthy: true, LastIndex: 9, LastTerm: 2 },
      ...{ Voter: one.isVoter, Leader: one === leader, LastContact: `${performance.now() % 90}ms` },
      NodeType: one.isVoter ? 'zone-voter' : 'zone-standby',
    });
    const raft = {
      ...{ state: self === leader ? 'Leader' : 'Follower', latest_configuration: `[${listed.map(entryOf).join(' ')}]` },
      ...{ term: '2', commit_index: '9', applied_index: '9', last_log_index: '9', last_log_term: '2' },
    };
    const Stats = { consul: { leader_addr: leader.address }, raft };
    const body = {
      'status/peers': listed.map(({ address }) => address),
      'catalog/datacenters': ['dc1'],
      'catalog/node/-': null,
      'agent/members': [...listed, ...gossip].map(gossipOf),
      'agent/self': { Config: { Datacenter: 'dc1' }, Member: gossipOf(self), Stats },
      'operator/autopilot/configuration': { ServerStabilizationTime: '10s', RedundancyZoneTag: 'zone' },
      'operator/autopilot/health': { Healthy: true, Servers: listed.map(healthOf) },
      'operator/autopilot/state': { Servers: Object.fromEntries(listed.map((one) => [idOf(one), healthOf(one)])) },
    }[path];
    return body === undefined ? undefined : [200, body];
  });
  /** `gossip` has the servers that are known there, and not in Raft. */
  const cluster = { servers, listed: [...servers], gossip: [] as MockServer[] };
  return cluster;
}
