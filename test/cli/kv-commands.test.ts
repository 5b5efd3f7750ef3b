import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { kvEventLine, toKvValueData } from '../../src/cli/kv/kv.js';
import { pagesOf } from '../../src/cli/kv/listing.js';
import { parseTxn } from '../../src/cli/kv/txn-input.js';
import { pairsTable } from '../../src/cli/kv/values.js';
import { createClient } from '../../src/client/index.js';
import { Kv } from '../../src/client/library/kv.js';
import type { Daemon } from '../../src/daemon/index.js';
import { KVClient, KVService } from '../../src/gen/etcdserverpb/etcd.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { unary } from '../server/control-server.js';
import { allCommands } from './all-commands.js';
import { runCommand } from './run-command.js';

const commands = await allCommands();
const running = new InProcessCluster();
let node: Daemon;

beforeAll(async () => {
  node = await running.startNode(1);
  await running.bootstrapOverGrpc([node]);
});
afterAll(() => running.close());
afterEach(() => vi.unstubAllEnvs());

function kv(verb: string, ...args: string[]) {
  return runCommand(commands.get(`kv:${verb}`)!, `kv:${verb}`, [...args, '-e', node.address, '--timeout', '1m']);
}

async function dataOf(verb: string, ...args: string[]) {
  return JSON.parse((await kv(verb, ...args, '--json')).stdout).data;
}

function fileWith(content: string | Uint8Array): string {
  const file = join(running.folder, 'input');
  writeFileSync(file, content);
  return file;
}

test('a transaction runs one branch, and its retry is not applied again', async () => {
  const file = fileWith(`mod("t/a") = "0"\n\nput t/a "one two"\nput t/b '{"n":1}'\n\nget t/ --prefix\ndel t/b`);
  expect(await kv('txn', file, '--request-id', 'a')).toMatchObject({ exitCode: 0, stdout: 'SUCCESS\n\nOK\n\nOK\n' });
  expect(await dataOf('txn', file, '--request-id', 'a')).toMatchObject({ succeeded: true, duplicate: true });
  const stdout = 'FAILURE\n\nt/a\none two\nt/b\n{"n":1}\n\n1\n';
  expect(await kv('txn', file)).toEqual({ exitCode: 10, stdout, stderr: '' });
  const holding = 'ver("t/a") = "1"\nc("t/a") > "1"\nval("t/a") < "p"\nlease("t/a") != "ff"';
  expect(await kv('txn', fileWith(holding))).toMatchObject({ exitCode: 0 });
  expect(await kv('txn', fileWith('\nput a 1\nput a 2'))).toMatchObject({ exitCode: 2 });
});

test.each([
  ['\n\n', 'the transaction is empty'],
  ['put a 1', 'line 1: expected a comparison'],
  ['size("a") = "1"', '"size" is not one of'],
  ['mod("a") = ""', 'line 1'],
  ['\nput a one two', 'line 2: expected put KEY VALUE'],
  ['\nput a "one', 'quotes must enclose'],
  ['\nput a "\\q"', 'not an escape'],
  ['\ndel a --prefix=false', 'takes no value'],
  ['\ndel a b --prefix', 'at most one of'],
  ['\nput a 1 --lease', 'lease id'],
  ['\n\n\nput a 1', 'line 4: the transaction has ended'],
])('the transaction %j is refused', (text, message) => {
  expect(() => parseTxn(text)).toThrow(message);
});

test('binary keys and values are escaped in text, and exact in documents and pipes', async () => {
  await kv('txn', fileWith('\nput "b/\\xfe" "\\x9b\\033"\nput "b/\\xff" "\\u00e4\\n"'));
  const page = await kv('list', '--prefix', 'b/', '--limit', '1');
  expect(page.stdout).toMatch(/b\/\\xfe +\d+ +\\x9b\\x1b\n/);
  expect(page.stderr).toContain('--after-hex 622ffe');
  expect((await dataOf('list', '--prefix', 'b/', '--after-hex', '622ffe')).pairs).toMatchObject([
    { key: 'Yi//', keyEncoding: 'base64', value: 'ä\n', valueEncoding: 'utf8' },
  ]);
  await kv('put', 'bytes', `@${fileWith(Uint8Array.of(0xff, 0))}`);
  expect((await kv('get', 'bytes')).stdout).toBe('\xff\0');
  expect(await dataOf('get', 'bytes')).toMatchObject({ value: '/wA=', valueEncoding: 'base64' });
});

test('every document and stream has the exact text of a key and a value', async () => {
  const client = createClient({ endpoints: [node.address] });
  onTestFinished(() => client.close());
  const texts = [
    ...['1.10', '{\n  "id": 7301234567890123456\n}\n', ' "quoted" ', 'null', '[[]]', '\ufeff{}', 'a\r\n', ' \n', '\0'],
    ...['no', '12:30', '2026-01-01', '1_000', '<<', 'a  b', 'a \u2028 b', '\u0085', '\uffff', '$&', '😀'],
  ];
  for (const text of texts) await client.kv.put(`\ufeffexact/${text}`, text);
  const pairs = texts
    .map((text) => ({ key: `\ufeffexact/${text}`, keyEncoding: 'utf8', value: text, valueEncoding: 'utf8' }))
    .sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)));
  const text = async (verb: string, ...args: string[]) => (await kv(verb, ...args)).stdout;
  const list = (format: string) => text('list', '--prefix', '\ufeffexact/', '-o', format);
  for (const format of ['json', 'ndjson']) expect(JSON.parse(await list(format)).data.pairs).toMatchObject(pairs);
  const yaml = await list('yaml');
  for (const version of ['1.1', '1.2'] as const) expect(parse(yaml, { version }).data.pairs).toMatchObject(pairs);
  const txn = JSON.parse(await text('txn', fileWith('\nget "\\ufeffexact/" --prefix'), '--json'));
  expect(txn.data.results[0].pairs).toMatchObject(pairs);
  for (const pair of pairs) {
    const event = { type: 'put', key: pair.key, value: pair.value, version: 1 } as const;
    expect(JSON.parse(kvEventLine(event, 'ndjson'))).toMatchObject(pair);
    expect(toKvValueData(pair.key, await client.kv.get(pair.key))).toMatchObject(pair);
  }
});

test('a prefix is deleted only after a confirmation, and only once', async () => {
  for (const key of ['p/1', 'p/2', 'p0']) await kv('put', key, 'x');
  expect(await kv('delete', '--prefix', 'p/')).toMatchObject({ exitCode: 11 });
  expect(await kv('delete', '--prefix', '', '--yes')).toMatchObject({ exitCode: 2 });
  const remove = () => dataOf('delete', '--prefix', 'p/', '--yes', '--request-id', 'b');
  expect(await remove()).toMatchObject({ deleted: 2, duplicate: false });
  await kv('put', 'p/3', 'x');
  expect(await remove()).toMatchObject({ deleted: 2, duplicate: true });
  expect((await kv('list', '--prefix', 'p', '-q')).stdout).toBe('p/3\np0\n');
});

test('a prefix with too many keys is refused before the cluster works on it', async () => {
  await kv('put', 'many/1', 'x');
  vi.spyOn(Kv.prototype, 'count').mockResolvedValueOnce(1_000_001);
  const { stderr } = await kv('delete', '--prefix', 'many/', '--yes');
  expect(stderr).toMatchSnapshot();
  expect((await kv('get', 'many/1')).exitCode).toBe(0);
});

test('an old revision can be read until it is compacted', async () => {
  const { version } = await dataOf('put', 'old', 'one');
  await kv('put', 'old', 'two');
  const get = (offset: number) => kv('get', 'old', '--rev', String(version + offset));
  expect((await get(0)).stdout).toBe('one\n');
  await unary(running.clientOf(KVClient, node), KVService.compact, { revision: String(version + 1), physical: false });
  const compacted = { exitCode: 9, stderr: expect.stringContaining(`revision ${version} has been compacted`) };
  expect(await get(0)).toMatchObject(compacted);
  expect(await kv('watch', 'old', '--rev', String(version))).toMatchObject({ ...compacted, stdout: '' });
});

test('a transaction with too many items is refused', async () => {
  expect((await kv('txn', fileWith(`\n${'get a\n'.repeat(129)}`))).stderr).toMatchSnapshot();
});

test('a list cuts long values to the width of a terminal, and not in a pipe', async () => {
  const pairs = [{ key: 'long', value: 'x'.repeat(500), version: 7 }];
  const rowAt = async (width?: number) => (await pairsTable(pairs, { headers: true, width })).split('\n')[1];
  expect(await rowAt(40)).toBe(`long  7        ${'x'.repeat(22)}...`);
  expect(await rowAt()).toContain(pairs[0]!.value);
});

test('a list of names has the keys of all pages', async () => {
  for (const key of ['a', 'b', 'c', 'd', 'e']) await kv('put', `large/${key}`, `@${fileWith('x'.repeat(600_000))}`);
  const names = async (...flags: string[]) => (await kv('list', '--prefix', 'large/', '-q', ...flags)).stdout;
  expect(await names()).toBe('large/a\nlarge/b\nlarge/c\nlarge/d\nlarge/e\n');
  expect(await names('--limit', '3')).toBe('large/a\nlarge/b\nlarge/c\n');
});

test('a list of names shows one revision, although a key moves between its pages', async () => {
  for (const key of ['a', 'b', 'c']) await kv('put', `moving/${key}`, `@${fileWith('x'.repeat(600_000))}`);
  const client = createClient({ endpoints: [node.address] });
  onTestFinished(() => client.close());
  const list = client.kv.list.bind(client.kv);
  vi.spyOn(client.kv, 'list').mockImplementationOnce(async (query) => {
    const page = await list(query);
    await client.kv.put('moving/0', 'x');
    await client.kv.delete('moving/c');
    return page;
  });
  const pages = await Array.fromAsync(pagesOf(client.kv, { prefix: 'moving/' }));
  expect(pages.flatMap(({ pairs }) => pairs.map(({ key }) => key))).toEqual(['moving/a', 'moving/b', 'moving/c']);
});

test('a list of several pages is whole in every format, unless it has a limit', async () => {
  const client = createClient({ endpoints: [node.address] });
  onTestFinished(() => client.close());
  const keys = Array.from({ length: 2100 }, (_, at) => `long/${String(at).padStart(4, '0')}`);
  await Promise.all(keys.map((key) => client.kv.put(key, '{"a": "\\u202e\\n"}')));
  const list = async (...flags: string[]) => (await kv('list', '--prefix', 'long/', ...flags)).stdout;
  for (const format of ['json', 'ndjson', 'yaml']) {
    const text = await list('-o', format);
    const { data } = format === 'yaml' ? parse(text) : JSON.parse(text);
    expect([data.more, data.pairs.map(({ key }: { key: string }) => key)]).toEqual([false, keys]);
    expect(data.pairs.at(-1).value).toBe('{"a": "\\u202e\\n"}');
  }
  expect(await list('-q')).toBe(`${keys.join('\n')}\n`);
  expect(
    (await list())
      .trimEnd()
      .split('\n')
      .map((line) => line.split(' ')[0]),
  ).toEqual(['KEY', ...keys]);
  expect(JSON.parse(await list('--json', '--limit', '1500'))).toMatchObject({
    data: { more: true, pairs: { length: 1500 } },
    warnings: [{ message: 'there are more keys: --after long/1499' }],
  });
  await client.kv.deletePrefix('long/');
});

test('a key whose invalid bytes Node has replaced is refused', async () => {
  expect((await kv('delete', 'caf\ufffd')).exitCode).toBe(2);
});
