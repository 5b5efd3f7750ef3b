import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ChannelCredentials, Metadata, type StatusObject, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { newToken, tokenLine } from '../../src/credentials/index.js';
import type { Daemon } from '../../src/daemon/index.js';
import { nodeCertificate } from '../../src/daemon/tls-files.js';
import { ClusterServiceClient } from '../../src/gen/raftctl/v1/cluster.js';
import { CommandKind, ProposalServiceClient } from '../../src/gen/raftctl/v1/proposal.js';
import { hasPrograms } from '../harness/environment.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

let running: InProcessCluster;
let authority: TestAuthority;
beforeEach(() => {
  running = new InProcessCluster();
  authority = new TestAuthority();
});
afterEach(() => running.close());

/** Watches a node on a stream that never ends by itself. */
async function watchStatus(daemon: Daemon, credentials: ChannelCredentials, metadata = new Metadata()) {
  const stream = running.clientOf(ClusterServiceClient, daemon, credentials).watchStatus({}, metadata);
  stream.on('error', () => undefined);
  const ended = new Promise<StatusObject>((resolve) => stream.once('status', resolve));
  await new Promise((resolve) => stream.once('data', resolve));
  return { ended };
}

/** Opens a stream of proposals and waits for its first response. */
async function openProposals(daemon: Daemon, credentials: ChannelCredentials, metadata: Metadata) {
  const stream = running.clientOf(ProposalServiceClient, daemon, credentials).proposeStream(metadata);
  stream.on('error', () => undefined);
  const ended = new Promise<StatusObject>((resolve) => stream.once('status', resolve));
  stream.write({ firstTag: 1, commands: [{ kind: CommandKind.RAW, payload: Buffer.of(1) }] });
  await once(stream, 'data');
  return { ended };
}

/** The credentials of a viewer. */
function viewer(validDays?: number): ChannelCredentials {
  const { cert, key } = authority.certify(
    { kind: 'client', clusterId: testClusterId, role: 'viewer', name: 'v' },
    validDays,
  );
  return ChannelCredentials.createSsl(Buffer.from(authority.cert), Buffer.from(key), Buffer.from(cert));
}

test.each([
  ['watch', watchStatus],
  ['proposal stream', openProposals],
])('a %s ends when its token is removed', async (_, open) => {
  const clientTokens = join(running.folder, 'tokens');
  const token = newToken();
  const others = tokenLine('admin', 'ops', newToken());
  writeFileSync(clientTokens, `${others}\n${tokenLine('operator', 'v', token)}\n`, { mode: 0o600 });
  const tls = authority.issueNode(join(running.folder, 'tls'), 1);
  const daemon = await running.startNode(1, { tls, clientTokens, credentialsPollMs: 20 });
  const shown = new Metadata();
  shown.set('authorization', `Bearer ${token}`);
  const { ended } = await open(daemon, ChannelCredentials.createSsl(Buffer.from(authority.cert)), shown);
  writeFileSync(clientTokens, `${others}\n`);
  expect(await ended).toMatchObject({
    code: status.PERMISSION_DENIED,
    details: expect.stringContaining('the token is not one that this node knows'),
  });
});

test('a connection is cut when its certificate ends', async () => {
  const tls = authority.issueNode(join(running.folder, 'tls'), 1);
  const daemon = await running.startNode(1, { tls, credentialsPollMs: 20 });
  const threeSeconds = 3 / 86_400;
  const { ended } = await watchStatus(daemon, viewer(threeSeconds));
  expect((await ended).code).not.toBe(status.OK);
});

test('a connection is cut when its authority is replaced, and others stay', async () => {
  const tls = authority.issueNode(join(running.folder, 'tls'), 1);
  const next = new TestAuthority();
  writeFileSync(tls.ca, authority.cert + next.cert);
  const daemon = await running.startNode(1, { tls, credentialsPollMs: 20 });
  const { ended } = await watchStatus(daemon, viewer());
  const { cert, key } = next.certify({ kind: 'client', clusterId: testClusterId, role: 'viewer', name: 'w' });
  const ofNext = ChannelCredentials.createSsl(Buffer.from(authority.cert), Buffer.from(key), Buffer.from(cert));
  const other = await watchStatus(daemon, ofNext);
  next.issueNode(join(running.folder, 'tls'), 1);
  expect((await ended).code).not.toBe(status.OK);
  const stillOpen = Symbol('still open');
  expect(await Promise.race([other.ended, Promise.resolve(stillOpen)])).toBe(stillOpen);
});

test.each([1, 2])('node %i is cut off when its authority is removed, whichever node has dialled', async (old) => {
  const next = new TestAuthority();
  const start = (id: number) => {
    const tls = (id === old ? authority : next).issueNode(join(running.folder, `tls${id}`), id);
    writeFileSync(tls.ca, authority.cert + next.cert);
    return running.startNode(id, { tls, credentialsPollMs: 20 });
  };
  const nodes = [await start(1), await start(2)];
  const { cert, key } = next.certify({ kind: 'client', clusterId: testClusterId, role: 'admin', name: 'ops' });
  const admin = ChannelCredentials.createSsl(
    Buffer.from(authority.cert + next.cert),
    Buffer.from(key),
    Buffer.from(cert),
  );
  await running.bootstrapOverGrpc(nodes, admin, testClusterId);
  await running.writeOnLeader(nodes, 'key', admin);
  writeFileSync(join(running.folder, `tls${3 - old}`, 'ca.pem'), next.cert);
  await running.untilStatus(nodes[2 - old]!, ({ links }) => links.every(({ connected }) => !connected), admin);
});

test.runIf(hasPrograms('openssl'))(
  'a connection with an intermediate authority survives the checks, and its chain decides its expiry',
  async () => {
    const { folder } = running;
    const openssl = (args: string) => execFileSync('openssl', args.split(' '), { cwd: folder, stdio: 'pipe' });
    const make = (name: string, more: string) =>
      openssl(
        `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.pem ${more}`,
      );
    make('root', '-days 1');
    make('middle', '-CA root.pem -CAkey root.key');
    make(
      'leaf',
      `-CA middle.pem -CAkey middle.key -addext subjectAltName=URI:spiffe://raftctl/${testClusterId}/viewer/v`,
    );
    const pem = (...names: string[]) => Buffer.concat(names.map((name) => readFileSync(join(folder, name))));
    const tls = authority.issueNode(join(folder, 'tls'), 1);
    writeFileSync(tls.ca, authority.cert + pem('root.pem'));
    const daemon = await running.startNode(1, { tls });
    const chained = ChannelCredentials.createSsl(
      Buffer.from(authority.cert),
      pem('leaf.key'),
      pem('leaf.pem', 'middle.pem'),
    );
    await watchStatus(daemon, chained);
    for (const _ of [1, 2, 3]) await daemon.reloadCredentials();
    expect(running.logger.warnings).toEqual([]);

    // The root expires first, although it has not signed the leaf.
    const root = new X509Certificate(pem('root.pem'));
    const { endsMs } = nodeCertificate({ cert: pem('leaf.pem', 'middle.pem'), authorities: [root] });
    expect(endsMs).toBe(Date.parse(root.validTo));
  },
);
