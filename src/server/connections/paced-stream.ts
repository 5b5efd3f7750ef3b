import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { nameOf, type ReadPacer } from './read-pacer.js';

export type Pacer = Pick<ReadPacer, 'defer'>;

/** Holds at most about a hundred requests, which take a few milliseconds to parse. */
const sliceBytes = 2048;

/**
 * Gives the input of a socket to Node's HTTP/1.1 parser in slices, while the turn has time left. The parser cannot be
 * stopped within one read, even by closing the socket. A full read holds thousands of requests, and takes 100 ms.
 */
export class PacedStream extends Duplex {
  /** Whether the parser waits for a slice, and whether that slice waits for its turn. */
  #state: 'idle' | 'wanted' | 'scheduled' = 'idle';

  constructor(
    private readonly socket: Socket,
    private readonly pacer: Pacer,
  ) {
    super({ readableHighWaterMark: 1 });
    socket.on('readable', () => this.#schedule());
    socket.on('end', () => this.push(null));
    socket.on('close', () => this.destroy()).on('error', () => {});
  }

  override _read(): void {
    this.#want();
  }

  override _writev(chunks: { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    this.socket.cork();
    for (const [at, { chunk }] of chunks.entries())
      this.socket.write(chunk, at === chunks.length - 1 ? done : undefined);
    this.socket.uncork();
  }

  override _final(done: () => void): void {
    this.socket.destroySoon();
    done();
  }

  override _destroy(_: Error | null, done: () => void): void {
    this.socket.destroy();
    done();
  }

  #want(): void {
    if (this.#state === 'idle') this.#state = 'wanted';
    this.#schedule();
  }

  #schedule(): void {
    if (this.#state !== 'wanted') return;
    this.#state = 'scheduled';
    this.pacer.defer(() => this.#feed(), nameOf(this.socket));
  }

  #feed(): void {
    const { socket } = this;
    if (socket.destroyed) return;
    // A read of 0 bytes finds the end of the input, or asks for more.
    const slice: Buffer | null = socket.read(Math.min(sliceBytes, socket.readableLength));
    this.#state = slice === null ? 'wanted' : 'idle';
    // The parser would ask for the next slice only after the pacer's turn.
    if (slice !== null && this.push(slice)) this.#want();
  }
}
