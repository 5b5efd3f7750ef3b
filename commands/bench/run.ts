import { Flags } from '@oclif/core';
import { durationFlag, numberFlag, shareFlag, sizeFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import {
  type BenchData,
  benchText,
  busyShareMin,
  checkBenchFile,
  toBenchData,
  writeBenchFile,
} from '../../src/cli/measure/bench.js';
import { callersMax, LoadCommand } from '../../src/cli/measure/load.js';
import { formatDuration } from '../../src/cli/terminal/units.js';

export default class BenchRun extends LoadCommand<typeof BenchRun> {
  static override summary = 'measure how much the cluster can do';
  static override description =
    'Writes and reads keys of its own in the replicated hash table, one for each client, and removes them afterwards, also after Ctrl-C. Without --rate each client makes its next call when the last one is answered: that is all the cluster can do, and others feel it. With --rate calls are due at that rate, and a latency counts from when the call was due.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> --clients 64 --out before.json',
    '<%= config.bin %> <%= command.id %> --rate 500 --read-ratio 90% --duration 1m',
    "<%= config.bin %> <%= command.id %> --json | jq '.data.latency.p99Ms'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    clients: numberFlag({
      ...{ description: 'calls under way at once', default: 16, min: 1, max: callersMax, helpValue: 'N' },
    }),
    size: sizeFlag({
      description: 'bytes of a value',
      default: 256,
      defaultHelp: async () => '256B',
      range: { least: '16B', most: '64KiB' },
    }),
    rate: numberFlag({ description: 'calls a second [default: as many as are answered]', min: 1, max: 100_000 }),
    duration: durationFlag({
      description: 'how long to measure, after a second to warm up',
      default: 10_000,
      defaultHelp: async () => '10s',
      range: { least: '100ms', most: '24h' },
    }),
    'read-ratio': shareFlag({ description: 'share of the calls that read, linearizably', default: 0 }),
    out: Flags.string({ description: 'file for the result, for raftctl bench compare', helpValue: 'FILE' }),
    overwrite: Flags.boolean({ description: 'replace a file of this name', default: false }),
  };
  static override kind = 'Bench';

  override async run(): Promise<BenchData> {
    const { clients: callers, size: valueBytes, rate: perSecond, 'read-ratio': readShare, duration, out } = this.flags;
    if (out !== undefined) await checkBenchFile(out, this.flags.overwrite);
    const settings = { callers, valueBytes, perSecond, readShare };
    this.progress(`puts load on the cluster for ${formatDuration(duration)}; Ctrl-C stops it`);
    const startedAt = new Date();
    const { report } = await this.putLoadOn(settings, { durationMs: duration });
    const data = toBenchData(report, settings, startedAt);
    if (data.generatorCpuShare >= busyShareMin) {
      const message = 'this command was busy all the time: the cluster may do more for several of them at once';
      this.caution({ code: 'W_GENERATOR', message });
    }
    if (out !== undefined) await writeBenchFile(out, data);
    return data;
  }

  protected override text(data: BenchData): string {
    return benchText(data);
  }
}
