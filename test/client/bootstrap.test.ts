import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { type Client, createClient } from '../../src/client/index.js';
import { LogStatus, NodeStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { errorOf, FakeNode } from './fake-node.js';

describe('bootstrap', () => {
  let nodes: FakeNode[];
  let client: Client;
  const plan = (name = 'lab') => ({
    name,
    voters: nodes.map(({ status: { id }, address }) => ({ id, address })),
    learners: [],
  });

  beforeEach(async () => {
    nodes = [await FakeNode.start(1), await FakeNode.start(2)];
    for (const node of nodes) node.acceptBootstrap();
    client = createClient({ endpoints: nodes.map(({ address }) => address) });
  });
  afterEach(() => {
    client.close();
    for (const node of nodes) node.stop();
  });

  test('gives all nodes the same specification', async () => {
    const { clusterId, changed } = await client.bootstrap(plan());
    expect(clusterId).toMatch(/^[0-9a-f]{32}$/);
    expect(changed).toBe(true);
    expect(nodes[0]?.bootstrapped).toEqual(nodes[1]?.bootstrapped);
    expect(nodes[0]?.bootstrapped).toMatchObject({ clusterId, name: 'lab', voters: [1, 2], learners: [] });
  });

  test('refuses a wildcard address before it dials', async () => {
    const voters = [{ id: 1, address: nodes[0]!.address.replace('127.0.0.1', '0.0.0.0') }];
    await expect(client.bootstrap({ ...plan(), voters })).rejects.toThrow('other members cannot connect to 0.0.0.0');
  });

  test('keeps the name that a node was started with', async () => {
    Object.assign(nodes[0]!.status, { name: 'db1' });
    await client.bootstrap(plan());
    expect(nodes[1]?.bootstrapped?.members.map(({ name }) => name)).toEqual(['db1', 'n2']);
  });

  test('writes nothing if two nodes have the same name', async () => {
    for (const { status } of nodes) Object.assign(status, { name: 'db' });
    const error = await errorOf(client.bootstrap(plan()));
    expect(error).toMatchObject({ code: 'E_CONFLICT', message: 'nodes 1, 2 have the same name, "db"' });
    expect(nodes.filter((node) => node.bootstrapped)).toEqual([]);
  });

  test('can be repeated after two members were restarted with the same name', async () => {
    await client.bootstrap(plan());
    for (const { status } of nodes) Object.assign(status, { name: 'db' });
    expect(await client.bootstrap(plan())).toMatchObject({ changed: false });
  });

  test('is idempotent and keeps the cluster id', async () => {
    const { clusterId } = await client.bootstrap(plan());
    expect(await client.bootstrap(plan())).toMatchObject({ clusterId, changed: false });
  });

  test('waits for a node that is still starting', async () => {
    const late = nodes[1]!;
    const codes = ['E_CONN_REFUSED', 'E_CONN_TIMEOUT', 'E_DNS'] as const;
    const refusals = codes.map((code) => new RaftctlError(code, 'not started yet'));
    late.on('getStatus', () => refusals.pop() ?? { status: late.status });
    expect(await client.bootstrap(plan())).toMatchObject({ changed: true });
  });

  test('writes nothing if one node does not answer', async () => {
    nodes[1]?.stop();
    // The client waits this long for the node.
    client.close();
    client = createClient({ endpoints: nodes.map(({ address }) => address), timeoutMs: 2000 });
    const error = await errorOf(client.bootstrap(plan()));
    expect([error.code, error.changed]).toEqual(['E_CONN_REFUSED', 'no']);
    expect(error.facts[1]).toBe(`n2  ${nodes[1]?.address}  refused the connection`);
    expect(nodes[0]?.requests('bootstrap')).toEqual([]);
  });

  test('writes nothing if the data formats differ', async () => {
    Object.assign(nodes[1]!.status, { dataFormat: 99 });
    const { code, facts } = await errorOf(client.bootstrap(plan()));
    expect([code, facts[1]]).toEqual(['E_REFUSED', `n2  ${nodes[1]?.address}  data format 99`]);
    expect(nodes[0]?.requests('bootstrap')).toEqual([]);
  });

  test('writes nothing if the state machines differ', async () => {
    Object.assign(nodes[0]!.status, { stateMachine: 'register' });
    expect((await errorOf(client.bootstrap(plan()))).code).toBe('E_REFUSED');
    expect(nodes.map(({ bootstrapped }) => bootstrapped)).toEqual([undefined, undefined]);
  });

  test('makes one cluster if it runs twice at once', async () => {
    const [one, two] = await Promise.all([client.bootstrap(plan()), client.bootstrap(plan())]);
    expect(one.clusterId).toBe(two.clusterId);
  });

  test('gives plans with different voters different ids, so that their nodes never mix', async () => {
    const [voter, learner] = plan().voters;
    const { clusterId } = await client.bootstrap(plan());
    for (const node of nodes) {
      node.bootstrapped = undefined;
      node.status = NodeStatus.fromPartial({ ...node.status, clusterId: '' });
    }
    const other = await client.bootstrap({ ...plan(), voters: [voter!], learners: [learner!] });
    expect(other.clusterId).not.toBe(clusterId);
  });

  test('writes nothing if one node refuses', async () => {
    nodes[1]?.on('prepareBootstrap', () => new RaftctlError('E_ALREADY_BOOTSTRAPPED', 'it belongs to another cluster'));
    expect((await errorOf(client.bootstrap(plan()))).code).toBe('E_ALREADY_BOOTSTRAPPED');
    expect(nodes[0]?.requests('bootstrap')).toEqual([]);
  });

  test('completes an interrupted bootstrap with the existing cluster id', async () => {
    const [first] = nodes;
    if (first === undefined) throw new Error('two nodes were started');
    first.status.clusterId = 'a'.repeat(32);
    expect(await client.bootstrap(plan())).toMatchObject({ clusterId: 'a'.repeat(32), changed: true });
  });

  test('completes an interrupted bootstrap, although the late node has found the others through --join', async () => {
    const late = nodes[1]!;
    const { clusterId } = await client.bootstrap(plan());
    late.bootstrapped = undefined;
    late.status = NodeStatus.fromPartial({ ...late.status, clusterId: '', foundClusterAt: ['any-node:7400'] });
    expect(await client.bootstrap(plan())).toMatchObject({ clusterId, changed: true });
  });

  test('accepts nodes that were all wiped in turn, although the first remembers their cluster', async () => {
    nodes[1]!.status.address = 'advertised.invalid:7400';
    const hostName = nodes[1]!.address.replace('127.0.0.1', 'localhost');
    nodes[0]!.status.foundClusterAt = [nodes[1]!.address, nodes[1]!.status.address, hostName];
    expect(await client.bootstrap(plan())).toMatchObject({ changed: true });
  });

  test('refuses an empty voter after the first election, because it may have forgotten its votes', async () => {
    const [first] = nodes;
    if (first === undefined) throw new Error('two nodes were started');
    first.status = NodeStatus.fromPartial({ id: 1, clusterId: 'a'.repeat(32), log: { last: 7 } });
    const error = await errorOf(client.bootstrap(plan()));
    expect([error.code, error.message]).toEqual([
      'E_REFUSED',
      'node 2 has no data, and the others have gone on to index 7: it cannot be bootstrapped any more',
    ]);
    expect(nodes[1]?.requests('bootstrap')).toEqual([]);
  });

  test('accepts a late voter that has the recorded data directory', async () => {
    const [first, second] = nodes;
    if (first === undefined || second === undefined) throw new Error('two nodes were started');
    for (const [place, { status }] of nodes.entries()) status.instance = `${place}`.repeat(32);
    await client.bootstrap(plan());
    expect(first.bootstrapped?.members.map(({ instance }) => instance)).toEqual(['0'.repeat(32), '1'.repeat(32)]);
    first.status.log = LogStatus.fromPartial({ last: 7 });
    second.bootstrapped = undefined;
    second.status.clusterId = '';
    expect(await client.bootstrap(plan())).toMatchObject({ changed: true });
    expect(second.bootstrapped).toEqual(first.bootstrapped);
  });

  test('gives a late node the original spec, even one without data directories', async () => {
    const [first, second] = nodes;
    if (first === undefined || second === undefined) throw new Error('two nodes were started');
    await client.bootstrap(plan());
    for (const [place, { status }] of nodes.entries()) status.instance = `${place}`.repeat(32);
    second.bootstrapped = undefined;
    second.status.clusterId = '';
    expect(await client.bootstrap(plan())).toMatchObject({ changed: true });
    expect(second.bootstrapped).toEqual(first.bootstrapped);
  });

  test('is refused if the nodes belong to two clusters', async () => {
    for (const [place, node] of nodes.entries()) node.status.clusterId = String(place).repeat(32);
    expect((await errorOf(client.bootstrap(plan()))).code).toBe('E_ALREADY_BOOTSTRAPPED');
  });
});
