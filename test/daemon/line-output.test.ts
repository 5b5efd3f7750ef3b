import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { LineOutput } from '../../src/daemon/line-output.js';
import { stderrLogger } from '../../src/daemon/log.js';

const { O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;

let folder: string;
let pipe: string;
let open: number[];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'raftctl-lines-'));
  pipe = join(folder, 'pipe');
  execFileSync('mkfifo', [pipe]);
  open = [];
});
afterEach(() => {
  for (const fd of open) closeSync(fd);
  rmSync(folder, { recursive: true });
});

function openPipe(flags: number): number {
  const fd = openSync(pipe, flags | O_NONBLOCK);
  open.push(fd);
  return fd;
}

/** The contents of the pipe. */
function readPipe(reader: number): string {
  const bytes = Buffer.alloc(1024 * 1024);
  try {
    return bytes.toString('utf8', 0, readSync(reader, bytes));
  } catch {
    return '';
  }
}

const numbered = (count: number) => Array.from({ length: count }, (_, at) => `line ${at} ${'x'.repeat(at % 90)}\n`);

test('lines wait while a pipe is not read, and arrive whole and in order', async () => {
  const reader = openPipe(O_RDONLY);
  const output = new LineOutput(openPipe(O_WRONLY), 1024 * 1024);
  const lines = numbered(5000);
  for (const line of lines) expect(output.write(line)).toBe(true);
  let read = '';
  await expect
    .poll(() => {
      read += readPipe(reader);
      return read.length;
    })
    .toBe(lines.join('').length);
  expect(read).toBe(lines.join(''));
});

test('a line that does not fit is dropped, counted and reported later', async () => {
  const reader = openPipe(O_RDONLY);
  const logger = stderrLogger({ level: 'error', format: 'json', base: {} }, openPipe(O_WRONLY));
  const written = 10_000;
  for (let count = 0; count < written; count++) logger.error('a line', { count });
  const { droppedLines = 0 } = logger;
  expect(droppedLines).toBeGreaterThan(0);

  let read = '';
  await expect
    .poll(() => {
      read += readPipe(reader);
      return read;
    })
    .toContain('log lines were dropped');
  const lines = read
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(lines.slice(0, -1).map(({ count }) => count)).toEqual([...Array(written - droppedLines).keys()]);
  expect(lines.at(-1)).toMatchObject({ lines: droppedLines });
});

test('a pipe without a reader takes lines again when one comes', async () => {
  const first = openSync(pipe, O_RDONLY | O_NONBLOCK);
  const output = new LineOutput(openPipe(O_WRONLY), 1024);
  closeSync(first);
  output.write('to nobody yet\n');
  await expect.poll(() => output.problem).toContain('EPIPE');
  const reader = openPipe(O_RDONLY);
  await expect.poll(() => readPipe(reader)).toBe('to nobody yet\n');
});

test('a full disk blocks neither the process nor its exit', async () => {
  const fd = openSync('/dev/full', O_WRONLY);
  open.push(fd);
  const output = new LineOutput(fd, 1024);
  output.write('a line\n');
  await output.close();
  expect(output.problem).toContain('ENOSPC');
  output.flushSync();
});

test('buffered lines are written at exit', async () => {
  const reader = openPipe(O_RDONLY);
  const output = new LineOutput(openPipe(O_WRONLY), 1024);
  output.write('first\n');
  output.write('last words\n');
  output.flushSync();
  expect(readPipe(reader)).toContain('last words\n');
  // Otherwise a retry would write to the next socket that gets this descriptor, in another test.
  await output.close();
});
