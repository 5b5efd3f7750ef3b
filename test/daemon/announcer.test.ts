import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import type { LogFields, Logger } from '../../src/base/logger.js';
import { Announcer, forwardAudit } from '../../src/daemon/peers.js';
import { HistoryEvent } from '../../src/gen/raftctl/v1/history.js';
import { AnnounceRequest, type PeerMembers } from '../../src/gen/raftctl/v1/member.js';
import { ControlServer } from '../server/control-server.js';
import { FakeNode } from '../server/fake-node.js';

const announcement = AnnounceRequest.fromPartial({
  member: { id: 4, name: 'n4', address: '127.0.0.1:7404', instance: '4'.repeat(32) },
  version: '1',
  diskFreeBytes: 5e9,
});

class InfoLog implements Logger {
  readonly lines: { message: string; fields: LogFields }[] = [];
  debug(): void {}
  warn(): void {}
  error(): void {}
  info(message: string, fields: LogFields = {}): void {
    this.lines.push({ message, fields });
  }
}

let servers: ControlServer[];
let announcer: Announcer | undefined;
let log: InfoLog;
let told: PeerMembers[];
let failures: string[];
beforeEach(() => {
  failures = [];
  told = [];
  servers = [];
  log = new InfoLog();
});
afterEach(() => {
  announcer?.stop();
  for (const server of servers) server.stop();
});

async function serve(announce: FakeNode['announce']): Promise<string> {
  const node = new FakeNode();
  node.announce = announce;
  const server = await ControlServer.start(node);
  servers.push(server);
  return `127.0.0.1:${server.port}`;
}

function announceTo(...seeds: string[]): void {
  announcer = new Announcer({
    announcement: () => announcement,
    seeds,
    tls: () => undefined,
    onFound: (_, answer) => answer?.members && told.push(answer.members),
    onFailed: (reason) => failures.push(reason),
    logger: log,
    joinIntervalMs: 5,
    memberIntervalMs: 3_600_000,
  });
  announcer.start();
}

const until = (condition: () => boolean) => vi.waitUntil(condition, { interval: 5, timeout: 20_000 });

test('goes past seeds that do not answer, follows the hint to the leader, and repeats until it is a member', async () => {
  const seen: unknown[] = [];
  const leader = await serve((announced) => {
    seen.push(announced);
    const members = { configIndex: seen.length, members: [{ id: 2 }] };
    return { clusterId: 'c', isMember: seen.length === 3, members, addresses: [] };
  });
  let redirects = 0;
  const follower = await serve(() => {
    redirects++;
    throw new RaftctlError('E_NOT_LEADER', 'n2 leads', { leaderHint: { id: 2, address: leader, term: 1 } });
  });
  announceTo('127.0.0.1:1', follower);
  await until(() => log.lines.some(({ message }) => message === 'is a member of the cluster'));
  expect(seen).toEqual([announcement, announcement, announcement]);
  expect(redirects).toBe(1);
  // Said once each, not at every round.
  expect(log.lines.map(({ message }) => message)).toEqual(['announced to the cluster', 'is a member of the cluster']);
  expect(log.lines[0]?.fields).toEqual({ by: leader });
  expect(told.at(-1)).toEqual({ configIndex: 3, members: [{ id: 2 }] });
});

test('does not run in circles after followers that name each other, and says so once', async () => {
  let asked = 0;
  const hints: string[] = [];
  const follower = async (other: number) =>
    serve(() => {
      asked++;
      const leaderHint = { id: 1, address: hints[other] ?? '', term: 1 };
      throw new RaftctlError('E_NOT_LEADER', 'somebody else leads', { leaderHint });
    });
  hints.push(await follower(1));
  hints.push(await follower(0));
  announceTo(hints[0] ?? '', '127.0.0.1:1');
  await until(() => asked >= 9);
  announcer?.stop();
  expect(log.lines.map(({ message }) => message)).toEqual(['no node of the cluster takes the announcement']);
  expect(log.lines[0]?.fields).toMatchObject({ error: expect.stringContaining('somebody else leads') });
});

test('forgets the address of a member if another cluster answers there', async () => {
  const answer = (clusterId: string, id: number, ...addresses: string[]) => {
    return { clusterId, isMember: false, members: { configIndex: 1, members: [{ id }] }, addresses };
  };
  const announceToOther = vi.fn(() => answer('other', 9));
  const reused = await serve(announceToOther);
  announceTo(await serve(() => answer('own', 1, reused)));
  await until(() => told.length > 0);
  servers.pop()?.stop();
  await until(() => failures.length >= 3);
  expect(announceToOther).toHaveBeenCalledOnce();
  expect(told.at(-1)?.members).toEqual([{ id: 1 }]);
});

test('nodes talk directly to each other, whatever HTTP proxy the environment names', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const name of ['http_proxy', 'https_proxy', 'grpc_proxy']) vi.stubEnv(name, 'http://127.0.0.1:1');
  const node = new FakeNode();
  const recorded: HistoryEvent[] = [];
  node.announce = () => ({ clusterId: 'c', isMember: true, addresses: [] });
  node.recordAudit = async (event) => void recorded.push(event);
  const server = await ControlServer.start(node);
  servers.push(server);
  const address = `127.0.0.1:${server.port}`;
  announceTo(address);
  await until(() => log.lines.length > 0);
  expect(log.lines[0]).toEqual({ message: 'is a member of the cluster', fields: { by: address } });

  const audit = { identity: 'ops', target: 'node 4' };
  await forwardAudit(address, HistoryEvent.fromPartial({ audit }), 'a'.repeat(32), undefined);
  expect(recorded).toMatchObject([{ audit }]);
});
