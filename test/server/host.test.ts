import { execFileSync } from 'node:child_process';
import fs, { existsSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, test, vi } from 'vitest';
import { processMemoryBytes, sendBufferBytes } from '../../src/server/host.js';

const host = new URL('../../dist/src/server/host.js', import.meta.url);

test.runIf(process.platform === 'linux')(
  'a process knows its limit of open files, and its memory at that limit',
  () => {
    const script = `
    import { openSync } from 'node:fs';
    import { openFilesMax, processMemoryBytes } from '${host}';
    console.log(String(openFilesMax()));
    try { for (;;) openSync('/dev/null'); } catch {}
    console.log(processMemoryBytes() > 0 ? 'measured' : 'unknown');`;
    const command = 'ulimit -n 64 && exec "$0" --input-type=module --eval "$1"';
    expect(execFileSync('sh', ['-c', command, process.execPath, script], { encoding: 'utf8' })).toBe('64\nmeasured\n');
  },
);

test('the memory of a process leaves out mapped files', () => {
  const read = vi.spyOn(fs, 'readFileSync').mockReturnValue('VmRSS:\t 900 kB\nRssAnon:\t 100 kB\nRssFile:\t 800 kB\n');
  syncBuiltinESMExports();
  const bytes = processMemoryBytes();
  read.mockRestore();
  syncBuiltinESMExports();
  expect(bytes).toBe(100 * 1024);
});

const sendBufferSizes = '/proc/sys/net/ipv4/tcp_wmem';

test.runIf(existsSync(sendBufferSizes))('the limit of a send buffer is the last of its three sizes', () => {
  expect(sendBufferBytes()).toBe(Number(execFileSync('cut', ['-f3', sendBufferSizes], { encoding: 'utf8' })));
});
