/**
 * Finds the sockets of a channel, which grpc-js does not show. It closes them gracefully. If the peer is gone and data
 * is unsent, such a socket keeps the program running until TCP gives up, after about 15 minutes.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';

/** The time for a graceful close. It keeps no program running. */
const graceMs = 500;

const dialling = new AsyncLocalStorage<OwnSockets>();
subscribe('net.client.socket', (message) => dialling.getStore()?.adopt((message as { socket: Socket }).socket));

/** The sockets to one address. */
export class OwnSockets {
  readonly #open = new Set<Socket>();

  /** @param port undefined for a Unix socket, whose peer cannot vanish */
  constructor(private readonly port: number | undefined) {}

  /** Runs a call that may begin to connect. Its later attempts inherit the context. */
  dial<Result>(connect: () => Result): Result {
    return dialling.run(this, connect);
  }

  /** A callback of the program may inherit the context too, so the port must match. */
  adopt(socket: Socket): void {
    socket.once('connectionAttempt', (_ip, port) => port === this.port && this.#open.add(socket));
    socket.once('close', () => this.#open.delete(socket));
  }

  end(): void {
    setTimeout(() => {
      for (const socket of this.#open) socket.destroy();
    }, graceMs).unref();
  }
}
