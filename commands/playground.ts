import { Flags } from '@oclif/core';
import { BaseCommand } from '../src/cli/command/base-command.js';
import { dirFlag, numberFlag } from '../src/cli/command/flags.js';
import {
  LocalCluster,
  makeCluster,
  nextSteps,
  nodeIds,
  playgroundDir,
  preparePlayground,
  rememberLayout,
  takeTour,
} from '../src/cli/node/playground.js';
import type { Result } from '../src/cli/results.js';

export default class Playground extends BaseCommand<typeof Playground> {
  static override summary = 'run a cluster on this machine and take a tour of it';
  static override description =
    'Starts nodes as separate processes on the loopback interface, bootstraps them, and runs a few commands. On a terminal the tour waits for Enter after each screen, and the cluster stays up until Ctrl-C; otherwise it stops after the tour. Data is kept between runs.';
  static override examples = [
    'raftctl playground',
    'raftctl playground --nodes 5 --port 9000 --dir five-nodes',
    'raftctl playground --reset',
  ];
  static override kind = 'Playground';
  static override flags = {
    nodes: numberFlag({ description: 'voters to start', default: 3, min: 1, max: 7 }),
    dir: dirFlag({ description: 'folder of the data directories and logs' }),
    port: numberFlag({ description: 'node N listens on this port plus N', default: 7400, min: 1, max: 65_000 }),
    reset: Flags.boolean({ description: 'delete the data of earlier runs' }),
  };

  async execute(): Promise<Result<'Playground'>> {
    const { nodes: count, port, reset } = this.flags;
    const dir = playgroundDir(this.flags.dir, process.env);
    const layout = `--nodes ${count} --port ${port}`;
    await preparePlayground(dir, { layout, reset }, async (dataDir) => {
      const { refuseRunning } = await import('../src/offline/index.js');
      await refuseRunning(dataDir);
    });
    const cluster = new LocalCluster({ program: process.argv[1] ?? '', dir, portBase: port });
    const interrupted = new Promise<'interrupted'>((end) => {
      for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => end('interrupted'));
    });
    try {
      this.progress(`data and logs are kept (--reset starts over) in\n  ${dir}`);
      const onExit = (id: number) => this.progress(`! node ${id} ended; its log: ${cluster.describe(id).logFile}`);
      const starting = Promise.all(nodeIds(dir, count).map((id) => cluster.start(id, onExit)));
      const nodes = await Promise.race([starting, interrupted]);
      if (nodes === 'interrupted') return { data: { dir, nodes: [], endpoints: [] }, text: '' };
      for (const node of nodes) this.progress(`node ${node.id} listens on ${node.address}`);
      const endpoints = nodes.map(({ address }) => address);
      const first = nodes.slice(0, count);
      const made = this.format === 'table' ? takeTour(this.config, first, endpoints) : makeCluster(first, endpoints);
      const outcome = await Promise.race([made.then(() => rememberLayout(dir, layout)), interrupted]);
      if (outcome !== 'interrupted' && process.stdin.isTTY && this.format === 'table') {
        this.progress(nextSteps(cluster, nodes));
        await interrupted;
      }
      return { data: { dir, nodes, endpoints }, text: '' };
    } finally {
      this.progress('stopping the nodes');
      await cluster.stop();
    }
  }
}
