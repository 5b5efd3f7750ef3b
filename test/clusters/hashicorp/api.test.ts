import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { durationMsAt } from '../../../src/base/json-fields.js';
import { Api } from '../../../src/clusters/hashicorp/api.js';
import type { Target } from '../../../src/clusters/model.js';
import { openCluster as openNomad } from '../../../src/clusters/nomad/cluster.js';
import { nomad } from '../../../src/clusters/nomad/product.js';
import { openCluster as openVault } from '../../../src/clusters/vault/cluster.js';
import { vault } from '../../../src/clusters/vault/product.js';
import { CertificateAuthority } from '../../../src/credentials/index.js';
import { assess } from '../../../src/diagnosis/assess.js';
import { afterThisTest } from '../../clean-up.js';
import { temporaryFolder } from '../../harness/binary.js';
import { freePorts } from '../../harness/ports.js';

type Handler = (response: ServerResponse, request: IncomingMessage) => unknown;

const period = { notBefore: new Date(Date.now() - 86_400_000), notAfter: new Date(Date.now() + 86_400_000) };
const authority = CertificateAuthority.create({ name: 'test', ...period });

/** A server that gives fixed JSON for some paths, and notes the secrets that it gets. */
async function mock(pages: Record<string, unknown>, other: Handler = (response) => response.end('{}'), mode = 'http') {
  const secrets: unknown[] = [];
  const handle = (request: IncomingMessage, response: ServerResponse) => {
    const { 'x-vault-token': vaultToken, 'x-nomad-token': nomadToken } = request.headers;
    if (vaultToken ?? nomadToken) secrets.push(vaultToken ?? nomadToken);
    const page = pages[request.url ?? ''];
    return page === undefined ? other(response, request) : response.end(JSON.stringify(page));
  };
  const identity = () => authority.issue({ name: 'server', hosts: ['127.0.0.1'], ...period });
  const server = mode === 'https' ? createSecureServer(identity(), handle) : createServer(handle);
  const folder = temporaryFolder();
  const path = join(folder.path, 'socket');
  await once(mode === 'unix' ? server.listen(path) : server.listen(0, '127.0.0.1'), 'listening');
  afterThisTest(() => {
    server.close().closeAllConnections();
    folder.remove();
  });
  const url = mode === 'unix' ? `unix:${path}` : `${mode}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, secrets };
}

const vaultPages = (clusterId: string, leader = '') => ({
  '/v1/sys/seal-status': { sealed: false, cluster_id: clusterId },
  '/v1/sys/leader': { leader_address: leader },
  '/v1/sys/health': {},
});
const peers = (...addresses: string[]) => ({ '/v1/status/peers?stale': addresses, '/v1/regions': ['eu'] });
const answer =
  (status: number, text: string): Handler =>
  (response) =>
    response.writeHead(status).end(text);
const redirect =
  (location: string): Handler =>
  (response) =>
    response.writeHead(307, { location }).end();
const targetOf = (servers: { url: string }[], more: Partial<Target> = {}): Target => ({
  endpoints: servers.map(({ url }) => url),
  token: 'secret',
  tls: { ca: authority.cert },
  timeoutMs: 10_000,
  dialTimeoutMs: 10_000,
  discover: true,
  ...more,
});
const raftFigures = { term: '2', commit_index: '9', last_log_index: '9', last_log_term: '2' };
const read = { path: '/v1/page', needs: 'a right' };
const write = { ...read, method: 'PUT' } as const;

describe('the token', () => {
  test('follows a redirect to the active server of the same cluster', async () => {
    const active = await mock(vaultPages('a'));
    const nodes = [{ api_address: active.url }];
    const pages = { ...vaultPages('a', active.url), '/v1/sys/ha-status': { data: { nodes } } };
    const standby = await mock(pages, redirect(`${active.url}/v1/page`));
    await expect(new Api(vault, targetOf([standby])).call(read), 'it may be a tunnel').rejects.toThrow('is local to');
    expect(active.secrets).toEqual([]);
    nodes.push({ api_address: standby.url });
    expect((await new Api(vault, targetOf([standby])).call(read)).url).toBe(active.url);
    expect(active.secrets).toEqual(['secret']);
  });

  test.each([
    ['is not listed', { id: 'a', isListed: false }],
    ['is in another cluster', { id: 'b' }],
    ['has no TLS', { id: 'a', mode: 'https' }],
    ['may not be discovered', { id: 'a', discover: false }],
  ])('does not follow a redirect to a server that %s', async (_, situation) => {
    const { id, isListed, mode, discover } = { isListed: true, mode: 'http', discover: true, ...situation };
    const other = await mock(vaultPages(id));
    const standby = await mock(vaultPages('a', isListed ? other.url : ''), redirect(other.url), mode);
    const call = new Api(vault, targetOf([standby], { discover })).call(read);
    await expect(call).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER' });
    expect(other.secrets).toEqual([]);
  });

  test('goes to no server if the endpoints lead to two clusters', async () => {
    const vaults = [await mock(vaultPages('a')), await mock(vaultPages('b'))];
    const nomads = [await mock(peers('a:1', 'b:1')), await mock(peers('c:1'))];
    await expect(openVault(targetOf(vaults)).observe()).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER' });
    await expect(openNomad(targetOf(nomads)).observe()).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER' });
    expect([...vaults, ...nomads].flatMap(({ secrets }) => secrets)).toEqual([]);
  });

  test.each([
    ['a b c', 'a b d', true],
    ['a b c', 'a b c d e', true],
    ['a', 'a b', true],
    ['a b c', 'a d e', false],
    ['a b c', 'a', false],
    ['a b c d e', 'a b f g h', false],
  ])('goes to servers with the peers %s and %s: %s', async (one, other, isSent) => {
    const servers = await Promise.all([one, other].map((list) => mock(peers(...list.split(' ')))));
    const code = await new Api(nomad, targetOf(servers)).call(read).then(
      () => undefined,
      ({ code }) => code,
    );
    expect([code, servers[0]?.secrets]).toEqual(isSent ? [undefined, ['secret']] : ['E_WRONG_CLUSTER', []]);
  });

  test('follows a cluster through its member changes, and forgets the peers that have left', async () => {
    const pages = peers();
    const api = new Api(nomad, targetOf([await mock(pages)]));
    const callWith = (list: string) => {
      Object.assign(pages, peers(...list.split(' ')));
      return api.call(read);
    };
    for (const list of ['a', 'a b c', 'b c d', 'c d e']) expect((await callWith(list)).status).toBe(200);
    await expect(callWith('a b c')).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER' });
  });

  test('goes neither to another program nor to a server without a cluster', async () => {
    const servers = [await mock({}), await mock(peers()), await mock(peers('a:1'))];
    await new Api(nomad, targetOf(servers)).call(read);
    expect(servers.map(({ secrets }) => secrets)).toEqual([[], [], ['secret']]);
  });

  test('is not shown if it is malformed', () => {
    expect(() => new Api(nomad, targetOf([], { token: 'secret\n' }))).toThrow(/^the token has a line break/);
  });
});

describe('a call', () => {
  test.each(['https', 'unix'])('works over %s', async (mode) => {
    const server = await mock({ ...peers('a:1'), '/v1/page': 42 }, undefined, mode);
    expect((await new Api(nomad, targetOf([server])).call(read)).json).toBe(42);
  });

  test('refuses a certificate of an unknown authority', async () => {
    const server = await mock(peers('a:1'), undefined, 'https');
    const call = new Api(nomad, targetOf([server], { tls: undefined })).call(read);
    await expect(call).rejects.toMatchObject({ code: 'E_TLS' });
  });

  test('names the right that it lacks', async () => {
    const server = await mock(peers('a:1'), answer(403, 'Permission denied'));
    const call = new Api(nomad, targetOf([server])).call(read);
    await expect(call).rejects.toMatchObject({ code: 'E_PERMISSION', facts: ['GET /v1/page needs: a right'] });
  });

  test('waits for a leader', async () => {
    const answers = [answer(500, 'No cluster leader'), answer(200, '42')];
    const server = await mock(peers('a:1'), (...exchange) => answers.shift()?.(...exchange));
    expect((await new Api(nomad, targetOf([server])).call(write)).json).toBe(42);
  });

  test.each<[string, Handler]>([
    ['an error of Raft', answer(500, 'leadership lost while committing log')],
    ['a broken connection', (response) => response.destroy()],
  ])('does not repeat a write after %s', async (_, handler) => {
    const server = await mock(peers('a:1'), handler);
    const call = new Api(nomad, targetOf([server])).call(write);
    await expect(call).rejects.toMatchObject({ code: 'E_OUTCOME_UNKNOWN', changed: 'unknown' });
    expect(server.secrets).toHaveLength(1);
  });

  test('limits an answer, but not a download', async () => {
    const server = await mock(peers('a:1'), answer(200, 'x'.repeat(17 << 20)));
    const api = new Api(nomad, targetOf([server]));
    await expect(api.call(read)).rejects.toThrow('is larger than 16 MiB');
    expect((await buffer((await api.download(read)).body)).length).toBe(17 << 20);
  });

  test('fails if a download breaks off', async () => {
    const server = await mock(peers('a:1'), (response) => response.write('x', () => response.destroy()));
    const { body } = await new Api(nomad, targetOf([server])).download(read);
    await expect(buffer(body)).rejects.toMatchObject({ code: 'E_CONN_REFUSED' });
  });
});

describe('Vault without a Raft cluster', () => {
  test.each([
    [{ sealed: false, cluster_id: 'a', storage_type: 'file' }, 'its storage is file'],
    [{ sealed: true, initialized: false, storage_type: 'raft' }, 'is not initialized'],
  ])('%j is an error, and no verdict', async (seal, message) => {
    const server = await mock({ '/v1/sys/seal-status': seal }, answer(404, '{"errors":[]}'));
    await expect(openVault(targetOf([server])).observe()).rejects.toThrow(message);
  });
});

describe('Vault whose members cannot be read', () => {
  const sealed = { '/v1/sys/seal-status': { sealed: true, initialized: true } };
  const noActive = answer(503, '{"errors":["active cluster node not found"]}');
  async function look(...running: { url: string }[]) {
    const gone = (await freePorts(2)).map((port) => ({ url: `http://127.0.0.1:${port}` }));
    const cluster = openVault(targetOf([...running, ...gone]));
    const seen = await cluster.observe();
    expect(seen).toMatchObject({ quorum: 'unknown', isPartial: true });
    const { causes } = assess(seen, cluster.advice);
    expect(JSON.stringify(causes)).not.toContain('writes have stopped');
    return causes;
  }

  test.each([false, true])(
    'a sealed server gets its key and no recovery (beside a standby: %s)',
    async (hasStandby) => {
      const server = await mock(sealed);
      const causes = await look(server, ...(hasStandby ? [await mock(vaultPages('a'), noActive)] : []));
      expect(causes[0]?.next).toEqual([
        `vault operator unseal -address=${server.url}`,
        'then look again: raftctl doctor',
      ]);
      expect(JSON.stringify(causes)).not.toContain('peers.json');
    },
  );

  test('a lone standby gets the servers to start, and a recovery that begins with its condition', async () => {
    const causes = await look(await mock(vaultPages('a'), noActive));
    expect(causes[0]).toMatchObject({ id: 'no-quorum', next: [expect.stringMatching(/^start \S+ or /)] });
    const { what, next = [] } = causes.find(({ id }) => id === 'peers-file') ?? {};
    expect(what).toMatch(/^if these are all the servers, and .* are gone for good/);
    expect(next.join('\n')).toMatch(/^check that these are all.*raft\/peers\.json/s);
  });

  test('there is no recovery while the address that a standby names as active does not refuse', async () => {
    const named = await mock({}, answer(502, 'Bad Gateway'));
    expect(JSON.stringify(await look(await mock(vaultPages('a', named.url), noActive)))).not.toContain('peers.json');
  });
});

test('the servers of other regions in gossip are left out', async () => {
  const member = (id: string, region: string, expect: string) => {
    return { Name: `${id}.${region}`, Status: 'alive', Tags: { role: 'nomad', id, region, expect } };
  };
  const raft = { ...raftFigures, state: 'Leader', latest_configuration: '[{Suffrage:Voter ID:a Address:a:1}]' };
  const server = await mock({
    ...peers('a:1'),
    '/v1/agent/self': {
      config: { Region: 'eu' },
      member: member('a', 'eu', '1'),
      stats: { raft, nomad: { leader_addr: 'a:1' } },
    },
    '/v1/agent/members': { Members: [member('a', 'eu', '1'), member('b', 'us', '5')] },
  });
  const seen = await openNomad(targetOf([server], { discover: false })).observe();
  expect(seen).toMatchObject({
    quorum: 'proven',
    members: [{ name: 'a' }],
    automation: { votersExpected: 1 },
    findings: [],
  });
});

test('a stale backup that is refused without a quorum leads to a copy of the data directory', async () => {
  const raft = {
    ...raftFigures,
    state: 'Candidate',
    latest_configuration: '[{Suffrage:Voter ID:a Address:a:1} {Suffrage:Voter ID:b Address:b:1}]',
  };
  const server = await mock(
    {
      ...peers('a:1', 'b:1'),
      '/v1/agent/self': { member: { Tags: { id: 'a' } }, stats: { raft, nomad: { leader_addr: '' } } },
    },
    answer(500, 'cannot take snapshot now, wait until the configuration entry at 9 has been applied'),
  );
  const download = openNomad(targetOf([server], { discover: false })).snapshots?.download({
    stale: true,
    reason: '',
    warn() {},
  });
  await expect(download).rejects.toMatchObject({ code: 'E_REFUSED', hint: expect.stringMatching(/copy its data/) });
});

test("Go's durations are read", () => {
  expect(['24h0m0s', '1m30s', '1.5ms', '0', 7].map((text) => durationMsAt(text))).toEqual([
    86_400_000,
    90_000,
    1.5,
    undefined,
    undefined,
  ]);
});
