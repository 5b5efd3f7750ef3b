import { wholeClusterFlags } from '../src/cli/command/flags.js';
import { WatchCommand, watchFlags } from '../src/cli/status/watch-command.js';
import { runTop } from '../src/cli/top/top.js';

export default class Top extends WatchCommand<typeof Top> {
  static override summary = 'watch the cluster live, full screen';
  static override description =
    'Read-only. Keys: up and down (or k and j) select a node, enter shows its details, w simulates its failure; s sort, f filter, p or space pause, c configuration, e events, q quit. FSYNC and APPLY are 99th percentile latencies. Falls back to raftctl status --watch without a terminal, below 80 columns, or with TERM=dumb. Only that uses --interval.';
  static override examples = ['raftctl top', 'raftctl top -e 10.0.0.1:7400', 'TERM=dumb raftctl top --interval 5s'];
  static override baseFlags = wholeClusterFlags;
  static override flags = { interval: watchFlags.interval };
  static override kind = 'ClusterStatus';

  async execute() {
    const { stdout, stdin, env } = process;
    const fits = stdout.isTTY && stdin.isTTY && stdout.columns >= 80 && env['TERM'] !== 'dumb';
    return fits && this.format === 'table' ? runTop(await this.follow(), this.style) : this.watchStatus();
  }
}
