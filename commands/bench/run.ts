import { Flags } from '@oclif/core';
import { RaftctlError } from '../../src/base/errors.js';
import { formatDuration } from '../../src/base/words.js';
import {
  durationFlag,
  fileFlag,
  numberFlag,
  overwriteFlag,
  shareFlag,
  sizeFlag,
  wholeClusterFlags,
} from '../../src/cli/command/flags.js';
import { benchText, checkBenchFile, toBenchData } from '../../src/cli/measure/bench.js';
import { LoadCommand } from '../../src/cli/measure/load.js';
import { lowDisk, whileHealthy } from '../../src/cli/measure/perf-check.js';
import type { Result } from '../../src/cli/results.js';
import { writeDocumentFile } from '../../src/output/write-file.js';

export default class BenchRun extends LoadCommand<typeof BenchRun> {
  static override summary = 'measure throughput and latency';
  static override description = [
    'Each client writes and reads its own key. Without --rate the clients send as fast as the cluster answers, which slows down other users. With --rate, latency counts from the time a request was due.',
    'The keys are removed afterwards, also after Ctrl-C. Old values stay in the history of the store, and in backups, until that expires. Refuses to start on a cluster that is unhealthy (exit 9), and stops if a disk runs low.',
  ].join('\n\n');
  static override examples = [
    'raftctl bench run --clients 64 --out before.json',
    'raftctl bench run --rate 500 --read-ratio 90% --duration 1m',
    "raftctl bench run --json | jq '.data.latency.p99Ms'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    clients: numberFlag({ description: 'requests in flight', default: 16, min: 1, max: 1000 }),
    size: sizeFlag({ description: 'size of a value', default: 256, range: { least: '16B', most: '64KiB' } }),
    rate: numberFlag({ description: 'requests per second [default: no limit]', min: 1, max: 100_000 }),
    duration: durationFlag({
      description: 'time to measure, after a warm-up of 1s',
      default: 10_000,
      range: { least: '100ms', most: '24h' },
    }),
    'read-ratio': shareFlag({ description: 'share of linearizable reads', default: 0 }),
    out: fileFlag({ description: 'save the result for raftctl bench compare' }),
    overwrite: overwriteFlag,
    force: Flags.boolean({ description: 'load the cluster even if it is unhealthy, or its context is protected' }),
  };
  static override kind = 'Bench';

  async execute(): Promise<Result<'Bench'>> {
    const { clients, size: valueBytes, rate = null, 'read-ratio': readRatio, duration, out, force } = this.flags;
    if (out !== undefined) await checkBenchFile(out, this.flags.overwrite);
    const settings = { clients, valueBytes, rate, readRatio };
    await this.chosenCluster();
    if (this.context?.protected && !force) {
      throw new RaftctlError('E_REFUSED', `context ${this.context.name} is protected`, {
        hint: 'to load it anyway, add --force',
      });
    }
    const run = (stop?: AbortSignal) => {
      this.progress(`loading the cluster for ${formatDuration(duration)}; Ctrl-C stops it`);
      return this.runLoad(settings, duration, stop && { stop });
    };
    const startedAt = new Date();
    const neededBytes = ((rate ?? 0) * (1 - readRatio) * valueBytes * duration) / 1000;
    const { report, stopped } = force
      ? { ...(await run()), stopped: null }
      : await whileHealthy(() => this.view(), neededBytes, run, lowDisk);
    if (stopped) throw new RaftctlError('E_UNHEALTHY', `the load was stopped: ${stopped}`, { hint: 'raftctl doctor' });
    if (report.answered === 0) {
      const facts = Object.entries(report.errors).map(([code, count]) => `${count} failed with ${code}`);
      if (facts.length > 0 || report.latencies.summary().count === 0) {
        throw new RaftctlError('E_UNHEALTHY', 'no request was answered', { facts, hint: 'raftctl doctor' });
      }
      this.caution({ code: 'W_TOO_SHORT', message: 'all answers came after the end: give a longer --duration' });
    }
    const data = toBenchData(report, settings, startedAt);
    if (data.generatorCpuShare >= 0.9) {
      this.caution({ code: 'W_GENERATOR', message: 'this command was the bottleneck: run several of them at once' });
    }
    const text = benchText(data);
    if (out === undefined) return { data, text };
    const file = await writeDocumentFile(out, { apiVersion: 'raftctl/v1', kind: 'Bench', data }, 0o644);
    return { data, changed: true, written: [file], text };
  }
}
