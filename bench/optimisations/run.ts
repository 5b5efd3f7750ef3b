import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { oneOf, positiveNumber, readOptions, runCommand, text, wholeNumber } from '../../test/command-line/options.js';
import { type RaftctlCluster, startCluster } from '../clusters/raftctl-cluster.js';
import { measureLoad } from '../compare/measure-load.js';
import { markdownTable, short } from '../figures/markdown-table.js';
import { median, medianError } from '../figures/median.js';
import { writeResults } from '../figures/write-results.js';
import { callKinds } from '../generator/calls.js';
import { Generators } from '../generator/generators.js';
import { copyBuild, plainClasses } from './plain-builds.js';

const USAGE = `npm run bench -- optimisations [--without ${Object.keys(plainClasses)}] [--mode write,read,stream]
                                [--rounds 8] [--seconds 0.5] [--first-load 3] [--bytes 256] [--port BASE] [--out FILE]

The processor time that three nodes need for one call, with and without an optimisation. Each variant of this build runs
its own cluster, and the clusters take turns. A+B removes two optimisations at once. The row "control" is a second
cluster of the unchanged build: its difference is noise. Each load first runs unmeasured for --first-load seconds.
`;

/** The processor time of all nodes for one call, in one turn. */
interface Turn {
  readonly variant: string;
  readonly kind: string;
  readonly micros: number;
}

await runCommand(async () => {
  const values = readOptions(USAGE, {
    ...{ without: text, mode: text, rounds: text, seconds: text, 'first-load': text },
    ...{ bytes: text, port: text, out: text },
  });
  const names = Object.keys(plainClasses);
  const variants = new Map<string, readonly string[]>().set('as built', []).set('control', []);
  for (const set of values.without?.split(',') ?? names) {
    const replaced = set.split('+').map((name) => oneOf('without', name, names));
    variants.set(`without ${set}`, replaced);
  }
  const modes = [...callKinds, 'stream'] as const;
  const kinds = (values.mode ?? 'write,read,stream').split(',').map((mode) => oneOf('mode', mode, modes));
  const rounds = wholeNumber('rounds', values.rounds ?? '8', 2);
  const measureMs = positiveNumber('seconds', values.seconds ?? '0.5') * 1000;
  const firstLoadMs = positiveNumber('first-load', values['first-load'] ?? '3') * 1000;
  const load = { valueBytes: wholeNumber('bytes', values.bytes ?? '256', 2), inFlight: 64, keys: 100 };
  const portBase = wholeNumber('port', values.port ?? '7900', 1024, 65_000);

  using folder = mkdtempDisposableSync(join(tmpdir(), 'raftctl-optimisations-'));
  await using cleanUp = new AsyncDisposableStack();
  const generators = cleanUp.adopt(new Generators(1), (started) => started.stop());
  const clusters: [string, RaftctlCluster][] = [];
  for (const [variant, replaced] of variants) {
    const build = copyBuild(join(folder.path, String(clusters.length)), replaced);
    const cluster = await startCluster({ nodes: 3, portBase: portBase + 10 * clusters.length, build });
    cleanUp.defer(() => cluster.stop());
    clusters.push([variant, cluster]);
    // Writes come first, because reads need keys.
    for (const kind of new Set(['write' as const, ...kinds])) {
      await measureLoad(cluster, generators, { ...load, kind, warmUpMs: 0, measureMs: firstLoadMs });
    }
  }

  const turns: Turn[] = [];
  for (let round = 1; round <= rounds; round++) {
    for (const kind of kinds) {
      for (const [variant, cluster] of clusters) {
        const figures = await measureLoad(cluster, generators, { ...load, kind, warmUpMs: measureMs / 4, measureMs });
        if (figures.perSecond === 0 || Object.keys(figures.errors).length > 0) {
          throw new Error(`${variant}, ${kind}: calls failed or stalled: ${JSON.stringify(figures.errors)}`);
        }
        turns.push({ variant, kind, micros: figures.leaderMicros + figures.followersMicros });
      }
    }
    // A turn leaves work to the disk, so each cluster takes each place in the order.
    clusters.push(...clusters.splice(0, 1));
    process.stderr.write(`round ${round} of ${rounds}\n`);
  }
  const rows = [...variants.keys()].map((variant) => [variant, ...kinds.map((kind) => cell(turns, variant, kind))]);
  process.stdout.write(markdownTable(['processor time per call', ...kinds], rows));
  writeResults(values.out, { ...load, rounds, measureMs, turns });
});

/** The median time, and the median difference from the unchanged build in the same round, with its uncertainty. */
function cell(turns: readonly Turn[], variant: string, kind: string): string {
  const microsOf = (name: string) => turns.filter((t) => t.variant === name && t.kind === kind).map((t) => t.micros);
  const [own, base] = [microsOf(variant), microsOf('as built')];
  const time = `${short(median(own))} µs`;
  if (variant === 'as built') return time;
  const percents = own.map((micros, round) => 100 * (micros / (base[round] ?? micros) - 1));
  const change = median(percents).toLocaleString('en-US', { signDisplay: 'always', maximumFractionDigits: 1 });
  return `${time}, ${change} % ±${medianError(percents)?.toFixed(1)}`;
}
