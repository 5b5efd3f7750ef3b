import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import KvCas from '../../commands/kv/cas.js';
import KvDelete from '../../commands/kv/delete.js';
import KvGet from '../../commands/kv/get.js';
import KvList from '../../commands/kv/list.js';
import KvPut from '../../commands/kv/put.js';
import { documentText, RawJson } from '../../src/cli/command/documents.js';
import { printable } from '../../src/cli/kv/values.js';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { documentOf, runCommand } from './run-command.js';

let nodes: [FakeNode, FakeNode, FakeNode];
let at: string[];

beforeEach(async () => {
  nodes = await startTrio();
  at = ['-e', nodes[0].address];
});

afterEach(() => {
  for (const node of nodes) node.stop();
  vi.unstubAllEnvs();
});

describe('a value is returned exactly as stored', () => {
  const values = ['12345678901234567890', '1e999', '1.0', '0.10000000000000000000001', '{"a" : 1e400}', '["raw-0"]'];

  test.each(values)('%s, in text and in JSON', async (value) => {
    nodes[0].on('get', () => ({ pair: { key: 'n', value, version: 1, modifiedIndex: 5 }, index: 5 }));
    nodes[0].on('list', () => ({ pairs: [{ key: 'n', value, version: 1, modifiedIndex: 5 }], more: false, index: 5 }));
    expect((await runCommand(KvGet, 'kv:get', ['n', ...at])).stdout).toBe(`${value}\n`);
    expect((await runCommand(KvList, 'kv:list', at)).stdout).toContain(`  ${value}\n`);
    for (const form of ['json', 'ndjson', 'yaml']) {
      const run = await runCommand(KvGet, 'kv:get', ['n', ...at, '-o', form]);
      expect(run.exitCode).toBe(0);
      expect((form === 'yaml' ? parse(run.stdout) : documentOf(run)).data).toMatchObject({ key: 'n', value });
    }
  });

  test('on one line in line-based formats, even if it has newlines', async () => {
    const value = '{\n  "crew": 6\n}';
    nodes[0].on('get', () => ({ pair: { key: 'n', value, version: 1, modifiedIndex: 5 }, index: 5 }));
    expect((await runCommand(KvGet, 'kv:get', ['n', ...at])).stdout).toBe(`${value}\n`);
    const line = await runCommand(KvGet, 'kv:get', ['n', ...at, '-o', 'ndjson']);
    expect(line.stdout.trimEnd().split('\n')).toHaveLength(1);
    expect(documentOf(line).data).toMatchObject({ value });
  });

  test('also as the previous value of a write', async () => {
    const prev = { key: 'n', value: '12345678901234567890', version: 1, modifiedIndex: 5 };
    nodes[0].on('put', () => ({ index: 6, term: 1, version: 2, prev }));
    const run = await runCommand(KvPut, 'kv:put', ['n', '1', ...at, '--json']);
    expect(run.stdout).toContain('"value": "12345678901234567890"');
  });

  test('and an omitted previous value is not reported as missing', async () => {
    const prev = { key: 'n', value: '', version: 1, modifiedIndex: 5, valueOmitted: true };
    nodes[0].on('put', () => ({ index: 6, term: 1, version: 2, prev }));
    const { data } = documentOf(await runCommand(KvPut, 'kv:put', ['n', '1', ...at, '--json']));
    expect(data).toMatchObject({ prev: { ...prev, value: null, found: true } });
  });

  test('many raw values keep their places', async () => {
    const raws = ['1', '"two"', '[3]'].map((text) => new RawJson(text));
    expect(JSON.parse(await documentText({ raws }, 'json'))).toEqual({ raws: [1, 'two', [3]] });
    expect(parse(await documentText({ raws }, 'yaml'))).toEqual({ raws: [1, 'two', [3]] });
  });
});

test('a duplicate write is marked, in text and in JSON', async () => {
  nodes[0].on('put', () => ({ index: 6, term: 1, version: 2, duplicate: true }));
  const put = ['n', '1', ...at, '--request-id', 'job-1'];
  expect((await runCommand(KvPut, 'kv:put', put)).stdout).toMatchSnapshot();
  const { data } = documentOf(await runCommand(KvPut, 'kv:put', [...put, '--json']));
  expect(data).toMatchObject({ requestId: 'job-1', duplicate: true });
});

test.each([[[]], [['--request-id', 'job-1']]])(
  'a write that this run has repeated is not marked: %j',
  async (flags) => {
    let attempts = 0;
    nodes[0].on('put', () => (++attempts === 1 ? 'lost' : { index: 6, term: 1, version: 2, duplicate: true }));
    expect((await runCommand(KvPut, 'kv:put', ['n', '1', ...at, ...flags])).stdout).toBe('n version 2 index 6\n');
  },
);

test('a value is escaped in documents, and parses to the same text', async () => {
  const [key, text] = ['k\u009b1m', '\u009b31mred\u202e'];
  const pair = { key, value: text, version: 1, modifiedIndex: 5 };
  nodes[0].on('get', () => ({ pair, index: 5 }));
  for (const form of ['json', 'ndjson', 'yaml'] as const) {
    const { stdout } = await runCommand(KvGet, 'kv:get', [key, ...at, '-o', form]);
    expect(stdout).toContain('"\\u009b31mred\\u202e"');
    expect(stdout).not.toMatch(/[\u007f-\u009f\u202a-\u202e]/);
    expect(parse(stdout).data).toMatchObject({ key, value: text });
  }
});

describe('control characters in a key are escaped', () => {
  const key = 'k\u001b[31m\n';
  const safe = 'k\\u{1b}[31m\\n';

  test('when it is written', async () => {
    nodes[0].on('put', () => ({ index: 6, term: 1, version: 2 }));
    expect((await runCommand(KvPut, 'kv:put', [key, '1', ...at])).stdout).toBe(`${safe} version 2 index 6\n`);
    expect((await runCommand(KvPut, 'kv:put', [key, '1', ...at, '-o', 'name'])).stdout).toBe(`key/${safe}\n`);
  });

  test('when it is deleted', async () => {
    nodes[0].on('delete', () => ({ index: 7, term: 1, deleted: true }));
    expect((await runCommand(KvDelete, 'kv:delete', [key, ...at])).stdout).toBe(`${safe} deleted index 7\n`);
  });
});

test.each(['green', '', '007', '-5', 'null', ' a\\b\n"c" ', '[INFO] raftctl status', '"a"', '{"a":'])(
  '%j is stored as it is, and comes back unchanged',
  async (value) => {
    nodes[0].on('put', () => ({ index: 6, term: 1, version: 1 }));
    await runCommand(KvPut, 'kv:put', ['k', value, ...at]);
    expect(nodes[0].requests('put')).toMatchObject([{ value }]);
    nodes[0].on('get', () => ({ pair: { key: 'k', value, version: 1, modifiedIndex: 6 }, index: 6 }));
    const get = async (...more: string[]) => (await runCommand(KvGet, 'kv:get', ['k', ...more, ...at])).stdout;
    expect([await get(), await get('-q'), await get('--raw')]).toEqual([`${value}\n`, `${value}\n`, value]);
  },
);

test('kv cas takes text as the new and as the expected value', async () => {
  nodes[0].on('compareAndSet', () => ({ index: 6, term: 1, version: 2, swapped: true }));
  await runCommand(KvCas, 'kv:cas', ['k', 'red', '--expect-value', 'green', ...at]);
  const sent = { value: 'red', expect: { condition: { value: 'green' } } };
  expect(nodes[0].requests('compareAndSet')).toMatchObject([sent]);
});

test('a stored text cannot control a terminal, and passes through a pipe unchanged', () => {
  const text = '\u001b[2J\ta\r\nb\u202e\n';
  expect(printable(text, true)).toBe('\\u{1b}[2J\ta\\u{d}\nb\\u{202e}\n');
  expect(printable(text, false)).toBe(text);
  expect(printable(Uint8Array.of(0x9b, 0x41), true)).toBe('\\x9bA\n');
});

test('a local read warns if its node has no leader', async () => {
  nodes[0].on('get', () => ({ pair: { key: 'n', value: 'old', version: 1, modifiedIndex: 5 }, index: 5 }));
  const get = () => runCommand(KvGet, 'kv:get', ['n', ...at, '--consistency', 'local', '--no-discover']);
  expect(await get()).toMatchObject({ stdout: 'old\n', stderr: '' });
  nodes[0].status.leader = 0;
  const stderr = 'warning: node 1 has no leader, so its data may be old\n';
  expect(await get()).toMatchObject({ exitCode: 0, stdout: 'old\n', stderr });
});
