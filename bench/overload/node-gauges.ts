/** Polling interval. */
const lookMs = 500;

/** Polls the event loop lag and the memory of a node. */
export class NodeGauges {
  #lagMaxMs = 0;
  #memoryMaxBytes = 0;
  #looking: Promise<void> = Promise.resolve();
  readonly #timer: NodeJS.Timeout;

  private constructor(private readonly address: string) {
    this.#timer = setInterval(() => {
      this.#looking = this.#looking.then(() => this.#look());
      this.#looking.catch(() => {});
    }, lookMs);
  }

  /** @param address HOST:PORT of the node's metrics */
  static async watch(address: string): Promise<NodeGauges> {
    const gauges = new NodeGauges(address);
    await gauges.#look();
    // Discard the first sample. A scrape resets the node's maximum lag.
    gauges.#lagMaxMs = 0;
    gauges.#memoryMaxBytes = 0;
    return gauges;
  }

  /** The maximum values. Rejects if a scrape failed. */
  async most(): Promise<{ readonly lagMaxMs: number; readonly memoryMaxBytes: number }> {
    await this.#looking;
    await this.#look();
    return { lagMaxMs: this.#lagMaxMs, memoryMaxBytes: this.#memoryMaxBytes };
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async #look(): Promise<void> {
    const text = await (await fetch(`http://${this.address}/metrics`)).text();
    const gauge = (name: string) => Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1] ?? 0);
    this.#lagMaxMs = Math.max(this.#lagMaxMs, gauge('nodejs_eventloop_lag_max_seconds') * 1000);
    this.#memoryMaxBytes = Math.max(this.#memoryMaxBytes, gauge('process_resident_memory_bytes'));
  }
}
