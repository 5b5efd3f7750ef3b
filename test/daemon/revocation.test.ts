import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ChannelCredentials, Metadata, type StatusObject, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { newToken, tokenLine } from '../../src/credentials/index.js';
import type { Daemon } from '../../src/daemon/index.js';
import { ClusterServiceClient } from '../../src/gen/raftctl/v1/cluster.js';
import { CommandKind, ProposalServiceClient } from '../../src/gen/raftctl/v1/proposal.js';
import { RunningDaemons } from './running-daemons.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

let running: RunningDaemons;
let authority: TestAuthority;
beforeEach(() => {
  running = new RunningDaemons();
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
  const daemon = await running.start(1, { tls, clientTokens, credentialsPollMs: 20 });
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
  const daemon = await running.start(1, { tls, credentialsPollMs: 20 });
  const threeSeconds = 3 / 86_400;
  const { ended } = await watchStatus(daemon, viewer(threeSeconds));
  expect((await ended).code).not.toBe(status.OK);
});

test('a connection is cut when its authority is replaced, and others stay', async () => {
  const tls = authority.issueNode(join(running.folder, 'tls'), 1);
  const next = new TestAuthority();
  writeFileSync(tls.ca, authority.cert + next.cert);
  const daemon = await running.start(1, { tls, credentialsPollMs: 20 });
  const { ended } = await watchStatus(daemon, viewer());
  const { cert, key } = next.certify({ kind: 'client', clusterId: testClusterId, role: 'viewer', name: 'w' });
  const ofNext = ChannelCredentials.createSsl(Buffer.from(authority.cert), Buffer.from(key), Buffer.from(cert));
  const other = await watchStatus(daemon, ofNext);
  writeFileSync(tls.ca, next.cert);
  expect((await ended).code).not.toBe(status.OK);
  const stillOpen = Symbol('still open');
  expect(await Promise.race([other.ended, Promise.resolve(stillOpen)])).toBe(stillOpen);
});
