/**
 * Drills of sound backups from 100 KB to 50 MB must all pass. A race of the copy's start shows only at some sizes and
 * loads, so the sizes grow evenly on a logarithmic scale, and the drills run alone or three at once.
 *
 * DRILLS=20 lowers their number, and DRILL_MB=3 the largest size. One of four is of etcd.
 */
import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { randomInt, seededRandom } from '../../src/base/random.js';
import { createClient } from '../../src/client/index.js';
import { afterThisTest } from '../clean-up.js';
import { ending, startBinary } from '../harness/binary.js';
import { hasPrograms, seed } from '../harness/environment.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

const drills = Number(process.env['DRILLS'] ?? 200);
const [bytesMin, bytesMax] = [100_000, Number(process.env['DRILL_MB'] ?? 50) * 1_000_000];
const DRILLS_PER_SIZE = 4;
/** A little more than a file needs for a key, besides its value. */
const KEY_BYTES = 150;

test(`${drills} drills of sound backups up to ${bytesMax} bytes pass`, { timeout: drills * 60_000 }, async () => {
  const cluster = await InProcessCluster.start({ ids: [1], voters: [1] });
  const client = createClient({ endpoints: [cluster.address(1)], timeoutMs: 60_000 });
  afterThisTest(async () => {
    client.close();
    await cluster.close();
  });
  const drill = async (file: string) => {
    const child = startBinary(['snapshot', 'drill', file], cluster.folder);
    const [stdout, stderr, { exitCode }] = await Promise.all([text(child.stdout!), text(child.stderr!), ending(child)]);
    const isProven = exitCode === 0 && stdout.includes(`${keys} keys as saved`);
    return isProven ? 'proven' : `${file} of ${bytes} bytes, seed ${seed}: exit ${exitCode}\n${stdout}${stderr}`;
  };
  const random = seededRandom(seed);
  const other = hasPrograms('etcd', 'etcdutl') ? 'etcd.db' : 'own.snap';
  const sizes = Math.ceil(drills / DRILLS_PER_SIZE);
  const results: string[] = [];
  let [keys, bytes] = [0, 0];
  for (let step = 0; step < sizes; step++) {
    const wanted = bytesMin * (bytesMax / bytesMin) ** (step / Math.max(1, sizes - 1));
    while (bytes < wanted) {
      const valueBytes = randomInt(random, 100, 4000);
      const length = Math.min(2000, Math.ceil((wanted - bytes) / (valueBytes + KEY_BYTES)));
      for (let left = length; left > 0; left -= 200)
        await Promise.all(
          Array.from({ length: Math.min(left, 200) }, () => client.kv.put(`k${keys++}`, randomBytes(valueBytes))),
        );
      await cluster.succeed(['snapshot', 'save', 'own.snap', '--overwrite']);
      bytes = statSync(join(cluster.folder, 'own.snap')).size;
    }
    const exported = await cluster.execute(['snapshot', 'export', 'own.snap', 'etcd.db', '--overwrite']);
    expect(exported.exitCode, exported.stderr).toBe(0);
    for (const files of [['own.snap'], ['own.snap', 'own.snap', other]])
      results.push(...(await Promise.all(files.slice(0, drills - results.length).map(drill))));
    expect(results.filter((result) => result !== 'proven')).toEqual([]);
  }
  expect(results).toHaveLength(drills);
});
