/** A secret goes only where it is proven to belong. Each command meets a server that is not a member. */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createSecureServer, createServer, type Http2SecureServer, type Http2Server } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createClient } from '../../src/client/index.js';
import { newToken, tokenLine } from '../../src/credentials/index.js';
import { afterThisTest } from '../clean-up.js';
import { allCommands } from '../cli/all-commands.js';
import { describeWith } from '../clusters/describe-with.js';
import { startEtcd } from '../clusters/etcd/cluster.js';
import { TestAuthority, testClusterId } from '../daemon/test-certificates.js';
import { temporaryFolder } from '../harness/binary.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { runInProcess } from '../harness/in-process-command.js';
import { mockConsul, mockVault } from './mock-servers.js';

/** These run until they are stopped, or for long. They reach a cluster as `status` and `kv put` do. */
const slow = /^(watch|kv watch|top|audit tail|wait|bench|check|playground|member change watch)\b|--watch|--wait\b/;
const address = /[\d.]{7,}:\d+/g;

/** One example of each command that reaches a cluster, and all that name an address. That becomes the outsider's. */
async function commandLines(outsider: string): Promise<string[][]> {
  const lines = [...(await allCommands()).values()].flatMap(({ examples = [], baseFlags = {} }) => {
    const plain = examples.map((example) => String(example).replace('raftctl ', ''));
    const usable = plain.filter(
      (line) =>
        /^[\w =:,./@-]+$/.test(line) && !slow.test(line) && !/ -(e|\s|$)|--(endpoints|context|all-c)/.test(line),
    );
    return 'endpoints' in baseFlags ? usable.filter((line, at) => at === 0 || line.match(address)) : [];
  });
  expect(lines.length).toBeGreaterThan(50);
  const named = [
    'member add 9=0.0.0.0:1 --dry-run',
    'member add x=http://0.0.0.0:1 --dry-run',
    'member add x=0.0.0.0:1 --dry-run',
  ];
  return [...lines, ...named].map((line) => line.replace(address, outsider).split(' '));
}

/** @returns the command lines after which the outsider had a secret */
async function leaks(outsider: string, secrets: unknown[], env: NodeJS.ProcessEnv): Promise<string[]> {
  const home = temporaryFolder();
  afterThisTest(home.remove);
  const leaking: string[] = [];
  let successes = 0;
  for (const args of await commandLines(outsider)) {
    const run = await runInProcess([...args, '--timeout', '2s'], home.path, { HOME: home.path, ...env });
    if (run?.exitCode === 0) successes++;
    if (secrets.splice(0).length > 0) leaking.push(args.join(' '));
  }
  expect(successes).toBeGreaterThan(3);
  return leaking;
}

/** Answers every call as a server does that wants credentials. */
async function record(server: Http2Server | Http2SecureServer, isSecret: (text: string) => boolean, port = 0) {
  const seen = { calls: 0, secrets: [] as string[] };
  server.on('request', async (request, response) => {
    const text = `${request.rawHeaders.join(': ')}${Buffer.concat(await request.toArray().catch(() => []))}`;
    seen.calls++;
    if (isSecret(text)) seen.secrets.push(request.url);
    response
      .writeHead(200, {
        'content-type': 'application/grpc',
        'grpc-status': 3,
        'grpc-message': 'etcdserver: user name is empty',
      })
      .end();
  });
  server.on('session', (session) => afterThisTest(() => session.destroy()));
  await once(server.listen(port, '127.0.0.1'), 'listening');
  afterThisTest(() => void server.close());
  return Object.assign(seen, { address: `127.0.0.1:${(server.address() as AddressInfo).port}` });
}

test('a node with a valid certificate that is not a member gets no token', async () => {
  const [authority, token, cluster] = [new TestAuthority(), newToken(), new InProcessCluster()];
  afterThisTest(() => cluster.close());
  const [clientTokens, tokenFile] = [join(cluster.folder, 'tokens'), join(cluster.folder, 'token')];
  writeFileSync(clientTokens, tokenLine('admin', 'ci', token), { mode: 0o600 });
  writeFileSync(tokenFile, token, { mode: 0o600 });
  const tls = authority.issueNode(join(cluster.folder, 'tls'), 1);
  const member = await cluster.startNode(1, { tls, clientTokens });
  const client = createClient({ endpoints: [member.address], token, tls: { ca: authority.cert } });
  await client.bootstrap({ name: 'test', voters: [{ id: 1, address: member.address }], learners: [] });
  client.close();
  const identity = authority.certify({ kind: 'node', clusterId: testClusterId, nodeId: 77 });
  const outsider = await record(createSecureServer(identity), (text) => text.includes(token));
  const env = {
    RAFTCTL_ENDPOINTS: `${outsider.address},${member.address}`,
    RAFTCTL_CACERT: tls.ca,
    RAFTCTL_TOKEN_FILE: tokenFile,
  };
  expect(await leaks(outsider.address, outsider.secrets, env)).toEqual([]);
  expect(outsider.calls).toBeGreaterThan(50);
});

test('another Vault at the address of a member gets no token', async () => {
  const [
    cluster,
    {
      servers: [outsider],
    },
  ] = [await mockVault(), await mockVault({ clusterId: 'other' })];
  cluster.listed[2] = { ...outsider!, name: 'v3' };
  const env = { VAULT_ADDR: cluster.servers[0]?.url, VAULT_TOKEN: 'secret' };
  expect(await leaks(outsider!.address, outsider!.secrets, env)).toEqual([]);
  expect(cluster.servers[0]?.secrets).toContain('secret');
});

test('another Consul in the gossip gets no token', async () => {
  const [
    cluster,
    {
      servers: [outsider],
    },
  ] = [await mockConsul(), await mockConsul(1)];
  cluster.gossip.push(outsider!);
  const env = { CONSUL_HTTP_ADDR: cluster.servers[0]?.url, CONSUL_HTTP_TOKEN: 'secret' };
  expect(await leaks(outsider!.address, outsider!.secrets, env)).toEqual([]);
  expect(cluster.servers[0]?.secrets).toContain('secret');
});

describeWith('etcd', 'etcd', () => {
  test('a server that a command names gets neither the password nor the token', async () => {
    const etcd = await startEtcd({ members: 1, password: 'a-password' });
    const outsider = await record(createServer(), (text) => /a-password|\btoken: /.test(text));
    expect(await leaks(outsider.address, outsider.secrets, etcd.env)).toEqual([]);
  });
});
