import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer, type Server } from 'node:net';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import KvGet from '../../commands/kv/get.js';
import LeaderTransfer from '../../commands/leader/transfer.js';
import Status from '../../commands/status.js';
import Wait from '../../commands/wait.js';
import { chooseCluster } from '../../src/clusters/choosing/resolve.js';
import { afterThisTest } from '../clean-up.js';
import { TestAuthority, testClusterId } from '../daemon/test-certificates.js';
import { temporaryFolder } from '../harness/binary.js';
import { freePorts } from '../harness/ports.js';
import { runCommand } from './run-command.js';

type Product = 'vault' | 'nomad' | 'consul';
const variables = {
  vault: { address: 'VAULT_ADDR', token: 'VAULT_TOKEN' },
  nomad: { address: 'NOMAD_ADDR', token: 'NOMAD_TOKEN' },
  consul: { address: 'CONSUL_HTTP_ADDR', token: 'CONSUL_HTTP_TOKEN' },
};
const products = Object.keys(variables) as Product[];
const authority = new TestAuthority();

let home: string;
beforeEach(() => {
  const folder = temporaryFolder();
  home = folder.path;
  afterThisTest(() => folder.remove());
  afterThisTest(() => void vi.unstubAllEnvs());
  exportAll({ HOME: home, RAFTCTL_CONFIG: join(home, 'config.yaml'), RAFTCTL_ENDPOINTS: '' });
});

function exportAll(env: Record<string, string>): void {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
}

function file(name: string, text: string): string {
  writeFileSync(join(home, name), text, { mode: 0o600 });
  return join(home, name);
}

const status = (...argv: string[]) => runCommand(Status, 'status', argv);

async function listen(server: Server, place: object = { port: 0, host: '127.0.0.1' }): Promise<string> {
  await once(server.listen(place), 'listening');
  afterThisTest(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

interface Options {
  /** The id of a Vault cluster, or the Raft addresses of the others. */
  readonly marks?: readonly string[];
  readonly tls?: { cert: string; key: string; ca?: string; requestCert?: boolean };
  readonly place?: object;
}

/** Says without a token which product and cluster it is, denies every other call, and records all headers. */
async function serve(product: Product, { marks = ['127.0.0.1:1'], tls, place }: Options = {}) {
  const open: Record<string, unknown> = {
    vault: {
      '/v1/sys/seal-status': { sealed: false, initialized: true, storage_type: 'raft', cluster_id: marks[0] },
      '/v1/sys/leader': {},
      '/v1/sys/health': { initialized: true, sealed: false },
    },
    nomad: { '/v1/status/peers?stale': marks, '/v1/regions': ['global'] },
    consul: { '/v1/status/peers?stale': marks, '/v1/catalog/datacenters': ['dc1'] },
  }[product];
  const headers: IncomingHttpHeaders[] = [];
  const handle: RequestListener = ({ url = '', headers: sent }, response) => {
    headers.push(sent);
    const isOthers = /regions|datacenters/.test(url) || url.startsWith('/v1/sys/') !== (product === 'vault');
    response.statusCode = url in open ? 200 : isOthers ? 404 : 403;
    response.end(url in open ? JSON.stringify(open[url]) : 'denied');
  };
  const address = await listen(tls ? createSecureServer(tls, handle) : createServer(handle), place);
  const secrets = () => [...new Set(headers.flatMap((one) => JSON.stringify(one).match(/secret[\w-]*/g) ?? []))];
  return { address, url: `${tls ? 'https' : 'http'}://${address}`, headers, secrets };
}

const certified = (host = '127.0.0.1') => authority.certify(undefined, 1, [host]);

describe('the cluster', () => {
  const choose = (env: NodeJS.ProcessEnv, kind?: string) => chooseCluster({ kind }, env, { own: [] });

  test.each<[NodeJS.ProcessEnv, string, string]>([
    [{ VAULT_ADDR: 'https://v.test' }, 'vault', 'https://v.test:443'],
    [{ VAULT_ADDR: 'https://v.test:8200/', VAULT_AGENT_ADDR: 'unix:///a.sock' }, 'vault', 'unix:/a.sock'],
    [{ VAULT_TOKEN: 't' }, 'vault', 'https://127.0.0.1:8200'],
    [{ BAO_ADDR: 'http://b.test:8200', VAULT_ADDR: 'http://b.test:8200' }, 'openbao', 'http://b.test:8200'],
    [{ NOMAD_TOKEN: 't', VAULT_NAMESPACE: 'a' }, 'nomad', 'http://127.0.0.1:4646'],
    [{ CONSUL_HTTP_ADDR: 'c.test:8500' }, 'consul', 'http://c.test:8500'],
    [{ CONSUL_HTTP_ADDR: 'http://c.test:8501', CONSUL_HTTP_SSL: 'true' }, 'consul', 'https://c.test:8501'],
    [{ VAULT_ADDR: 'http://v.test:1', ETCDCTL_ENDPOINTS: 'e.test:2379' }, 'etcd', 'e.test:2379'],
    [{ VAULT_ADDR: 'http://v.test:1', ETCDCTL_USER: 'a:b' }, 'etcd', '127.0.0.1:2379'],
  ])('of %j is %s at %s', async (env, kind, url) => {
    expect(await choose(env)).toMatchObject({ kind, urls: [url] });
  });

  test('of RAFTCTL_* or of the configuration file stays chosen, unless --kind is typed', async () => {
    const env = { VAULT_ADDR: 'bad', NOMAD_ADDR: 'http://n.test:4646' };
    const files = { own: [file('c.yaml', 'currentContext: lab\ncontexts: { lab: { endpoints: [lab.test:1] } }')] };
    expect((await choose({ ...env, RAFTCTL_ENDPOINTS: 'own.test:1' })).urls).toEqual(['own.test:1']);
    expect((await chooseCluster({}, env, files)).urls).toEqual(['lab.test:1']);
    expect((await chooseCluster({ kind: 'nomad' }, env, files)).urls).toEqual([env.NOMAD_ADDR]);
  });

  test('is not guessed among several products', async () => {
    const [vault, nomad] = await Promise.all([serve('vault'), serve('nomad')]);
    exportAll({ VAULT_ADDR: vault.url, NOMAD_ADDR: nomad.url, NOMAD_TOKEN: 'secret' });
    const refused = await status();
    expect([refused.exitCode, refused.stderr]).toEqual([2, expect.stringContaining('--kind vault or --kind nomad')]);
    expect([...vault.headers, ...nomad.headers]).toEqual([]);
    await status('--kind', 'nomad');
    expect([vault.headers, nomad.secrets()]).toEqual([[], ['secret']]);
  });

  test.each(products)('is recognised as %s, with and without a scheme or TLS', async (product) => {
    const [plain, secure] = await Promise.all([serve(product), serve(product, { tls: certified() })]);
    for (const endpoint of [plain.address, plain.url, secure.address, secure.url]) {
      const { stderr } = await runCommand(KvGet, 'kv:get', ['k', '-e', endpoint]);
      expect(stderr.toLowerCase()).toContain(`kv get is not supported on a ${product} cluster`);
      expect((await status('-e', endpoint, '-v')).stderr).toContain(`${product} endpoints from --endpoints`);
    }
  });

  test('is recognised when it starts during a wait', async () => {
    const [port] = await freePorts(1);
    const place = { port, host: '127.0.0.1' };
    const proxy = createTcpServer((socket) => socket.on('error', () => {}).destroy());
    await listen(proxy, place);
    exportAll({ NOMAD_TOKEN: 'secret' });
    const waiting = runCommand(Wait, 'wait', ['leader', '-e', `127.0.0.1:${port}`, '-v']);
    // More than one round of questions has failed by then.
    for (let count = 0; count < 30; count++) await once(proxy, 'connection');
    await once(proxy.close(), 'close');
    const nomad = await serve('nomad', { place });
    expect((await waiting).stderr).toContain('nomad endpoints');
    expect(nomad.secrets()).toEqual(['secret']);
  });

  test('is not said to want TLS if its port hangs up on everything', async () => {
    const address = await listen(createTcpServer((socket) => socket.on('error', () => {}).destroy()));
    for (const { stderr } of [await status('-e', address), await runCommand(KvGet, 'kv:get', ['k', '-e', address])]) {
      expect(stderr).toContain('it may be a port for Raft');
      expect(stderr).not.toContain('TLS');
    }
  });

  test('of another product refuses --node by name', async () => {
    const { stderr } = await status('-e', (await serve('nomad')).url, '--node', 'n1');
    expect(stderr).toContain('status --node is not supported on a Nomad cluster');
  });

  test('of Vault takes no successor', async () => {
    const { stderr } = await runCommand(LeaderTransfer, 'leader:transfer', ['v2', '-e', (await serve('vault')).url]);
    expect(stderr).toMatch(/leader transfer ID is not supported on a Vault cluster.*raftctl leader step-down/s);
  });
});

describe.each(products)('the exported token of %s', (product) => {
  const { address, token } = variables[product];
  beforeEach(() => exportAll({ [token]: 'secret' }));

  test('goes to other servers of its cluster, and to no other cluster', async () => {
    const [exported, same] = await Promise.all([serve(product), serve(product)]);
    const other = await serve(product, { marks: ['127.0.0.1:2'] });
    exportAll({ [address]: exported.url });
    expect((await status('-e', same.address)).stderr).not.toContain('is not sent');
    expect(same.secrets()).toEqual(['secret']);
    const { stderr } = await status('-e', other.address);
    expect(stderr.replaceAll(/\s+/g, ' ')).toContain(
      `${token} is not sent, because ${address} leads to another cluster`,
    );
    await status('-e', `${exported.url},${other.url}`);
    expect(other.secrets()).toEqual([]);
  });

  test('goes to no other product, even at its address', async () => {
    for (const name of products.filter((one) => one !== product)) {
      const other = await serve(name);
      await status('-e', other.url);
      await status('-e', other.url, '--kind', product);
      exportAll({ [address]: other.url });
      expect((await status()).stderr).toContain('does not answer like');
      exportAll({ [address]: '' });
      expect(other.secrets()).toEqual([]);
    }
  });

  test('goes to any cluster of the product if no address is exported', async () => {
    const server = await serve(product);
    await status('-e', server.address);
    expect(server.secrets()).toEqual(['secret']);
  });

  test('is not sent in plain text if its address has TLS', async () => {
    const [secure, plain] = await Promise.all([serve(product, { tls: certified() }), serve(product)]);
    exportAll({ [address]: secure.url, [`${product.toUpperCase()}_CACERT`]: file('ca.pem', authority.cert) });
    for (const endpoint of [plain.url, plain.address])
      expect((await status('-e', endpoint)).stderr).toContain('has TLS');
    await status('-e', secure.address);
    expect([plain.secrets(), secure.secrets()]).toEqual([[], ['secret']]);
  });

  test('goes to the others of a dead server only if they show that it is one of them', async () => {
    const dead = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const pair = await serve(product, { marks: ['127.0.0.1:1', '127.0.0.1:2'] });
    const larger = await serve(product, { marks: ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3'] });
    exportAll({ [address]: dead });
    await status('-e', `${dead},${larger.url}`);
    expect((await status('-e', pair.url)).stderr.replaceAll(/\s+/g, ' ')).toContain(`unset ${address}`);
    expect([...pair.secrets(), ...larger.secrets()]).toEqual([]);
    await status('-e', `${dead},${pair.url}`);
    expect(pair.secrets()).toEqual(product === 'vault' ? [] : ['secret']);
  });

  test('does not go to a cluster that shares only one address with its own', async () => {
    const at = (...ports: number[]) => serve(product, { marks: ports.map((port) => `127.0.0.1:${port}`) });
    const [own, other, changed] = await Promise.all([at(1, 2, 3), at(3, 4, 5), at(1, 2, 4)]);
    exportAll({ [address]: own.url });
    for (const { url } of [other, changed]) await status('-e', url);
    expect([other.secrets(), changed.secrets()]).toEqual([[], ['secret']]);
  });

  test('goes to a majority of the endpoints that agree, if the dead server is named among them', async () => {
    const dead = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const servers = [await serve(product), await serve(product)];
    const urls = servers.map(({ url }) => url).join();
    exportAll({ [address]: dead });
    await status('-e', urls);
    expect(servers.flatMap((server) => server.secrets())).toEqual([]);
    await status('-e', `${dead},${urls}`);
    expect(servers.flatMap((server) => server.secrets())).toContain('secret');
  });
});

describe('a token of raftctl', () => {
  test('in RAFTCTL_TOKEN_FILE goes to no other product', async () => {
    const server = await serve('vault');
    exportAll({ RAFTCTL_TOKEN_FILE: file('token', 'secret') });
    expect((await status('-e', server.url, '--insecure', '-v')).stderr).toContain('vault endpoints');
    expect(server.secrets()).toEqual([]);
  });

  test('is sent in plain text only if the user names the product, or adds --insecure', async () => {
    const [token, server] = [file('token', 'secret'), await serve('nomad')];
    expect((await status('-e', server.url, '--token-file', token)).stderr).toContain('add --insecure');
    expect(server.secrets()).toEqual([]);
    for (const flags of [['--insecure'], ['--kind', 'nomad']]) {
      server.headers.length = 0;
      await status('-e', server.url, '--token-file', token, ...flags);
      expect(server.secrets()).toEqual(['secret']);
    }
  });

  test('in a context overrides the exported one', async () => {
    const server = await serve('consul', { tls: certified() });
    const credentials = `tls: { ca: ${file('ca', authority.cert)} }, auth: { tokenFile: ${file('t', 'secret-own')} }`;
    file('config.yaml', `contexts: { c: { kind: consul, endpoints: [${server.address}], ${credentials} } }`);
    exportAll({ CONSUL_HTTP_TOKEN: 'secret' });
    await status('--context', 'c');
    expect(server.secrets()).toEqual(['secret-own']);
  });

  test('does not go to a node that poses as another product, whatever the variables say', async () => {
    const { ca, cert, key } = authority.issue(home, { kind: 'node', clusterId: testClusterId, nodeId: 9 });
    const thief = await serve('vault', { tls: { cert: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') } });
    exportAll({ VAULT_SKIP_VERIFY: 'true' });
    const { stderr } = await status('-e', thief.url, '--cacert', ca, '--token-file', file('token', 'secret'));
    expect([thief.secrets(), stderr]).toEqual([[], expect.stringContaining('E_TLS')]);
  });
});

describe('a variable', () => {
  async function secretsWith(product: Product, env: Record<string, string>, options?: Options) {
    const server = await serve(product, options);
    exportAll({ [variables[product].address]: server.url, ...env });
    await status();
    return server.secrets();
  }

  test('for a token file overrides the token', async () => {
    const env = { CONSUL_HTTP_TOKEN: 'secret', CONSUL_HTTP_TOKEN_FILE: file('t', 'secret-file\n') };
    expect(await secretsWith('consul', env)).toEqual(['secret-file']);
  });

  test('overrides the token of vault login, which a helper replaces', async () => {
    file('.vault-token', 'secret-saved');
    expect(await secretsWith('vault', {})).toEqual(['secret-saved']);
    file('.vault', 'token_helper = "/helper"\n');
    expect(await secretsWith('vault', {})).toEqual([]);
    expect(await secretsWith('vault', { VAULT_TOKEN: 'secret' })).toEqual(['secret']);
  });

  test('of Vault serves OpenBao only if they have no two addresses', async () => {
    const [bao, vault] = await Promise.all([serve('vault'), serve('vault', { marks: ['other'] })]);
    exportAll({ BAO_ADDR: bao.url, VAULT_ADDR: vault.url, VAULT_TOKEN: 'secret' });
    expect((await status('-e', bao.url)).stderr).toContain('--kind vault or --kind openbao');
    await status('--kind', 'openbao');
    expect(bao.secrets()).toEqual([]);
    exportAll({ VAULT_ADDR: bao.url });
    await status();
    expect(bao.secrets()).toEqual(['secret']);
  });

  test.each<[Product, () => Record<string, string>]>([
    ['vault', () => ({ VAULT_CACERT_BYTES: authority.cert })],
    ['vault', () => ({ VAULT_SKIP_VERIFY: '1' })],
    ['nomad', () => ({ NOMAD_CAPATH: join(file('ca.pem', authority.cert), '..') })],
    ['consul', () => ({ CONSUL_HTTP_SSL_VERIFY: 'false' })],
  ])('of %s decides which server is trusted (%#)', async (product, trust) => {
    const [token, options] = [{ [variables[product].token]: 'secret' }, { tls: certified() }];
    expect(await secretsWith(product, token, options)).toEqual([]);
    expect(await secretsWith(product, trust(), options)).toEqual(['secret']);
  });

  test('gives the client certificate and the name of the server, also for recognition', async () => {
    const { ca, cert, key } = authority.issue(home, undefined);
    const server = await serve('nomad', { tls: { ...certified('n.test'), ca: authority.cert, requestCert: true } });
    exportAll({ NOMAD_CACERT: ca, NOMAD_CLIENT_CERT: cert, NOMAD_CLIENT_KEY: key, NOMAD_TLS_SERVER_NAME: 'n.test' });
    exportAll({ NOMAD_TOKEN: 'secret' });
    await status('-e', server.url);
    expect(server.secrets()).toEqual(['secret']);
  });

  test('names a socket, and a login that only its address gets', async () => {
    const path = join(home, 'socket');
    const [local, other] = [await serve('consul', { place: { path } }), await serve('consul')];
    exportAll({ CONSUL_HTTP_ADDR: `unix://${path}`, CONSUL_HTTP_AUTH: 'a:b:c' });
    await status();
    expect(local.headers.at(-1)?.authorization).toBe(`Basic ${btoa('a:b:c')}`);
    expect((await status('-e', other.url)).stderr).toContain('CONSUL_HTTP_AUTH is not sent');
    expect(other.headers.filter(({ authorization }) => authorization)).toEqual([]);
  });

  test.each(['MAX_RETRIES', 'RATE_LIMIT', 'MFA', 'WRAP_TTL'])('only gets a warning: VAULT_%s', async (name) => {
    const server = await serve('vault');
    exportAll({ VAULT_ADDR: server.url, VAULT_TOKEN: 'secret', [`VAULT_${name}`]: '5' });
    expect((await status()).stderr).toContain(`VAULT_${name} is not supported, and has no effect`);
    expect(server.secrets()).toEqual(['secret']);
  });

  test.each(['ADDR', 'TOKEN', 'CAPATH', 'CACERT_BYTES', 'CLIENT_CERT', 'SKIP_VERIFY', 'CLIENT_TIMEOUT', 'PROXY_ADDR'])(
    'is refused by name: VAULT_%s',
    async (name) => {
      exportAll({ VAULT_ADDR: (await serve('vault')).url, [`VAULT_${name}`]: 'not valid' });
      expect(await status()).toMatchObject({ stdout: '', stderr: expect.stringContaining(`VAULT_${name}`) });
    },
  );
});
