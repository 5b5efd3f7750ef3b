import { EventEmitter } from 'node:events';
import {
  Metadata,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  status,
} from '@grpc/grpc-js';
import type { Status } from '../error-status.js';
import type { CallStream, Respond } from './call.js';

/** Begins a call when its headers have arrived. */
export type Begin = (stream: CallStream, respond?: Respond) => void;

const ok = { code: status.OK, details: 'OK' };
const noMetadata = new Metadata();
/** Calls arrive in runs from one connection. Its name is the key of several maps, which must hash each new string. */
let lastPeer: { remoteAddress?: string; remotePort?: number | undefined; name: string } = { name: '' };

/**
 * Hands unary calls to the dispatcher when their headers arrive, so that it can refuse them before the request is read.
 * grpc-js would first buffer the whole request, or create a Node stream for each call, which costs a tenth of a write.
 *
 * @param beginOf undefined for a method that grpc-js serves as a stream
 */
export function unaryInterceptor(beginOf: (path: string) => Begin | undefined): ServerInterceptor {
  return ({ path }, call) => {
    const begin = beginOf(path);
    if (begin === undefined) return call as ServerInterceptingCall;
    // The responder never calls `next`, so grpc-js does not run a handler of its own.
    return new ServerInterceptingCall(call, { start: () => call.start(new UnaryStream(path, call, begin)) });
  };
}

/** A unary call, with the events of a stream of requests: `data`, `end`, and `cancelled` at the end of every call. */
class UnaryStream extends EventEmitter implements CallStream {
  metadata = noMetadata;
  cancelled = false;
  readableEnded = false;

  constructor(
    private readonly path: string,
    private readonly call: ServerInterceptingCallInterface,
    private readonly begin: Begin,
  ) {
    super();
  }

  getPath(): string {
    return this.path;
  }

  getPeer(): string {
    const { remoteAddress, remotePort } = this.call.getConnectionInfo();
    if (remoteAddress === undefined) return 'unknown';
    if (remotePort !== lastPeer.remotePort || remoteAddress !== lastPeer.remoteAddress) {
      lastPeer = { remoteAddress, remotePort, name: `${remoteAddress}:${remotePort}` };
    }
    return lastPeer.name;
  }

  getDeadline() {
    return this.call.getDeadline();
  }

  getAuthContext() {
    return this.call.getAuthContext();
  }

  onReceiveMetadata(metadata: Metadata): void {
    this.metadata = metadata;
    try {
      this.begin(this, (failure, response) => this.#respond(failure, response));
    } catch {
      // grpc-js treats a handler that throws in the same way.
      this.call.sendStatus({ code: status.UNKNOWN, details: 'Unknown error' });
    }
    if (this.listenerCount('data') > 0) this.call.startRead();
  }

  onReceiveMessage(message: Buffer): void {
    this.emit('data', message);
    this.call.startRead();
  }

  /** grpc-js also reports this after the deadline has ended the call. Its handler must not run then. */
  onReceiveHalfClose(): void {
    if (this.cancelled) return;
    this.readableEnded = true;
    this.emit('end');
  }

  onCancel(): void {
    this.cancelled = true;
    this.emit('cancelled');
  }

  /** The status waits for the response to leave. Otherwise the deadline would end a call whose response is unread. */
  #respond(failure: Status | null, response: unknown): void {
    if (failure !== null) this.call.sendStatus(failure);
    else this.call.sendMessage(response, () => this.call.sendStatus(ok));
  }
}
