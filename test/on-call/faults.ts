/** Faults that make real processes slow. Each lasts until it is disposed of, or the test ends. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterThisTest } from '../clean-up.js';
import { killAtExit } from '../harness/binary.js';
import { freePorts } from '../harness/ports.js';

/** Delays each flush of these processes. @param syncFiles delay the writes to these instead, which are open with O_DSYNC */
export async function slowDisks(
  pids: readonly number[],
  delayMs: number,
  syncFiles: readonly string[] = [],
): Promise<AsyncDisposable> {
  const calls = syncFiles.length > 0 ? 'pwrite64,pwritev' : 'fdatasync,fsync';
  const inject = [
    '-e',
    `trace=${calls}`,
    '-e',
    `inject=${calls}:delay_enter=${delayMs * 1000}`,
    ...syncFiles.flatMap((file) => ['-P', file]),
  ];
  const tracers = pids.map((pid) => spawn('strace', ['-f', '-o', '/dev/null', ...inject, '-p', String(pid)]));
  for (const tracer of tracers) killAtExit(tracer);
  const ended = Promise.all(tracers.map((tracer) => once(tracer, 'exit')));
  // strace reports that it has attached.
  await Promise.all(tracers.map(({ stderr }) => once(stderr, 'data')));
  return lasting(async () => {
    for (const tracer of tracers) tracer.kill();
    await ended;
  });
}

/** Lets a process run for only a fifth of the time, as a CPU limit does. */
export function starve(pid: number): AsyncDisposable {
  return repeatedly(async () => {
    process.kill(pid, 'SIGSTOP');
    await sleep(320);
    process.kill(pid, 'SIGCONT');
    await sleep(80);
  });
}

/** Runs some loops of work. */
export function repeatedly(work: () => Promise<unknown>, loops = 1): AsyncDisposable {
  let isOver = false;
  const running = Array.from({ length: loops }, async () => {
    while (!isOver) await work();
  });
  return lasting(async () => {
    isOver = true;
    await Promise.all(running);
  });
}

function lasting(end: () => Promise<void>): AsyncDisposable {
  afterThisTest(end);
  return { [Symbol.asyncDispose]: end };
}

/** Proxies on loopback that delay all data in both directions. */
export class SlowLinks {
  delayMs = 0;

  /** @returns the port of a new proxy for this one */
  readonly proxyFor = async (port: number): Promise<number> => {
    const sockets = new Set<Socket>();
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ port, host: '127.0.0.1', noDelay: true });
      for (const socket of [near, far]) sockets.add(socket.on('error', () => {}));
      this.#carry(near, far);
      this.#carry(far, near);
    });
    await once(server.listen((await freePorts(1))[0], '127.0.0.1'), 'listening');
    afterThisTest(() => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    return (server.address() as AddressInfo).port;
  };

  slowDown(delayMs: number): AsyncDisposable {
    this.delayMs = delayMs;
    return lasting(async () => {
      this.delayMs = 0;
    });
  }

  #carry(from: Socket, to: Socket): void {
    let last: Promise<unknown> = Promise.resolve();
    const later = (pass: () => unknown) => {
      last = Promise.all([last, this.delayMs > 0 && sleep(this.delayMs)]).then(pass);
    };
    from.on('data', (chunk) => later(() => to.write(chunk))).on('close', () => later(() => to.destroy()));
  }
}
