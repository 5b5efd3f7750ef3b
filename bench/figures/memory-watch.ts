import type { MeasuredNode } from '../clusters/measured-cluster.js';
import { memoryOf, type ProcessMemory } from './process-usage.js';

const lookMs = 100;

/** Tracks the peak memory of each node. */
export class MemoryWatch {
  readonly #most = new Map<string, ProcessMemory>();
  readonly #timer: NodeJS.Timeout;

  constructor(private readonly nodes: readonly MeasuredNode[]) {
    this.#look();
    this.#timer = setInterval(() => this.#look(), lookMs);
  }

  mostOf(address: string): ProcessMemory {
    return this.#most.get(address) ?? { residentBytes: 0, ownBytes: 0 };
  }

  /** The highest peak of all nodes. */
  most(): ProcessMemory {
    const all = [...this.#most.values()];
    return {
      residentBytes: Math.max(...all.map(({ residentBytes }) => residentBytes)),
      ownBytes: Math.max(...all.map(({ ownBytes }) => ownBytes)),
    };
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#look();
  }

  #look(): void {
    for (const { address, processId } of this.nodes) {
      const now = memoryOf(processId);
      const before = this.mostOf(address);
      this.#most.set(address, {
        residentBytes: Math.max(now.residentBytes, before.residentBytes),
        ownBytes: Math.max(now.ownBytes, before.ownBytes),
      });
    }
  }
}
