import { once } from 'node:events';
import { createWriteStream, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { expect, test } from 'vitest';
import { afterThisTest } from '../clean-up.js';
import { startBinary, temporaryFolder } from '../harness/binary.js';
import { recorded } from '../logs/recorded.js';

const bytesWanted = 1e9;

/** A real night again and again, with slow requests of many callers and keys between its lines. */
function* repeated(lines: readonly string[]): Iterable<string> {
  for (let [bytes, at] = [0, 0]; bytes < bytesWanted;) {
    const block = lines.flatMap((line) =>
      Array.from({ length: 50 }, (_, place) => {
        const ts = new Date(1.7e12 + 20 * at++).toISOString();
        if (place === 0) return line.replace(/"ts":"[^"]*"/, `"ts":"${ts}"`);
        const request = {
          'time spent': `${300 + (at % 900)}ms`,
          remote: `10.${at % 200}.${at % 251}.1:4000`,
          'request content': `key:"/registry/r${at % 977}/n/${at}" `,
        };
        return JSON.stringify({
          level: 'warn',
          ts,
          caller: 'v3rpc/interceptor.go:202',
          msg: 'request stats',
          'start time': ts,
          ...request,
        });
      }),
    );
    const chunk = `${block.join('\n')}\n`;
    bytes += chunk.length;
    yield chunk;
  }
}

test('1 GB of logs is read in 300 MiB', { timeout: 600_000 }, async () => {
  const folder = temporaryFolder();
  afterThisTest(folder.remove);
  const file = createWriteStream(join(folder.path, 'etcd.log'));
  for (const chunk of repeated(recorded('etcd-3.7').files['infra1']!))
    if (!file.write(chunk)) await once(file, 'drain');
  await finished(file.end());

  const startMs = performance.now();
  const child = startBinary(['history', '--logs', 'etcd.log', '--json'], folder.path);
  let peakKib = 0;
  const sampler = setInterval(() => {
    peakKib = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1] ?? peakKib);
  }, 100);
  child.once('exit', () => clearInterval(sampler));
  const { summary } = JSON.parse(await text(child.stdout!)).data;
  process.stdout.write(
    `${summary.lines} lines in ${Math.round(performance.now() - startMs)} ms and ${peakKib >> 10} MiB\n`,
  );
  // Of each 50 lines, 49 are slow requests.
  expect(summary.linesNotUnderstood).toBeLessThan(summary.lines / 50);
  expect(peakKib).toBeLessThan(300 * 1024);
});
