import type { Http2Server, ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';

/*
 * Guards against faults in Node's HTTP/2, with which one packet from a stranger could abort the process. Node has no
 * hook for them, so they replace two methods on each session.
 */

/** Enough for the last response to cross a slow line. */
const defaultLingerMs = 30_000;
/** `NGHTTP2_ERR_FATAL`. After a lower error number the parser has returned, and must get no more bytes. */
const fatalErrno = -900;
const streamIdMax = 2 ** 31 - 1;

/** @param lingerMs how long a socket may outlive its session */
export function superviseSessions(server: Http2Server, lingerMs = defaultLingerMs): void {
  // Node creates the session in its own listener. `session.socket` is a proxy that cannot be destroyed.
  let newest: Socket;
  server.prependListener('connection', (socket: Socket) => {
    newest = socket;
  });
  server.on('session', (session) => {
    const socket = newest;
    softenGoawayReply(session);
    destroyOutsideParser(session, () => closeAfter(lingerMs, socket));
  });
}

/**
 * Makes the reply to a client's GOAWAY close no streams. Otherwise, if a new stream follows in the same packet, Node 20
 * frees it while the parser uses it.
 */
function softenGoawayReply(session: ServerHttp2Session): void {
  session.once('goaway', () => {
    const goaway = session.goaway.bind(session);
    session.goaway = (code) => goaway(code, streamIdMax);
  });
}

/** Node 20 and 22 destroy a session in the middle of a packet, and then abort on its next frames. */
function destroyOutsideParser(session: ServerHttp2Session, onDestroyed: () => void): void {
  const destroy = session.destroy.bind(session);
  const destroyNow = (error?: Error, code?: number) => {
    if (session.destroyed) return;
    destroy(error, code);
    onDestroyed();
  };
  session.destroy = (error?: NodeJS.ErrnoException, code?: number) => {
    if ((error?.errno ?? 0) < fatalErrno) destroyNow(error, code);
    else setImmediate(destroyNow, error, code);
  };
}

/** Node waits for ever if the client stays connected, or resets a TLS connection that is no longer read. */
function closeAfter(timeoutMs: number, socket: Socket): void {
  if (socket.destroyed) return;
  const timer = setTimeout(() => socket.destroy(), timeoutMs).unref();
  socket.once('close', () => clearTimeout(timer));
}
