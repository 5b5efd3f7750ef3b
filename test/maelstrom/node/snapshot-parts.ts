import { messageOf } from '../../../src/base/errors.js';
import { Message, MessageType } from '../../../src/gen/raft/v1/raft.js';
import type { SnapshotSink, SnapshotSource, TransportEvents } from '../../../src/node/index.js';
import { type Body, Code, RequestError } from './protocol.js';

/** Timeouts for one part. The last part takes longer, because it loads the file. */
const partMs = 3000;
const lastPartMs = 30_000;

/** A snapshot is sent as the Raft message, then the chunks of the file, then an end marker. */
type Piece = { readonly message: string } | { readonly chunk: string } | { readonly end: true };
/** `stream` numbers a sender's snapshots, and rises across restarts. `part` counts from 0 within a snapshot. */
type Part = { readonly stream: number; readonly part: number } & Piece;

interface Incoming {
  readonly stream: number;
  readonly message: Message;
  readonly sink: SnapshotSink;
  /** The next expected part, or undefined if the snapshot was aborted. */
  next: number | undefined;
}

/** Reads a part. @throws RequestError malformedRequest */
export function receivedPart({ stream, part, message, chunk, end }: Body): Part {
  if (typeof stream === 'number' && typeof part === 'number') {
    if (typeof message === 'string') return { stream, part, message };
    if (typeof chunk === 'string') return { stream, part, chunk };
    if (end === true) return { stream, part, end };
  }
  throw new RequestError(
    Code.malformedRequest,
    'a part of a snapshot has stream, part, and a message, a chunk or an end',
  );
}

/** Transfers snapshots, with one part in flight at a time. A duplicated part is written once. */
export class SnapshotParts {
  readonly #incoming = new Map<number, Incoming>();
  readonly #turns = new Map<number, Promise<void>>();

  #lastStream: number;

  /** @param life the first stream number. It must exceed all numbers from before a restart. */
  constructor(
    life: number,
    private readonly events: TransportEvents,
  ) {
    this.#lastStream = life;
  }

  /** Resolves when the peer has verified and staged the file. */
  async send(
    message: Message,
    source: SnapshotSource,
    onSent: (bytes: number) => void,
    call: (part: Part, timeoutMs: number) => Promise<unknown>,
  ): Promise<void> {
    const stream = ++this.#lastStream;
    await call({ stream, part: 0, message: base64(Message.encode(message).finish()) }, partMs);
    let part = 1;
    let sent = 0;
    for await (const chunk of source.chunks()) {
      await call({ stream, part: part++, chunk: base64(chunk) }, partMs);
      sent += chunk.length;
      onSent(sent);
    }
    await call({ stream, part, end: true }, lastPartMs);
  }

  /** Handles the parts from one peer sequentially. @throws RequestError if the part is out of order */
  take(from: number, self: number, part: Part): Promise<void> {
    const turn = (this.#turns.get(from) ?? Promise.resolve()).then(() => this.#take(from, self, part));
    this.#turns.set(
      from,
      turn.catch(() => {}),
    );
    return turn;
  }

  async #take(from: number, self: number, part: Part): Promise<void> {
    const current = this.#incoming.get(from);
    if (current !== undefined && part.stream < current.stream) throw outOfPlace('it is of an earlier snapshot');
    if (current?.stream === part.stream) {
      if (current.next === undefined) throw outOfPlace('the snapshot is given up');
      if (part.part < current.next) return;
    }
    if ('message' in part) return this.#begin(from, self, part.stream, part.message);
    if (current === undefined || current.stream !== part.stream || part.part !== current.next) {
      throw outOfPlace('parts before it are missing');
    }
    current.next++;
    try {
      if ('chunk' in part) await current.sink.write(Buffer.from(part.chunk, 'base64'));
      else await this.#finish(current);
    } catch (thrown) {
      current.next = undefined;
      await current.sink.abort();
      throw new RequestError(Code.abort, `the snapshot cannot be taken: ${messageOf(thrown)}`);
    }
  }

  async #begin(from: number, self: number, stream: number, encoded: string): Promise<void> {
    const message = decode(encoded);
    if (message?.msgType !== MessageType.SNAPSHOT || message.from !== from || message.to !== self) {
      throw new RequestError(Code.malformedRequest, 'a snapshot begins with its message, of this peer to this node');
    }
    await this.#incoming.get(from)?.sink.abort();
    this.#incoming.delete(from);
    const sink = await this.events.onSnapshotOffered(message, 0).catch((thrown: unknown) => {
      throw new RequestError(Code.temporarilyUnavailable, messageOf(thrown));
    });
    this.#incoming.set(from, { stream, message, sink, next: 1 });
  }

  async #finish({ sink, message }: Incoming): Promise<void> {
    await sink.finish();
    this.events.onSnapshotReceived(message);
  }
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}

function decode(encoded: string): Message | undefined {
  try {
    return Message.decode(Buffer.from(encoded, 'base64'));
  } catch {
    return undefined;
  }
}

function outOfPlace(why: string): RequestError {
  return new RequestError(Code.preconditionFailed, `a part of a snapshot is out of place: ${why}`);
}
