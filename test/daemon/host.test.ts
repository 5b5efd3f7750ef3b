import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const host = new URL('../../dist/src/daemon/host.js', import.meta.url);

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
