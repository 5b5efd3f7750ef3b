import type { ChildProcess } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { type Ending, ending, startBinary } from './binary.js';

const startMsMax = 60_000;

/** How a node is started. */
export interface NodeSettings {
  readonly id: number;
  readonly address: string;
  readonly dataDir: string;
  readonly home: string;
  /** More flags of `raftctl node start`. */
  readonly flags: readonly string[];
  /** Shell commands to run first, in the same process. */
  readonly setup?: string;
  /** The `bin/raftctl.js` of another build. */
  readonly program?: string;
}

/** One real node: `raftctl node start` in a process of its own. */
export class NodeProcess {
  readonly #child: ChildProcess;
  readonly ended: Promise<Ending>;
  stdout = '';
  stderr = '';

  constructor(readonly settings: NodeSettings) {
    const { id, dataDir, address, flags, home, setup, program } = settings;
    const args = ['node', 'start', '--id', String(id), '--data-dir', dataDir, '--listen', address, ...flags];
    this.#child = startBinary(args, home, '', setup, program);
    this.ended = ending(this.#child);
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text;
    });
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text;
    });
  }

  /** Resolves when the node serves. Rejects if it exits first. It is killed if it takes too long. */
  async listening(): Promise<void> {
    const line = `node ${this.settings.id} listening on ${this.settings.address}\n`;
    const serving = new Promise<void>((resolve) => {
      const look = () => this.stdout.includes(line) && resolve();
      look();
      this.#child.stdout?.on('data', look);
    });
    const failed = this.ended.then(({ exitCode, signal }) => {
      throw new Error(`node ${this.settings.id} ended with ${exitCode ?? signal} before it served:\n${this.stderr}`);
    });
    const limit = setTimeout(() => this.#child.kill('SIGKILL'), startMsMax);
    await Promise.race([serving, failed]).finally(() => clearTimeout(limit));
  }

  /** @throws Error if the process could not be spawned */
  get pid(): number {
    const { pid } = this.#child;
    if (pid === undefined) throw new Error(`node ${this.settings.id} has no process`);
    return pid;
  }

  /** Peak resident memory of the process. Linux only. */
  async peakMemoryBytes(): Promise<number> {
    const status = await readFile(`/proc/${this.#child.pid}/status`, 'utf8');
    return Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)?.[1]) * 1024;
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.ended;
  }

  /** Suspends the process until `thaw`. Its connections stay open. */
  freeze(): void {
    this.#child.kill('SIGSTOP');
  }

  thaw(): void {
    this.#child.kill('SIGCONT');
  }

  /** Stops the node cleanly. */
  async stop(signal: 'SIGTERM' | 'SIGINT' = 'SIGTERM'): Promise<Ending> {
    this.#child.kill(signal);
    return this.ended;
  }
}
