import { RaftctlError } from '../src/base/errors.js';
import { allContextsFlag } from '../src/cli/context/fleet-flag.js';
import type { Result } from '../src/cli/results.js';
import { nodeOutput } from '../src/cli/status/nodes.js';
import { WatchCommand, watchFlags } from '../src/cli/status/watch-command.js';
import { cannotTellText, isUncertain } from '../src/diagnosis/cluster-rules.js';

export default class Status extends WatchCommand<typeof Status> {
  static override summary = 'show the cluster on one screen';
  static override description = [
    'Asks every member, and lists warnings and alarms such as a full disk. Works without a leader or a majority too, and then exits with 6.',
    'The table drops columns to fit the terminal, or 80 characters in a pipe. -o wide shows all of them. --node is the same as raftctl node show.',
    'For a verdict as exit code: raftctl cluster health. For causes and advice: raftctl doctor. For --all-contexts and its exit code: raftctl help contexts.',
  ].join('\n\n');
  static override examples = [
    'raftctl status',
    'raftctl status --all-contexts',
    'raftctl status -o wide --watch=5s',
    "raftctl status --json | jq '.data.leader.id'",
  ];
  static override flags = { ...watchFlags, 'all-contexts': allContextsFlag('node', 'watch', 'interval') };
  static override kind = 'ClusterStatus';

  async execute(): Promise<Result<'ClusterStatus' | 'Node' | 'FleetStatus'> | undefined> {
    if (this.flags['all-contexts']) return this.#fleet();
    if (this.flags.watch) return this.watchStatus();
    // Other products have a status too, so they must refuse only the flag.
    await this.cluster();
    const node = await this.askedNode();
    if (node !== undefined) {
      this.kind = 'Node';
      return nodeOutput(await this.ownView(node), await this.nodes(), this.tableOptions);
    }
    const seen = await this.observe();
    const { error, ...screen } = this.renderStatus(seen, (await this.cluster()).advice);
    // observe() has already warned of nodes of another cluster.
    for (const warning of screen.warnings) if (warning.code !== 'W_WRONG_CLUSTER') this.note(warning);
    // The screen already says why the cluster is unavailable.
    const isShown = error && screen.data.health === 'unavailable' && (this.format === 'table' || this.wide);
    const outage = isUncertain(seen) ? cannotTellText : 'the cluster is unavailable';
    this.fail(isShown ? new RaftctlError(error.code, outage, { hint: error.hint }) : error);
    return screen;
  }

  async #fleet() {
    const { askFleet } = await import('../src/cli/context/fleet.js');
    this.kind = 'FleetStatus';
    const { error, ...output } = await askFleet('status', this.flags, { ...this.tableOptions, wide: this.wide });
    this.fail(error);
    return output;
  }
}
