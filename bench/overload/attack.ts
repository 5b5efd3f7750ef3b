import { connect, type Socket } from 'node:net';
import { ClusterServiceService } from '../../src/gen/raftctl/v1/cluster.js';
import { HistoryServiceService } from '../../src/gen/raftctl/v1/history.js';
import { BareCaller, framed } from './bare-caller.js';

/** A denial-of-service attack that needs few or no permissions. */
export interface AttackOrder {
  readonly kind: 'attack';
  readonly address: string;
  readonly doing: 'health checks' | 'large messages' | 'slow connections' | 'reads';
}

const healthCheck = '/grpc.health.v1.Health/Check';
const reads = [HistoryServiceService.listEvents.path, ClusterServiceService.getStatus.path];
const deadlineMs = 10_000;
/** Just below the maximum message size. */
const largeMessage = framed(Buffer.alloc(4 * 1024 * 1024 - 100));
/** A slow connection sends its preface byte by byte, so that it never looks idle. */
const byteEveryMs = 700;
const greeting = Buffer.from('PRI * HTTP/2.0');

/** An attack that goes on until it is told to stop. */
export class Attack {
  #isOver = false;
  readonly #callers = new Set<BareCaller>();
  readonly #sockets = new Set<Socket>();

  constructor(private readonly address: string) {}

  static start({ address, doing }: AttackOrder): Attack {
    const attack = new Attack(address);
    if (doing === 'slow connections') {
      for (let count = 0; count < 1010; count++) attack.#greetSlowly();
    } else {
      const [connections, calls] = { 'health checks': [65, 127], 'large messages': [12, 10], reads: [6, 60] }[
        doing
      ] as [number, number];
      for (let count = 0; count < connections; count++) void attack.#callWithoutEnd(doing, calls);
    }
    return attack;
  }

  stop(): void {
    this.#isOver = true;
    for (const caller of this.#callers) caller.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Keeps `calls` calls in flight on one connection, and reconnects if it closes. */
  async #callWithoutEnd(doing: AttackOrder['doing'], calls: number): Promise<void> {
    while (!this.#isOver) {
      const caller = await BareCaller.persist(this.address, deadlineMs);
      this.#callers.add(caller);
      await Promise.all(Array.from({ length: calls }, (_, at) => this.#callAgain(caller, doing, at)));
      this.#callers.delete(caller);
      caller.close();
    }
  }

  async #callAgain(caller: BareCaller, doing: AttackOrder['doing'], at: number): Promise<void> {
    while (!this.#isOver && caller.isOpen) {
      if (doing === 'reads') {
        await caller.call(reads[at % reads.length] ?? '', Buffer.alloc(0), deadlineMs);
        continue;
      }
      const stream = caller.open(healthCheck);
      stream.resume();
      // A check without its message is open until the node ends it.
      if (doing === 'large messages') stream.write(largeMessage);
      await new Promise((resolve) => stream.once('close', resolve).once('response', () => stream.close()));
    }
  }

  #greetSlowly(): void {
    const [host = '', port] = this.address.split(':');
    const socket = connect(Number(port), host);
    this.#sockets.add(socket);
    let sent = 0;
    const timer = setInterval(() => socket.write(greeting.subarray(sent, ++sent)), byteEveryMs);
    socket.on('error', () => {});
    socket.on('close', () => {
      clearInterval(timer);
      this.#sockets.delete(socket);
      if (!this.#isOver) setTimeout(() => this.#greetSlowly(), 5);
    });
  }
}
