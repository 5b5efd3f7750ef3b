import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { temporaryFolder } from './binary.js';
import { runInProcess } from './in-process-command.js';
import { type CommandResult, raftctl, toResult } from './raftctl.js';

const untilTimeoutMs = 45_000;
const pollMs = 50;

/** The base of `InProcessCluster` and `ProcessCluster`: addresses, a temporary folder, and running commands. */
export abstract class TestCluster {
  readonly #addresses: ReadonlyMap<number, string>;

  /**
   * @param ports one for each id
   * @param folder for the data directories and the test's files; `close` removes it
   */
  constructor(
    ids: readonly number[] = [],
    ports: readonly number[] = [],
    readonly folder = temporaryFolder().path,
  ) {
    this.#addresses = new Map(ids.map((id, at) => [id, `127.0.0.1:${ports[at]}`]));
  }

  protected abstract stopAll(): Promise<void>;

  /** The nodes that have a reserved address. */
  get ids(): readonly number[] {
    return [...this.#addresses.keys()];
  }

  address(id: number): string {
    const address = this.#addresses.get(id);
    if (address === undefined) throw new Error(`node ${id} has no address in this cluster`);
    return address;
  }

  dataDir(id: number): string {
    return join(this.folder, `node-${id}`);
  }

  /** Deletes the data directory of a node. */
  wipe(id: number): void {
    rmSync(this.dataDir(id), { recursive: true, force: true });
  }

  /** Bootstraps the voters, and waits until they have a leader and have caught up with it. */
  async bootstrap(voters: readonly number[]): Promise<void> {
    const nodes = voters.flatMap((id) => ['--peer', `${id}=${this.address(id)}`]);
    await this.succeed(['cluster', 'bootstrap', ...nodes]);
    await this.succeed(['wait', 'leader', ...voters.map((id) => `node=${id}:caught-up`), '--timeout', '30s'], voters);
  }

  /** Runs a command with `--json`. The endpoints are the nodes in `via`, by default all. */
  run<Data>(args: readonly string[], via = this.ids): Promise<CommandResult<Data>> {
    return this.execute<Data>([...args, '--json', '--endpoints', this.endpoints(via)]);
  }

  /** Runs a command without `--json`. */
  runText(args: readonly string[], via = this.ids): Promise<CommandResult<never>> {
    return this.execute<never>([...args, '--endpoints', this.endpoints(via)]);
  }

  endpoints(ids = this.ids): string {
    return ids.map((id) => this.address(id)).join(',');
  }

  /** Runs a command that must succeed, and returns its `data`. */
  async succeed<Data>(args: readonly string[], via?: readonly number[]): Promise<Data> {
    return (await this.run<Data>(args, via)).data;
  }

  /** Polls until the result is accepted. Use it for conditions that `raftctl wait` does not have. */
  async until<Answer>(what: string, ask: () => Promise<Answer>, accept: (answer: Answer) => boolean): Promise<Answer> {
    const deadline = Date.now() + untilTimeoutMs;
    for (;;) {
      const answer = await ask();
      if (accept(answer)) return answer;
      if (Date.now() > deadline) throw new Error(`still not ${what}: ${JSON.stringify(answer, null, 2)}`);
      await pause(pollMs);
    }
  }

  /** Runs a command as it is, in the folder of the cluster. It gets its own process only if it needs one. */
  async execute<Data>(args: readonly string[]): Promise<CommandResult<Data>> {
    const run = await runInProcess(args, this.folder, { HOME: this.folder, XDG_CONFIG_HOME: this.folder });
    return run === undefined ? raftctl(args, this.folder) : toResult(args, run);
  }

  /** Stops all nodes and removes the folder. */
  async close(): Promise<void> {
    await this.stopAll();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
