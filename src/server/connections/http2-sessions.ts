import { constants, type Http2Server, type ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';

/*
 * Guards against faults in Node's HTTP/2. Up to Node 26.9, one packet from a stranger could abort the process. Node has
 * no hook for these faults, so the guards replace two methods on each session.
 */

/** Enough for the last response to cross a slow line. */
const defaultLingerMs = 30_000;
/** `NGHTTP2_ERR_FATAL`. After a lower error number the parser has returned, and must get no more bytes. */
const fatalErrno = -900;
const queuePollMs = 100;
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
    closeAfterGoaway(session);
    destroyOutsideParser(session, () => closeAfter(lingerMs, socket));
  });
}

/**
 * A closed session resets new streams inside the parser, which can corrupt the heap while a GOAWAY is unsent.
 * So a first GOAWAY is sent before the session closes. It refuses no stream, because streams are still served until it
 * has left (RFC 9113 §6.8).
 */
function closeAfterGoaway(session: ServerHttp2Session): void {
  const close = session.close.bind(session);
  const closeOnceSent = () => {
    // The GOAWAY stays queued while the client does not read. Node emits no event when it is sent.
    if (session.state.outboundQueueSize) setTimeout(closeOnceSent, queuePollMs).unref();
    else close();
  };
  let isClosing = false;
  session.close = (onClosed) => {
    if (onClosed !== undefined) session.once('close', onClosed);
    if (isClosing || session.destroyed) return;
    isClosing = true;
    session.goaway(constants.NGHTTP2_NO_ERROR, streamIdMax);
    setImmediate(closeOnceSent);
  };
}

/** Node can destroy a session in the middle of a packet, and then abort on its next frames. */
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
