import { vi } from 'vitest';
import { type Daemon, startDaemon } from '../../src/daemon/daemon.js';
import type { DaemonOptions } from '../../src/daemon/daemon-options.js';
import { allCommands } from '../cli/all-commands.js';
import { bareEnvironment } from '../cli/bare-environment.js';
import { runCommand } from '../cli/run-command.js';
import { RecordingLogger } from '../server/control-server.js';
import { TestCluster } from './cluster.js';
import { freePorts } from './ports.js';
import { type CommandResult, raftctl, toResult } from './raftctl.js';

const commands = await allCommands();
let isCommandRunning = false;

/**
 * A cluster whose nodes and commands run in the test's own process, over real gRPC and real stores. It is much cheaper
 * than a `ProcessCluster`, so use it unless the test is about processes, disks or signals.
 */
export class InProcessCluster extends TestCluster {
  /** The warnings and errors of all nodes. */
  readonly logger = new RecordingLogger();
  readonly #nodes = new Map<number, Daemon>();

  /** Reserves an address for each node, and starts none. */
  static async prepare({ ids }: { ids: readonly number[] }): Promise<InProcessCluster> {
    return new InProcessCluster(ids, await freePorts(ids.length));
  }

  /** Starts all nodes, bootstraps `voters`, and waits for a leader. */
  static async start(options: { ids: readonly number[]; voters: readonly number[] }): Promise<InProcessCluster> {
    const cluster = await InProcessCluster.prepare(options);
    await Promise.all(options.ids.map((id) => cluster.startNode(id)));
    await cluster.bootstrap(options.voters);
    return cluster;
  }

  /** Starts or restarts a node. */
  async startNode(id: number, options: Partial<DaemonOptions> = {}): Promise<void> {
    const defaults = {
      id,
      dataDir: this.dataDir(id),
      listen: this.address(id),
      config: { tickMs: 50, electionTicks: 20 },
    };
    this.#nodes.set(id, await startDaemon({ ...defaults, ...options }, this.logger));
  }

  /** Stops nodes cleanly. A leader transfers its leadership first. */
  async stop(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.#nodes.get(id)?.stop()));
  }

  protected stopAll(): Promise<void> {
    return this.stop(...this.#nodes.keys());
  }

  protected async execute<Data>(args: readonly string[]): Promise<CommandResult<Data>> {
    const found = findCommand(args);
    // Only the binary reports an unknown command. A concurrent command needs its own stdout and exit code.
    if (found === undefined || isCommandRunning) return raftctl(args, this.folder);
    isCommandRunning = true;
    bareEnvironment();
    try {
      return toResult(args, await runCommand(found.command, found.id, found.argv));
    } finally {
      vi.unstubAllEnvs();
      isCommandRunning = false;
    }
  }
}

/** Finds the command with the longest name that the arguments start with. */
function findCommand(args: readonly string[]) {
  for (let words = args.length; words > 0; words--) {
    const id = args.slice(0, words).join(':');
    const command = commands.get(id) ?? commands.get(`${id}:index`);
    if (command !== undefined) return { command, id, argv: args.slice(words) };
  }
  return undefined;
}
