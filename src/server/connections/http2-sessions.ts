import type { Http2Server } from 'node:http2';
import type { Socket } from 'node:net';

/** Enough for the last response to cross a slow line. */
const defaultLingerMs = 30_000;
/** Node reports the end of a session only after its socket has closed. */
const pollMs = 1000;

/**
 * Closes the sockets of sessions that have ended. Node waits for ever if the client stays connected, or resets a TLS
 * connection that is no longer read.
 * @param lingerMs how long a socket may outlive its session
 */
export function superviseSessions(server: Http2Server, lingerMs = defaultLingerMs): void {
  // Node creates the session in its own listener. `session.socket` is a proxy that cannot be destroyed.
  let newest: Socket;
  server.prependListener('connection', (socket: Socket) => {
    newest = socket;
  });
  server.on('session', (session) => {
    const socket = newest;
    if (socket.destroyed) return;
    const check = () => {
      timer = session.destroyed ? setTimeout(() => socket.destroy(), lingerMs).unref() : timer.refresh();
    };
    let timer = setTimeout(check, Math.min(pollMs, lingerMs)).unref();
    socket.once('close', () => clearTimeout(timer));
  });
}
