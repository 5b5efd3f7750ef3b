import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import type { Download } from '../../src/clusters/snapshots.js';
import { saveSnapshotFile } from '../../src/operations/backup/save.js';
import {
  cannotWrite,
  refuseToOverwrite,
  writeDocumentFile,
  writeNewFile,
  writeWholeFile,
} from '../../src/output/write-file.js';
import { snapshotFile } from '../storage/snapshot-bytes.js';
import { documentOf, runCommand } from './run-command.js';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'raftctl-saving-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const snapshotAt = (index: number) => snapshotFile({ index }, []);

/** The download of a snapshot at this index. Its end waits for `go`. */
function downloadAt(index: number, go: Promise<void> = Promise.resolve()): Download {
  const content = snapshotAt(index);
  async function* chunks() {
    yield content.subarray(0, 1);
    await go;
    yield content.subarray(1);
  }
  return { chunks: chunks(), bytes: content.length, cancel() {} };
}

test.each([
  ['ENOSPC', 'E_DISK', 'no space is left on the disk'],
  ['ENOTDIR', 'E_USAGE', 'a part of the path is not a directory'],
])('a write that fails with %s is %s', (errno, code, reason) => {
  const fail = () => cannotWrite('plan.json')(Object.assign(new Error(errno), { code: errno }));
  expect(fail).toThrow(expect.objectContaining({ code, message: `plan.json cannot be written: ${reason}` }));
});

test('a link or a device is never replaced', async () => {
  const link = join(folder, 'link');
  symlinkSync('elsewhere', link);
  await expect(writeWholeFile(link, 0o600, async () => {})).rejects.toThrow('is a symbolic link');
  await expect(refuseToOverwrite('/dev/null', true)).rejects.toThrow('not a regular file');
});

test('a file named - is never created', async () => {
  const refusal = { code: 'E_USAGE', message: 'this is written to a file, and not to standard output' };
  await expect(refuseToOverwrite('-', false)).rejects.toMatchObject(refusal);
  await expect(writeWholeFile('-', 0o600, async () => undefined)).rejects.toMatchObject(refusal);
  expect(() => writeNewFile('-', 'a key', 0o600)).toThrow(refusal.message);
});

describe('saving a snapshot', () => {
  test('twice at once under one name corrupts neither file', async () => {
    const path = join(folder, 'prod.snap');
    let go = () => {};
    const slow = saveSnapshotFile(path, downloadAt(1, new Promise((resolve) => (go = resolve))));
    await saveSnapshotFile(path, downloadAt(2));
    expect(readFileSync(path)).toEqual(snapshotAt(2));
    go();
    await slow;
    expect(readFileSync(path)).toEqual(snapshotAt(1));
    expect(readdirSync(folder)).toEqual(['prod.snap']);
  });

  test('leaves no file if it lacks the announced hash', async () => {
    const saving = saveSnapshotFile(join(folder, 'prod.snap'), { ...downloadAt(1), sha256: '00' });
    await expect(saving).rejects.toThrow('does not have the announced SHA-256');
    expect(readdirSync(folder)).toEqual([]);
  });

  test('is refused for an empty name or a folder', async () => {
    await expect(refuseToOverwrite('', true)).rejects.toMatchObject({ code: 'E_USAGE' });
    const path = join(folder, 'folder');
    mkdirSync(path);
    const message = `${path} cannot be replaced: it is a directory`;
    await expect(saveSnapshotFile(path, downloadAt(1))).rejects.toMatchObject({ code: 'E_USAGE', message });
    expect(readdirSync(folder)).toEqual(['folder']);
  });
});

describe('the exit code says whether the file is there', () => {
  afterEach(() => vi.restoreAllMocks());

  /** Makes the nth flush fail. The file is flushed first, and then its folder. */
  async function failFlush(nth: number): Promise<void> {
    await using handle = await open(folder, 'r');
    const sync = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync');
    if (nth === 2) sync.mockResolvedValueOnce();
    sync.mockRejectedValueOnce(Object.assign(new Error('EIO'), { code: 'EIO', syscall: 'fsync' }));
  }

  class Write extends BaseCommand<typeof Write> {
    async execute() {
      const written = [await writeDocumentFile(join(folder, 'plan.json'), {})];
      return { data: null, written, text: 'written' };
    }
  }

  test('1 if its content cannot be flushed', async () => {
    await failFlush(1);
    const run = await runCommand(Write, 'write', []);
    expect(run).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('plan.json cannot be written') });
    expect(readdirSync(folder)).toEqual([]);
  });

  test('0, with a warning, if only its folder cannot be flushed', async () => {
    await failFlush(2);
    const run = await runCommand(Write, 'write', ['--json']);
    expect(documentOf(run)).toMatchObject({ exitCode: 0, warnings: [{ code: 'W_NOT_FLUSHED' }] });
    expect(readdirSync(folder)).toEqual(['plan.json']);
  });

  test.runIf(existsSync('/dev/full'))('12 if only the result cannot be printed', () => {
    const token = join(folder, 'token');
    const argv = ['bin/raftctl.js', 'auth', 'token', 'ci', '--role', 'viewer', '--out', token];
    const run = spawnSync('sh', ['-c', '"$@" >/dev/full', 'sh', process.execPath, ...argv], { encoding: 'utf8' });
    expect(run).toMatchObject({ status: 12, stderr: expect.stringContaining(`${token} is written`) });
  });
});
