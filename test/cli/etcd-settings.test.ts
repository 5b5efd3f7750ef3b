import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import MemberShow from '../../commands/member/show.js';
import { chooseCluster } from '../../src/clusters/choosing/resolve.js';
import { MemberListResponse, StatusResponse } from '../../src/gen/etcdserverpb/etcd.js';
import { afterThisTest } from '../clean-up.js';
import { temporaryFolder } from '../harness/binary.js';
import { runCommand } from './run-command.js';

const exported = {
  ETCDCTL_ENDPOINTS: 'https://a:2379,https://b:2379/',
  ETCDCTL_CACERT: 'ca',
  ETCDCTL_USER: 'root:x:y',
};
const choose = (env: NodeJS.ProcessEnv, endpoints?: string[]) =>
  chooseCluster({ endpoints }, { ...exported, ...env }, { own: [] });

test('the variables of etcdctl are not mixed with those of raftctl', async () => {
  expect(await choose({ RAFTCTL_CACERT: 'other', RAFTCTL_TOKEN_FILE: 'token' })).toMatchObject({
    urls: ['https://a:2379', 'https://b:2379'],
    credentials: { cacert: 'ca', 'token-file': undefined },
    secrets: { login: { name: 'root', password: 'x:y' } },
  });
  expect(await choose({ RAFTCTL_ENDPOINTS: 'c:7400' })).toMatchObject({
    kind: undefined,
    credentials: { cacert: undefined },
  });
  expect((await choose({ ETCDCTL_ENDPOINTS: '' })).urls).toEqual(['127.0.0.1:2379']);
});

test('a typed endpoint gets the password only if it is one of the exported ones', async () => {
  expect(await choose({}, ['b:2379'])).toMatchObject({
    urls: ['https://b:2379'],
    secrets: { login: { name: 'root' } },
  });
  expect((await choose({}, ['b:2379', 'c:2379'])).secrets).toBeUndefined();
  expect((await choose({}, ['http://b:2379'])).secrets).toBeUndefined();
});

test.each(['ETCDCTL_ENDPOINTS', 'ETCDCTL_INSECURE_SKIP_TLS_VERIFY'])('a bad %s is named', async (name) => {
  await expect(choose({ [name]: 'nonsense' })).rejects.toThrow(name);
});

/** Answers like an etcd with one member, whose id a test can choose. It records the headers of all calls. */
async function startRecorder(hexId: string) {
  const id = String(BigInt(`0x${hexId}`));
  const answers: Record<string, Uint8Array> = {
    '/etcdserverpb.Maintenance/Status': StatusResponse.encode(
      StatusResponse.create({ header: { memberId: id }, leader: id }),
    ).finish(),
    '/etcdserverpb.Cluster/MemberList': MemberListResponse.encode(
      MemberListResponse.create({ members: [{ ID: id, name: 'only' }] }),
    ).finish(),
  };
  const headers: string[] = [];
  const server = createServer((request, response) => {
    headers.push(...request.rawHeaders);
    const answer = answers[request.url];
    response.addTrailers({ 'grpc-status': answer ? 0 : 12 });
    response.end(Buffer.from(answer ? [0, 0, 0, 0, answer.length, ...answer] : []));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  afterThisTest(() => void server.close());
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, headers };
}

test('a raftctl token does not reach etcd, even with --insecure', async () => {
  const { address, headers } = await startRecorder('8e9e05c52164694d');
  const folder = temporaryFolder();
  afterThisTest(() => folder.remove());
  const file = join(folder.path, 'token');
  writeFileSync(file, 'secret', { mode: 0o600 });
  const run = await runCommand(MemberShow, 'member:show', ['only', '-e', address, '--insecure', '--token-file', file]);
  expect(run.stdout).toContain('8e9e05c52164694d  only');
  expect(headers.join()).not.toContain('secret');
});

test.each(['9876543210987654', '1234567890123e45', 'fffffffffffffff'])('%s works as a hexadecimal id', async (id) => {
  const { address } = await startRecorder(id);
  expect((await runCommand(MemberShow, 'member:show', [id, '-e', address])).stdout).toContain(`${id}  only`);
});
