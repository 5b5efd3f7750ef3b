import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest';
import { toSavedPlan } from '../../src/cli/health/saved-plan.js';
import { parseTxn } from '../../src/cli/kv/txn-input.js';
import { storedText } from '../../src/cli/kv/values.js';
import { readToken } from '../../src/clusters/access/credential-files.js';
import { findContext } from '../../src/clusters/choosing/contexts.js';
import { toObservation } from '../../src/clusters/raftctl/diagnosis/observation.js';
import { matchMembers, readSpec, specText } from '../../src/operations/members/member-file.js';
import { sealDocument } from '../../src/planning/recovery/index.js';
import { collected } from '../planning/recovery/collected.js';
import { snapshotFile } from '../storage/snapshot-bytes.js';
import { allCommands } from './all-commands.js';
import { runCommand } from './run-command.js';
import { steady } from './views.js';

const commands = await allCommands();
const folder = mkdtempSync(join(tmpdir(), 'raftctl-input-'));
const { stdin: ownStdin } = process;
const runs = { numRuns: 200 };

afterEach(() => {
  Object.defineProperty(process, 'stdin', { value: ownStdin, configurable: true });
  vi.unstubAllEnvs();
});
afterAll(() => rmSync(folder, { recursive: true }));

function fileWith(content: string | Uint8Array): string {
  const path = join(folder, 'input');
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

function pipeIn(content: string | Uint8Array): string {
  Object.defineProperty(process, 'stdin', { value: Readable.from([Buffer.from(content)]), configurable: true });
  return '-';
}

/** Runs a command line in which `%` stands for the path. */
function run(id: string, line: string, path: string) {
  const argv = line.split(' ').map((word) => (word === '%' ? path : word));
  return runCommand(commands.get(id)!, id, argv);
}

const head = 'apiVersion: raftctl/v1\nkind: MemberSpec\n';
const members = `${head}voters:\n  - id: 1\n    name: n1\n    priority: 5\n`;
const facts = JSON.stringify(sealDocument('RecoveryFacts', collected({ id: 1, terms: [1], commit: 1 })), null, 2);

describe('a file of another format is named', () => {
  const readers = [
    ['member:apply', '% -e 127.0.0.1:1'],
    ['member:diff', '-f % -e 127.0.0.1:1'],
    ['what-if', '--during % -e 127.0.0.1:1'],
    ['kv:txn', '% -e 127.0.0.1:1'],
    ['bench:compare', '% %'],
    ['recover:plan', '% --lost 2 --dry-run'],
    ['recover:apply', '% --data-dir none'],
    ['recover:verify', '% -e 127.0.0.1:1'],
    ['snapshot:restore:apply', '% --snapshot none --data-dir none'],
    ['node:start', '--config %'],
  ] as const;

  test.each(readers)('by %s, in a file and on standard input', async (id, line) => {
    const formats = [
      [gzipSync(facts), 'a gzip file'],
      [Buffer.from('504b030414000000', 'hex'), 'a zip archive'],
      [snapshotFile({}, []), 'a snapshot'],
    ] as const;
    for (const [content, name] of formats) {
      const named = (source: string) => ({
        exitCode: 2,
        stderr: expect.stringContaining(`${source} is ${name}, and not`),
      });
      expect(await run(id, line, fileWith(content))).toMatchObject(named('input'));
      expect(await run(id, line, pipeIn(content))).toMatchObject(named('standard input'));
    }
  });

  test.each([
    ['member:apply', members, 'is a member file, and not a plan of a membership change\nhint: raftctl member apply -f'],
    ['what-if', members, 'is a member file, and not a plan'],
    ['member:diff', facts, 'is a file of recover collect, and not a member file'],
    ['recover:apply', facts, 'is a file of recover collect, and not a recovery plan'],
    ['bench:compare', facts, 'is a file of recover collect, and not a result of bench run'],
    ['recover:plan', '{"apiVersion":"raftctl/v1","kind":"RecoveryFacts","ok":true}', 'is the output of a command'],
    ['recover:plan', `\`\`\`json\n${facts}\n\`\`\``, 'line 1: this is a code fence'],
    ['recover:plan', facts.replace('  "kind"', '\u00a0 "kind"'), 'line 2: it has a no-break space'],
    ['member:apply', '\n', 'is empty'],
  ])('by %s: case %#', async (id, content, sentence) => {
    const [, line] = readers.find(([reader]) => reader === id)!;
    expect(await run(id, line, fileWith(content))).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining(sentence),
    });
  });
});

describe('-', () => {
  test('is standard input', async () => {
    expect((await readSpec(pipeIn(members))).voters).toMatchObject([{ id: 1, name: 'n1' }]);
  });

  test('may hold a token, for each connection of the command', async () => {
    const path = pipeIn('\ufeffsecret\r\n');
    expect([await readToken(path), await readToken(path)]).toEqual(['secret', 'secret']);
  });

  test('is read only once', async () => {
    const { exitCode, stderr } = await run('recover:plan', '% % --lost 2 --dry-run', pipeIn(facts));
    expect([exitCode, stderr]).toMatchSnapshot();
  });

  test.each([
    ['status', '--cacert %'],
    ['node:start', '--id 1 --data-dir none --trace %'],
    ['recover:apply', 'plan --data-dir none --snapshot %'],
  ])('is refused by %s %s', async (id, line) => {
    const { exitCode, stderr } = await run(id, line, '-');
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining('this must be a file, and not standard input')]);
  });
});

describe('a member file', () => {
  const wantedIn = async (text: string) => [...matchMembers([], await readSpec(fileWith(text)), 'joint').wanted];

  test.each([
    ['quoted numbers', members.replace(/ (\d)$/gm, ' "$1"')],
    ['carriage returns as line ends', `# prod\n${members}`.replaceAll('\n', '\r')],
    ['document markers', `---\n${members}---\n`],
    ['a byte order mark and CRLF', `\ufeff${members.replaceAll('\n', '\r\n')}`],
    ['pasted characters in a comment', `# \u201cprod\u201d\u00a0[[[\n${members}`],
  ])('with %s is read like a clean one', async (_, text) => {
    expect(await wantedIn(text)).toEqual([[1, { set: 'voter', name: 'n1', address: null, zone: null, priority: 5 }]]);
  });

  test('may have a long id, and digits as a name or a zone', async () => {
    const text = `${head}voters: [{id: "12345678901", name: n007, zone: 001}]`;
    expect(await wantedIn(text)).toMatchObject([[12_345_678_901, { zone: '001' }]]);
  });

  test('keeps an id of etcd that looks like a number', async () => {
    const { voters } = await readSpec(fileWith(`${head}voters: [{id: 12345e7890123456}]`));
    expect(voters).toMatchObject([{ id: '12345e7890123456' }]);
  });

  test.each([
    [`\`\`\`yaml\n${members}\`\`\`\n`, 'line 1: this is a code fence'],
    [members.replace('name: ', 'name:\u00a0'), 'line 5: it has a no-break space'],
    [members.replace('    name', '\u00a0\u00a0\u00a0\u00a0name'), 'line 5: it has a no-break space'],
    [members.replace('n1', 'n1\u200b'), 'line 5: it has an invisible character'],
    [members.replace('n1', '\u201cn1\u201d'), 'line 5: it has a typographic quote'],
    [members.replace('- id', '\u2013 id'), 'line 4: it has a long dash'],
    [Buffer.from(members, 'utf16le').toString(), 'line 1: it has a zero byte: it is UTF-16'],
    [`${members}---\n${members}`, 'line 7: a second document'],
    [`${head}voters: &a [{id: 1}]\nlearners: *a`, 'line 4: aliases are not read'],
  ])('names the cause: case %#', async (text, sentence) => {
    await expect(readSpec(fileWith(text))).rejects.toThrow(sentence);
  });

  test('is read as it was exported, with any name', async () => {
    const unit = fc.constantFrom(...'a1 :-#"\'`~\u00a0\u200b\u201c\u2013\r\n');
    await fc.assert(
      fc.asyncProperty(fc.oneof(fc.string({ unit }), fc.constantFrom('null', 'true', '1e3')), async (name) => {
        const voters = [{ id: 1, name, address: undefined, zone: undefined, priority: -1 }];
        const text = await specText({ clusterId: '0'.repeat(32), voters, learners: [] });
        expect(await readSpec(fileWith(text))).toMatchObject({ clusterId: '0'.repeat(32), voters });
      }),
      runs,
    );
  });
});

test('a context may have quoted switches, and a cluster id of digits', async () => {
  const path = fileWith(`contexts: {1: {protected: "true", clusterId: ${'1'.repeat(32)}}}`);
  expect(await findContext('1', { own: [path] })).toMatchObject({ protected: true, clusterId: '1'.repeat(32) });
});

describe('input past a limit is refused before the rest is parsed', () => {
  const lines = (count: number, line: (at: number) => string) =>
    Array.from({ length: count }, (_, at) => line(at)).join('\n');

  test.each([
    [lines(40_000, (at) => `k${at}: 1`), /line 14\d{3}: the file is too long/],
    ['["]",'.repeat(10_000), /line 1: it is nested too deep/],
    [`${head}voters:\n${lines(300, (at) => `- id: ${at + 1}`)}`, /voters has more than 256 members/],
  ])('in YAML: case %#', async (text, sentence) => {
    await expect(readSpec(fileWith(text))).rejects.toThrow(sentence);
  });

  test('in a transaction', () => {
    expect(parseTxn(`\n${lines(128, (at) => `put ${at} v`)}`).success).toHaveLength(128);
    expect(() => parseTxn(`\n${lines(200, (at) => `put ${at} v`)}\nnonsense`)).toThrowErrorMatchingSnapshot();
    expect(() => parseTxn(`\nput ${'a '.repeat(100)}"`)).toThrowErrorMatchingSnapshot();
  });

  test('in a saved plan', () => {
    const safety = Array.from({ length: 300 }, () => ({ phase: 'now', sets: [{ voters: [1, 2, 3] }] }));
    expect(() => toSavedPlan('plan', { safety }, toObservation(steady()))).toThrow('holds no plan');
  });
});

test('a transaction does not store typographic quotes that were meant as quotes', () => {
  expect(() => parseTxn('\nput a \u201cb\u201d')).toThrowErrorMatchingSnapshot();
  expect(parseTxn('\nput a "\u201cb\u201d"').success).toMatchObject([{ value: Buffer.from('\u201cb\u201d') }]);
});

test('a listed key is unambiguous: a transaction reads the same bytes back', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'\\nxfu{1b} \n\t\r\u001b\u202eä'), minLength: 1 });
  await fc.assert(
    fc.property(fc.oneof(text, fc.uint8Array({ minLength: 1 })), (key) => {
      expect(parseTxn(`\nget "${storedText(key)}"`).success).toMatchObject([{ key: Buffer.from(key) }]);
    }),
    runs,
  );
});

test('a large file is not parsed unless it says that it is a collected file', async () => {
  const { stderr } = await run('recover:plan', '% --lost 2 --dry-run', fileWith(`[${'{},'.repeat(1e6)}{}]`));
  expect(stderr).toContain('is other text, and not a file of recover collect');
});

test.each(['x4', 'xg0', '400', '08', 'u12', 'u{}', 'u{1', 'u{110000}', 'U00110000', 'q'])(
  '\\%s is not an escape',
  (code) => {
    expect(() => parseTxn(`\nget "\\${code}"`)).toThrow('is not an escape');
  },
);
