import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import {
  cannotWrite,
  refuseToOverwrite,
  writeDocumentFile,
  writeNewFile,
  writeWholeFile,
} from '../../src/cli/files/write-file.js';
import { saveSnapshotFile } from '../../src/cli/snapshot/save.js';
import { SnapshotInfo } from '../../src/gen/raftctl/v1/cluster.js';
import { SaveSnapshotResponse } from '../../src/gen/raftctl/v1/snapshot.js';
import { documentOf, runCommand } from './run-command.js';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'raftctl-saving-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

/** The parts of a snapshot with this content. The last part waits for `go`. */
async function* partsOf(content: string, go: Promise<void> = Promise.resolve()): AsyncGenerator<SaveSnapshotResponse> {
  const chunk = (text: string) => SaveSnapshotResponse.create({ part: { $case: 'chunk', value: Buffer.from(text) } });
  yield SaveSnapshotResponse.create({
    part: { $case: 'snapshot', value: SnapshotInfo.create({ bytes: content.length }) },
  });
  yield chunk(content.slice(0, 1));
  await go;
  yield chunk(content.slice(1));
}

const verify = async () => ({ info: { index: 1, term: 1 } });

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
    const slow = saveSnapshotFile(path, partsOf('slow', new Promise((resolve) => (go = resolve))), verify);
    await saveSnapshotFile(path, partsOf('fast'), verify);
    expect(readFileSync(path, 'utf8')).toBe('fast');
    go();
    await slow;
    expect(readFileSync(path, 'utf8')).toBe('slow');
    expect(readdirSync(folder)).toEqual(['prod.snap']);
  });

  test('is refused for an empty name or a folder', async () => {
    await expect(refuseToOverwrite('', true)).rejects.toMatchObject({ code: 'E_USAGE' });
    const path = join(folder, 'folder');
    mkdirSync(path);
    const message = `${path} cannot be replaced: it is a directory`;
    await expect(saveSnapshotFile(path, partsOf('text'), verify)).rejects.toMatchObject({ code: 'E_USAGE', message });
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
      await writeDocumentFile(join(folder, 'plan.json'), {});
      return { data: null, text: 'written' };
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
