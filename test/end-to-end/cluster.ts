import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { temporaryFolder } from './binary.js';
import type { CommandResult } from './raftctl.js';

/** Nothing here takes this long on any machine; a story that waits longer has failed. */
const untilTimeoutMs = 45_000;
const pollMs = 50;

/** A cluster of real processes in a temporary folder. Every story closes its own. */
export abstract class TestCluster {
  readonly #folder = temporaryFolder();
  readonly #addresses: ReadonlyMap<number, string>;

  protected constructor(ids: readonly number[], ports: readonly number[]) {
    this.#addresses = new Map(ids.map((id, at) => [id, `127.0.0.1:${ports[at]}`]));
  }

  protected abstract execute<Data>(args: readonly string[]): Promise<CommandResult<Data>>;
  protected abstract stopAll(): Promise<void>;

  /** Folder of the story, for files that its commands read. */
  get folder(): string {
    return this.#folder.path;
  }

  address(id: number): string {
    const address = this.#addresses.get(id);
    if (address === undefined) throw new Error(`node ${id} has no address in this cluster`);
    return address;
  }

  dataDir(id: number): string {
    return join(this.folder, `node-${id}`);
  }

  /** What a node has on disk is gone, as after a change of its disk. */
  wipe(id: number): void {
    rmSync(this.dataDir(id), { recursive: true, force: true });
  }

  /** `cluster bootstrap` with these voters, and a leader afterwards. */
  async bootstrap(voters: readonly number[]): Promise<void> {
    const nodes = voters.flatMap((id) => ['--node', `${id}=${this.address(id)}`]);
    await this.succeed(['cluster', 'bootstrap', ...nodes]);
    await this.succeed(['wait', 'leader', ...voters.map((id) => `node=${id}:caught-up`), '--timeout', '30s'], voters);
  }

  /** Runs a command with the addresses of `via`, by default of all nodes of the story, and `--json`. */
  run<Data>(
    args: readonly string[],
    via: readonly number[] = [...this.#addresses.keys()],
  ): Promise<CommandResult<Data>> {
    return this.execute<Data>([...args, '--json', '--endpoints', this.endpoints(via)]);
  }

  /** Runs a command as a person does, without `--json`. */
  runText(
    args: readonly string[],
    via: readonly number[] = [...this.#addresses.keys()],
  ): Promise<CommandResult<never>> {
    return this.execute<never>([...args, '--endpoints', this.endpoints(via)]);
  }

  endpoints(ids: readonly number[]): string {
    return ids.map((id) => this.address(id)).join(',');
  }

  /**
   * Runs a command that must succeed, and returns the `data` of its document. A machine that stands still for a moment may cost a cluster its
   * leader: who was told so, and that nothing has changed, waits for the next one and asks again, as a script would.
   */
  async succeed<Data>(args: readonly string[], via?: readonly number[]): Promise<Data> {
    const result = await this.run<Data>(args, via);
    const [error] = result.json.errors;
    if (error?.code !== 'E_NO_LEADER' || error.changed !== 'no') return result.data;
    await this.run(['wait', 'leader', '--timeout', '30s'], via);
    return (await this.run<Data>(args, via)).data;
  }

  /** Asks again until the answer is accepted. For what no `raftctl wait` waits for. */
  async until<Answer>(what: string, ask: () => Promise<Answer>, accept: (answer: Answer) => boolean): Promise<Answer> {
    const deadline = Date.now() + untilTimeoutMs;
    for (;;) {
      const answer = await ask();
      if (accept(answer)) return answer;
      if (Date.now() > deadline) throw new Error(`still not ${what}: ${JSON.stringify(answer, null, 2)}`);
      await pause(pollMs);
    }
  }

  /** Ends every process that this cluster started, and removes the folder. */
  async close(): Promise<void> {
    await this.stopAll();
    this.#folder.remove();
  }
}
