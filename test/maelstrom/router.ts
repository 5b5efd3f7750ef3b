import type { LinkFaults } from './link-faults.js';
import { MaelstromProcess } from './maelstrom-process.js';
import { type Body, type Envelope, parseEnvelope } from './node/protocol.js';

export interface RouterOptions {
  readonly nodes: readonly string[];
  /** Arguments of every node's process. */
  readonly args: readonly string[];
  readonly faults: LinkFaults;
}

/** Timeout for the response to `init`. */
const initMs = 30_000;

/**
 * A replacement for Maelstrom: starts and initializes the node processes, and routes their messages. `LinkFaults`
 * applies to messages between nodes. Client messages always arrive.
 */
export class Router {
  /** Counts of routed messages, by type. */
  readonly carried = new Map<string, number>();
  /** Resolves with an error message if a node exits unexpectedly or writes an invalid line. */
  readonly broken: Promise<string>;
  /** Aborts when `broken` resolves. */
  readonly gone: AbortSignal;
  readonly #broken = Promise.withResolvers<string>();
  readonly #processes = new Map<string, MaelstromProcess>();
  readonly #waiting = new Map<string, (body: Body) => void>();
  readonly #killed = new WeakSet<MaelstromProcess>();
  #lastId = 0;

  constructor(private readonly options: RouterOptions) {
    this.broken = this.#broken.promise;
    const gone = new AbortController();
    this.gone = gone.signal;
    void this.broken.then(() => gone.abort());
  }

  get nodes(): readonly string[] {
    return this.options.nodes;
  }

  /** Starts a node, or starts it again; resolves when it has answered `init`. */
  async start(name: string): Promise<void> {
    const process = new MaelstromProcess(this.options.args, (line) => this.#onLine(name, line));
    this.#processes.set(name, process);
    void process.ended.then(({ exitCode, signal }) => {
      if (this.#processes.get(name) === process) this.#processes.delete(name);
      if (this.#killed.has(process)) return;
      this.#broken.resolve(`${name} has ended with ${exitCode ?? signal}\n${process.log}`);
    });
    const answer = await this.request(`r-${name}`, name, { type: 'init', node_id: name, node_ids: this.nodes }, initMs);
    // A node that was killed meanwhile need not respond.
    if (answer?.type === 'init_ok' || this.#killed.has(process)) return;
    this.#broken.resolve(`${name} did not start: ${JSON.stringify(answer)}\n${process.log}`);
  }

  async kill(name: string): Promise<void> {
    const process = this.#processes.get(name);
    if (process === undefined) return;
    this.#killed.add(process);
    this.#processes.delete(name);
    await process.kill();
  }

  freeze(name: string): void {
    this.#processes.get(name)?.freeze();
  }

  thaw(name: string): void {
    this.#processes.get(name)?.thaw();
  }

  /** Sends a client request. Returns undefined on timeout. */
  request(client: string, dest: string, body: Body, timeoutMs: number): Promise<Body | undefined> {
    const id = ++this.#lastId;
    const key = `${client} ${id}`;
    return new Promise((resolve) => {
      const timer = setTimeout(() => end(undefined), timeoutMs);
      const end = (answer: Body | undefined) => {
        clearTimeout(timer);
        this.#waiting.delete(key);
        resolve(answer);
      };
      this.#waiting.set(key, end);
      this.#deliver(dest, JSON.stringify({ src: client, dest, body: { ...body, msg_id: id } }));
    });
  }

  /** Stops all nodes. Returns an error message if one does not exit cleanly. */
  async close(): Promise<string | undefined> {
    const endings = await Promise.all(
      [...this.#processes].map(async ([name, process]) => {
        this.#killed.add(process);
        const { exitCode, signal } = await process.close();
        return exitCode === 0 ? [] : [`${name} did not stop cleanly: ${exitCode ?? signal}\n${process.log}`];
      }),
    );
    return endings.flat()[0];
  }

  #onLine(name: string, line: string): void {
    const message = parseEnvelope(line);
    if (typeof message === 'string' || message.src !== name) {
      this.#broken.resolve(`${name} wrote an invalid line: ${line.slice(0, 200)}`);
      return;
    }
    this.carried.set(message.body.type, (this.carried.get(message.body.type) ?? 0) + 1);
    if (!this.nodes.includes(message.dest)) this.#answerClient(message);
    else {
      for (const { line: arriving, afterMs } of this.options.faults.deliveries(name, message.dest, line)) {
        if (afterMs === 0) this.#deliver(message.dest, arriving);
        else setTimeout(() => this.#deliver(message.dest, arriving), afterMs).unref();
      }
    }
  }

  #answerClient({ dest, body }: Envelope): void {
    this.#waiting.get(`${dest} ${body.in_reply_to}`)?.(body);
  }

  #deliver(dest: string, line: string): void {
    this.#processes.get(dest)?.write(line);
  }
}
