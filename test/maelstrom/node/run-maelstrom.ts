import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf, RaftctlError } from '../../../src/base/errors.js';
import type { Logger } from '../../../src/base/logger.js';
import { stderrLogger } from '../../../src/daemon/log.js';
import { Calls } from './calls.js';
import { LineChannel } from './line-channel.js';
import { MaelstromNode, type NodeNames, nameOf } from './maelstrom-node.js';
import { type MaelstromOptions, readOptions, usage } from './options.js';
import { type Body, Code, type Envelope, isBody, RequestError } from './protocol.js';
import { errorBody, RequestHandler } from './request-handler.js';

/** Runs a node until its input ends, a signal arrives, or it fails. Returns the exit code. */
export async function runMaelstrom(args: readonly string[]): Promise<number> {
  process.umask(0o077);
  try {
    const options = readOptions(args);
    if (options !== undefined) return await run(options);
    process.stdout.write(usage);
    return 0;
  } catch (thrown) {
    const hint = thrown instanceof RaftctlError && thrown.hint !== undefined ? `\n  ${thrown.hint}` : '';
    process.stderr.write(`raftctl-maelstrom: ${messageOf(thrown)}${hint}\n`);
    return thrown instanceof RaftctlError ? thrown.exitCode : 1;
  }
}

async function run(options: MaelstromOptions): Promise<number> {
  const logger = stderrLogger({ level: options.logLevel, format: 'human', base: { pid: process.pid } });
  const temporary = options.dataDir === undefined ? await mkdtemp(join(tmpdir(), 'raftctl-maelstrom-')) : undefined;
  const program = new MaelstromProgram({ ...options, dataDir: options.dataDir ?? temporary ?? '' }, logger);
  try {
    return await program.run();
  } finally {
    if (temporary !== undefined) await rm(temporary, { recursive: true, force: true });
  }
}

/** Dispatches the messages from stdin, and writes the responses to stdout. */
class MaelstromProgram {
  readonly #channel: LineChannel;
  readonly #life = Date.now();
  readonly #calls = new Calls(this.#life, (dest, body) => this.#send(dest, body));
  #names: NodeNames | undefined;
  #starting: Promise<MaelstromNode> | undefined;
  #node: MaelstromNode | undefined;
  #handler: RequestHandler | undefined;
  #end: (exitCode: number) => void = () => {};

  constructor(
    private readonly options: MaelstromOptions & { readonly dataDir: string },
    private readonly logger: Logger,
  ) {
    this.#channel = new LineChannel(process.stdin, process.stdout, logger);
  }

  async run(): Promise<number> {
    const exitCode = await new Promise<number>((resolve) => {
      this.#end = resolve;
      process.once('SIGINT', () => resolve(130));
      process.once('SIGTERM', () => resolve(143));
      void this.#channel.receive((message) => this.#take(message)).then(() => resolve(0));
    });
    const node = await this.#starting?.catch(() => undefined);
    await node?.stop();
    return exitCode;
  }

  #take(message: Envelope): void {
    const { src, body } = message;
    if (body.in_reply_to !== undefined) this.#calls.onAnswer(src, body);
    else if (body.type === 'raft_hello') this.#node?.transport.onHello(message);
    else if (body.type === 'raft_batch') this.#node?.transport.onBatch(message);
    else {
      void this.#answer(message).then((answer) => {
        if (body.msg_id !== undefined) this.#send(src, { ...answer, in_reply_to: body.msg_id });
      });
    }
  }

  async #answer(message: Envelope): Promise<Body> {
    const { src, dest, body } = message;
    try {
      if (body.type === 'init') return await this.#init(body);
      const [node, handler] = [this.#node, this.#handler];
      if (node === undefined || handler === undefined) {
        throw new RequestError(Code.temporarilyUnavailable, 'the node is not initialized: send init first');
      }
      if (dest !== this.#names?.self)
        throw new RequestError(Code.nodeNotFound, `this is ${this.#names?.self}, not ${dest}`);
      switch (body.type) {
        case 'read':
        case 'write':
        case 'cas':
          return await handler.answer({ client: src, body });
        case 'raft_forward':
          return await handler.answerForwarded(forwarded(body));
        case 'raft_snapshot':
          await node.transport.onSnapshotPart(message);
          return { type: 'raft_snapshot_ok' };
        default:
          throw new RequestError(Code.notSupported, `there is no request ${JSON.stringify(body.type.slice(0, 40))}`);
      }
    } catch (thrown) {
      return errorBody(thrown);
    }
  }

  /** Maelstrom sends `init` once. Repeating it with the same names changes nothing. */
  async #init({ node_id: self, node_ids: all }: Body): Promise<Body> {
    if (typeof self !== 'string' || !isNames(all) || !all.includes(self)) {
      throw new RequestError(Code.malformedRequest, 'init takes node_id, one of the different names in node_ids');
    }
    if (this.#names !== undefined && JSON.stringify(this.#names) !== JSON.stringify({ self, all })) {
      throw new RequestError(Code.abort, `this node is ${this.#names.self} already`);
    }
    this.#names = { self, all };
    this.#starting ??= this.#start(this.#names);
    try {
      await this.#starting;
    } catch (thrown) {
      // The node could never serve a request, so exit.
      this.logger.error('the node cannot start', { reason: messageOf(thrown) });
      this.#end(thrown instanceof RaftctlError ? thrown.exitCode : 1);
      throw thrown;
    }
    return { type: 'init_ok' };
  }

  async #start(names: NodeNames): Promise<MaelstromNode> {
    const { dataDir, tickMs, snapshotEntries } = this.options;
    const node = await MaelstromNode.start({
      ...{ names, dataDir, tickMs, snapshotEntries, logger: this.logger },
      transport: {
        life: this.#life,
        calls: this.#calls,
        congested: () => this.#channel.congested,
        send: (dest, body) => this.#send(dest, body),
      },
    });
    node.raft.onFatal(() => this.#end(1));
    this.#node = node;
    this.#handler = new RequestHandler(node.raft, this.#calls, (id) => nameOf(names, id));
    return node;
  }

  #send(dest: string, body: Body): void {
    this.#channel.send({ src: this.#names?.self ?? '', dest, body });
  }
}

function isNames(names: unknown): names is readonly string[] {
  // The name is also used as a folder name.
  const isName = (name: unknown) => typeof name === 'string' && /^[\w-]{1,64}$/.test(name);
  return Array.isArray(names) && names.every(isName) && new Set(names).size === names.length;
}

function forwarded({ client, request }: Body): { readonly client: string; readonly body: Body } {
  const isChange = isBody(request) && (request.type === 'write' || request.type === 'cas');
  if (typeof client === 'string' && isChange) return { client, body: request };
  throw new RequestError(Code.malformedRequest, 'a forwarded request must be a write or cas, and name its client');
}
