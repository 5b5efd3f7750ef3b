import { RaftctlError } from '../src/base/errors.js';
import { wholeClusterFlags } from '../src/cli/command/flags.js';
import type { Result } from '../src/cli/results.js';
import { WatchCommand, watchFlags } from '../src/cli/status/watch-command.js';
import { emptyTimeline, record, sampleMs, toWatchedData } from '../src/cli/top/timeline.js';
import { runTop } from '../src/cli/top/top.js';
import { type Assessment, assess, vitalsData } from '../src/diagnosis/assess.js';
import type { Advice, Observation } from '../src/model/observation.js';
import { pause } from '../src/operations/load/index.js';
import { measuring } from '../src/operations/measuring/following.js';
import { measure, withVitals } from '../src/operations/measuring/measure.js';
import type { Follow } from '../src/operations/waiting/follow.js';

export default class Top extends WatchCommand<typeof Top> {
  static override summary = 'watch the cluster live, full screen';
  static override description = [
    'Shows the nodes, charts of write rate, latency and lag, and the elections and outages since it started. ? shows the keys, and q quits. It changes nothing. FSYNC, APPLY, RTT, CPU, WAIT, CALLS and SENT cover the last few seconds, as in doctor.',
    'Without a terminal, below 80 columns, or with TERM=dumb, it prints the status at each --interval. --json watches for one interval, and adds the figures to the status as "watched". -o ndjson keeps printing that.',
  ].join('\n\n');
  static override examples = [
    'raftctl top',
    'raftctl top -e 10.0.0.1:7400',
    'raftctl top -o ndjson',
    'TERM=dumb raftctl top --interval 5s',
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = { interval: watchFlags.interval };
  static override kind = 'ClusterStatus';

  #timeline = emptyTimeline;

  async execute(): Promise<Result<'ClusterStatus'> | undefined> {
    if (this.format === 'json' || this.format === 'yaml') return this.#once();
    if (this.format === 'ndjson') return this.#stream();
    const { stdout, stdin, env } = process;
    const fits = stdout.isTTY && stdin.isTTY && stdout.columns >= 80 && env['TERM'] !== 'dumb';
    return fits && this.format === 'table' ? runTop(measuring(await this.follow()), this.style) : this.watchStatus();
  }

  /** A rate needs two looks. */
  async #once() {
    const cluster = await this.cluster();
    const { advice } = cluster;
    const first = await this.observe();
    this.#record(assess(first, advice));
    const windowMs = Math.max(sampleMs, this.flags.interval);
    const [measured] = await Promise.all([measure(cluster.meter, first, windowMs), pause(windowMs)]);
    const seen = withVitals(await cluster.observe(), measured);
    this.#record(assess(seen, advice));
    const { error, warnings, ...output } = this.#render(seen, advice);
    for (const warning of warnings) if (warning.code !== 'W_WRONG_CLUSTER') this.note(warning);
    this.fail(error);
    return output;
  }

  async #stream() {
    const follow = measuring(await this.follow());
    return this.watch(
      (signal) => this.#recording(follow(signal)),
      ({ seen, cluster }) => this.#render(seen, cluster.advice),
    );
  }

  async *#recording(sights: ReturnType<Follow>) {
    for await (const sight of sights) {
      this.#record(sight instanceof RaftctlError ? sight : assess(sight.seen, sight.cluster.advice));
      yield sight;
    }
  }

  #record(sight: Assessment | RaftctlError): void {
    this.#timeline = record(this.#timeline, sight, Date.now());
  }

  #render(seen: Observation, advice: Advice) {
    const status = this.renderStatus(seen, advice);
    return {
      ...status,
      data: { ...status.data, watched: { ...toWatchedData(this.#timeline), vitals: vitalsData(seen) } },
    };
  }
}
