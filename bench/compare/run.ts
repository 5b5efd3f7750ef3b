import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  flag,
  oneOf,
  positiveNumber,
  readOptions,
  runCommand,
  text,
  UsageError,
  wholeNumber,
  wholeNumbers,
} from '../../test/command-line/options.js';
import { etcdVersion, startEtcd } from '../clusters/etcd-cluster.js';
import type { MeasuredCluster, System } from '../clusters/measured-cluster.js';
import { startCluster } from '../clusters/raftctl-cluster.js';
import { writeResults } from '../figures/write-results.js';
import { callForms, callKinds } from '../generator/calls.js';
import { Generators } from '../generator/generators.js';
import { type Contender, comparisonTable, errorLines, type Load, type Run } from './comparison.js';
import { measureLoad } from './measure-load.js';

const USAGE = `npm run bench:compare -- [--etcd PATH | --against DIR | --no-etcd] [--rounds 5] [--seconds 3] [--in-flight 1,16,64,256,1000] [--bytes 256]
                         [--mode write,read,read-lease,read-local,stream] [--rate N] [--nodes 3] [--keys 1000]
                         [--first-load 20] [--generators 1] [--dir DIR] [--port BASE] [--out FILE]

A cluster of raftctl and one of etcd in turns, under the same load from the same generator: real processes, one disk, every write flushed by a
majority, a tick of 100 ms and an election timeout of 1 s in both. They change turns with every load, so that both meet the same machine, and who
comes first changes with every round, since the load before leaves work to the disk. Who is not asked is idle. The first loads of each,
--first-load seconds with 64 calls under way and as long with one, are not measured, nor is the first half of any other: code is cold, and reads
need keys. --against DIR takes another build of raftctl in the place of etcd: what a change has gained is seen where both meet the same machine.
--rounds 100 --seconds 0.4 tells a gain of two percent from noise, if a second run says the same: processes of one build differ by one.
--rate N makes calls at a fixed rate instead of as fast as they are answered.
`;

await runCommand(main);

async function main(): Promise<void> {
  const values = readOptions(USAGE, {
    ...{ etcd: text, against: text, 'no-etcd': flag, rounds: text, seconds: text, 'in-flight': text, bytes: text },
    ...{ mode: text, rate: text, 'first-load': text, nodes: text, keys: text, generators: text },
    ...{ dir: text, port: text, out: text },
  });
  const loads: Load[] = (values.mode ?? 'write').split(',').flatMap((mode) => {
    const kind = oneOf('mode', mode, [...callKinds, 'stream']);
    const levels = kind === 'stream' ? [1] : wholeNumbers('in-flight', values['in-flight'] ?? '1,16,64,256,1000', 1);
    const sizes = wholeNumbers('bytes', values.bytes ?? '256', 1);
    return sizes.flatMap((valueBytes) => levels.map((inFlight) => ({ kind, valueBytes, inFlight })));
  });
  const rounds = wholeNumber('rounds', values.rounds ?? '5', 1);
  const measureMs = positiveNumber('seconds', values.seconds ?? '3') * 1000;
  const firstLoadMs = wholeNumber('first-load', values['first-load'] ?? '20', 1) * 1000;
  const nodes = wholeNumber('nodes', values.nodes ?? '3', 1, 9);
  const portBase = wholeNumber('port', values.port ?? '7900', 1024, 65_000);
  const keys = wholeNumber('keys', values.keys ?? '1000', 1);
  const perSecond = values.rate === undefined ? undefined : wholeNumber('rate', values.rate, 1);
  const { etcd = 'etcd', against, dir } = values;
  if (against !== undefined && !existsSync(join(against, 'dist'))) {
    throw new UsageError(`--against: there is no build of raftctl in ${against}: npm ci && npm run build`);
  }
  const version = values['no-etcd'] || against !== undefined ? undefined : etcdVersion(etcd);
  const clusters = new Map<Contender, MeasuredCluster>();
  const runs: Run[] = [];
  const generators = new Generators(wholeNumber('generators', values.generators ?? '1', 1, 64));
  try {
    clusters.set('raftctl', await startCluster({ nodes, portBase, dir }));
    const beside = { nodes, portBase: portBase + 100, dir };
    if (version !== undefined) clusters.set('etcd', await startEtcd({ ...beside, etcd }));
    if (against !== undefined) clusters.set('other', await startCluster({ ...beside, build: against }));
    const valueBytes = Math.max(...loads.map((load) => load.valueBytes));
    for (const cluster of clusters.values()) {
      // A node runs different code with one call in flight than with many.
      for (const inFlight of [64, 1]) {
        const first: Load = { kind: 'write', valueBytes, inFlight };
        await measureLoad(cluster, generators, { ...first, keys, warmUpMs: 0, measureMs: firstLoadMs });
      }
    }
    const contenders = [...clusters];
    for (let round = 1; round <= rounds; round++) {
      for (const load of loads) {
        for (const [contender, cluster] of contenders) {
          const asked = loadFor(cluster.system, load);
          if (asked === undefined) continue;
          // Warm up the JIT for this load.
          const times = { warmUpMs: measureMs, measureMs };
          const figures = await measureLoad(cluster, generators, { ...asked, ...times, keys, perSecond });
          runs.push({ contender, round, load, figures });
        }
      }
      contenders.reverse();
      process.stderr.write(`round ${round} of ${rounds}\n`);
    }
  } finally {
    await generators.stop();
    for (const cluster of clusters.values()) await cluster.stop();
  }
  process.stdout.write(`${comparisonTable(loads, runs)}${errorLines(runs)}`);
  writeResults(values.out, { etcd: version, nodes, rounds, measureMs, keys, perSecond, runs });
}

/**
 * The workload for a system; undefined if it has no equivalent. A stream is compared with etcd's single writes at their
 * best concurrency.
 */
function loadFor(system: System, load: Load): Load | undefined {
  if (system === 'etcd' && load.kind === 'stream') return { ...load, kind: 'write', inFlight: 256 };
  return system === 'etcd' && !(load.kind in callForms.etcd) ? undefined : load;
}
