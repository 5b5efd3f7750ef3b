import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import SnapshotDecode from '../../commands/snapshot/decode.js';
import SnapshotDiff from '../../commands/snapshot/diff.js';
import SnapshotInspect from '../../commands/snapshot/inspect.js';
import SnapshotSave from '../../commands/snapshot/save.js';
import SnapshotVerify from '../../commands/snapshot/verify.js';
import { RaftctlError } from '../../src/base/errors.js';
import { SnapshotInfo } from '../../src/gen/raftctl/v1/cluster.js';
import { Member } from '../../src/gen/raftctl/v1/member.js';
import { memberRecords } from '../../src/node/state/member-records.js';
import { refuseTerminal } from '../../src/operations/backup/save.js';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { kvRecords } from '../kv/machine/kv-client.js';
import { snapshotFile } from '../storage/store-fixture.js';
import { documentOf, runCommand } from './run-command.js';

const folder = mkdtempSync(join(tmpdir(), 'raftctl-cli-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** A snapshot of a single-node cluster with these keys and values. */
function fileOf(name: string, values: Readonly<Record<string, string>>): string {
  const path = join(folder, name);
  const records = kvRecords(Object.entries(values));
  const members = memberRecords([Member.create({ id: 1, name: 'n1', address: '10.0.0.1:7400' })], [1]);
  writeFileSync(path, snapshotFile({ index: 50, term: 2 }, [records, members]));
  return path;
}

const monday = fileOf('monday.snap', { 'app/colour': 'green', 'app/size': '123456789012345678901234567890' });
const tuesday = fileOf('tuesday.snap', { 'app/colour': 'red', 'app/shape': '1' });

describe('snapshot save', () => {
  let nodes: [FakeNode, FakeNode, FakeNode];
  beforeEach(async () => {
    nodes = await startTrio();
  });
  afterEach(() => {
    for (const node of nodes) node.stop();
    vi.unstubAllEnvs();
  });

  /** Runs the command against a leader that sends these bytes in two chunks. */
  function save(content: Buffer, ...flags: string[]) {
    nodes[0].onStream('saveSnapshot', async function* () {
      yield { part: { $case: 'snapshot', value: SnapshotInfo.create({ bytes: content.length }) } };
      yield { part: { $case: 'chunk', value: content.subarray(0, 100) } };
      yield { part: { $case: 'chunk', value: content.subarray(100) } };
    });
    return runCommand(SnapshotSave, 'snapshot save', ['-', '-e', nodes[0].address, ...flags]);
  }

  test('writes only the bytes to stdout, and the result to stderr', async () => {
    const content = readFileSync(monday);
    const text = await save(content);
    expect([text.exitCode, text.stdout]).toEqual([0, content.toString('latin1')]);
    expect(text.stderr).toMatch(/^saved and verified {2}-\n.* index 50 {2}term 2\n {2}members n1\n {2}sha256 \w{64}\n/);
    const json = await save(content, '--json');
    expect(json.stdout).toBe(content.toString('latin1'));
    expect(JSON.parse(json.stderr)).toMatchObject({ ok: true, data: { path: '-', index: 50, verified: true } });
    expect(existsSync('-')).toBe(false);
  });

  /** The leader stops in the middle of its first `failures` snapshots. */
  function saveAfter(failures: number, ...args: string[]) {
    const content = readFileSync(monday);
    let attempts = 0;
    nodes[0].onStream('saveSnapshot', async function* () {
      yield { part: { $case: 'snapshot', value: SnapshotInfo.create({ bytes: content.length }) } };
      yield { part: { $case: 'chunk', value: content.subarray(0, 100) } };
      if (attempts++ < failures) yield new RaftctlError('E_STOPPED', 'the node is stopping', { retryable: true });
      else yield { part: { $case: 'chunk', value: content.subarray(100) } };
    });
    return runCommand(SnapshotSave, 'snapshot save', [...args, '-e', nodes[0].address]);
  }

  test('starts a file again if its source is lost', async () => {
    const path = join(folder, 'again.snap');
    expect((await saveAfter(2, path)).stderr).toBe('the node is stopping; starting again\n'.repeat(2));
    expect(readFileSync(path)).toEqual(readFileSync(monday));
  });

  const lost = join(folder, 'lost.snap');
  test.each([
    ['after three lost sources', 3, [lost]],
    ['if the named source is lost', 1, [lost, '--from', '1']],
    ['if the source of a pipe is lost', 1, ['-']],
  ])('fails %s', async (_, failures, args) => {
    const run = await saveAfter(failures, ...args);
    expect(run).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('no complete backup was saved') });
    expect(existsSync(lost)).toBe(false);
  });

  test('cuts a damaged snapshot short, and exits with 14', async () => {
    const content = Buffer.from(readFileSync(monday));
    content[120] = (content[120] ?? 0) ^ 1;
    const flipped = await save(content);
    expect(flipped.exitCode).toBe(14);
    expect(flipped.stdout.length).toBeLessThan(content.length);
    expect((await save(readFileSync(monday).subarray(0, -1))).exitCode).toBe(14);
  });

  test('is refused on a terminal', () => {
    expect(() => refuseTerminal({ isTTY: false })).not.toThrow();
    expect(() => refuseTerminal({ isTTY: true })).toThrow('a snapshot is not written to a terminal');
  });
});

test('-q prints the whole path of a file', async () => {
  expect((await runCommand(SnapshotVerify, 'snapshot verify', [monday, '-q'])).stdout).toBe(`${monday}\n`);
});

describe('snapshot inspect', () => {
  test('shows the origin and the content of a file', async () => {
    const { stdout, exitCode } = await runCommand(SnapshotInspect, 'snapshot inspect', [monday]);
    expect(exitCode).toBe(0);
    expect(stdout).toMatch(/^ID {8}50-2$/m);
    expect(stdout).toMatch(/^INDEX {5}50$/m);
    expect(stdout).toMatch(/^REVISION {2}3\nKEYS {6}2$/m);
    expect(stdout).toMatch(/^1 +n1 +voter +10\.0\.0\.1:7400$/m);
    expect(stdout).toMatch(/incarnation \?$/m);
    expect(stdout).toMatch(/^kv +app\/ {4}2 /m);
    expect(stdout).toMatch(/^member +- {7}1 /m);
  });

  test('exits with 14 if the file is damaged', async () => {
    const path = join(folder, 'cut.snap');
    writeFileSync(path, snapshotFile({ index: 50, term: 2 }, []).subarray(0, -1));
    const run = await runCommand(SnapshotInspect, 'snapshot inspect', [path, '--json']);
    expect([run.exitCode, documentOf(run).errors[0]?.code]).toEqual([14, 'E_CORRUPT']);
  });
});

describe('snapshot decode', () => {
  test('prints one document per line, and keeps every digit', async () => {
    const { stdout, exitCode } = await runCommand(SnapshotDecode, 'snapshot decode', [monday]);
    const lines = stdout.trimEnd().split('\n').slice(1);
    expect([exitCode, lines.length]).toEqual([0, 3]);
    expect(lines[1]).toContain('"value":"123456789012345678901234567890"');
    expect(JSON.parse(lines[0] ?? '')).toMatchObject({ type: 'kv', key: 'app/colour', value: 'green' });
    expect(JSON.parse(lines[2] ?? '')).toMatchObject({ type: 'member', id: 1, address: '10.0.0.1:7400', zone: null });
  });

  test('refuses single-document formats', async () => {
    const run = await runCommand(SnapshotDecode, 'snapshot decode', [monday, '--json']);
    expect([run.exitCode, documentOf(run).errors[0]?.message]).toMatchSnapshot();
  });
});

describe('snapshot diff', () => {
  test('lists the differences, and exits with 13 with --detailed-exitcode', async () => {
    const run = await runCommand(SnapshotDiff, 'snapshot diff', [monday, tuesday]);
    expect(run.exitCode).toBe(0);
    expect(run.stdout).toMatch(/^~ kv {2}app\/colour .*\n\+ kv {2}app\/shape .*\n- kv {2}app\/size .*\n1 record added/);
    const asked = await runCommand(SnapshotDiff, 'snapshot diff', [monday, tuesday, '--detailed-exitcode', '--json']);
    expect(asked.exitCode).toBe(13);
    expect(documentOf(asked).data).toMatchObject({ same: false, added: 1, removed: 1, changed: 1, truncated: false });
    const same = await runCommand(SnapshotDiff, 'snapshot diff', [monday, monday, '--detailed-exitcode']);
    expect([same.exitCode, same.stdout]).toEqual([0, 'no differences   index 50 -> 50\n']);
  });

  test('prints one line per difference, then the counts', async () => {
    const { stdout } = await runCommand(SnapshotDiff, 'snapshot diff', [monday, tuesday, '-o', 'ndjson']);
    const documents = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(documents.slice(0, 3).map(({ name }) => name)).toEqual(['app/colour', 'app/shape', 'app/size']);
    expect(documents[3]).toMatchObject({ kind: 'SnapshotDiff', data: { changed: 1, differences: [] } });
  });
});
