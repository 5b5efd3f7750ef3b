import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { sendBufferBytes } from '../../src/server/host.js';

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

const sendBufferSizes = '/proc/sys/net/ipv4/tcp_wmem';

test.runIf(existsSync(sendBufferSizes))('the limit of a send buffer is the last of its three sizes', () => {
  expect(sendBufferBytes()).toBe(Number(execFileSync('cut', ['-f3', sendBufferSizes], { encoding: 'utf8' })));
});
