import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import Propose from '../../commands/propose.js';
import type { Daemon } from '../../src/daemon/index.js';
import { EventType, HistoryServiceClient, HistoryServiceService } from '../../src/gen/raftctl/v1/history.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { unary } from '../server/control-server.js';
import { waitUntil } from '../wait-until.js';
import { runCommand } from './run-command.js';

const running = new InProcessCluster();
let node: Daemon;

beforeAll(async () => {
  node = await running.startNode(1);
  await running.bootstrapOverGrpc([node]);
  // Some tests count entries. A new leader appends three: its data directory, its election, and the bootstrap's audit.
  await running.untilStatus(node, ({ members }) => members[0]?.instance !== undefined);
  const history = running.clientOf(HistoryServiceClient, node);
  const request = { since: 0, limit: 0, types: [EventType.LEADER, EventType.AUDIT] };
  await waitUntil(async () => (await unary(history, HistoryServiceService.listEvents, request)).events.length === 2);
});
afterAll(() => running.close());
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

const run = (...args: string[]) => runCommand(Propose, 'propose', [...args, '-e', node.address, '--timeout', '1m']);
const propose = async (...args: string[]) => JSON.parse((await run(...args, '--json')).stdout);

function file(lines: readonly unknown[]): string[] {
  const path = join(running.folder, 'batch.ndjson');
  writeFileSync(path, lines.join('\n'));
  return ['--batch', path];
}

function piped(lines: readonly unknown[]): string[] {
  const input = Readable.from(lines.map((line) => Buffer.from(`${line}\n`)));
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as typeof process.stdin);
  return ['--batch', '-'];
}

const numbers = (count: number) => Array.from({ length: count }, (_, at) => String(at));
const tooLarge = JSON.stringify('x'.repeat(2 * 1024 * 1024));

test.each([
  ['{"op":"put","key":"a","value":"b c"}', "put a 'b c'"],
  ['{"op":"delete","key":"a"}', 'delete a'],
  ['{"op":"cas","key":"a","version":3,"value":"b"}', 'cas a b --expect-version=3'],
  ['{"op":"put","key":"a","value":"@file"}', 'put KEY VALUE'],
  ['{"op":"put","key":"a","value":7}', 'put KEY VALUE'],
  ['null', 'put KEY VALUE'],
  ['hello', 'put KEY VALUE'],
])('on a kv cluster, %s is appended, and the output says that no key changed', async (data, command) => {
  const message = expect.stringMatching(new RegExp(`^no key changed.*: raftctl kv ${command}$`));
  expect(await propose(data)).toMatchObject({ exitCode: 0, data: { count: 1 }, warnings: [{ message }] });
});

test.each([
  ['is not JSON', 'oops', 'E_USAGE'],
  ['is too large', tooLarge, 'E_TOO_LARGE'],
])('a file whose last line %s is refused before its first write', async (_, line, code) => {
  const { index } = (await propose('--noop')).data;
  const { errors } = await propose(...file([1, '', 2, line]));
  expect(errors).toMatchObject([{ code, changed: 'no', message: expect.stringContaining('line 4 of') }]);
  expect((await propose('--noop')).data.index).toBe(index + 1);
});

test('a piped batch that stops half way says so, and its hint applies nothing twice', async () => {
  const stopped = await propose(...piped([1, 2, 'oops', 4]));
  expect(stopped).toMatchObject({ data: { count: 2 }, errors: [{ code: 'E_PARTIAL', changed: 'yes' }] });
  const again = await propose(...piped([1, 2, 3, 4]), ...stopped.errors[0].hint.split(' ').slice(-2));
  expect(again.data).toMatchObject({ count: 4, duplicates: 2 });
  expect(await propose(...file([5]), '--count', '2')).toMatchObject({ errors: [{ code: 'E_USAGE' }] });
});

test('a long batch can be continued and repeated, although its early results are no longer kept', async () => {
  const send = (count: number) => propose(...file(numbers(count)), '--request-id', 'long');
  expect(await send(2500)).toMatchObject({ exitCode: 0, data: { count: 2500, duplicates: 0 } });
  const continued = await send(3000);
  expect(continued).toMatchObject({ exitCode: 0, data: { count: 3000, duplicates: 2500, failed: 0 } });
  const { stdout, exitCode } = await run(...file(numbers(3000)), '--request-id', 'long');
  expect([exitCode, stdout]).toEqual([
    0,
    `3000 proposals, up to index ${continued.data.index} term ${continued.data.term} (applied before)\n`,
  ]);
});

test('a repeated --count succeeds too', async () => {
  const send = () => propose('x', '--count', '2500', '--request-id', 'counted');
  await send();
  expect(await send()).toMatchObject({ exitCode: 0, data: { count: 2500, duplicate: true } });
});

test('a line that an earlier run has refused never counts as applied', async () => {
  const send = (line: string) => propose(...piped(numbers(2500).with(1, line)), '--request-id', 'refused');
  expect(await send(tooLarge)).toMatchObject({ data: { count: 2499 }, errors: [{ code: 'E_PARTIAL' }] });
  for (const _ of ['second run', 'third run'])
    expect(await send('1')).toMatchObject({ errors: [{ code: 'E_SESSION_EXPIRED' }] });
});
