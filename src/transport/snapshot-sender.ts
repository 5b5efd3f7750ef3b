import { setTimeout as sleep } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { messageOf, RaftctlError } from '../base/errors.js';
import type { Message } from '../gen/raft/v1/raft.js';
import type { MonotonicClock, SnapshotSource } from '../node/ports.js';
import type { TransportContext } from './context.js';
import { DialledCall } from './dialled-call.js';
import { encodeSnapshotHeader, snapshotChunkHead, transportService } from './frame-codec.js';
import { makeHello } from './hello.js';
import { Pulse } from './pulse.js';
import { type CallStatus, describeStatus } from './status-error.js';

/** A peer that loads a snapshot is busy, so its ping interval is this many times longer. */
const pingIntervalFactor = 10;

/** The client side of one `SendSnapshot` call. */
export class SnapshotUpload {
  private readonly call: DialledCall;
  private readonly response = Promise.withResolvers<void>();
  /** The first error. All later steps fail with it. */
  private failure: RaftctlError | undefined;
  private rejectWrite: ((reason: unknown) => void) | undefined;

  constructor(
    private readonly context: TransportContext,
    readonly to: number,
    address: string,
    private readonly pace: SnapshotPace,
  ) {
    const { path } = transportService.sendSnapshot;
    this.call = new DialledCall(address, context.tlsFor(to), path, (ended) => this.onEnded(ended));
    // The response message is empty: only its status matters.
    this.call.stream.resume();
    // If a write fails, `send` never awaits the response.
    this.response.promise.catch(() => {});
  }

  /**
   * Streams the file. Resolves when the peer has verified and staged it.
   * @param onSent called with the total bytes sent so far
   * @throws RaftctlError E_CONN_TIMEOUT if the call stalls, E_REFUSED if the peer declines, E_CONN_REFUSED, …
   */
  async send(message: Message, source: SnapshotSource, onSent: (bytes: number) => void): Promise<void> {
    const { to } = this;
    const { identity, config } = this.context;
    const pulse = new Pulse();
    const pings = setInterval(() => {
      if (pulse.beat()) this.onEnded({ code: status.DEADLINE_EXCEEDED, details: '' });
      else this.call.ping(() => pulse.heard());
    }, pingIntervalFactor * config.pingIntervalMs);
    const stalled = new RaftctlError('E_CONN_TIMEOUT', `snapshot to node ${to} has stalled`, { retryable: true });
    let timer = setTimeout(() => this.abort(stalled), config.snapshotIdleMs);
    try {
      await this.write(encodeSnapshotHeader({ hello: makeHello(identity, to), message, bytes: source.info.bytes }));
      let sentBytes = 0;
      for await (const chunk of source.chunks('passing')) {
        const delayMs = this.pace.delayFor(chunk.length);
        if (delayMs > 0) await sleep(delayMs);
        await this.write(chunk, snapshotChunkHead(chunk.length));
        timer.refresh();
        // On a slow link, a ping waits longer than a chunk.
        pulse.heard();
        sentBytes += chunk.length;
        onSent(sentBytes);
      }

      clearTimeout(timer);
      timer = setTimeout(() => this.abort(stalled), config.snapshotFinishMs);
      if (this.failure === undefined) this.call.stream.end();
      await this.response.promise;
    } catch (cause) {
      this.call.hangUp();
      if (cause instanceof RaftctlError) throw cause;
      throw new RaftctlError('E_CORRUPT', `snapshot for node ${to} cannot be read: ${messageOf(cause)}`, { cause });
    } finally {
      clearTimeout(timer);
      clearInterval(pings);
    }
  }

  /** Makes `send` fail with this error. */
  abort(error: RaftctlError): void {
    if (this.failure !== undefined) return;
    this.failure = error;
    this.rejectWrite?.(error);
    this.response.reject(error);
    this.call.hangUp();
  }

  /** Resolves when the socket has accepted the bytes, so a slow peer slows the sender down. */
  private write(body: Uint8Array, head?: Uint8Array): Promise<void> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    const { stream } = this.call;
    return new Promise((resolve, reject) => {
      this.rejectWrite = reject;
      stream.cork();
      if (head !== undefined) stream.write(head);
      // A failed write ends the call, and the call's status has the better reason.
      stream.write(body, (error) => !error && resolve());
      stream.uncork();
    });
  }

  private onEnded(ended: CallStatus): void {
    const { code, text } = describeStatus(ended);
    const message = `snapshot to node ${this.to} failed: ${text}`;
    if (ended.code === status.OK) this.response.resolve();
    else this.abort(new RaftctlError(code, message, { changed: 'unknown', retryable: true }));
  }
}

/** Unused rate carries over for this long, because a busy event loop handles each chunk late. */
const burstMs = 100;

/** Limits the total rate of a node's outgoing snapshots. */
export class SnapshotPace {
  /** The time at which all counted bytes are sent, at exactly the maximum rate. */
  #sentMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly bytesPerSecond: number,
    private readonly clock: MonotonicClock,
  ) {}

  /** Counts bytes that are about to be sent. @returns how long to wait first, in milliseconds */
  delayFor(bytes: number): number {
    const nowMs = this.clock();
    const delayMs = Math.max(0, this.#sentMs - nowMs);
    this.#sentMs = Math.max(this.#sentMs, nowMs - burstMs) + (bytes * 1000) / this.bytesPerSecond;
    return delayMs;
  }
}
