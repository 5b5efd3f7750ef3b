import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Ending } from '../harness/binary.js';
import type { NodeProcess, NodeSettings } from '../harness/node-process.js';
import { ProcessCluster } from '../harness/process-cluster.js';

/** The expected state of a process. One that is `up` must not exit. */
type Wanted = 'up' | 'killed' | 'stopped';

/** One run of a node process, and its expected state. */
interface Life {
  readonly process: NodeProcess;
  wanted: Wanted;
}

/** Output on stderr that fails the run, whatever the exit code. A stack trace is allowed only after a full disk. */
const alarming = /AssertionError|E_INTERNAL|E_CORRUPT|Node\.js v\d+|unhandled/i;
/** A stack trace as Node prints it, or as a field of a log line. */
const stack = /^ {4}at .*\d+:\d+| stack="/m;

/** A cluster of real processes that checks how each one ends, and appends its log to `node-ID.log`. */
export class WatchedCluster extends ProcessCluster {
  readonly #lives = new Map<number, Life>();
  readonly #broken = new AbortController();

  /** Aborts if a process exits unexpectedly. The reason has the details. */
  get broken(): AbortSignal {
    return this.#broken.signal;
  }

  /** Ids of the running nodes, including suspended ones. */
  get running(): readonly number[] {
    return [...this.#lives].filter(([, { wanted }]) => wanted === 'up').map(([id]) => id);
  }

  override launch(id: number, flags: readonly string[] = [], more: Partial<NodeSettings> = {}): NodeProcess {
    const process = super.launch(id, flags, more);
    const life: Life = { process, wanted: 'up' };
    this.#lives.set(id, life);
    void process.ended.then((how) => this.#examine(life, how));
    return process;
  }

  override node(id: number): NodeProcess {
    return this.#lifeOf(id).process;
  }

  /** `kill -9`, all at the same moment. */
  override async kill(...ids: readonly number[]): Promise<void> {
    const lives = ids.map((id) => this.#lifeOf(id)).filter(({ wanted }) => wanted === 'up');
    for (const life of lives) life.wanted = 'killed';
    await Promise.all(lives.map(({ process }) => process.kill()));
  }

  /** Sends SIGTERM to all these nodes at once. */
  async stop(...ids: readonly number[]): Promise<void> {
    const lives = ids.map((id) => this.#lifeOf(id)).filter(({ wanted }) => wanted === 'up');
    for (const life of lives) life.wanted = 'stopped';
    await Promise.all(lives.map(({ process }) => process.stop()));
  }

  /** The process id of each node's last run. */
  protected get pids(): ReadonlyMap<number, number> {
    return new Map([...this.#lives].map(([id, { process }]) => [id, process.pid]));
  }

  /** Whether the process met a disk that the test has filled. It may then exit by itself. */
  protected metFullDisk(_process: NodeProcess): boolean {
    return false;
  }

  #examine({ process, wanted }: Life, how: Ending): void {
    const { id } = process.settings;
    appendFileSync(join(this.folder, `node-${id}.log`), process.stderr);
    const metFullDisk = this.metFullDisk(process);
    const asWanted =
      (wanted === 'killed' && how.signal === 'SIGKILL') ||
      (wanted === 'stopped' && how.exitCode === 0) ||
      // After a failed write, LMDB sometimes aborts the process before the node can stop cleanly.
      (metFullDisk && (how.exitCode === 1 || how.signal === 'SIGABRT'));
    const line = alarming.exec(process.stderr) ?? (metFullDisk ? null : stack.exec(process.stderr));
    if (asWanted && line === null) {
      const life = this.#lives.get(id);
      if (life?.process === process && life.wanted === 'up') life.wanted = 'stopped';
      return;
    }
    const meant = { up: 'it should still be running', killed: 'it was killed', stopped: 'it was asked to stop' }[
      wanted
    ];
    const said = process.stderr.slice(Math.max(0, (line?.index ?? process.stderr.length) - 2000)).slice(0, 4000);
    this.#broken.abort(new Error(`node ${id} ended with ${how.exitCode ?? how.signal}; ${meant}. It said:\n${said}`));
  }

  #lifeOf(id: number): Life {
    const life = this.#lives.get(id);
    if (life === undefined) throw new Error(`node ${id} was never started`);
    return life;
  }
}
