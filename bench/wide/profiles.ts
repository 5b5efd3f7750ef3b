import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { poll } from '../../src/base/poll.js';
import type { Contender } from './contender.js';

/** Takes CPU profiles of single turns, with the help of profiler.ts. */
export class Profiles {
  /** The nodes need these NODE_OPTIONS. */
  readonly nodeOptions = `--require ${JSON.stringify(join(import.meta.dirname, 'profiler.js'))}`;
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = resolve(folder);
    mkdirSync(folder, { recursive: true });
    process.env['WIDE_PROFILES'] = this.#folder;
  }

  /** Writes NAME-PROCESS.cpuprofile for each process that lives through the turn. */
  async during<T>(contender: Contender, name: string, turn: () => Promise<T>): Promise<T> {
    const before = await contender.processes();
    try {
      await Promise.all(before.values().map((processId) => this.#signal(processId, 'started')));
      const result = await turn();
      const alive = new Set((await contender.processes()).values());
      for (const [role, processId] of before) {
        if (!alive.has(processId)) continue;
        const file = `${name} ${role}`.replaceAll(/\W+/g, '-');
        renameSync(await this.#signal(processId, 'cpuprofile'), join(this.#folder, `${file}.cpuprofile`));
      }
      return result;
    } finally {
      for (const processId of before.values()) rmSync(join(this.#folder, `${processId}.started`), { force: true });
    }
  }

  async #signal(processId: number, awaited: 'started' | 'cpuprofile'): Promise<string> {
    const file = join(this.#folder, `${processId}.${awaited}`);
    process.kill(processId, 'SIGUSR2');
    if (await poll(() => existsSync(file), { intervalMs: 10, timeoutMs: 60_000 })) return file;
    throw new Error(`the profiler of process ${processId} does not respond`);
  }
}
