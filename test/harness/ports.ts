import { once } from 'node:events';
import { createServer } from 'node:net';

/**
 * Each process has its own range, below the ephemeral ports. So the port of a stopped node stays free for its restart.
 */
const portsOfRange = 2000;
let range: Promise<number> | undefined;
/** Start of the next search. Random, because the sockets of an earlier run may still exist. */
let next = Math.floor(Math.random() * portsOfRange);

/**
 * Locks a range until this process exits, by listening on its first port. Returns that port.
 * VITEST_POOL_ID cannot choose the range: vitest 4 sometimes gives two workers the same id.
 */
async function claimRange(): Promise<number> {
  // `fetch` refuses some ports, of which 10080 is the highest (Fetch Standard, "Port blocking").
  for (let first = 11_000; first < 31_000; first += portsOfRange) {
    const lock = createServer((socket) => socket.destroy()).unref();
    if (await once(lock.listen(first, '127.0.0.1'), 'listening').catch(() => false)) return first;
  }
  throw new Error('other test processes have locked all ranges of ports');
}

/** Finds consecutive free ports on the loopback interface. */
export async function freePorts(count: number): Promise<number[]> {
  range ??= claimRange();
  const first = await range;
  for (;;) {
    if (next + count > portsOfRange) next = 0;
    const from = first + next;
    next += count;
    const ports = Array.from({ length: count }, (_, at) => from + at);
    const listeners = await Promise.all(ports.map((port) => listen(port).catch(() => undefined)));
    await Promise.all(listeners.map((listener) => listener?.close()));
    if (listeners.every((listener) => listener !== undefined)) return ports;
  }
}

/** Starts a server that does not speak gRPC. By default the system chooses the port. */
export function listen(port = 0): Promise<{ port: number; close(): Promise<void> }> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => {
      socket.on('error', () => socket.destroy());
      socket.resume();
      socket.end('220 not what you think\r\n');
    });
    server.once('error', reject);
    server.listen(port, '127.0.0.1', () => {
      const address = server.address();
      if (address === null || typeof address === 'string') throw new Error('no port');
      const close = () => new Promise<void>((done) => server.close(() => done()));
      resolve({ port: address.port, close });
    });
  });
}
