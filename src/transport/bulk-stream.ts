import { status } from '@grpc/grpc-js';
import type { Message } from '../gen/raft/v1/raft.js';
import { type PeerHello, PeerLane } from '../gen/raftctl/v1/transport.js';
import type { TransportContext } from './context.js';
import { isSameProcess, makeHello } from './hello.js';
import { dialLane, type PeerStream } from './peer-stream.js';
import type { CallStatus } from './status-error.js';

/** Ping intervals without a byte after which the stream is dead. A full line loses packets, which stalls TCP. */
const silentIntervalsMax = 5;

/** Callbacks to the control stream. */
interface Owner {
  deliver(messages: readonly Message[]): void;
  flush(): void;
  /** An open stream has ended, and appends may be lost. */
  onLost(ended: CallStatus): void;
  onDialFailed(reason: string): void;
}

/**
 * The second connection to a peer, which carries appends in both directions. So heartbeats on the control stream never
 * wait for a large entry, a full socket or a lost packet of this connection.
 *
 * The node that dialled the control stream also dials this one, and replaces it if it breaks or goes silent. Only that
 * node sees single bytes arrive, so only it can tell a slow line from a dead one. The other node sends the pings.
 */
export class BulkStream {
  private state: { readonly kind: 'dialling' | 'open'; readonly stream: PeerStream } | undefined;
  /** Reported at the next interval. If the control stream ends before that, it has the better reason. */
  private dialError: string | undefined;
  private receivedBytes = 0;
  private silentIntervals = 0;

  /** @param address undefined if the peer dials */
  constructor(
    private readonly peer: PeerHello,
    private readonly address: string | undefined,
    private readonly context: TransportContext,
    private readonly owner: Owner,
  ) {}

  /** The stream, if it is ready for messages. */
  get stream(): PeerStream | undefined {
    return this.state?.kind === 'open' ? this.state.stream : undefined;
  }

  /**
   * Dials, pings or checks for silence. Call it at the start, and then once per ping interval.
   * @param isDelayed see `PeerIdentity.isDelayed`
   */
  maintain(isDelayed = false): void {
    const { stream, address } = this;
    if (address === undefined) {
      if (stream?.canWrite()) stream.write({ $case: 'ping', value: { nonce: 0, echo: false, elsewhere: [] } });
    } else if (this.dialError !== undefined) {
      this.owner.onDialFailed(this.dialError);
    } else if (this.state === undefined) {
      this.dial(address);
    } else if (stream !== undefined) {
      this.silentIntervals = stream.receivedBytes === this.receivedBytes ? this.silentIntervals + 1 : 0;
      this.receivedBytes = stream.receivedBytes;
      if (this.silentIntervals >= silentIntervalsMax && !isDelayed) stream.fail(status.DEADLINE_EXCEEDED, 'no answer');
    }
  }

  /** Uses an inbound stream whose hello has passed the checks. Returns false if it is not of this control stream. */
  accept(stream: PeerStream, hello: PeerHello): boolean {
    if (this.address !== undefined || !isSameProcess(hello, this.peer)) return false;
    this.stream?.fail(status.ABORTED, 'replaced by a newer stream');
    stream.writeHello(makeHello(this.context.identity, hello.from), PeerLane.BULK);
    this.open(stream);
    return true;
  }

  async end(): Promise<void> {
    if (this.stream === undefined) this.abort('stopping');
    else await this.stream.end();
  }

  abort(reason: string): void {
    this.state?.stream.abort(status.ABORTED, reason);
  }

  private dial(address: string): void {
    const onFailed = (reason: string) => {
      this.dialError = reason;
    };
    const target = { peer: this.peer, address, lane: PeerLane.BULK };
    const stream = dialLane(target, this.context, (opened) => this.open(opened), onFailed);
    this.state = stream && { kind: 'dialling', stream };
  }

  private open(stream: PeerStream): void {
    this.state = { kind: 'open', stream };
    this.receivedBytes = 0;
    stream.listener = {
      onFrame: (frame) => {
        if (frame.$case === 'batch') this.owner.deliver(frame.value.messages);
        else if (frame.$case === 'hello') stream.fail(status.INVALID_ARGUMENT, 'a second hello');
      },
      onWritable: () => this.owner.flush(),
      onClosed: (ended) => {
        this.state = undefined;
        this.owner.onLost(ended);
      },
    };
    stream.resume();
    this.owner.flush();
  }
}
