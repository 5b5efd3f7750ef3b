import type { Readable, Writable } from 'node:stream';
import { Metadata, type ServerDuplexStream, status } from '@grpc/grpc-js';
import { messageOf } from '../base/errors.js';
import { linkRefusal } from '../base/peer-facts.js';
import type { PeerHello, PeerLane } from '../gen/raftctl/v1/transport.js';
import { buffersOf, joined, MessageReader } from '../wire/index.js';
import type { PeerTls, TransportContext } from './context.js';
import { DialledCall } from './dialled-call.js';
import type { FlowWindow } from './flow-window.js';
import { decodeFrame, encodeFrame, type Frame, transportService } from './frame-codec.js';
import { checkHello, isSameProcess, makeHello } from './hello.js';
import { type CallStatus, describeStatus, type RefusalFacts, StatusError, trailerKeys } from './status-error.js';
import { FRAME_BYTES_MAX, type TransportConfig } from './transport-config.js';

/** The server side of a `Connect` call. Its messages are encoded frames. */
export type ConnectCall = ServerDuplexStream<Buffer, Buffer>;

interface StreamListener {
  onFrame(frame: Frame): void;
  /** `canWrite` has become true again. */
  onWritable?(): void;
  /** The stream has failed or the peer has ended it. Called at most once, and never after `end` or `abort`. */
  onClosed(status: CallStatus): void;
}

/** One side of a `Connect` call: frames in both directions, with a bounded send buffer. */
export class PeerStream {
  listener: StreamListener | undefined;
  /** Includes incomplete frames. Counted only on a dialled stream. */
  receivedBytes = 0;
  private open = true;
  private unsentBytes = 0;
  /** Whether the listener waits for `onWritable`. */
  private isBlocked = false;
  private helloTimer: NodeJS.Timeout | undefined;
  private readonly finished = Promise.withResolvers<void>();

  private constructor(
    /** Whether this node dialled. */
    readonly dialled: boolean,
    private readonly stream: Readable & Writable,
    private readonly config: TransportConfig,
    /** The receive window of its connection. */
    readonly window: () => FlowWindow | undefined,
    private readonly cancel: (status: CallStatus) => void,
  ) {
    stream.on('close', () => this.finished.resolve());
  }

  /** The client side. A failure to connect closes the stream. @throws RaftctlError E_USAGE for a malformed address */
  static dial(address: string, tls: PeerTls | undefined, { config, clock }: TransportContext): PeerStream {
    const call = new DialledCall(address, tls, transportService.connect.path, (status) => peer.onEnded(status));
    const window = () => call.window;
    const peer: PeerStream = new PeerStream(true, call.stream, config, window, () => call.hangUp());
    const restartTimeout = () => peer.open && peer.helloTimer?.refresh();
    call.onConnected(restartTimeout);
    // The stream is ready after the TLS handshake.
    call.stream.once('ready', restartTimeout);
    const reader = new MessageReader(checkPrefix);
    call.stream.on('data', (chunk: Buffer) => {
      if (!peer.open) return;
      peer.receivedBytes += chunk.length;
      call.window?.adjust(clock());
      reader.push(chunk);
      try {
        for (let message = reader.next(); message !== undefined; message = reader.next()) peer.onMessage(message);
      } catch (thrown) {
        if (!(thrown instanceof StatusError)) throw thrown;
        peer.fail(thrown.code, thrown.details);
      }
    });
    return peer;
  }

  /** The server side. */
  static accept(call: ConnectCall, config: TransportConfig, window: PeerStream['window']): PeerStream {
    const peer = new PeerStream(false, call, config, window, ({ code, details, incarnation, removedAsOf }) => {
      const metadata = new Metadata();
      if (incarnation !== undefined) metadata.set(trailerKeys.incarnation, String(incarnation));
      if (removedAsOf !== undefined) metadata.set(trailerKeys.removedAsOf, String(removedAsOf));
      call.emit('error', { code, details: details.toWellFormed(), metadata });
    });
    call.on('data', (message: Buffer) => peer.onMessage(message));
    call.on('end', () => {
      peer.onEnded({ code: status.OK, details: '' });
      call.end();
    });
    call.on('close', () => peer.onEnded({ code: status.CANCELLED, details: '' }));
    return peer;
  }

  get isOpen(): boolean {
    return this.open;
  }

  /** Requires a hello as the first frame, within the hello timeout. An accepted stream then pauses until `resume`. */
  awaitHello(onHello: (hello: PeerHello) => void, onClosed: StreamListener['onClosed'] = () => {}): void {
    const silence = this.dialled ? 'no answer' : 'no hello came';
    this.helloTimer = setTimeout(() => this.fail(status.DEADLINE_EXCEEDED, silence), this.config.helloTimeoutMs);
    const onFrame = (frame: Frame) => {
      clearTimeout(this.helloTimer);
      if (!this.dialled) this.stream.pause();
      try {
        if (frame.$case === 'hello') onHello(frame.value);
        else this.fail(status.INVALID_ARGUMENT, 'the first frame is not a hello');
      } catch (thrown) {
        this.fail(status.INTERNAL, messageOf(thrown));
      }
    };
    this.listener = { onFrame, onClosed };
  }

  resume(): void {
    this.stream.resume();
  }

  /** Whether the send buffer has space. If not, `onWritable` follows. */
  canWrite(): boolean {
    const hasSpace = this.open && this.unsentBytes < this.config.unsentBytesMax;
    if (!hasSpace) this.isBlocked = true;
    return hasSpace;
  }

  writeHello(hello: PeerHello, lane: PeerLane): void {
    this.write({ $case: 'hello', value: { ...hello, lane } });
  }

  write(frame: Frame): void {
    if (!this.open) return;
    const bytes = encodeFrame(frame);
    this.unsentBytes += bytes.length;
    const onWritten = () => {
      this.unsentBytes -= bytes.length;
      if (!this.isBlocked || !this.canWrite()) return;
      this.isBlocked = false;
      this.listener?.onWritable?.();
    };
    // An accepted stream goes through grpc-js, which sends each write as one message.
    const buffers = this.dialled ? buffersOf(bytes) : [joined(bytes)];
    this.stream.cork();
    for (const buffer of buffers.slice(0, -1)) this.stream.write(buffer);
    this.stream.write(buffers.at(-1), onWritten);
    this.stream.uncork();
  }

  /** Ends the stream gracefully. Cancels it if that takes longer than `closeMs`. */
  async end(): Promise<void> {
    if (!this.markClosed()) return;
    this.stream.end();
    const timer = setTimeout(() => {
      this.cancel({ code: status.ABORTED, details: 'ended' });
      this.finished.resolve();
    }, this.config.closeMs);
    await this.finished.promise;
    clearTimeout(timer);
  }

  /** Ends the stream at once. The peer receives the status only if it dialled. */
  abort(code: status, details: string, facts?: RefusalFacts): void {
    if (!this.markClosed()) return;
    this.cancel({ code, details, ...facts });
    // Discard the remaining input, so that the stream can finish.
    this.stream.resume();
  }

  /** Aborts the stream and notifies the listener. */
  fail(code: status, details: string): void {
    if (!this.open) return;
    this.abort(code, details);
    this.listener?.onClosed({ code, details });
  }

  private onMessage(message: Buffer): void {
    if (!this.open) return;
    const frame = decodeFrame(message);
    if (frame instanceof StatusError) this.fail(frame.code, frame.details);
    else this.listener?.onFrame(frame);
  }

  private onEnded(ended: CallStatus): void {
    if (this.markClosed()) this.listener?.onClosed({ ...ended, details: describeStatus(ended).text });
  }

  /** Returns false if the stream was already closed. */
  private markClosed(): boolean {
    const wasOpen = this.open;
    this.open = false;
    clearTimeout(this.helloTimer);
    return wasOpen;
  }
}

/**
 * Opens another stream to a connected peer, and checks that the same process answers. Calls one of the two listeners.
 * @param peer its hello on the control stream
 * @returns undefined if the dial has failed at once
 */
export function dialLane(
  { peer, address, lane }: { peer: PeerHello; address: string; lane: PeerLane },
  context: TransportContext,
  onOpen: (stream: PeerStream) => void,
  onFailed: (reason: string) => void,
): PeerStream | undefined {
  let stream: PeerStream;
  try {
    stream = PeerStream.dial(address, context.tlsFor(peer.from), context);
  } catch (thrown) {
    onFailed(messageOf(thrown));
    return undefined;
  }
  const onHello = (hello: PeerHello) => {
    const verdict = checkHello(hello, context.identity, { dialled: peer.from });
    if (verdict.kind === 'refused') stream.fail(verdict.code, linkRefusal(verdict.reason));
    else if (isSameProcess(hello, peer)) onOpen(stream);
    else stream.fail(status.ABORTED, `two processes answer as node ${peer.from}`);
  };
  stream.awaitHello(onHello, ({ details }) => onFailed(details));
  stream.writeHello(makeHello(context.identity, peer.from), lane);
  return stream;
}

function checkPrefix(length: number, isCompressed: boolean): void {
  if (isCompressed) throw new StatusError(status.UNIMPLEMENTED, 'messages of peers are not compressed');
  if (length <= FRAME_BYTES_MAX) return;
  throw new StatusError(status.RESOURCE_EXHAUSTED, `a frame of ${length} bytes is larger than ${FRAME_BYTES_MAX}`);
}
